"""The output of a failed operation is bounded, redacted, subject to ACLs, and attributed to the right event."""

from __future__ import annotations

from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.cib import acl
from hashell.model.operation import Operation, OperationResult, failure_records
from hashell.model.operation.history import AgentTraits, record
from hashell.model.text.excerpts import MAX_LENGTH, MAX_LINES, extract_excerpt, summarize
from hashell.ra.redaction import extract_evidence
from hashell.status.dashboard.recent_fencing import find_causes


def fail(output: str, action: str = "stop", **parameters: str) -> Operation:
    return Operation("db", action, result=OperationResult(1, 0, "", output, run_time=1000), parameters=parameters)


def make_cib(*times: int) -> etree._Element:
    cib = etree.fromstring(
        """<cib><configuration><acls><acl_target id="guest"><acl_permission kind="read" xpath="/cib"/>
        <acl_permission kind="deny" reference="db"/></acl_target></acls></configuration>
        <status><failure_records/></status></cib>"""
    )
    for when in times:
        cib[1][0].extend(failure_records.build_record(fail("busy"), fail("hung", "start"), "n1", when))
    return cib


@pytest.mark.parametrize(
    "output",
    [
        "INFO: starting\nmount: CAUSE\n    see the manual\nocf-exit-reason:gave up",
        "Dec 29 10:00:00 ERROR: CAUSE\n" + "".join(f"ERROR: retry {n}\n" for n in range(50)),
        "CAUSE\n" + "".join(f"INFO: waiting {n}\n" for n in range(50)),
        "tool: CAUSE\nERROR: cannot start\nERROR: giving up",
        "Traceback:\n  File x\n    call()\nKeyError: CAUSE",
        "\x1b[31m\0" + "x" * 900 + ": CAUSE",
        "".join(f"{n}{'y' * 5000}\n" for n in range(20)) + "CAUSE",
    ],
    ids=range(7),
)
def test_the_cause_survives_the_limits(output: str) -> None:
    excerpt = extract_excerpt(output)
    assert len(excerpt) <= MAX_LENGTH and excerpt.count("\n") < MAX_LINES and extract_excerpt(excerpt) == excerpt
    summary = summarize("gave up", excerpt)
    assert "CAUSE" in summary and summary.isprintable() and summary.count("gave up") == 1


def test_secrets_are_redacted_before_lines_are_cut() -> None:
    output = f"{'x' * 110}hunter22222{'x' * 200}\npin hunter3, pg://u:hunter4@db, api_key=hunter5"
    excerpt = extract_evidence(fail(output, password="hunter22222", pin="hunter3"), ["pin"], remote=False)
    assert "pg://" in excerpt and "hunt" not in excerpt
    assert extract_evidence(fail("stashed", key="lrm://"), [], remote=True) == ""


def test_output_is_not_attributed_to_a_later_result() -> None:
    entry = record(fail("busy"), "n1", "", AgentTraits())[0]
    assert failure_records.read_reason(entry) == "busy"
    entry.attrib.update(record(replace(fail(""), call_id=9), "n1", "", AgentTraits())[0].attrib)
    assert failure_records.read_reason(entry) == ""


def test_denying_a_resource_hides_its_records() -> None:
    visible = acl.filter_readable(make_cib(1000), "guest", ())
    assert visible is not None and b"busy" not in etree.tostring(visible)
    assert not list(failure_records.read_records(visible, "n1"))


def test_records_beyond_the_limit_are_selected_oldest_first() -> None:
    cib = make_cib(*range(failure_records.MAX_RECORDS + 2))
    assert cib.xpath(f"{failure_records.SURPLUS_RECORDS}/@time") == ["0", "1"]


def test_a_failure_explains_only_the_fencing_that_it_caused() -> None:
    cib, fenced = make_cib(1000), FencingEvent("n1", "reboot", "success", "n2", "n2", "crmd.5", 1010)
    again = replace(fenced, when=1200)
    assert [failure["output"] for failure in find_causes(cib, fenced, [again, fenced])] == ["hung", "busy"]
    assert not find_causes(cib, again, [again, fenced])
    for change in ({"when": 900}, {"when": 9000}, {"target": "n3"}, {"client": "stonith_admin.4"}):
        other = replace(fenced, **change)
        assert not find_causes(cib, other, [other])


@pytest.mark.parametrize("depth", [1, 20])
def test_traceback_is_summarized_by_its_exception(depth: int) -> None:
    frames = "".join(f'  File "/usr/sbin/agent", line {n}, in f\n    g({n})\n    ~^^^\n' for n in range(depth))
    excerpt = extract_excerpt(f"Traceback (most recent call last):\n{frames}KeyError: 'Members'")
    summary = summarize("", excerpt)
    assert summary == "the program crashed with KeyError: 'Members'"
    assert summarize(summary, excerpt) == summary
