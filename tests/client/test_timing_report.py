"""Timeouts are read from the ring, the sbd disks and booth, and an unreadable source is never taken as safe."""

from __future__ import annotations

import pytest

from hashell.client.timing_report import check_dlm_token, check_timing, parse_acquire_after
from hashell.model.timing.checks import SbdDevice, TimingSettings
from hashell.model.timing.formulas import CONSENSUS_KEY, TOKEN_KEY
from hashell.stack.watchdog import sbd
from hashell.stack.wire.corosync.cmap import CmapType
from tests.stack.wire.fakering import FakeRing

BOOTH = """site = 192.0.2.1
ticket = "first"
ticket = "__defaults__"
    acquire-after = 30
ticket="inherits"
#   acquire-after = 1
ticket="own"
    acquire-after="1500ms"
ticket = "manual"
    mode = MANUAL
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_acquire_after_is_parsed_from_booth_conf(newline):
    assert parse_acquire_after(BOOTH.replace("\n", newline)) == {"first": 0, "inherits": 30, "own": 1.5}


@pytest.mark.parametrize(("token", "hazards"), [(300, 0), (1000, 1)])
async def test_the_disk_header_is_checked_against_the_running_ring(tmp_path, monkeypatch, token, hazards):
    program = tmp_path / "sbd"
    program.write_text(
        '#!/bin/sh\ntest "$2" = /dev/a && printf "Timeout (watchdog) : 5\\nTimeout (msgwait)  : 10\\n"\n'
    )
    program.chmod(0o755)
    monkeypatch.setattr(sbd, "PROGRAM", program)
    ring = FakeRing()
    ring.put(TOKEN_KEY, CmapType.U32, token)
    ring.put(CONSENSUS_KEY, CmapType.U32, token * 12 // 10)
    settings = TimingSettings(sbd_devices=(SbdDevice("f", ("/dev/a", "/dev/gone"), 60, "stonith-timeout"),))
    await ring.start()
    try:
        report = await check_timing(ring.settings, settings)
    finally:
        await ring.close()
    assert len(report.hazards) == hazards
    assert len(report.unreadable) == 1 and "/dev/gone" in report.unreadable[0]
    assert len((await check_timing(ring.settings, settings)).unreadable) == 2


@pytest.mark.parametrize(("token", "mode", "warnings"), [(300, "file", 1), (3000, "file", 0), (3000, "auto", 1)])
async def test_dlm_is_checked_against_the_running_ring(token, mode, warnings):
    ring = FakeRing()
    ring.put(TOKEN_KEY, CmapType.U32, token)
    ring.put("totem.hashell_token", CmapType.STRING, mode)
    await ring.start()
    try:
        assert len(await check_dlm_token(ring.settings)) == warnings
    finally:
        await ring.close()
