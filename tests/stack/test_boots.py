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
