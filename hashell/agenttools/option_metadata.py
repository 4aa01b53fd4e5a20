"""Descriptions of cluster, resource and fencing options as OCF metadata, by which pcs and crmsh validate input."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.agenttools.output import Output, add_text, format_xml
from hashell.lightclass import replace
from hashell.model.exit_codes import ExitCode
from hashell.model.options.cluster import CLUSTER_OPTIONS, PROPERTIES, SET_BY_CLUSTER, Option
from hashell.model.options.fencing import FENCE_OPTIONS
from hashell.model.options.resources import GUEST_OPTIONS, RARE_OPTIONS, RESOURCE_OPTIONS
from hashell.model.release import PACEMAKER_VERSION
from hashell.ra.tool_wrappers import DAEMONS

_TYPES = {"choice": "select", "interval": "duration"}
#: The daemons' metadata has only the types that older releases of pcs and crmsh know.
_DAEMON_TYPES = {"choice": "select", "interval": "time", "timeout": "time", "score": "integer",
                 "nonnegative_integer": "integer", "version": "string"}  # fmt: skip
#: The options to which Pacemaker gives a more specific type.
_KINDS = {"cluster-ipc-limit": "nonnegative_integer", "dc-version": "version", "load-threshold": "percentage",
          "pcmk_delay_max": "interval", "remote-port": "port"}  # fmt: skip
_OWNERS = {"enable-acl": "pacemaker-based", "cluster-ipc-limit": "pacemaker-based",
           "cluster-name": "pacemaker-controld", "stonith-watchdog-timeout": "pacemaker-controld"}  # fmt: skip
#: pcs describes these only with --full.
_ADVANCED = re.compile(
    r"(election|join-\w+)-timeout|shutdown-escalation|transition-delay|stonith-enabled|startup-fencing"
    r"|fence-remote-without-quorum|pcmk_\w+_(action|argument|retries|timeout)"
)
#: Their defaults depend on the kind of resource.
_NO_FIXED_DEFAULT = ("allow-migrate", "resource-stickiness")


def list_options(out: Output, kind: str) -> None:
    """Write the result of `--list-options`. `kind` is cluster, fencing or primitive."""
    name, options = {
        "cluster": ("cluster-options", _list_cluster_options()),
        "fencing": ("fence-attributes", FENCE_OPTIONS),
        "primitive": ("primitive-meta", (*RESOURCE_OPTIONS, *GUEST_OPTIONS, *RARE_OPTIONS)),
    }[kind]
    options = tuple(replace(option, default=None) if option.name in _NO_FIXED_DEFAULT else option for option in options)
    for option in options:
        default = "no default" if option.default is None else f'default: "{option.default}"'
        values = ", ".join(option.choices) or option.kind
        out.print(f"  * {option.name}: {option.text}", f"    * Possible values: {values} ({default})", "")
    metadata = _build_metadata(name, options, _TYPES)
    for parameter in metadata.iter("parameter"):
        parameter.set("advanced", "1" if _ADVANCED.fullmatch(parameter.get("name", "")) else "0")
        parameter.set("generated", "1" if parameter.get("name") in SET_BY_CLUSTER else "0")
        if parameter.get("name") == "concurrent-fencing":
            parameter.insert(0, etree.Element("deprecated"))
    out.root.append(metadata)


def print_daemon_metadata(daemon: str, words: list[str]) -> int:
    """Answer a call such as `pacemaker-fenced metadata` with the options that the daemon reads."""
    if daemon not in DAEMONS or words != ["metadata"]:
        raise ToolError("hashell supports only the argument `metadata`; start the node with `hashell cluster start`")
    options = [option for option in _list_cluster_options() if _find_daemon(option) == daemon]
    metadata = _build_metadata(daemon, FENCE_OPTIONS if daemon == "pacemaker-fenced" else options, _DAEMON_TYPES)
    sys.stdout.write(format_xml(metadata))
    return ExitCode.OK


def _find_daemon(option: Option) -> str:
    if option.name in _OWNERS:
        return _OWNERS[option.name]
    return "pacemaker-schedulerd" if option.name in CLUSTER_OPTIONS else "pacemaker-controld"


def _list_cluster_options() -> tuple[Option, ...]:
    generated = [
        Option(name, "string", None, "set by the cluster") for name in SET_BY_CLUSTER if name not in PROPERTIES
    ]
    return (*PROPERTIES.values(), *generated)


def _build_metadata(name: str, options: Iterable[Option], types: dict[str, str]) -> etree._Element:
    root = etree.Element("resource-agent", name=name, version=PACEMAKER_VERSION)
    add_text(root, "version", "1.1")
    _describe(root, f"Options in {name}")
    parameters = etree.SubElement(root, "parameters")
    for option in options:
        parameter = etree.SubElement(parameters, "parameter", name=option.name)
        _describe(parameter, option.text)
        kind = _KINDS.get(option.name, option.kind)
        content = etree.SubElement(parameter, "content", type=types.get(kind, kind))
        if option.default is not None:
            content.set("default", option.default)
        if option.kind == "choice":
            content.extend(etree.Element("option", value=choice) for choice in option.choices)
    return root


def _describe(element: etree._Element, text: str) -> None:
    for tag in ("longdesc", "shortdesc"):
        add_text(element, tag, text, lang="en")
