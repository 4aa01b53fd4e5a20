"""The fencer's view of the membership timeouts follows a reload."""

from __future__ import annotations

import asyncio

from hashell.model.timing.formulas import TOKEN_KEY, RingTiming
from hashell.stack.wire.corosync.cmap import CmapType
from hashell.stack.wire.corosync.timing_tracker import TimingTracker
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import DEADLINE


async def test_changed_and_added_keys_are_followed():
    ring = FakeRing()
    ring.put(TOKEN_KEY, CmapType.U32, 300)
    tracker = TimingTracker(ring.settings)
    await ring.start()
    try:
        await tracker.connect()
        assert tracker.current == RingTiming(token=0.3)
        for key, kind, value in ((TOKEN_KEY, CmapType.U32, 30_000), ("quorum.device.model", CmapType.STRING, "net")):
            ring.put(key, kind, value)
            ring.changed(key)
        async with asyncio.timeout(DEADLINE):
            while tracker.current != RingTiming(token=30, quorum_device=30):
                await asyncio.sleep(0.01)
    finally:
        await tracker.close()
        await ring.close()
