"""The recorded operations as lines."""

from __future__ import annotations

from hashell.history.operation_formatting import operation_lines
from hashell.model.text.xml_format import parse


def test_an_operation_that_failed_is_one_line() -> None:
    op = (
        '<lrm_rsc_op id="a_{}0" operation="monitor" interval="0" '
        'call-id="{}" rc-code="{}" op-status="0" exec-time="1"/>'
    )
    ops = op.format("last_failure_", 5, 2) + op.format("last_", 5, 2) + op.format("x", 7, 0)
    cib = parse(
        f'<cib><status><node_state uname="node1"><lrm><lrm_resources><lrm_resource id="a">{ops}</lrm_resource>'
        "</lrm_resources></lrm></node_state></status></cib>"
    )
    assert [line.split("rc=")[1] for line in operation_lines(cib)] == [
        "2, status=0, call=5, exec=1ms",
        "0, status=0, call=7, exec=1ms",
    ]
