"""Validation, its remedy and the forms all use the timeout that is in effect."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.authoring.forms.resources import operation_slots
from hashell.client.connection import Connection
from hashell.grammar.editable_cib import Cib
from hashell.model.operation.timeouts import find_timeout
from hashell.model.text.xml_format import parse, pretty
from tests.stack.pengine import cibs
from tests.support.hashellcommand import Hashell

AGENT = "ocf:hashell:webserver"  # advises 40s for a start and 60s for a stop
WEB = f"primitive web {AGENT} op monitor interval=10s timeout=30s"
REMEDY = "default-timeouts --raise web"


def timeout_of(cib_file: Path, operation: str) -> str:
    cib = Cib(parse(cib_file.read_text()))
    return str(find_timeout(cib.query, cib.get("web"), operation))


@pytest.mark.parametrize(
    "statements, shown",
    [
        (WEB, "stop 20s (default"),
        (f"{WEB}\nop_defaults timeout=45s", "stop 45s (op_defaults"),
        (f"{WEB} op stop timeout=5s\nop_defaults timeout=180s", "stop 5s (advised"),
        (f"rsc_template base {AGENT} op stop timeout=7s\nprimitive web @base", "stop 7s (from base"),
    ],
)
def test_a_short_timeout_gets_one_warning_whose_command_corrects_it(
    hashell: Hashell, cib_file: Path, statements: str, shown: str
) -> None:
    for result in (hashell("configure", stdin=statements), hashell("configure", "verify")):
        assert result.code == 0 and result.err.count(REMEDY) == 1 and shown in result.err, result
    assert hashell("configure", *REMEDY.split()).code == 0
    assert timeout_of(cib_file, "stop") == "60s"
    assert "--raise" not in hashell("configure", "verify").err


def test_the_remedy_adds_promotion_and_lowers_nothing(hashell: Hashell, cib_file: Path) -> None:
    clone = "primitive web ocf:pacemaker:Stateful op stop timeout=600s\nclone all web meta promotable=true"
    hashell("configure", stdin=f"{clone}\nop_defaults timeout=1s\n{REMEDY}")
    assert timeout_of(cib_file, "stop") == "600s" and timeout_of(cib_file, "promote") != "1s"


def test_deleting_the_defaults_warns_of_unchanged_resources(hashell: Hashell) -> None:
    assert REMEDY not in hashell("configure", stdin=f"{WEB}\nop_defaults timeout=180s").err
    assert REMEDY in hashell("configure", "delete", "op-options").err


@pytest.mark.parametrize("more, fails", [("", False), (" op stop timeout=5s", True)])
def test_only_an_explicit_timeout_fails_a_strict_check(hashell: Hashell, more: str, fails: bool) -> None:
    result = hashell("check", "--strict", "-", stdin=WEB + more)
    assert "op stop timeout=60s" in result.err and bool(result.code) is fails, result


@pytest.mark.parametrize("took, raised", [(10_000, "20s"), (17_500, "35s")])
def test_a_stop_that_used_most_of_its_timeout_is_reported(
    hashell: Hashell, cib_file: Path, took: int, raised: str
) -> None:
    root = parse(cibs.cib(cibs.primitive("web"), states=cibs.state(1, cibs.ran("web", "stop")) + cibs.state(2)))
    next(root.iter("lrm_rsc_op")).set("exec-time", str(took))
    cib_file.write_text(pretty(root))
    assert (REMEDY in hashell("configure", "verify").err) is (raised != "20s")
    assert (REMEDY in hashell("why", "web").err) is (raised != "20s")
    hashell("configure", *REMEDY.split())
    assert timeout_of(cib_file, "stop") == raised


@pytest.mark.parametrize("defaults, shown", [("", "20s"), ("op_defaults timeout=180s", "180s")])
def test_an_empty_field_shows_the_timeout_that_applies(
    hashell: Hashell, cib_file: Path, defaults: str, shown: str
) -> None:
    hashell("configure", stdin=f"{WEB}\n{defaults}")
    cib, info = Cib(parse(cib_file.read_text())), ClusterAgents(Connection()).info(*AGENT.split(":"))
    fields = {slot.field.key: slot.field for slot in operation_slots(cib.query, cib.get("web"), info)}
    assert {field.default for field in fields.values() if field.name == "timeout"} == {shown}
    assert "60s" in fields["op stop.timeout"].about
