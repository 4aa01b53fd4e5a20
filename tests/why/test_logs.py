"""`why` quotes what a service logged during its failure."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.fencing.history import FencingEvent
from hashell.client.host import Host
from hashell.ra.secrets import secrets_folder
from hashell.settings import NodeSettings
from hashell.why import build_explanation, render_explanation
from hashell.why.explanation import Answer, Cause, Explanation
from hashell.why.logs import add_evidence, mark_loss

BEGAN = int(time.time()) - 30
CIB = """<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
<configuration><crm_config><cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/>
</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources>
<primitive id="db" class="ocf" provider="site" type="Ledger"><instance_attributes id="p">
<nvpair id="a" name="{name}" value="{path}"/><nvpair id="b" name="password" value="hunter22"/>
</instance_attributes></primitive></resources><constraints/></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1">
<lrm_resources><lrm_resource id="db" class="ocf" provider="site" type="Ledger">
<lrm_rsc_op id="db_last_failure_0" operation_key="db_start_0" operation="start" interval="0" call-id="2" rc-code="1"
 op-status="2" last-rc-change="{began}" exec-time="20000" transition-key="1:1:0:x" transition-magic="2:1;1:1:0:x"/>
</lrm_resource></lrm_resources></lrm></node_state></status></cib>"""


def explain(path: Path, name: str = "logfile", *, may_read: bool = True) -> Explanation:
    cib = etree.fromstring(CIB.format(name=name, path=path, began=BEGAN))
    host = Host("n1", NodeSettings(embedded=True, log_dir=path.parent / "cluster", state_dir=path.parent), local=True)
    return add_evidence(build_explanation(cib, "db"), cib, [host] if may_read else [])


def write_log(path: Path, *lines: tuple[int, str], stamp: str = "%F %T") -> Path:
    path.write_text("".join(f"{time.strftime(stamp, time.localtime(BEGAN + at))} {text}\n" for at, text in lines))
    return path


def list_quotes(explanation: Explanation) -> list[str]:
    return [quote.text for answer in explanation.answers for quote in answer.evidence]


@pytest.mark.parametrize(
    "stamp", ["%F %T.123 %z", "%Y/%m/%d %T", "[%a %b %d %T.123456 %Y]", "7:M %d %b %Y %T.123", "%b %e %T", "%FT%T%z"]
)
def test_error_during_the_operation_is_quoted_with_time_and_source(stamp: str, tmp_path: Path) -> None:
    lines = (-900, "FATAL: old"), (5, "FATAL: the moon is in the way"), (28, "FATAL: later")
    log = write_log(tmp_path / "it's $(a) log", *lines, stamp=stamp)
    explanation = explain(log)
    (quote,) = explanation.answers[0].evidence
    assert (int(quote.time), quote.node, quote.source, quote.text) == (BEGAN + 5, "n1", str(log), lines[1][1])
    assert all(quote.text in "".join(render_explanation(explanation, form)) for form in ("text", "json", "xml"))


def test_new_message_outranks_the_errors_of_healthy_periods(tmp_path: Path) -> None:
    usual = [(at, f"ERROR: {word} {at}") for at in (-900, 1) for word in ("one", "two", "three", "four", "five", "six")]
    assert "cannot lock" in list_quotes(explain(write_log(tmp_path / "x", *usual, (9, "cannot lock"))))


def test_log_is_found_through_the_configuration_and_the_data_directory(tmp_path: Path) -> None:
    (tmp_path / "server.log").write_text("no licence left\n")
    os.utime(tmp_path / "server.log", (BEGAN + 5, BEGAN + 5))  # dates its lines
    (tmp_path / "conf").write_text(f"errors = {tmp_path}/server.log\n")
    assert list_quotes(explain(tmp_path / "conf", "config")) == ["no licence left"]
    assert list_quotes(explain(tmp_path, "datadir")) == ["no licence left"]


def test_secrets_and_control_characters_are_removed(tmp_path: Path) -> None:
    log = write_log(tmp_path / "x", (1, "ERROR: \x1b[2Jlogin -phunter22 password=abcd PASSWORD 'ef gh'"))
    (quote,) = list_quotes(explain(log))
    assert not any(secret in quote for secret in ("hunter22", "abcd", "gh", "\x1b"))


@pytest.mark.parametrize("value", ["xyzzy", "xy  $(zzy)*", "plugh\nxyzzy"])
def test_stored_secret_is_masked_in_the_log_of_a_service(value: str, tmp_path: Path) -> None:
    (folder := secrets_folder(tmp_path) / "db").mkdir(parents=True)
    (folder / "pin").write_text(f"{value}\n")
    (quote,) = list_quotes(explain(write_log(tmp_path / "x", (1, f"ERROR: pin_{value.splitlines()[-1]} is refused"))))
    assert "refused" in quote and "zzy" not in quote


def test_pending_fencing_shows_its_failed_attempts_and_no_unrelated_failure(tmp_path: Path) -> None:
    event = "event=fence-agent.failed resource=pdu action=reboot node=n2 rc=1"
    attempt = f"n1 stonithd[3] WARNING: reboot of n2 with pdu failed: quux | {event}"
    unrelated = "n1 hashelld[4] NOTICE: start of db failed on n3 (Error occurred)"
    now = int(time.time()) - BEGAN  # Only recent lines are searched, and the test may run long after its collection.
    write_log(tmp_path / "hashell.log", (now - 29, unrelated), (now - 28, attempt), stamp="%F %T,000")
    state = Answer(question="state", text="n2 is lost", causes=(Cause(kind="unclean", text=""),))
    pending = FencingEvent("n2", "reboot", "pending", "", "n1", "crmd.4", 0)
    explanation = mark_loss(Explanation(resource="", node="n2", answers=(state,)), [pending])
    cib = etree.fromstring(CIB.format(name="a", path="b", began=BEGAN))
    host = Host("n1", NodeSettings(embedded=True, log_dir=tmp_path, state_dir=tmp_path), local=True)
    (quote,) = list_quotes(add_evidence(explanation, cib, [host]))
    assert "quux" in quote


def test_no_log_is_read_without_hosts(tmp_path: Path) -> None:
    assert not list_quotes(explain(write_log(tmp_path / "x", (1, "FATAL: private")), may_read=False))


def test_unreachable_node_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*arguments: object) -> None:
        raise failed("no answer", reason="host-unreachable")

    monkeypatch.setattr(Host, "run", refuse)
    assert "n1" in explain(tmp_path / "x").answers[0].unread[0]
