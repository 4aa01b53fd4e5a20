"""The token timeout is compared with the needs of DLM and with the watchdog's timeout."""

from __future__ import annotations

import pytest

from hashell.model.hints import commands_in
from hashell.model.timing.checks import NodeTiming, SbdDisk, TimingSettings
from hashell.model.timing.formulas import RingTiming
from hashell.model.timing.token_checks import check_dlm, check_watchdog

FIXED, APPLY = "corosync set totem.hashell_token file", ["corosync push", "corosync reload"]


@pytest.mark.parametrize(
    ("token_ms", "is_adaptive", "commands"),
    [
        (2999, False, ["corosync set totem.token 3000", *APPLY]),
        (3000, False, []),
        (150, True, [FIXED, "corosync set totem.token 3000", *APPLY]),
        (5000, True, [FIXED, "corosync set totem.token 5000", *APPLY]),
    ],
)
def test_dlm_needs_a_long_and_fixed_token(token_ms: int, is_adaptive: bool, commands: list[str]) -> None:
    found = check_dlm(token_ms, is_adaptive=is_adaptive)
    assert [command for each in found for command in commands_in(each.remedy())] == commands


@pytest.mark.parametrize(
    ("option", "sbd", "disk", "warns"),
    [
        ("", None, 0, False),
        ("10s", None, 0, True),
        ("120s", None, 0, False),
        ("120s", 5, 0, True),
        ("-1", 60, 0, False),
        ("", 0, 15, True),
        ("", 0, 60, False),
    ],
)
def test_watchdog_must_outlast_the_token(option: str, sbd: float | None, disk: int, warns: bool) -> None:
    disks = {"f": (SbdDisk("/dev/a", disk, 2 * disk),)} if disk else {}
    node = NodeTiming(RingTiming(30, 36), sbd_watchdog=sbd, disks=disks)
    assert bool(check_watchdog(TimingSettings(option), node)) == warns
