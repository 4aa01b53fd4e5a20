"""The scheduler input ends a remote connection's migration only if the target has no result and cannot continue."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.scheduler_passes import Draft, Membership, end_abandoned_migrations
from hashell.model.text.xml_format import parse

REMOTE = 'class="ocf" provider="pacemaker" type="remote"'


def entry(task: str, time: int, rc: int = 0, status: int = 0) -> str:
    return (
        f'<lrm_rsc_op id="r1_{task}_0" operation="{task}" interval="0" call-id="{-1 if status == -1 else time}" '
        f'last-rc-change="{time}" rc-code="{rc}" op-status="{status}" migrate_source="n1" migrate_target="n2"/>'
    )


DEPARTED = entry("start", 1) + entry("migrate_to", 5)


def is_corrected(source: str, target: str, *, lost: str = "", agent: str = REMOTE) -> bool:
    states = "".join(
        f'<node_state uname="{node}" in_ccm="{node != lost}" crmd="{node != lost}">'
        f'<lrm><lrm_resources><lrm_resource id="r1" {agent}>{entries}'
        "</lrm_resource></lrm_resources></lrm></node_state>"
        for node, entries in (("n1", source), ("n2", target))
    )
    cib = parse(f"<cib><status>{states}</status></cib>")
    draft = Draft(cib, SchedulerInputPreparer(), has_fencing=True)
    draft.membership = Membership.of(cib)
    before = etree.tostring(cib)
    end_abandoned_migrations(draft)
    return etree.tostring(cib) != before


@pytest.mark.parametrize(
    ("target", "if_online", "if_lost"),
    [
        pytest.param("", True, True, id="erased"),
        pytest.param(entry("monitor", 6, rc=7), True, True, id="probed_since"),
        pytest.param(entry("monitor", 6), True, True, id="found_running"),
        pytest.param(entry("monitor", 1, rc=7), False, True, id="not_begun"),
        pytest.param(entry("migrate_from", 6, rc=193, status=-1), False, True, id="connecting"),
        pytest.param(entry("migrate_from", 6), False, False, id="arrived"),
        pytest.param(entry("migrate_from", 6, rc=1), False, False, id="failed"),
    ],
)
def test_state_of_target_decides(target: str, if_online: bool, if_lost: bool) -> None:
    assert is_corrected(DEPARTED, target) == if_online
    assert is_corrected(DEPARTED, target, lost="n2") == if_lost


def test_migration_that_has_not_begun_on_its_target_ends_with_its_source() -> None:
    assert is_corrected(DEPARTED, entry("monitor", 1, rc=7), lost="n1")


@pytest.mark.parametrize(
    "source",
    [DEPARTED + entry("stop", 6), DEPARTED + entry("stop", 6, rc=193, status=-1), entry("migrate_to", 5, rc=1)],
    ids=["stopped", "stopping", "failed"],
)
def test_stopped_or_failed_source_is_unchanged(source: str) -> None:
    assert not is_corrected(source, "")


@pytest.mark.parametrize("agent", [f'{REMOTE} container="vm"', 'class="ocf" provider="heartbeat" type="VirtualDomain"'])
def test_guest_is_unchanged(agent: str) -> None:
    assert not is_corrected(DEPARTED, "", agent=agent)
