"""Two nodes and a voter start and fail over like three nodes, whichever node runs the resources."""

from __future__ import annotations

from functools import partial

from tests.lab.harness.peerlab import NET, wait_for
from tests.lab.harness.web_service import Ring, WebServiceLab


def test_two_nodes_with_a_voter_fail_over_like_three() -> None:
    """No node waits for a controller on the voter, and no list shows it among the nodes that run resources."""
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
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


def test_commands_that_rely_on_the_voters_vote_check_that_it_is_online() -> None:
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
        lab.wait_idle()
        one, two, voter = lab.hosts
        assert "node3 is a voter" in one.run("hashell", "node", "standby", "node3").stderr
        assert "no quorum" not in one.run("hashell", "simulate", "--survive", "1").stdout
        voter.kill()
        wait_for("the voter missed", lambda: "Voter node3: OFFLINE" in one.run("hashell", "status").stdout, 60)
        assert "no quorum" in one.run("hashell", "simulate", "--survive", "1").stdout
        assert "node3 was lost" in one.run("hashell", "history", "failover").stdout
        assert "node3 was lost" in one.run("hashell", "history", "events").stdout
        two.kill()
        lab.boot(voter)
        wait_for("quorum", lambda: "has quorum" in voter.run("hashell", "cluster", "health").stdout, 60)
        assert "without the logs of node1, node2" in voter.run("hashell", "history", "failover").stderr
        refused = voter.run("hashell", "cluster", "stop")
        assert refused.returncode and "the other nodes have no quorum" in refused.stderr, refused.stderr
        wait_for("the service", lambda: lab.active() is one, 60)
        one.run("hashell", "maintenance", "on", check=True)
        assert "is not started elsewhere" in one.run("hashell", "why", "ip").stdout
        voter.kill()
        wait_for("no quorum", lambda: "no quorum" in one.run("hashell", "status").stdout, 60)
        refused = one.run("hashell", "maintenance", "off")
        assert refused.returncode and "services would stop" in refused.stderr, refused.stderr
        assert "to change this: maintenance off" in one.run("hashell", "why", "ip").stdout
        one.run("hashell", "node", "status-attr", one.name, "set", "maintenance", "true", check=True)
        wait_for("it to be written", lambda: '"maintenance"' in one.run("cibadmin", "-Q").stdout, 60)
        one.run("hashell", "--accept-risk=no-quorum", "maintenance", "off", check=True)
        for words in (("ready", one.name), ("status-attr", one.name.upper(), "delete", "maintenance")):
            assert "services would stop" in one.run("hashell", "node", *words).stderr
        one.run("hashell", "--accept-risk=no-quorum", "node", "maintenance", one.name, check=True)
        one.run("hashell", "node", "status-attr", one.name, "delete", "maintenance", check=True)
        refused = one.run("hashell", "node", "status-attr", one.name, "set", "maintenance", "false")
        assert "services would stop" in refused.stderr


def test_ending_maintenance_of_a_stopped_node_with_resources_warns_of_fencing() -> None:
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
        lab.wait_idle()
        holder = lab.active()
        other = next(node for node in lab.nodes if node is not holder)
        other.run("hashell", "maintenance", "on", check=True)
        holder.run("hashell", "cluster", "stop", check=True)
        wait_for("its end", lambda: ", and the state of" in other.run("hashell", "status").stdout, 60)
        other.run("hashell", "resource", "refresh", "ip", check=True)
        assert "run twice" in other.run("hashell", "resource", "refresh", "ip", holder.name).stderr
        assert "run twice" in other.run("hashell", "node", "delete", holder.name).stderr
        refused = other.run("hashell", "maintenance", "off")
        assert refused.returncode and f"{holder.name} would be fenced" in refused.stderr, refused.stderr
        other.run("hashell", "node", "maintenance", holder.name, check=True)
        other.run("hashell", "maintenance", "off", check=True)
        assert f"`hashell node ready {holder.name}` ends maintenance" in other.run("hashell", "status").stdout
        assert f"{holder.name} would be fenced" in other.run("hashell", "node", "ready", holder.name).stderr
        refused = other.run("hashell", "node", "attribute", holder.name, "delete", "maintenance")
        assert f"{holder.name} would be fenced" in refused.stderr


def test_starting_a_voter_warns_that_a_stopped_node_would_be_fenced() -> None:
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
        one = lab.hosts[0]
        for host in lab.hosts:
            host.kill()
        lab.boot(one)
        wait_for("the hint", lambda: "cluster start --all" in one.run("hashell", "status").stdout, 60)
        assert "node2 would be fenced" in one.run("hashell", "cluster", "start", "node3").stderr


def test_the_services_of_a_node_that_is_fenced_in_its_maintenance_start_elsewhere() -> None:
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
        lab.wait_idle()
        holder = lab.active()
        other = next(node for node in lab.nodes if node is not holder)
        other.run("hashell", "--wait", "node", "maintenance", holder.name, check=True)
        holder.kill()
        wait_for("the service", lambda: lab.active() is other, 60)


def test_node_that_only_the_voter_reaches_is_reported_as_unable_to_join() -> None:
    with WebServiceLab.up(Ring(), voters=(3,)) as lab:
        one, two, voter = lab.hosts
        one.run("hashell", "cluster", "stop", check=True)
        one.kill()
        two.run("ip", "route", "add", "blackhole", f"{NET}.{one.number}", check=True)
        lab.boot(one)
        for host, words in ((two, "status"), (two, "corosync status"), (voter, "cluster health")):
            said = partial(host.run, "hashell", *words.split())
            wait_for(words, lambda said=said: "node1 is running but cannot join" in said().stdout, 60)
        assert lab.active() is two
