"""The causes given when no fence device is available for a node."""

from __future__ import annotations

import asyncio
from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock

import pytest
from lxml import etree

from hashell.client.diagnostics import Refused
from hashell.client.fencing.unusable_devices import explain_unusable_devices
from hashell.client.live_cluster import LiveCluster
from hashell.model.diagnostics import HashellError
from hashell.model.result_codes import ExecStatus
from hashell.operations.unblock import require_fence_devices
from hashell.stack.wire.stonithd.client import FenceOutcome
from tests.grammar.constraint_text.constraints import configured

NODES = "node 1: node1\nnode 2: node2\n"
DEVICE = "primitive power stonith:fence_x"
FAILED = """<node_state id="1" uname="node1"><lrm><lrm_resources><lrm_resource id="power">
<lrm_rsc_op operation="start" call-id="1" op-status="0" rc-code="1"/>
</lrm_resource></lrm_resources></lrm></node_state>"""


@pytest.mark.parametrize(
    ("text", "cause", "remedy"),
    [
        ("", "no fence device is configured", "help Fencing"),
        (f"{DEVICE} params pcmk_host_list=node1", "no device covers it", "help Fencing"),
        (f"{DEVICE} meta target-role=Stopped", "power is stopped", "resource start power"),
        (f"{DEVICE}\nlocation ban power -inf: node1", "may use power", "resource constraints power"),
        (DEVICE, "no node can use power", "configure show power"),
        ("property stonith-watchdog-timeout=10s have-watchdog=true", "watchdog fencing", "watchdog on node2"),
    ],
)
def test_cause_follows_from_the_configuration(text: str, cause: str, remedy: str) -> None:
    found = explain_unusable_devices(configured(NODES + text).root, "node2")
    assert cause in found[0] and remedy in found[1]


def test_a_failed_device_is_named_but_still_tried() -> None:
    root = configured(NODES + DEVICE).root
    root.find("status").append(etree.fromstring(FAILED))
    assert explain_unusable_devices(root, "node2")[0] == "fence device power has failed"
    require_fence_devices(root, ("node2",))


def test_a_watchdog_fallback_is_not_reported_as_a_missing_device() -> None:
    root = configured(f"{NODES}{DEVICE}\nproperty stonith-watchdog-timeout=10s have-watchdog=true").root
    with pytest.raises(HashellError, match=r"may rely on its watchdog.*--confirm-down"):
        require_fence_devices(root, ("node2",))


def test_unblock_names_a_stopped_device() -> None:
    with pytest.raises(HashellError, match=r"power is stopped.*resource start power.*--confirm-down") as raised:
        require_fence_devices(configured(f"{NODES}{DEVICE} meta target-role=Stopped").root, ("node2",))
    assert raised.value.diagnostics[0].stable_reason() == "no-fence-device"


@pytest.mark.parametrize(("reason", "expected"), [("", "no node can use power"), ("power was removed", "removed")])
def test_a_refusal_is_explained_unless_the_fencer_gives_a_reason(reason: str, expected: str) -> None:
    fencer = Mock(fence=AsyncMock(return_value=FenceOutcome(1, ExecStatus.NO_FENCE_DEVICE, reason)))
    daemons = Mock(open_fencer=lambda _name: nullcontext(fencer))
    cluster = Mock(_daemons=daemons, cib=AsyncMock(return_value=configured(NODES + DEVICE).root))
    with pytest.raises(HashellError, match=expected) as raised:
        asyncio.run(LiveCluster.fence(cluster, "node2"))
    found, plain = raised.value.diagnostics[0], Refused(what="", reason="")
    assert (found.code, found.stable_reason()) == (plain.code, plain.stable_reason())
