"""The scheduler input hides a remote node's unanswered probe only if the resource is healthy elsewhere."""

from __future__ import annotations

import pytest

from hashell.model.result_codes import ExecStatus
from hashell.model.scheduler_passes import prepare_preview
from hashell.model.text.xml_format import parse

PRIMITIVE = '<primitive id="d"/>'
HISTORY = """<lrm><lrm_resources><lrm_resource id="d"><lrm_rsc_op id="d_last_0" interval="0" call-id="1" {}/>
</lrm_resource></lrm_resources></lrm>"""
DISCONNECTED = f'op-status="{int(ExecStatus.NOT_CONNECTED)}"'
TIMED_OUT = f'op-status="{int(ExecStatus.TIMEOUT)}"'


@pytest.mark.parametrize(
    ("resource", "elsewhere", "is_online", "probe", "is_hidden"),
    [
        pytest.param(PRIMITIVE, "start", True, DISCONNECTED, True, id="disconnected"),
        pytest.param(PRIMITIVE, "start", True, f'{TIMED_OUT} crm-debug-origin="cib_action_update"', True, id="lost"),
        pytest.param(PRIMITIVE, "start", True, TIMED_OUT, False, id="agent_timed_out"),
        pytest.param(PRIMITIVE, "stop", True, DISCONNECTED, False, id="stopped_elsewhere"),
        pytest.param(PRIMITIVE, "start", False, DISCONNECTED, False, id="other_node_lost"),
        pytest.param(f'<clone id="c">{PRIMITIVE}</clone>', "start", True, DISCONNECTED, False, id="clone"),
    ],
)
def test_failed_probe(resource: str, elsewhere: str, is_online: bool, probe: str, is_hidden: bool) -> None:
    member = HISTORY.format(f'operation="{elsewhere}" rc-code="0" op-status="0"')
    remote = HISTORY.format(f'operation="monitor" rc-code="1" {probe}')
    cib = parse(
        f"<cib><configuration><resources>{resource}</resources></configuration><status>"
        f'<node_state id="1" uname="n1" in_ccm="{is_online}" crmd="{is_online}">{member}</node_state>'
        f'<node_state id="r1" uname="r1" remote_node="true">{remote}</node_state></status></cib>'
    )
    prepare_preview(cib)
    assert (cib.find("status/node_state[@id='r1']//lrm_rsc_op") is None) == is_hidden
