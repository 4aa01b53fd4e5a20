"""Handler of `resource secret`: parameters whose values are in files on the nodes instead of the CIB."""

from __future__ import annotations

import re
import shutil
from collections.abc import Callable, Collection, Mapping
from functools import partial
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.secrets.inventory import OK
from hashell.client.secrets.value_reader import STDIN, read_value, validate_value
from hashell.client.sources import LiveSource, Source
from hashell.client.undo.change import Change
from hashell.client.undo.history_file import Record, change_from_xml, change_to_xml, read_owned_file
from hashell.deploy.progress_events import warn
from hashell.deploy.secrets.cluster_secrets import ClusterSecrets, choose_shared_value
from hashell.deploy.secrets.parameter import Parameter
from hashell.lightclass import dataclass, field
from hashell.model.cib.secret_references import find_owner, required_secrets
from hashell.model.exit_codes import ExitCode
from hashell.model.secrets import PLACEHOLDER, has_secret_argument
from hashell.model.text.xml_format import compact, parse
from hashell.operations.secrets import require_readable_value
from hashell.settings import cache_dir
from hashell.shell.command_options import Arguments
from hashell.shell.diagnostics import usage_error
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically

_USAGE = (
    "secret RESOURCE set PARAMETER [VALUE|--file PATH] | secret RESOURCE stash|unstash|delete|show|check|sync "
    "PARAMETER | secret check|sync"
)
_SKIP, _FILE, _FROM = "--skip-unreachable", "--file", "--from"
_OPTIONS = {
    "set": (_SKIP, _FILE),
    "stash": (_SKIP,),
    "unstash": (_SKIP,),
    "delete": (_SKIP,),
    "sync": (_SKIP, _FROM),
    "show": (),
    "get": (),
    "check": (),
}


@dataclass(frozen=True)
class _Request:
    verb: str
    parameter: Parameter | None  #: None for all secrets
    options: dict[str, str]
    value: str | None = field(repr=False)


def secret(session: Session, words: Arguments) -> ExitCode | None:
    request = _parse(words)
    verb, parameter = request.verb, request.parameter
    source = session.cluster().source
    if not isinstance(source, LiveSource):
        raise failed(
            "secrets are stored on the nodes, so they cannot be used with a CIB file",
            "unset CIB_file, or leave the shadow CIB with: cib use live",
            reason="live-cluster-required",
        )
    skip, force = _SKIP in request.options, session.options.force
    secrets = ClusterSecrets(session.connection, source.settings, session.tell, skip_unreachable=skip, force=force)
    cib = session.cib()
    if parameter is not None and verb != "delete":  # the files of a deleted resource can still be deleted
        parameter.require_owner(cib)
    if verb == "sync":
        secrets.sync(parameter, request.options.get(_FROM, ""))
    elif verb == "check" or parameter is None:
        return _check(session, secrets, cib.root, parameter)
    elif verb in ("show", "get"):
        stored = parameter.find_secrets(cib.root) or [parameter.secret]
        session.output.print_value(choose_shared_value(secrets.inspect(cib.root, stored)))
    elif verb in ("unstash", "delete"):
        secrets.remove(parameter, unstash=verb == "unstash")
        session.note(f"{parameter} is " + ("in the CIB again" if verb == "unstash" else "deleted"))
    else:
        value = parameter.require_plain_value(cib.root) if verb == "stash" else request.value
        if value is None:
            value = read_value(request.options.get(_FILE, STDIN), str(parameter))
        _store(session, secrets, cib.root, parameter, value)
    if verb not in ("show", "get"):
        session.connection.count_change()
    return None


def _parse(words: Arguments) -> _Request:
    """Parse the arguments of `resource secret`.

    Error messages never quote the arguments, because any of them may be a misplaced secret.
    """
    wrong = usage_error("resource", _USAGE, "invalid arguments")
    options = dict(words.options)
    match words:
        case [("check" | "sync") as verb]:
            request = _Request(verb, None, options, None)
        case [resource, "set", name, value] if _FILE not in options:
            request = _Request("set", Parameter(resource, name), options, None if value == STDIN else value)
        case [resource, verb, name] if verb in _OPTIONS:
            request = _Request(verb, Parameter(resource, name), options, None)
        case _:
            raise wrong
    if "" in (options.get(_FILE), options.get(_FROM)) or options.keys() - _OPTIONS[request.verb]:
        raise wrong
    if request.parameter is not None and (not request.parameter.secret.is_valid or "=" in request.parameter.name):
        raise failed(
            "invalid resource or parameter name for a secret",
            "names have no / or =, and do not begin with a dot; a parameter does not end in .sign",
            reason="invalid-name",
        )
    return request


def _store(session: Session, secrets: ClusterSecrets, cib: etree._Element, parameter: Parameter, value: str) -> None:
    validate_value(value)
    cluster = session.cluster()
    require_readable_value(session, value)
    exposed = parameter.plain_values(cib)
    before = secrets.store(parameter, value, cib)
    now = session.run(cluster.newest())
    replaced = {old for stored in before.holders for old in before.values(stored).values()}
    pair_ids = [pair.get("id", "") for pair in parameter.find_pairs(now)]
    exposure = Exposure(parameter.name, pair_ids, {value, *exposed, *replaced})
    left = erase_traces(exposure, cluster.source, session.environ())
    session.history = None  # its cached files are gone
    session.note(f"{parameter} is stored on {' '.join(before.copies)}, not in the CIB")
    for path in left:
        warn(session.tell, f"cannot erase the secret's value from {path}", "inspect the file, and delete it")
    if replaced - {value}:
        session.note(
            "agents get the new value with their next operation; "
            "if an operation failed with the old value, `resource cleanup` retries the operation"
        )
    if exposed:
        _report_exposure(session, now, parameter, exposed)
    owner = find_owner(now, parameter.owner)
    if owner is not None and owner.xpath("ancestor-or-self::bundle"):
        warn(
            session.tell,
            "the resource is in a bundle, so its secrets are read inside the containers, not on the host",
            "map the secrets directory into the bundle with a storage mapping",
        )


def _report_exposure(session: Session, cib: etree._Element, parameter: Parameter, values: Collection[str]) -> None:
    """Warn where a parameter's plaintext value remains readable after it was converted to a secret."""
    source = session.cluster().source
    assert isinstance(source, LiveSource)
    warn(
        session.tell,
        f"the value of {parameter} is still exposed: the plaintext remains on each node in the CIB archives "
        f"({source.settings.cib_dir}) and scheduler inputs ({source.settings.pengine_dir}). "
        f"Logs, shadow CIBs and backups may also contain the value. "
        "So may command histories: your login shell's, and hashell's for other users or on other hosts",
        f"change the password or key on the device or service, then store the new value: "
        f"{parameter.secret.command('set')}",
    )
    pairs = (pair for pair in cib.iterfind("configuration//nvpair") if pair.get("value") in values)
    if others := [pair.get("id", "") for pair in pairs]:
        warn(
            session.tell,
            f"the CIB still has the secret's value as plaintext in {', '.join(others)}",
            "make those parameters secrets too: resource secret RESOURCE stash PARAMETER",
        )


def _check(session: Session, secrets: ClusterSecrets, cib: etree._Element, parameter: Parameter | None) -> ExitCode:
    wanted = list(required_secrets(cib)) if parameter is None else parameter.find_secrets(cib)
    good = True
    if parameter is not None and not wanted:
        held = "a value" if parameter.plain_values(cib) else "nothing"
        session.out(f"the CIB holds {held} for {parameter.name}, not the word {PLACEHOLDER}")
        good, wanted = False, [parameter.secret]
    elif not wanted:
        session.note("no resource has a secret")
    inventory = secrets.inspect(cib, wanted)
    for one in wanted:
        prefix = f"{one}: " if parameter is None or len(wanted) > 1 else ""
        for node, state in inventory.states(one).items():
            session.out(f"{prefix}{node}: {state}")
            good = good and state == OK
    return ExitCode.OK if good else ExitCode.ERROR


@dataclass(frozen=True)
class Exposure:
    """A resource parameter that was converted to a secret, and whose plaintext must be erased from files.

    It holds the parameter's name, the ids of its nvpairs, and its present and former values.
    """

    parameter: str
    pair_ids: Collection[str]
    values: Collection[str] = field(repr=False)

    def occurs_in(self, text: str) -> bool:
        """Return whether text contains a secret parameter's name and a plaintext value of it, ignoring quotes."""
        return self.parameter in text and any(_unquote(value) in _unquote(text) for value in self.values if value)

    def redact(self, change: Change) -> Change | None:
        """Replace the secret's plaintext in a rollback log entry, and return the entry.

        Return None if the entry must be discarded, because it is now empty or still contains the value.
        """
        pairs = [pair for side in (change.before, change.after) for pair in side.iterfind(".//nvpair[@value]")]
        pairs = [pair for pair in pairs if pair.get("name") == self.parameter]
        for pair in pairs:
            if pair.get("id") in self.pair_ids:
                pair.set("value", PLACEHOLDER)
        return None if change.is_empty or any(pair.get("value") in self.values for pair in pairs) else change


def erase_traces(exposure: Exposure, source: Source, environ: Mapping[str, str]) -> list[Path]:
    """Erase a secret's plaintext from the user's local files, and return the paths where that failed.

    These are the rollback log, configuration drafts, prompt history, crash files and cached logs.
    """
    cache, record = cache_dir(environ), Record(source, environ)
    drafts = (record.path.parent.parent / "drafts").glob(f"{record.path.stem}*")
    cleaners: dict[Path, Callable[[Path], None]] = {
        record.path: lambda _: record.rewrite(exposure.redact),
        **dict.fromkeys(drafts, partial(_clean_draft, exposure)),
        cache / "history": partial(_clean_history, exposure),
        **dict.fromkeys(cache.glob("crash/*"), partial(_clean_crash_file, exposure)),
        cache / "records": shutil.rmtree,  # copies of scheduler inputs and logs, fetched again on demand
    }
    left = []
    for path, clean in cleaners.items():
        try:
            if path.exists():
                clean(path)
        except (OSError, ValueError, IndexError, etree.XMLSyntaxError):
            left.append(path)
    return left


def _unquote(text: str) -> str:
    return re.sub(r"""["'\\]""", "", text)


def _clean_draft(exposure: Exposure, path: Path) -> None:
    """Redact a secret in a saved configuration draft.

    The draft is never deleted, because it is the user's uncommitted work.
    """
    draft = change_from_xml(parse(read_owned_file(path)))
    exposure.redact(draft)
    text = compact(change_to_xml(draft))
    write_atomically(path, text, mode=0o600)
    if exposure.occurs_in(text):
        raise ValueError(
            "cannot erase the secret from the saved uncommitted changes: another object has the same value"
        )


def _clean_history(exposure: Exposure, path: Path) -> None:
    entries = re.split(r"(?=\n# )", path.read_bytes().decode(errors="replace"))
    kept = [entry for entry in entries if not exposure.occurs_in(entry) and not has_secret_argument(entry)]
    if kept != entries:
        write_atomically(path, "".join(kept), mode=0o600)


def _clean_crash_file(exposure: Exposure, path: Path) -> None:
    if exposure.occurs_in(path.read_bytes().decode(errors="replace")):
        path.unlink()
