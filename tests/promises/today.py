"""The current stable interfaces, as one set of lines for each recorded file."""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import inspect
import io
import json
import os
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any
from unittest import mock

from lxml import etree
from prometheus_client import CollectorRegistry

from hashell import api
from hashell.cli import main
from hashell.client.sources import FileSource
from hashell.exporter import health_collector
from hashell.exporter.cluster_metrics import corosync_families
from hashell.exporter.collector import ClusterCollector
from hashell.exporter.main import build_parser as exporter
from hashell.model.cib.feature_set import effective_feature_set
from hashell.model.schema import schema_names
from hashell.model.text.xml_format import pretty
from hashell.shell.command_definitions.root import root_level
from hashell.shell.global_options import GLOBAL_OPTIONS
from hashell.shell.simulate import build_parser as simulate
from hashell.stack.hashelld import build_parser as hashelld
from hashell.stack.wire.lrmd.messages import PROTOCOL_VERSION
from hashell.tui.main import build_parser as monitor
from tests.server.promised import list_http_interface
from tests.status.clusters import cluster
from tests.tui.stage import RING
from tools.pages.errorcodes import list_reasons
from tools.pages.exitcodes import EXIT_CODES
from tools.pages.metrics import build_replica_families, build_storage_families

_KINDS = {str: "text", bool: "yes or no", int: "number", float: "number", type(None): "nothing"}
#: Questions with an answer of their own form, and one for each way in which all others are answered.
_ASKED = {
    "status": ("status", "full"),
    "status bynode": ("status", "bynode", "inactive", "detail"),
    "why RESOURCE": ("why", "db"),
    "why NODE": ("why", "node1"),
    "simulate --why": ("simulate", "-x", "cib.xml", "--why", "db"),
    "simulate --survive": ("simulate", "-x", "cib.xml", "--survive", "1"),
    "cluster health": ("cluster", "health"),
    "apply": ("apply", "--check", "--force", "new.crm"),
    "node show": ("node", "show"),
    "resource locate": ("resource", "locate", "db"),
    "resource status": ("resource", "status", "db"),
    "analyze": ("analyze", str(Path(__file__).parents[2] / "examples/pacemaker-report.tar.xz")),
    "any other command": ("configure", "show"),
    "a failure": ("resource", "stop", "nothing"),
}


def exit_codes() -> set[str]:
    return {f"{int(code)} {getattr(code, 'name', 'Ctrl-C')}" for code in EXIT_CODES}


def commands() -> set[str]:
    """Return every visible command under each of its names."""
    return {
        " ".join((*path, name))
        for path, level in root_level().walk()
        for command in level.commands
        for name in (command.name, *command.aliases)
        if not command.hidden
    }


def options() -> set[str]:
    parsers: tuple[argparse.ArgumentParser, ...] = (monitor(), simulate(), exporter(), hashelld())
    found = {f"{parser.prog} {name}" for parser in parsers for name in parser._option_string_actions}
    found |= {f"hashell apply {name}" for option in root_level().command("apply").options for name in option.names}
    return found | {f"hashell {name}" for option in GLOBAL_OPTIONS for name in option.names}


def list_python_api() -> set[str]:
    """Return the public names, constants, result fields, and parameters with their positions and defaults."""
    found = {*api.__all__, *(f"{name} {value}" for name in ("ACTIONS", "DISRUPTIONS") for value in getattr(api, name))}
    for name in api.__all__:
        if dataclasses.is_dataclass(result := getattr(api, name)):
            found |= {f"{name}.{field.name}: {field.type}" for field in dataclasses.fields(result)}
    methods = (method for name, method in vars(api.Cluster).items() if not name.startswith("_"))
    for function in (api.connect, api.messages_of, *methods):
        signature = inspect.signature(function)
        found.add(f"{function.__qualname__} -> {signature.return_annotation}")
        for position, each in enumerate(signature.parameters.values()):
            if each.name not in ("self", "source"):
                place = "keyword" if each.kind is each.KEYWORD_ONLY else position
                found.add(f"{function.__qualname__} {place} {each.replace(annotation=each.empty)}")
    return found


def metrics() -> set[str]:
    """Return the metric names with their labels, from a cluster that has something for every metric."""
    with _cluster() as folder:
        registry = CollectorRegistry(auto_describe=False)
        registry.register(ClusterCollector(FileSource(folder / "cib.xml")))
        families = [
            *registry.collect(),
            *corosync_families(RING),
            *build_replica_families(),
            *build_storage_families(),
            *health_collector.build_families(),
        ]
    samples = [sample for family in families for sample in family.samples]
    return {" ".join((sample.name, *sorted(sample.labels))) for sample in samples}


def wire() -> set[str]:
    """Return the feature set, remote protocol and schemas with which a node is compatible."""
    oldest = effective_feature_set("3.16.1")  # Pacemaker 2.1.5
    return {
        f"feature set {oldest}",
        f"remote protocol {PROTOCOL_VERSION}",
        *(f"schema {name}" for name in schema_names()),
    }


def json_answers() -> set[str]:
    def read(text: str) -> Iterator[str]:
        for line in _documents(text):
            yield from _places(line)

    return _answers("json", read)


def xml_answers() -> set[str]:
    def read(text: str) -> Iterator[str]:
        if not text.startswith("<"):  # failures are told as text there
            return
        for element in etree.fromstring(text.encode()).iter(etree.Element):
            path = "/".join([*(above.tag for above in reversed([*element.iterancestors()])), element.tag])
            yield path
            yield from (f"{path} {name}" for name in element.attrib)

    return _answers("xml", read)


TODAY: Mapping[str, Callable[[], set[str]]] = {
    "exit-codes": exit_codes,
    "reasons": list_reasons,
    "commands": commands,
    "options": options,
    "python-api": list_python_api,
    "http": list_http_interface,
    "metrics": metrics,
    "wire": wire,
    "json": json_answers,
    "xml": xml_answers,
}


@contextlib.contextmanager
def _cluster() -> Iterator[Path]:
    """Provide a directory with the CIB of a cluster that has problems, as the target of commands."""
    import tempfile

    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "cib.xml").write_text(pretty(cluster(db_failed=True, standby=3)))
        (folder / "new.crm").write_text("primitive new ocf:pacemaker:Dummy params unknown=1\n")
        environ = {"PATH": os.environ["PATH"], "HOME": name, "CIB_file": str(folder / "cib.xml")}
        with mock.patch.dict(os.environ, environ, clear=True), contextlib.chdir(folder):
            yield folder


def _answers(form: str, read: Callable[[str], Iterator[str]]) -> set[str]:
    found = set()
    with _cluster():
        for title, words in _ASKED.items():
            out, errors = io.StringIO(), io.StringIO()
            given = [*words, f"--output-as={form}"] if words[0] == "simulate" else [f"--output-as={form}", *words]
            with contextlib.redirect_stdout(out), contextlib.redirect_stderr(errors):
                main(given)
            # A failure's diagnostics are promised on stderr; a changing command also prints its result on stdout.
            text = errors.getvalue() if title == "a failure" else out.getvalue() or errors.getvalue()
            found |= {f"{title}: {place}" for place in read(text)}
    return found


def _documents(text: str) -> Iterator[Any]:
    """Yield the JSON document in a text, or one document per line."""
    try:
        yield json.loads(text)
    except json.JSONDecodeError:
        yield from map(json.loads, text.splitlines())


def _places(value: Any, path: str = "") -> Iterator[str]:
    """Yield the path and type of each value. The contents of `fields` may change, so paths end there."""
    if isinstance(value, dict) and not path.endswith("fields"):
        for name, below in value.items():
            yield from _places(below, f"{path}.{'RESOURCE' if path == 'places' else name}".lstrip("."))
    elif isinstance(value, list):
        yield f"{path} list"
        for below in value:
            yield from _places(below, f"{path}[]")
    else:
        yield f"{path} {_KINDS.get(type(value), 'object')}"
