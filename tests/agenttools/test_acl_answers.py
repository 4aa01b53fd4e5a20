"""No tool takes what an ACL hides for something absent."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.model.exit_codes import ExitCode
from tests.agenttools.conftest import Run
from tests.model.cib.acls import restrict


@pytest.fixture(autouse=True)
def user(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CIB_user", "kim")


@pytest.mark.parametrize(
    ("denied", "call"),
    [
        *(("//lrm", f"crm_resource -r ip --{each}") for each in ("locate", "why", "list-operations", "query-xml")),
        ("//lrm", "crm_resource --list"),
        ("//lrm_resource[@id='ip']", "crm_resource -r ip --locate"),
        ("//lrm[@id='1']", "crm_resource -r dbs --locate"),
        *(("//lrm", f"crm_mon {each}") for each in ("-1", "--output-as=xml", "--output-as=json", "-1 --node beta")),
        ("//node_state[@id='2']", "crm_mon -1"),
        *(("//status", f"crm_ticket -t site {each}") for each in ("-l", "-q", "-G granted -d false")),
        ("//status", "crm_failcount -G -r ip -N beta"),
        ("//status", "crm_attribute -N beta -l reboot -n rack -d none"),
        ("//nodes", "crmadmin --nodes"),
        ("//*[@id='secret']", "crm_attribute -n db_password -d none"),
        ("//*[@id='fencing']", "crm_attribute -n stonith-enabled -d true"),
        ("//*[@id='fencing']", "crm_attribute -n stonith-enabled -D"),
        ("//*[@id='fencing']", "crm_verify --live-check"),
        ("//meta_attributes", "crm_resource -r dbs --meta -g notify"),
        ("//*[@id='web']", "crm_resource -r web --locate"),
        ("//*[@id='web']", "crm_resource -r ip --constraints"),
    ],
)
def test_a_hidden_answer_is_unknown_and_fails(run: Run, denied: str, call: str) -> None:
    Path("cib.xml").write_text(restrict(denied))
    code, out, error = run(call)
    assert code == ExitCode.INSUFFICIENT_PRIV and "unknown" in out + error
    assert not any(word in out + error for word in ("NOT running", "Stopped", "OFFLINE", "offline"))


@pytest.mark.parametrize(
    ("denied", "call", "answer"),
    [
        ("//*[@id='secret']", "crm_resource -r web --locate", "NOT running"),
        ("//*[@id='secret']", "crm_attribute -q -n batch-limit -d none", "none"),
        ("//*[@id='secret']", "crm_mon -1 -r", "Stopped"),
        ("//*[@id='db']", "crm_resource -r web --locate", "NOT running"),
        ("//lrm_resource[@id='web']", "crm_resource -r ip --locate", "Alpha"),
    ],
)
def test_an_answer_that_is_visible_is_given(run: Run, denied: str, call: str, answer: str) -> None:
    Path("cib.xml").write_text(restrict(denied))
    code, out, error = run(call)
    assert code == 0 and answer in out + error


def test_a_query_shows_a_readable_element_inside_a_denied_one_and_nothing_else(run: Run) -> None:
    Path("cib.xml").write_text(restrict("/cib").replace('kind="read" xpath="/cib"', 'kind="read" reference="far"'))
    code, out, _ = run("cibadmin -Q")
    assert (code, "".join(map(str.strip, out.splitlines()))) == (
        0,
        '<cib><configuration><resources><primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
        "</resources></configuration></cib>",
    )
