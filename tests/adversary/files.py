"""Extreme values in each file that a node reads.

A file must either be read into a usable result or be refused with a diagnostic that names it.
"""

from __future__ import annotations

import json
import os
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, fields
from functools import partial
from pathlib import Path

from hashell.history.history_files import read_input
from hashell.model.cib.digest import digest_v1
from hashell.model.cib.version import FEATURE_SET, compare_feature_sets
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import compact, parse, pretty
from hashell.ra.orphans import AgentRecord
from hashell.settings import NodeSettings
from hashell.stack import hashelld
from hashell.stack.cib.storage import CibDirectory, CibStorage
from hashell.stack.corosyncconf.keys import SECTIONS
from hashell.stack.embedded import plan as embedded_plan
from hashell.stack.membership import daemon as membership
from hashell.stack.membership.name_resolver import NameResolver
from hashell.stack.membership.state_files import RingStorage
from hashell.stack.schedulerd.saved_inputs import InputStore
from tests.adversary import cib
from tests.adversary.limits import processor_seconds
from tests.adversary.richcib import rich_cib
from tests.adversary.texts import EVERY
from tests.stack.cib.network import Network
from tests.support.patience import DEADLINE

PATIENCE = 60.0
PLAN = embedded_plan.Plan(2, 5405, "adversary")
#: Of the CIBs that the other part tries as changes each so many-th is tried as a file.
_CIBS = 9
#: Values of JSON that are no text.
_JSON: dict[str, object] = {
    "null": None, "list": [], "object": {}, "false": False, "number": 5, "endless": float("inf"),
    "not a number": float("nan"), "nested": [[[["x"]]]], "NUL": "a\0b", "half a pair": "\ud800",
}  # fmt: skip
_BYTES: dict[str, bytes] = {
    "empty": b"",
    "noise": bytes(range(256)),
    "zeros": bytes(8),
    "ones": b"\xff" * 8,
    "too long": b"\xff" * 9,
    "one byte": b"\1",
    **{word: text.encode() for word, text in EVERY.items()},
}


@dataclass(frozen=True)
class Case:
    """A case whose `read` writes an extreme file into an empty directory and reads it as a node does."""

    name: str
    read: Callable[[Path], None]


def every() -> Iterator[Case]:
    yield from _corosync_conf()
    yield from _settings()
    for name in ("cib.xml", "cib.xml.sig", "cib.last", "cib-3.raw"):
        for word, content in _BYTES.items():
            yield Case(f"{name}: {word}", partial(_cib_folder, {name: content}))
    for number, case in enumerate(cib.every()):
        if number % _CIBS == 0:
            yield Case(f"cib.xml: {case.name}", partial(_cib_file, case))
    for word, content in _BYTES.items():
        yield Case(f"ringid: {word}", partial(_ring, "ringid_1", content))
        yield Case(f"ev_tracking: {word}", partial(_ring, "ev_tracking", content))
        yield Case(f"pe-input.last: {word}", partial(_inputs, content))
        yield Case(f"pe-input: {word}", partial(_last_known, content))
        yield Case(f"agents: {word}", partial(_agents, content))


# -- corosync.conf -----------------------------------------------------------------------------------------------


def _corosync_conf() -> Iterator[Case]:
    for section, keys in SECTIONS.items():
        for key in keys:
            for word, value in EVERY.items():
                yield Case(f"corosync.conf: {section}.{key} {word}", partial(_conf, section, key, value))


def _conf(section: str, key: str, value: str, folder: Path) -> None:
    """Load a corosync.conf with a second value for one key, which overrides the first."""
    settings = embedded_plan.node_settings(PLAN, folder, PLAN.names[0])
    lines = embedded_plan.corosync_conf(PLAN, folder / "log").splitlines()
    outer, _, inner = section.partition(".")
    line = f"{key}: {value}"
    start = next((n for n, text in enumerate(lines) if text.strip() == f"{inner or outer} {{"), None)
    if start is not None:
        end = next(n for n in range(start, len(lines)) if lines[n].strip() == "}")
        lines.insert(start + 1 if inner == "" else end, line)
    else:
        lines += [f"{outer} {{", *([f"{inner} {{", line, "}"] if inner else [line]), "}"]
    settings.corosync_conf.parent.mkdir(parents=True)
    settings.corosync_conf.write_text("\n".join(lines) + "\n")
    membership.load(settings, NameResolver())


# -- settings ----------------------------------------------------------------------------------------------------


def _settings() -> Iterator[Case]:
    for field in fields(NodeSettings):
        for word, value in {**_JSON, **EVERY}.items():
            yield Case(f"settings.json: {field.name} {word}", partial(_settings_file, field.name, value))
    for name in json.loads(PLAN.to_json()):
        for word, value in {**_JSON, **EVERY}.items():
            yield Case(f"cluster.json: {name} {word}", partial(_plan, name, value))


def _settings_file(name: str, value: object, folder: Path) -> None:
    data = json.loads(embedded_plan.node_settings(PLAN, folder, PLAN.names[0]).to_json())
    path = folder / "settings.json"
    path.write_text(json.dumps({**data, name: value}))
    arguments = hashelld.build_parser().parse_args(["--settings", str(path)])
    settings = hashelld.load_settings(arguments)
    settings.ipc_name("cib_rw").encode()
    for place in (settings.cib_dir, settings.run_dir, settings.corosync_conf, settings.log_dir):
        os.path.lexists(place)
    assert all(type(k) is type(v) is str for k, v in {**os.environ, **settings.env}.items())


def _plan(name: str, value: object, _folder: Path) -> None:
    plan = embedded_plan.Plan.from_json(json.dumps({**json.loads(PLAN.to_json()), name: value}))
    embedded_plan.corosync_conf(plan, Path("/log")).encode()


# -- the CIB -----------------------------------------------------------------------------------------------------


def _cib_file(case: cib.Case, folder: Path) -> None:
    """Load an extreme CIB file that has a valid signature."""
    absurd = rich_cib()
    case.change(absurd)
    text = pretty(absurd)
    _cib_folder({"cib.xml": text.encode(), "cib.xml.sig": digest_v1(parse(text)).encode()}, folder)


def _cib_folder(files: dict[str, bytes], folder: Path) -> None:
    """Assert that with these files the node loads a CIB that can be changed and saved, or replaced if invalid."""
    sound = pretty(rich_cib())
    names = {"cib-2.raw": sound.encode(), "cib-2.raw.sig": digest_v1(parse(sound)).encode(), "cib.last": b"3"}
    for name, content in {**names, **files}.items():
        (folder / name).write_bytes(content)
    storage = CibStorage(CibDirectory(folder), str(folder))
    loaded = storage.load()
    network = Network("n1", documents={"n1": loaded.document}, status=loaded.status)
    client = network["n1"].client()
    if loaded.status:
        assert network["n1"].call(client, "cib_erase")[0] == 0, "an invalid CIB cannot be erased"
    configuration = compact(rich_cib().find("configuration"))
    # What newer software has written, this one must not change.
    newer = compare_feature_sets(loaded.document.get("crm_feature_set", ""), FEATURE_SET) > 0
    changed = network["n1"].call(client, "cib_replace", configuration, cib_section="configuration")[0] == 0
    assert changed is not newer
    document = network["n1"].core.document
    assert not [note for note in storage.save(document, "now") if note.code == "H315"], "it cannot be saved"
    again = CibStorage(CibDirectory(folder), str(folder)).load()
    assert again.status == 0 and again.document.get("epoch") == document.get("epoch")


# -- the rest ----------------------------------------------------------------------------------------------------


def _ring(name: str, content: bytes, folder: Path) -> None:
    (folder / name).write_bytes(content)
    storage = RingStorage(folder, 1)
    assert 0 <= storage.ring_seq() < 2**64 and 0 <= storage.expected_votes() < 2**32


def _inputs(content: bytes, folder: Path) -> None:
    (folder / "pe-input.last").write_bytes(content)
    for made, limit in ((1, 10), (2, -1)):
        store, cib = InputStore(folder), rich_cib()
        store.flush(DEADLINE)
        path = store.save(cib, "pe-input", limit, made)
        store.close()
        store.flush(DEADLINE)
        assert Path(path).exists()


def _last_known(content: bytes, folder: Path) -> None:
    for name in ("pe-input-1.bz2", "pe-input-2"):
        (folder / name).write_bytes(content)
        try:
            read_input(folder / name)
        except HashellError:
            continue
        raise AssertionError(name)


def _agents(content: bytes, folder: Path) -> None:
    for name in ("1", "999999999", "x", "\u0663"):
        (folder / name).write_bytes(content)
    assert not any(AgentRecord(folder)._runs(pid) for pid in (1, 999999999))


def play(case: Case, seed: int = 1) -> None:
    """Run a case, and raise an AssertionError with its name if an invariant fails."""
    with tempfile.TemporaryDirectory() as folder:
        try:
            with processor_seconds(PATIENCE):
                case.read(Path(folder))
        except HashellError as error:
            assert str(error).strip(), f"{case.name}: refused without words"
        except ValueError as error:
            # The words that readers of single values are documented to raise; their callers name the file.
            if not case.name.startswith("cluster.json") or isinstance(error, UnicodeError):
                raise AssertionError(f"{case.name}: {type(error).__name__}: {str(error)[:300]}") from error
        except Exception as error:
            raise AssertionError(f"{case.name}: {type(error).__name__}: {str(error)[:300]}") from error
