"""The variables of /etc/default/sbd, and the timeouts that depend on each other."""

from __future__ import annotations

import pytest

from hashell.deploy.sbd.settings import Timeouts, parse_devices, read_dump, start_delay, stonith_timeout
from hashell.model.diagnostics import HashellError
from tests.deploy.sbd.disk_header import DUMP


def test_sbd_dump_output_is_parsed() -> None:
    header = read_dump(DUMP)
    assert header is not None and header.uuid.startswith("d70d03b4") and header.timeouts == Timeouts(5, 2, 1, 10)
    assert read_dump("==Dumping header on disk /dev/x\n==Header on disk /dev/x NOT dumped\n") is None


def test_watchdog_and_msgwait_are_derived_from_each_other() -> None:
    """As in crmsh, an omitted timeout is twice or half the given one."""
    assert Timeouts().changed({"watchdog": 30}) == Timeouts(30, 2, 1, 60)
    assert Timeouts().changed({"msgwait": 70}) == Timeouts(35, 2, 1, 70)
    assert Timeouts().changed({"watchdog": 20, "msgwait": 50}) == Timeouts(20, 2, 1, 50)
    assert Timeouts().changed({"loop": 2}) == Timeouts(15, 2, 2, 30)


@pytest.mark.parametrize(
    ("timeouts", "fault"),
    [
        (Timeouts(), ""),
        (Timeouts(watchdog=30, msgwait=30), "still runs"),
        (Timeouts(watchdog=0), "at least 1"),
        (Timeouts(watchdog=5, loop=5, msgwait=10), "too rarely"),
    ],
)
def test_unsafe_timeouts_are_reported(timeouts: Timeouts, fault: str) -> None:
    assert fault in timeouts.fault() and bool(fault) == bool(timeouts.fault())


def test_stonith_timeout_and_start_delay_match_crmsh() -> None:
    """With crmsh, a msgwait of 70 s and 11 s for the ring give 95 s and 81 s."""
    assert stonith_timeout(Timeouts(35, 2, 1, 70), 11) == 95
    assert start_delay(Timeouts(35, 2, 1, 70), 11, 0) == 81
    assert stonith_timeout(Timeouts(), 7) == 67


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["/dev/a;/dev/b", "/dev/c,/dev/d"], "at most 3"),
        (["sda"], "not the path"),
        (["/dev/a", "/dev/a"], "named twice"),
    ],
)
def test_invalid_device_list_is_refused(words: list[str], message: str) -> None:
    with pytest.raises(HashellError, match=message):
        parse_devices(words)
    assert parse_devices(["/dev/a;/dev/b", "/dev/c"]) == ("/dev/a", "/dev/b", "/dev/c")
