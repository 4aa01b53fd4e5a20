"""A cleanup selects every history in which the status sees a failure, and no healthy one."""

from __future__ import annotations

from itertools import product

import pytest
from lxml import etree

from hashell.client.resource_history import find_histories, has_failure
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.status.dashboard.board_builder import build_board
from tests.stack.pengine.cibs import cib, primitive, state

#: The id's end, the action, its interval and the expected code.
ENTRIES = [
    ("last_0", "monitor", 0, 7),
    ("last_failure_0", "monitor", 0, 7),
    ("last_0", "start", 0, 0),
    ("last_0", "stop", 0, 0),
    ("monitor_10000", "monitor", 10000, 0),
    ("monitor_10000", "monitor", 10000, 8),
]
RESULTS = [*product([ExecStatus.DONE], OcfCode), (ExecStatus.TIMEOUT, 1), (ExecStatus.NOT_INSTALLED, 5)]


@pytest.mark.parametrize(("id", "action", "interval", "expected"), ENTRIES)
def test_cleanup_and_status_agree(id: str, action: str, interval: int, expected: int) -> None:
    for status, code in RESULTS:
        key = f"1:1:{expected}:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
        history = (
            '<lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">'
            f'<lrm_rsc_op id="web_{id}" operation_key="web_{action}_{interval}" operation="{action}" call-id="1" '
            f'interval="{interval}" transition-key="{key}" transition-magic="{status:d}:{code:d};{key}" '
            f'rc-code="{code:d}" op-status="{status:d}"/></lrm_resource>'
        )
        root = etree.fromstring(cib(primitive("web"), states=state(1, history) + state(2)))
        (place,) = find_histories(root, "web", "")
        assert has_failure(root, place) == bool(build_board(root).failures), (status, code)
