"""Relates a shadow CIB to the live CIB: the status for its plans, and the live changes made since it was copied."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from copy import deepcopy
from fnmatch import fnmatchcase
from pathlib import Path

from lxml.etree import _Element as Element

from hashell.client.diagnostics import Warned
from hashell.client.factory import fetch_cib
from hashell.client.sources import FileSource, find_shadow, find_source
from hashell.grammar.syntax_tree import RESOURCES, attributes, iter_own_elements, keyword_of
from hashell.model.cib.merge import merge
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.secrets import HIDDEN
from hashell.model.text.xml_format import pretty
from hashell.operations.context import Context
from hashell.system.atomicfile import write_atomically

_MEMBERS = (*RESOURCES, "resource_ref", "obj_ref", "role")
#: The objects whose id does not say what they set.
_SETTING_LISTS = ("property", "rsc_defaults", "op_defaults", "node")


def base_path(shadow: Path) -> Path:
    """Return the file that records the live configuration from which a shadow CIB was copied.

    It is separate and hidden, so that Pacemaker's tools can still use the shadow CIB.
    """
    return shadow.with_name(f".{shadow.name}.base")


def record_base(shadow: Path, live: Element | None) -> None:
    """Record the live configuration that a shadow CIB is based on or, with None, that it has none. Raises OSError."""
    base_path(shadow).unlink(missing_ok=True)
    if live is not None:
        base = deepcopy(live)
        for status in base.iterfind("status"):
            status.clear()
        write_atomically(base_path(shadow), pretty(base))


def read_base(shadow: Path) -> Element | None:
    """Return the configuration from which a shadow CIB was copied, or None if that is unknown."""
    from hashell.history.history_files import read_input

    try:
        return read_input(base_path(shadow))
    except HashellError:
        return None


def keep_later_state(shadow: Element, base: Element | None, live: Element) -> list[Diagnostic]:
    """Give a shadow CIB the stops, standbys and other run-time settings made since `base`. Return messages about it."""
    from hashell.authoring.declarative_config.state_keeping import describe_kept, keep_state
    from hashell.grammar.editable_cib import Cib

    cib = Cib(shadow)
    return describe_kept(cib, keep_state(live, cib, base=base, replaces=base is None))


def with_later_changes(shadow: Element, base: Element, live: Element) -> Element:
    """Return a shadow CIB merged with the changes from `base` to `live`, which win every conflict.

    Run-time settings are left to `keep_later_state`.
    """
    origin = deepcopy(base)
    keep_later_state(origin, base, live)
    conflicts = merge(origin, shadow, live).clashes
    return merge(origin, shadow, live, {conflict.owner: False for conflict in conflicts}).root


def describe_changes(before: Element, after: Element, hidden: Collection[str] = ()) -> list[str]:
    """Describe each changed object with its changed settings, as in "updates node n2 (removes maintenance=true)".

    Secrets are redacted. `hidden` has globs for the names of further values to redact.
    """
    from hashell.authoring.declarative_config.comparison import compute_signature, index_objects
    from hashell.authoring.declarative_config.secret_masking import build_masked_copy
    from hashell.grammar.configuration import Configuration
    from hashell.operations.plans import list_changes

    configs = Configuration(before), Configuration(after)
    objects = [
        {(keyword_of(element), key.name): element for key, element in index_objects(build_masked_copy(each)).items()}
        for each in configs
    ]
    described = []
    for change in list_changes(*configs):
        settings = [f"changes the secret {name}" for name in change.secrets]
        versions = [each.get((change.kind, change.id)) for each in objects]
        signatures = [compute_signature(each) for each in versions if each is not None]
        if not settings and len(signatures) == 2 and signatures[0] == signatures[1]:
            continue  # such as an empty attribute set that a deleted setting has left behind
        if change.action == "update" or change.kind in _SETTING_LISTS:
            old, new = map(_read_settings, versions)
            settings += _compare_settings(old, new, hidden)
        details = f" ({', '.join(settings)})" if settings else ""
        described.append(f"{change.action}s {change.kind} {change.id}{details}")
    return described


def _read_settings(owner: Element | None) -> dict[str, str]:
    """Return an object's attributes, name-value pairs and members by name, such as "monitor timeout"."""
    found: dict[str, list[str]] = {}
    for element in iter_own_elements(owner) if owner is not None else ():
        operation = next((each for each in (element, *element.iterancestors()) if each.tag == "op"), None)
        prefix = "" if operation is None else f"{operation.get('name')} "
        if element.tag == "nvpair":
            pairs = [(element.get("name", "id-ref"), element.get("value", element.get("id-ref", "")))]
        else:
            pairs = [
                (name, value) for name, value in attributes(element) if name != "id" and (name != "name" or not prefix)
            ]
        pairs += [("members", each.get("id", "")) for each in element if each.tag in _MEMBERS]
        for name, value in pairs:
            found.setdefault(prefix + name, []).append(value)
    return {name: ",".join(values) for name, values in found.items()}


def _compare_settings(old: Mapping[str, str], new: Mapping[str, str], hidden: Collection[str]) -> Iterator[str]:
    for name in (name for name in {**old, **new} if old.get(name) != new.get(name)):
        is_hidden = any(fnmatchcase(name.rpartition(" ")[2], pattern) for pattern in hidden)
        before, after = (HIDDEN if is_hidden else each.get(name, "") for each in (old, new))
        if name in old and name in new:
            yield f"changes {name} from {before} to {after}"
        else:
            yield f"removes {name}={before}" if name in old else f"adds {name}={after}"


def with_live_status(context: Context, cib: Element) -> Element:
    """Return a copy of a shadow CIB that has no status with the live status, and any other CIB unchanged.

    The scheduler would otherwise consider every node lost.
    """
    if not _find_shadow_name(context) or cib.find("status/node_state") is not None:
        return cib
    from hashell.prediction.recorder import as_if_up
    from hashell.prediction.trial_status import TrialStatus

    try:
        live = context.run(fetch_cib(find_source(context.base_environ())))
    except HashellError:
        live = cib
    if live.find("status/node_state") is not None:
        return TrialStatus(live, live, "live").apply_to(cib)
    message = "the shadow CIB has no status, and no live status is available"
    context.tell(Warned(message=f"{message}: assuming that all nodes are online and nothing is running"))
    return as_if_up(cib)[0]


def warn_of_missing_status(context: Context) -> None:
    """Warn if a shadow CIB without status is in use, for commands that show it as Pacemaker's tools do."""
    with suppress(HashellError):  # the command itself reports an unreadable CIB
        if (name := _find_shadow_name(context)) and context.cib().root.find("status/node_state") is None:
            message = f"the shadow CIB {name} has no status, so its nodes appear to be down"
            context.tell(Warned(message=message, hint=f"`cib use {name} withstatus` copies the live status"))


def _find_shadow_name(context: Context) -> str:
    """Return the name of the shadow CIB in use, or ""."""
    environ = context.connection.environ()
    name = environ.get("CIB_shadow", "")
    return name if name and context.connection.place() == FileSource(find_shadow(environ, name)) else ""
