"""Every option that only hashell has is drawn, and the report names exactly the pairs that never met."""

from __future__ import annotations

from random import Random

from hashell.model.options import resources
from hashell.model.options.cluster import PROPERTIES
from hashell.stack.corosyncconf.keys import SECTIONS
from tests.support.combinations import (
    OPTIONS,
    Meetings,
    draw_options,
    label_options,
    leave_some_out,
    list_option_labels,
)

#: A new option belongs here if Pacemaker has it too. Otherwise add it to `OPTIONS`.
ALSO_IN_PACEMAKER = """
batch-limit cluster-delay cluster-ipc-limit cluster-name cluster-recheck-interval concurrent-fencing dc-deadtime
election-timeout enable-acl enable-startup-probes fence-reaction have-watchdog join-finalization-timeout
join-integration-timeout load-threshold maintenance-mode migration-limit no-quorum-policy node-action-limit
node-health-base node-health-green node-health-red node-health-strategy node-health-yellow node-pending-timeout
pe-error-series-max pe-input-series-max pe-warn-series-max placement-strategy priority-fencing-delay
shutdown-escalation shutdown-lock shutdown-lock-limit start-failure-is-fatal startup-fencing stonith-action
stonith-enabled stonith-max-attempts stonith-timeout stonith-watchdog-timeout stop-all-resources stop-orphan-actions
stop-orphan-resources symmetric-cluster transition-delay fence-remote-without-quorum
meta.allow-migrate meta.allow-unhealthy-nodes meta.clone-max meta.clone-min meta.clone-node-max meta.collocated
meta.container-attribute-target meta.critical meta.description meta.failure-timeout meta.globally-unique
meta.interleave meta.is-managed meta.maintenance meta.master-max meta.master-node-max meta.migration-threshold
meta.multiple-active meta.notify meta.ordered meta.priority meta.promotable meta.promoted-max meta.promoted-node-max
meta.provides meta.remote-addr meta.remote-allow-migrate meta.remote-clear-port meta.remote-connect-timeout
meta.remote-node meta.remote-port meta.requires meta.resource-stickiness meta.target-role
op.enabled op.interval op.interval-origin op.on-fail op.record-pending op.role op.start-delay op.timeout
"""


def list_declared_options():
    meta = resources.RESOURCE_OPTIONS + resources.CLONE_OPTIONS + resources.GUEST_OPTIONS + resources.RARE_OPTIONS
    return {
        **PROPERTIES,
        **{f"meta.{option.name}": option for option in meta},
        **{f"op.{option.name}": option for option in resources.OPERATION_OPTIONS},
    }


def test_every_option_that_only_hashell_has_is_drawn():
    own_keys = {f"{section}.{key}" for section, keys in SECTIONS.items() for key in keys if key.startswith("hashell_")}
    assert own_keys
    assert (list_declared_options().keys() - set(ALSO_IN_PACEMAKER.split()) | own_keys) - OPTIONS.keys() == set()


def test_drawn_values_are_valid_and_no_defaults():
    declared = list_declared_options()
    for name in OPTIONS.keys() & declared.keys():
        assert all(declared[name].valid(value) and value != declared[name].default for value in OPTIONS[name]), name
    assert all(name.startswith("totem.") for name in OPTIONS.keys() - declared.keys())


def test_seeds_draw_every_value_but_none_that_is_excluded():
    drawn = {label for seed in range(300) for label in label_options(draw_options(Random(seed), ["shutdown-lock"]))}
    assert drawn == set(list_option_labels()) - {"shutdown-lock=true"}


def test_a_random_part_keeps_the_order_and_the_minimum():
    parts = [leave_some_out(Random(seed), range(10), least=2) for seed in range(100)]
    assert all(part == sorted(set(part)) and len(part) >= 2 for part in parts)
    assert len({len(part) for part in parts}) > 4


def test_report_names_the_pairs_that_never_met(tmp_path):
    meetings = Meetings(tmp_path / "records" / "runs.txt")
    labels = ["layout=pair", "layout=three", "fault:cut", "fault:kill"]
    assert meetings.describe(labels).startswith("0 of 5 ")
    meetings.add(1, ["layout=three", "fault:kill"])
    meetings.add(1, ["layout=pair", "fault:kill", "fault:cut"])
    meetings.add(2, ["layout=three", "fault:cut"])
    summary, missing = meetings.describe(labels).splitlines()
    assert summary.startswith("4 of 5 ")
    assert {"layout=three", "fault:kill"} == set(missing.split()) & set(labels)
