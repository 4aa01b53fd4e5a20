"""Corosync's tools print the same output on a hashell node as on a Corosync node.

The comparison ignores what differs between two runs of Corosync itself (times, ring numbers, connection addresses and
counter values), the keys of services that hashell lacks (pload, mon, wd), and hashell's lease and measurement keys.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.harness import extras, peerlab
from tests.lab.harness.peerlab import NET, wait_for
from tests.lab.harness.ring import Ring, RingConf, finished, up

CALLS = (
    "corosync-quorumtool", "corosync-quorumtool -s", "corosync-quorumtool -l", "corosync-quorumtool -i",
    "corosync-quorumtool -p", "corosync-quorumtool -a", "corosync-cfgtool -s", "corosync-cfgtool -sb",
    "corosync-cfgtool -n", "corosync-cfgtool -n 2", "corosync-cfgtool -a 2", "corosync-cfgtool -i 0",
    "corosync-cfgtool -a 9", "corosync-cpgtool", "corosync-cpgtool -e", "corosync-cpgtool -n",
    "corosync-quorumtool -e 0", "corosync-quorumtool -v 1 -n 9", "corosync-cmapctl -g nodelist.node.1.name",
    "corosync-cmapctl -g nothing.here", "corosync-cmapctl -s totem.version u32 3",
    "corosync-cmapctl -s lab.key u8 300", "corosync-cmapctl -s lab.key str words", "corosync-cmapctl lab.key",
    "corosync-cmapctl -d lab.key", "corosync-cmapctl -b runtime.config.",
)  # fmt: skip
#: keys of parts that the bundled ring does not have, and of the original's own inner life
NOT_OURS = re.compile(
    r"\.service\.[467]\.|services\.(pload|mon|wd)\.|^resources\.|^runtime\.blackbox|^stats\.ipcs\.service|"
    r"^stats\.knet\.handle\.|_(data|ping|pong|pmtu|total)_(bytes|packets|errors|retries)"
)
#: keys that only our ring has
ONLY_OURS = re.compile(r"^runtime\.(lease|survivor)\.|^stats\.hashell\.")
CONFS = {
    "udpu": RingConf(3, "udpu"),
    "knet": RingConf(3, "knet", crypto=True, links=2),
    "two_node": RingConf(2, "knet", quorum=("two_node: 1",)),
}


def steady(text: str) -> str:
    text = re.sub(r"^(Date: +).*$", r"\1", text, flags=re.MULTILINE)
    return re.sub(r"^(Ring ID: +)\S+$", r"\1", text, flags=re.MULTILINE)


def keys(text: str) -> set[str]:
    found = {line.partition(" = ")[0] for line in text.splitlines()}
    return {key for key in found if not (NOT_OURS.search(key) or ONLY_OURS.search(key))}


def play(cast: str, conf: RingConf) -> dict[str, str]:
    peerlab.down()
    ring = up(cast, conf, image=extras.image())
    ring.whole()
    host = ring[1]
    if conf.transport == "knet":
        wait_for("links", lambda: "connected" in host.run("corosync-cfgtool", "-n").stdout, 60)
    else:
        # The original has no address to show before its first packet has come.
        wait_for("an address", lambda: f"addr\t= {NET}." in host.run("corosync-cfgtool", "-s").stdout, 60)
    said = {}
    for call in CALLS:
        done = host.run(*call.split())
        said[call] = f"{steady(done.stdout)}|{done.stderr}|{done.returncode}"
    said["keys"] = "\n".join(sorted(keys(host.run("corosync-cmapctl").stdout)))
    said["statistics"] = "\n".join(sorted(keys(host.run("corosync-cmapctl", "-m", "stats").stdout)))
    said["notifyd"] = notifications(ring)
    return said


def notifications(ring: Ring) -> str:
    """Return corosync-notifyd's output for a node that leaves and rejoins."""
    host, other = ring[1], ring.hosts[-1]
    told = "/var/log/notifyd.out"
    # Without -n, it would look up the address of the last link, which has no name on the second network.
    host.run("sh", "-c", f"setsid corosync-notifyd -f -n -o >{told} 2>&1 </dev/null &", check=True)
    wait_for("notifyd", lambda: "is now quorate" in host.read(told), 60)
    links = ring.conf.links if ring.conf.transport == "knet" else 0
    link = f"to node {other.number} is now"
    other.stop()
    ring.whole(ring.others(other))
    # A node that restarts within the ping timeout would lose its links in only some runs.
    wait_for("the links down", lambda: host.read(told).count(f"{link} disconnected") >= links, 60)
    other.start()
    ring.whole()
    wait_for("the links up", lambda: host.read(told).count(f"{link} operational") >= links, 60)
    wait_for("the join event", lambda: re.search(rf"\[{other.number}\].* joined", host.read(told)), 60)
    host.run("sh", "-c", "kill $(pidof corosync-notifyd)", check=True)
    wait_for("notifyd gone", lambda: host.run("pidof", "corosync-notifyd").returncode != 0, 60)
    out = host.read(told)
    lines = [re.sub(r"^.*?(\[\w+\]|notice|info)?\s*(?=Node|Quorum|Application)", "", line) for line in out.splitlines()]
    # What it says of the connections of local tools depends on who asks while it runs.
    # And whether a link or a node is told of first, on who pinged first.
    return "\n".join(sorted(x for x in lines if x.strip() and "[debug]" not in x and "corosync-" not in x))


@pytest.fixture(scope="module", params=CONFS)
def both(request: pytest.FixtureRequest, lab: None) -> Iterator[tuple[dict[str, str], dict[str, str]]]:
    conf = CONFS[request.param]
    yield play("r" * conf.count, conf), play("o" * conf.count, conf)
    peerlab.down()


@pytest.mark.parametrize("call", [*CALLS, "keys", "statistics", "notifyd"])
def test_tool_output_matches_corosync(both: tuple[dict[str, str], dict[str, str]], call: str) -> None:
    theirs, ours = both
    assert ours[call] == theirs[call]


def test_reload_on_a_corosync_node_is_applied_by_hashell(lab: None) -> None:
    """The hashell node adopts the new token timeout, node names and votes.

    An invalid file changes nothing and the cause is logged. Messages stay in one order throughout.
    """
    peerlab.down()
    conf = RingConf(3, "knet", crypto=True)
    ring = up("orr", conf)
    before = ring.whole()
    changed = RingConf(3, "knet", crypto=True, token=2000, votes={2: 3}).text()
    words = ("--members", "3", "--count", "1500", "--size", "200", "--rate", "300", "--seconds", "60", "--verify")
    clients = [h.client("reload", *words) for h in ring.hosts]
    for host in ring.hosts:
        host.configure(changed)
    ring[2].run("corosync-cfgtool", "-R", check=True)

    def seen(text: str) -> bool:
        shown = [h.run("corosync-cmapctl", "-g", "runtime.config.totem.token").stdout for h in ring.hosts]
        return all(text in line for line in shown)

    wait_for("the new token", lambda: seen("= 2650"), 30)
    wait_for("five votes", lambda: all((s := h.see()) and s.field("Total votes") == "5" for h in ring.hosts), 30)
    ring[1].configure(changed.replace("token: 2000", "token: words"))
    ring[2].run("corosync-cfgtool", "-R")
    wait_for("the error in the log", lambda: "cannot reload corosync.conf" in ring[1].log(), 30)
    reports = [finished(client) for client in clients]
    assert all(r["complete"] and not r["bad"] for r in reports) and len({r["digest"] for r in reports}) == 1
    assert seen("= 2650") and ring.whole() == before
