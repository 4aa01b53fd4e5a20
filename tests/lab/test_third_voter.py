"""Two nodes and a machine that only votes: they start and lead as three do, whoever runs the resources."""

from __future__ import annotations

from tests.lab.visited import Ring, VisitedLab


def test_a_voter_makes_two_nodes_as_good_as_three() -> None:
    """No node waits for a controller on the voter, and no list has it among the nodes that run resources."""
    with VisitedLab.up(Ring(), voters=(3,)) as lab:
        lab.wait_idle()
        shown = lab.nodes[0].run("hashell", "status").stdout
        assert "Online: [ node1 node2 ]" in shown and "Voter node3: online" in shown, shown
        assert "node3" not in lab.nodes[0].run("cibadmin", "--query").stdout.replace("node3: ", "")
        for _ in range(2):
            victim = lab.active()
            found = lab.lose(victim)
            print(f"{victim.name} lost: {found.gap:.2f} s without an answer, load {found.load:.1f}")
            assert found.by != victim.name
            lab.restore()
        assert "node3 is online; it only votes" in lab.nodes[0].run("hashell", "why", "node3").stdout
