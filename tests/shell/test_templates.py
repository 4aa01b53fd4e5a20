"""Commands on resources that take their settings from templates and references."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib
from hashell.prediction.plan import schedule_cib
from hashell.shell.agent_calls import build_local_job
from hashell.stack.pengine.operations.parameters import parameters
from tests.support.hashellcommand import Hashell, Result

DUMMY = "ocf:pacemaker:Dummy"


def commit(hashell: Hashell, *lines: str) -> Result:
    result = hashell("configure", stdin="\n".join([*lines, "commit\n"]))
    assert result.code == 0, result.err
    return result


def read(cib_file: Path) -> Cib:
    return Cib(etree.fromstring(cib_file.read_bytes()))


def test_fencing_can_be_enabled_with_devices_from_a_template(hashell: Hashell, cib_file: Path) -> None:
    devices = [f"primitive f{n} @ipmi params ip=192.0.2.{n} pcmk_host_list=node{n}" for n in (1, 2, 3)]
    commit(hashell, "rsc_template ipmi stonith:fence_ipmilan", *devices, "property stonith-enabled=true")
    assert read(cib_file).query.is_enabled("stonith-enabled")
    assert "no fencing device" not in hashell("cluster", "health").out


@pytest.mark.parametrize(
    ("source", "own", "target"),
    [
        ("meta 10: target-role=Started", "primitive p @t", "p"),
        ("meta $id=m target-role=Started", f"primitive p {DUMMY} meta priority=1 meta $id-ref=m", "p"),
        ("meta $role:target-role=Started", f"primitive p {DUMMY} meta @role", "p"),
        ("meta target-role=Started", "primitive p @t\nclone c p", "c"),
    ],
)
def test_stop_overrides_a_shared_role(hashell: Hashell, cib_file: Path, source: str, own: str, target: str) -> None:
    commit(hashell, f"rsc_template t {DUMMY} {source}", "primitive other @t", own)
    assert hashell("-F", "resource", "stop", target).code == 0
    query = read(cib_file).query
    assert [each.get("id") for each in query.primitives() if query.is_stopped(each)] == ["p"]


def test_tracing_keeps_inherited_timeouts(hashell: Hashell, cib_file: Path) -> None:
    commit(hashell, f"rsc_template t {DUMMY} op stop timeout=600s interval=0", "primitive p @t")
    for verb in ("trace", "untrace"):
        assert hashell("resource", verb, "p").code == 0
        cib = read(cib_file)
        assert cib.query.operation_meta(cib.get("p"), "stop").get("timeout") == "600s"
        assert cib.get("t").find(".//nvpair") is None


def test_a_local_agent_call_gets_the_effective_parameters(hashell: Hashell, cib_file: Path) -> None:
    own = "primitive p @t params 2: rule date lt 2001-01-01 fake=expired params 1: fake=current"
    commit(hashell, f"rsc_template t {DUMMY} params op_sleep=1", own)
    job = build_local_job(read(cib_file).get("p"), "monitor", 1.0)
    assert (str(job.agent), job.params) == (DUMMY, {"op_sleep": "1", "fake": "current"})


@pytest.mark.parametrize(
    ("text", "ignored"),
    [
        (f"primitive p {DUMMY} params $id-ref=shared", False),
        (f"primitive p {DUMMY} params $id-ref=shared\nclone c p", True),
        (f"primitive p {DUMMY} params $id-ref=shared\ngroup g first p\nclone c g", False),
        (f"rsc_template t {DUMMY}\nprimitive p @t params $id-ref=shared", True),
    ],
)
def test_commit_refuses_ignored_references(hashell: Hashell, cib_file: Path, text: str, ignored: bool) -> None:
    source = f"primitive first {DUMMY} params $id=shared fake=x\n{text}\n"
    result = hashell("configure", stdin=f"{source}commit\n")
    assert (result.code != 0, "ignores the reference to shared" in result.err) == (ignored, ignored)
    if ignored:  # store it as an older release would have
        config = Configuration(read(cib_file).root)
        apply_statements(config, config.parser.parse_text(source).check(), Mode.UPDATE)
        cib_file.write_bytes(etree.tostring(config.root))
    ws = schedule_cib(read(cib_file).root).working_set
    scheduled = next(leaf for top in ws.resources for leaf in top.leaves() if leaf.xml_id() == "p")
    assert ("fake" not in parameters(ws, scheduled, None)) is ignored
