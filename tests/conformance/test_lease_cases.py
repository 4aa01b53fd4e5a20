"""With each node of a scheduler case lost in turn, only covered resources start early, and on their usual node.

`python -m tests.conformance.test_lease_cases` runs all cases.
"""

from __future__ import annotations

import copy
import sys
from collections.abc import Iterator

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy import SchedulerInputPreparer, find_covered
from hashell.model.values.dates import local_now
from hashell.stack.pengine import Schedule, schedule
from hashell.stack.pengine.unpack.schema_upgrade import upgrade
from tests.conformance.fencing_order import after_fencing
from tests.conformance.scheduler_runner import cases_dir, load

_EVERY = 16
_TYPES = ("IPaddr2", "nginx", "IPaddr2", "nginx", "IPaddr2", "nginx", "Filesystem")
#: Blocked for running twice, which it does no longer when one of both is silent.
_BLOCKED = "multiple-active-block-group"
_HERE = {"in_ccm": "1", "crmd": "1", "join": "member", "expected": "member"}
_LOST = {"in_ccm": "0", "crmd": "0", "join": "down", "expected": "member"}


def read(name: str, *, plain: bool) -> etree._Element:
    """Return a case's input. Unless `plain`, enable fencing and use agents that make some services covered."""
    cib = etree.parse(str(cases_dir() / "xml" / f"{name}.xml")).getroot()
    upgrade(cib)
    cib.set("have-quorum", "1")
    for element in () if plain else cib.iter("primitive", "template", "lrm_resource"):
        if element.get("class") not in (None, "stonith") and element.get("type") != "remote":
            kind = _TYPES[sum((element.get("id") or "").partition(":")[0].encode()) % len(_TYPES)]
            element.attrib.update({"class": "ocf", "provider": "heartbeat", "type": kind})
    for pair in () if plain else cib.iterfind("configuration/crm_config//nvpair[@name='stonith-enabled']"):
        pair.set("value", "true")
    return cib


def losses(cib: etree._Element) -> Iterator[tuple[str, etree._Element]]:
    """Yield each node's id with a CIB in which only that node is lost."""
    for node in cib.iterfind("configuration/nodes/node"):
        id = node.get("id", "")
        if node.get("type") == "remote":
            continue
        after = copy.deepcopy(cib)
        for state in after.iterfind("status/node_state"):
            state.attrib.update(_LOST if state.get("id") == id else _HERE)
        yield id, after


def decided(cib: etree._Element) -> Schedule:
    return schedule(copy.deepcopy(cib), now=local_now(1_795_431_600, 0))


def check(name: str, *, plain: bool) -> int:
    """Return how many starts happen before fencing, or raise AssertionError if one of them is unsafe."""
    earlier = 0
    cib = read(name, plain=plain)
    for lost, after in losses(cib):
        eased, questions = copy.deepcopy(after), SchedulerInputPreparer()
        assert not questions.ease(eased, ()), "nobody is silent"
        # Old cases have texts for node ids. What ran twice before the loss is judged anew.
        changed = questions.ease(eased, {lost})  # type: ignore[arg-type]
        if not changed or name == _BLOCKED or questions.taken_over(after):
            continue
        old, new = decided(after).graph, decided(eased).graph
        assert old is not None and new is not None
        before, now = after_fencing(old), after_fencing(new)
        assert before.keys() == now.keys(), f"{name}, {lost} lost: something else starts, or elsewhere"
        early = {key for key in now if before[key] and not now[key]}
        allowed = find_covered(after)
        assert {key.partition("_start_0")[0] for key in early} <= set(allowed), f"{name}, {lost} lost: {early}"
        earlier += len(early)
    return earlier


@pytest.mark.scheduler_cases
@pytest.mark.parametrize("name", list(load())[::_EVERY])
def test_only_covered_resources_start_before_fencing(name: str) -> None:
    check(name, plain=True)
    check(name, plain=False)


def main() -> int:
    total = failed = 0
    for name in load():
        for plain in (True, False):
            try:
                total += check(name, plain=plain)
            except AssertionError as error:
                failed += 1
                print(error)
    print(f"{total} starts came earlier; {failed} cases failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
