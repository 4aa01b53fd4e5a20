"""The notes on when each node's fencing was last proved, and on devices of an unknown kind."""

from __future__ import annotations

import pytest

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.exporter.cluster_metrics import _fencing_proofs
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.health.fencing import check_fencing, report_proofs
from hashell.health.results import State
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, format_proof
from tests.health.conftest import Settle
from tests.stack.stonithd.bus import metadata


def test_proved_and_unproved_fencing_are_only_notes(settle: Settle) -> None:
    context = settle()
    context.is_live = True
    set_node_attribute(Cib(context.cib), "node2", PROOF_ATTRIBUTE, format_proof(1_700_000_000))
    set_node_attribute(Cib(context.cib), "node3", PROOF_ATTRIBUTE, "yesterday")
    proved, never = report_proofs(context)
    assert (proved.state, proved.node, never.state) == (State.NOTE, "node2", State.NOTE)
    assert "node1 node3" in never.message
    samples = {each.labels["node"]: each.value for each in _fencing_proofs(context.cib).samples}
    assert samples == {"node1": 0, "node2": 1_700_000_000, "node3": 0}


@pytest.mark.parametrize(
    ("device", "is_declared", "notes"),
    [
        ("fence_site", False, ["second"]),
        ("fence_site", True, []),
        ("fence_site params hashell_device_kind=power", False, []),
        ("fence_site params pcmk_reboot_action=off", False, []),
        ("fence_virsh", False, []),
    ],
)
def test_a_device_of_an_unknown_kind_gets_a_note(settle: Settle, monkeypatch, device, is_declared, notes) -> None:
    context = settle(f"primitive second stonith:{device}")
    context.is_live, context.conf = True, None
    monkeypatch.setattr(ClusterAgents, "metadata", lambda *_, fresh: metadata(is_power=is_declared))
    assert [check.resource for check in check_fencing(context) if check.id == "fence-kind"] == notes
