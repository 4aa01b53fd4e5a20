"""DLM's fence helper succeeds only if the node was fenced after its failure, and does not fence it twice."""

from __future__ import annotations

import io
from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from lxml import etree

from hashell.agenttools import dlm_stonith
from hashell.agenttools.__main__ import main
from hashell.stack.wire.stonithd.operation import FenceOp, State

CIB = """<cib><configuration><crm_config><cluster_property_set id="options">
<nvpair id="action" name="stonith-action" value="off"/></cluster_property_set></crm_config>
<nodes><node id="7" uname="alpha"/></nodes></configuration><status/></cib>"""


@pytest.fixture
def fencer(monkeypatch):
    fake = AsyncMock()
    fake.fence.return_value = SimpleNamespace(ok=False, why="no device")
    monkeypatch.setattr(dlm_stonith, "read_cib", AsyncMock(return_value=etree.XML(CIB)))
    monkeypatch.setattr(dlm_stonith, "connected", lambda _client: nullcontext(fake))
    return fake


@pytest.mark.parametrize(
    ("action", "state", "completed", "suffices"),
    [
        ("reboot", State.DONE, 1001, True),
        ("off", State.DONE, 1000, True),
        ("off", State.DONE, 999, False),
        ("off", State.FAILED, 1001, False),
        ("on", State.DONE, 1001, False),
    ],
)
def test_only_a_fencing_after_the_failure_counts(fencer, monkeypatch, action, state, completed, suffices):
    past = FenceOp.from_request(etree.Element("request"), "id", "alpha", action, "beta", 990)
    past.state, past.completed = state, completed
    fencer.history.return_value = [past]
    monkeypatch.setattr("sys.stdin", io.StringIO("other=1\nnode=7\nfail_time=1000\n"))
    assert main(["dlm_stonith"]) == (0 if suffices else 1)
    assert fencer.fence.called != suffices


def test_node_is_fenced_by_name_with_the_action_of_the_cluster(fencer):
    fencer.fence.return_value.ok = True
    assert main(["dlm_stonith", "-n", "7"]) == 0
    assert fencer.fence.call_args.args[:2] == ("alpha", "off")


@pytest.mark.parametrize("request_text", ["", "node=8\n", "node=alpha\n", "node=7\nfail_time=soon\n"])
def test_invalid_request_fences_no_node(fencer, monkeypatch, request_text):
    monkeypatch.setattr("sys.stdin", io.StringIO(request_text))
    with pytest.raises(SystemExit) as result:
        raise SystemExit(main(["dlm_stonith"]))
    assert result.value.code
    assert not fencer.fence.called
