"""Which boot a fencing ends."""

from __future__ import annotations

import pytest

from hashell.stack.boots import Boot


@pytest.mark.parametrize(
    ("events", "counts"),
    [
        ("", True),
        ("appear A", True),
        ("appear appear A", True),
        ("appear", False),
        ("appear B", False),
        ("B", False),
        ("appear B appear A", False),
        ("unfence", False),
        ("unfence appear A", False),
        ("appear unfence A", False),
    ],
)
def test_fencing_counts_only_while_the_boot_is_known_to_be_the_same(events: str, counts: bool) -> None:
    boot = Boot()
    boot.appear(1)
    boot.identify("A", 2)
    for now, event in enumerate(events.split(), 11):
        if event.isupper():
            boot.identify(event, now)
        else:
            getattr(boot, event)(now)
    assert boot.predates(10) is counts


def test_processes_without_an_id_never_count_as_one_boot() -> None:
    boot = Boot()
    for now in (1, 11):
        boot.appear(now)
        boot.identify("", now)
    assert not boot.predates(10)


@pytest.mark.parametrize("announced", ["fenced", "earlier", ""])
def test_fencers_boot_id_covers_a_process_that_announced_none(announced: str) -> None:
    boot = Boot()
    boot.appear(1.0)
    boot.identify(announced, 1.0)
    boot.appear(11.0)
    boot.identify_fenced("fenced", 10.0)
    assert boot.predates(10.0) and boot.predates(5.0) == (announced == "fenced")


@pytest.mark.parametrize("event", ["reboot", "unfencing"])
def test_fencers_boot_id_does_not_override_a_later_event(event: str) -> None:
    boot = Boot()
    boot.identify("fenced", 1.0)
    if event == "reboot":
        boot.appear(11.0)
        boot.identify("next", 11.0)
    else:
        boot.unfence(11.0)
    boot.appear(12.0)
    boot.identify_fenced("fenced", 10.0)
    assert not boot.predates(10.0)
