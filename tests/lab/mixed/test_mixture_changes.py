"""What administrators and accidents do to a cluster of several kinds, beyond what `test_mixtures.py` does to each.

The kind that is named first has the DC to begin with.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.mixed_cluster import NEW, NEWEST, OLD, OURS, MixedCluster, ask
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.mixed.initial_state import _load, begin

pytestmark = pytest.mark.timeout(3600)
MIXTURES = ((OURS, NEW, OLD), (NEW, OURS, OURS))
_CLONE = """<clone id="prom"><meta_attributes id="prom-m"><nvpair id="prom-m-p" name="promotable" value="true"/>
</meta_attributes><primitive id="state" class="ocf" provider="pacemaker" type="Stateful"><operations>
<op id="state-m1" name="monitor" interval="5s" role="Promoted"/><op id="state-m2" name="monitor" interval="6s"/>
</operations></primitive></clone>"""

_ODD = """<primitive id="odd" class="ocf" provider="pacemaker" type="Dummy"><meta_attributes id="odd-m">
<nvpair id="odd-t" name="target-role" value="Stopped"/></meta_attributes></primitive>"""
_ODD_GROUP = """<group id="odds"><meta_attributes id="o-m"><nvpair id="o-t" name="target-role" value="Stopped"/>
</meta_attributes>"""
_MEMBER = '<primitive id="odd{}" class="ocf" provider="pacemaker" type="Dummy"/>'
_TAG = '<tag id="odd-tag"><obj_ref id="odd"/></tag>'
_FILE = "--xml-file /root/odd.xml"
#: What the CIB managers of all kinds have to make the same of: options of cibadmin, and the file they name.
REQUESTS = (
    (f"--create --scope resources {_FILE}", _ODD),
    (f"--modify {_FILE}", '<primitive id="odd" description="&lt;&amp;&quot;&apos; c  d"/>'),
    (f"--modify {_FILE}", '<primitive id="odd" description="é"/>'),
    (f"--modify {_FILE}", '<primitive id="odd" description=""/>'),
    (f"--modify --scope resources {_FILE}", '<resources><!-- a --><primitive id="odd" description="x"/></resources>'),
    (f"--modify --scope resources {_FILE}", "<resources><!-- another word --></resources>"),
    (f"--modify --allow-create --scope crm_config {_FILE}",
     '<cluster_property_set id="odd-set"><nvpair id="odd-n" name="odd-number" value="5"/></cluster_property_set>'),
    (f"--modify {_FILE}", '<nvpair id="odd-n" name="odd-number" value="odd-number++"/>'),
    (f"--modify --score {_FILE}", '<nvpair id="odd-n" name="odd-number" value="value+=3"/>'),
    (f"--create --scope resources {_FILE}", _ODD_GROUP + "".join(map(_MEMBER.format, (1, 2, 3))) + "</group>"),
    (f"--replace {_FILE}", _ODD_GROUP + "".join(map(_MEMBER.format, (3, 4, 1))) + "</group>"),
    (f"--delete {_FILE}", '<primitive id="odd4"/>'),
    ("--delete --xpath //group[@id='odds']/primitive", ""),
    ("--delete --force --xpath //group[@id='odds']", ""),
    (f"--delete-all {_FILE} --scope crm_config", '<nvpair name="odd-number"/>'),
    (f"--create --scope constraints {_FILE}",
     '<rsc_location id="odd-l" rsc="odd"><rule id="odd-r" score="-INFINITY"><date_expression id="odd-d" '
     'operation="gt" start="2030-01-01"/></rule></rsc_location>'),
    (f"--create --scope tags {_FILE}", _TAG),  # fails: there is no such section yet
    (f"--modify --allow-create --scope configuration {_FILE}",
     "<configuration><tags/><acls/><alerts/></configuration>"),
    (f"--create --scope tags {_FILE}", _TAG),
    (f"--create --scope acls {_FILE}",
     '<acl_role id="odd-role"><acl_permission id="odd-p" kind="read" xpath="/cib"/></acl_role>'),
    (f"--create --scope alerts {_FILE}", '<alert id="odd-alert" path="/bin/true"/>'),
    (f"--modify --allow-create --scope op_defaults {_FILE}",
     '<meta_attributes id="odd-op"><nvpair id="odd-op-t" name="timeout" value="21s"/></meta_attributes>'),
    (f"--create --scope status {_FILE}", '<tickets><ticket_state id="odd-ticket" granted="true"/></tickets>'),
    ("--bump", ""),
    ("--upgrade --force", ""),
    ("--delete --xpath //ticket_state[@id='odd-ticket']", ""),
    ("--delete --xpath //status/tickets", ""),
    ("--delete --xpath //tag[@id='odd-tag']", ""),
    ("--delete --xpath //acl_role[@id='odd-role']", ""),
    ("--delete --xpath //alert[@id='odd-alert']", ""),
    ("--delete --xpath //configuration/tags", ""),
    ("--delete --xpath //configuration/acls", ""),
    ("--delete --xpath //configuration/alerts", ""),
    ("--delete --xpath //meta_attributes[@id='odd-op']", ""),
    ("--delete --xpath //rsc_location[@id='odd-l']", ""),
    ("--delete --xpath //cluster_property_set[@id='odd-set']", ""),
    ("--delete --xpath //primitive[@id='odd']", ""),
)  # fmt: skip


@pytest.fixture(params=MIXTURES, ids="-".join)
def mixture(lab: None, request: pytest.FixtureRequest) -> Iterator[MixedCluster]:
    with MixedCluster.up(request.param) as found:
        begin(found)
        yield found


def _run(host: Host, words: str, seconds: int = 120) -> str:
    """Return a command's output. Raise LabError if it fails or hangs."""
    return host.run("timeout", str(seconds), *words.split(), timeout=seconds + 20, check=True).stdout.strip()


def _at_home(mixture: MixedCluster) -> bool:
    return all(mixture.oracle.where(f"w{host.number}") == [host.number] for host in mixture.hosts)


def _pairs(mixture: MixedCluster) -> list[tuple[Host, Host]]:
    """Return each host paired with the next."""
    return list(zip(mixture.hosts, mixture.hosts[1:] + mixture.hosts[:1]))


# --- what administrators do


def attributes(mixture: MixedCluster) -> None:
    """Each node sets and removes an attribute of the next one, permanent and transient; all read the same."""
    for lifetime in ("forever", "reboot"):
        for host, other in _pairs(mixture):
            named = f"crm_attribute --node {other.name} --name colour --lifetime {lifetime}"
            _run(host, f"{named} --update {host.name}")
            said = lambda: {ask(h, *f"{named} --query --quiet".split()).strip() for h in mixture.hosts}  # noqa: E731, B023
            wait_for(f"colour of {other.name} {lifetime}", lambda: said() == {host.name}, 60)  # noqa: B023
            _run(host, f"{named} --delete")
            wait_for(f"no colour of {other.name} {lifetime}", lambda: said() == {""}, 60)  # noqa: B023


def requests(mixture: MixedCluster) -> None:
    """Each node asks for every kind of change, and all make the same of it: no copy is put right afterwards.

    Only those of 2.1.5 are, which do not count every change.
    """
    found = []
    for host in mixture.hosts:
        for words, text in REQUESTS:
            host.write("/root/odd.xml", text)
            before = _put_right(mixture)
            done = host.run("timeout", "40", "cibadmin", *words.split())
            assert done.returncode != 124, f"no answer to {words} on {host.name}"
            equal = lambda: len(set(mixture.digests().values())) == 1  # noqa: E731
            wait_for(f"equal digests after {words} on {host.name}", equal, 120, 0.3)
            if _put_right(mixture) != before:
                found.append((host.name, words, text[:40], done.returncode, done.stderr.strip()[-80:]))
    assert not found, found


def _put_right(mixture: MixedCluster) -> int:
    """Return how often hashell nodes logged that a copy differed from the DC's."""
    said = "".join(host.read("/var/log/hashell/hashell.log") for host in mixture.of(OURS))
    old = {host.name for host in mixture.of(OLD)}
    differed = [name for name in re.findall(r"the CIB of (\w+) differs", said) if name not in old]
    return len(differed) + (0 if old else said.count("replaced the local CIB"))


def changes_at_once(mixture: MixedCluster) -> None:
    """All nodes write at the same moment, each something of its own and all one thing together."""
    write = (
        "crm_attribute --node $n --name at-once-$i --update $n && crm_attribute --node node1 --name one --update $n$i"
    )
    loop = f"n=$(uname -n); for i in 1 2 3 4 5 6 7 8; do {write} || exit 1; done"
    with ThreadPoolExecutor() as pool:
        ended = list(pool.map(lambda host: host.run("timeout", "240", "sh", "-c", loop, timeout=260), mixture.hosts))
    assert not any(result.returncode for result in ended), [result.stderr for result in ended]
    for host in mixture.hosts:
        assert ask(host, "cibadmin", "--query", "--local", "--scope", "nodes").count('name="at-once-') == 24


def replaced(mixture: MixedCluster) -> None:
    """Each node replaces the whole CIB by itself: nothing is started or stopped for that."""
    since = uptime()
    for host in mixture.hosts:
        host.run("sh", "-c", "cibadmin --query >/root/all.xml", check=True)
        _run(host, "cibadmin --replace --xml-file /root/all.xml")
        mixture.settle(since)
    assert not mixture.oracle.actions(since)


def erased(mixture: MixedCluster) -> None:
    """One node erases the CIB, and another one brings the configuration back: one of each kind does either."""
    resources = ("cibadmin", "--query", "--xpath", "//resources/primitive")
    for host, other in _pairs(mixture):
        _run(host, "cibadmin --erase --force")
        wait_for("no resources", lambda: not ask(other, *resources), 60)  # noqa: B023
        _load(mixture, other, "hashell" if mixture.kinds[1] == OURS else "pacemaker")
        mixture.settle(uptime())
        wait_for("all at home", lambda: _at_home(mixture), 60)


def orders(mixture: MixedCluster) -> None:
    """Each node has a resource of the next one looked for, banned, restarted and its failures forgotten."""
    for host, other in _pairs(mixture):
        name = f"w{other.number}"
        _run(host, f"crm_resource --refresh --resource {name}")
        _run(host, f"crm_resource --cleanup --resource {name}")
        mixture.settle(uptime())  # where it runs is known again
        since = uptime()
        _run(host, f"crm_resource --restart --resource {name}")
        done = mixture.oracle.actions(since)
        assert done == [f"{name} stop {other.name}", f"{name} start {other.name}"], done
        _run(host, f"crm_resource --ban --resource {name} --node {other.name}")
        wait_for(f"{name} elsewhere", lambda: mixture.oracle.where(name) not in ([], [other.number]), 60)  # noqa: B023
        _run(host, f"crm_resource --clear --resource {name}")
        wait_for("all at home", lambda: _at_home(mixture), 60)
    since = uptime()
    for host in mixture.hosts:
        _run(host, "crm_resource --refresh")
        mixture.settle(since)
    assert not mixture.oracle.actions(since)


def standby(mixture: MixedCluster) -> None:
    """Each node sends the next one to standby, for good and until it boots, and back."""
    for lifetime in ("forever", "reboot"):
        for host, other in _pairs(mixture):
            named = f"crm_attribute --node {other.name} --name standby --lifetime {lifetime}"
            _run(host, f"{named} --update on")
            empty = lambda: all(mixture.oracle.where(f"w{n}") not in ([], [other.number]) for n in (1, 2, 3))  # noqa: E731, B023
            wait_for(f"{other.name} without resources", empty, 60)
            _run(host, f"{named} --delete")
            wait_for("all at home", lambda: _at_home(mixture), 60)


def maintenance(mixture: MixedCluster) -> None:
    """What dies in maintenance stays dead until it is over."""
    for host, other in _pairs(mixture):
        named = "crm_attribute --type crm_config --name maintenance-mode"
        _run(host, f"{named} --update true")
        wait_for("nothing to do", mixture.idle, 60, 0.5)
        since = uptime()
        name = f"w{other.number}"
        _run(other, f"rm /run/lab.{name}")
        _run(host, f"crm_resource --refresh --resource {name}")  # nothing looks at it by itself now
        dead = lambda: any(e.resource == name and e.phase == "7" for e in mixture.oracle.events(since, other))  # noqa: E731, B023
        wait_for(f"the end of {name} seen", dead, 60)
        wait_for("nothing to do", mixture.idle, 60, 0.5)
        assert not mixture.oracle.actions(since)
        _run(other, f"{named} --delete")
        wait_for("it runs again", lambda: f"{name} start {other.name}" in mixture.oracle.actions(since), 60)  # noqa: B023
        mixture.settle(since)


def promoted(mixture: MixedCluster) -> None:
    """Exactly one is promoted, and each node can send the promotion away."""
    first = mixture.hosts[0]
    first.write("/root/clone.xml", _CLONE)
    _run(first, "cibadmin --create --scope resources --xml-file /root/clone.xml")

    def where() -> list[str]:
        said = ask(mixture.hosts[0], "crm_resource", "--resource", "prom", "--locate")
        return [
            line.split(": ")[1].split()[0] for line in said.splitlines() if line.split()[-1] in ("Promoted", "Master")
        ]

    for host in mixture.hosts:
        before = wait_for("one promoted", lambda: len(where()) == 1 and where(), 60, 0.5)
        _run(host, f"crm_resource --resource prom --ban --promoted --node {before[0]}")
        wait_for("another one promoted", lambda: len(where()) == 1 and where() != before, 60, 0.5)  # noqa: B023
        _run(host, f"crm_resource --resource prom --clear --node {before[0]}")
        mixture.settle(uptime())
    _run(first, "cibadmin --delete --xpath //clone[@id='prom']")
    mixture.settle(uptime())


# --- accidents


def fenced_by_others(mixture: MixedCluster) -> None:
    """The switch cannot be reached from one node: whoever is left does it."""
    for broken, victim in _pairs(mixture):
        broken.write("/var/lib/lab/no-way", "")
        before = len(mixture.fenced)
        mixture.power_loss(victim)
        wait_for(f"{victim.name} fenced", lambda: victim.name in mixture.fenced[before:], 120)  # noqa: B023
        broken.run("rm", "/var/lib/lab/no-way", check=True)
        mixture.settle(uptime())
        assert mixture.fenced[before:] == [victim.name]


def fenced_by_a_user(mixture: MixedCluster) -> None:
    """The DC misses the node before it hears why, and has it fenced no second time."""
    for asked, victim in _pairs(mixture):
        before = len(mixture.fenced)
        _run(asked, f"stonith_admin --reboot {victim.name} --timeout 60")
        mixture.settle(uptime())
        assert mixture.fenced[before:] == [victim.name]


def lost_in_transition(mixture: MixedCluster) -> None:
    """The DC loses its power while it moves everything."""
    for _ in range(2):
        dc = wait_for("a DC", mixture.dc)
        before, since = len(mixture.fenced), uptime()
        asked = next(host for host in mixture.hosts if host != dc)
        slow = "crm_resource --resource {} --set-parameter slow --parameter-value 2"
        for name in ("w1", "w2", "w3"):
            _run(asked, slow.format(name))
        wait_for("a stop", lambda: any(" stop " in action for action in mixture.oracle.actions(since)), 30)  # noqa: B023
        mixture.power_loss(dc)
        wait_for(f"{dc.name} fenced", lambda: dc.name in mixture.fenced[before:], 120)  # noqa: B023
        mixture.settle(since)
        assert mixture.fenced[before:] == [dc.name]
        for name in ("w1", "w2", "w3"):
            _run(asked, f"crm_resource --resource {name} --delete-parameter slow")
        mixture.settle(since)


def two_leave(mixture: MixedCluster) -> None:
    """Two nodes stop at the same moment, and come back: the third one has no quorum meanwhile.

    A node of 3.0.0 that stays alone leads then, and would shut those of 2.1.5 out.
    """
    for stays, _ in _pairs(mixture):
        if mixture.of(OLD) and mixture.kinds[stays.number] == NEW:
            continue
        before = len(mixture.fenced)
        leaving = [host for host in mixture.hosts if host != stays]
        with ThreadPoolExecutor() as pool:
            list(pool.map(mixture.stop, leaving))
        for host in leaving:
            mixture.start(host)
        mixture.settle(uptime())
        assert not mixture.fenced[before:]


def alone(mixture: MixedCluster) -> None:
    """All cables are out until no node has quorum, and nothing runs twice when they are in again.

    Two that find each other first may fence the third one.
    """
    since, before = uptime(), len(mixture.fenced)
    for host in mixture.hosts[1:]:
        peerlab.peerlab("cut", str(host.number))
    for host in mixture.hosts:
        wait_for(f"{host.name} alone", lambda: "WITHOUT quorum" in ask(host, "crm_mon", "-1"), 120, 0.5)  # noqa: B023
    for host in mixture.hosts[1:]:
        peerlab.peerlab("heal", str(host.number))
    mixture.settle(since)
    assert len(mixture.fenced[before:]) < 2


def other_kind(mixture: MixedCluster) -> None:
    """A node of ours becomes one of Pacemaker's on the same disk, and back, while the others live on."""
    host = mixture.of(OURS)[-1]
    before = len(mixture.fenced)
    former, other = OURS, next(kind for kind in (*mixture.kinds.values(), NEW) if kind != OURS)
    for kind in (other, former):
        mixture.replace(host, kind)
        mixture.settle(uptime())
    assert not mixture.fenced[before:]


STEPS: tuple[Callable[[MixedCluster], None], ...] = (
    attributes, requests, changes_at_once, replaced, orders, standby, maintenance, promoted, other_kind, two_leave,
    alone, fenced_by_others, fenced_by_a_user, lost_in_transition, erased,
)  # fmt: skip


def test_mixed_cluster_stays_consistent_through_changes_and_faults(mixture: MixedCluster) -> None:
    """Pass: the cluster is healthy after each step, and no node is fenced needlessly."""
    for step in STEPS:
        since = uptime()
        step(mixture)
        mixture.settle(since)
        print(f"{step.__name__}: {uptime() - since:.0f} s, DC {mixture.led_by()}", flush=True)


def _leaves(mixture: MixedCluster, kind: str) -> None:
    """Kill the DC's controller, and assert that a node of this kind becomes DC."""
    dc = wait_for("a DC", mixture.dc)
    host = next(host for host in mixture.hosts if host != dc)
    ours = mixture.kinds[dc.number] == OURS
    dc.run("pkill", "-9", "-x", "hashelld-crmd" if ours else "pacemaker-contr", check=True)
    wait_for("another DC", lambda: mixture.dc(host) not in (None, dc), 60, 0.5)
    mixture.settle(uptime())
    assert mixture.led_by() == kind


def test_dc_is_elected_from_the_majority_stack(lab: None) -> None:
    """Python always uses more CPU time than Pacemaker, so hashell has its own rule for equal feature sets."""
    with MixedCluster.up((NEW, NEW, OURS)) as mixture:
        begin(mixture, "majority")
        _leaves(mixture, NEW)
        _leaves(mixture, NEW)
        led = wait_for("a DC", mixture.dc)
        mixture.replace(next(host for host in mixture.of(NEW) if host != led), OURS)
        mixture.settle(uptime())
        assert mixture.dc() == led, "it moves when the DC is lost only"
        _leaves(mixture, OURS)
        _leaves(mixture, OURS)
        _run(mixture.hosts[0], "crm_attribute --type crm_config --name dc-preference --update pacemaker")
        _leaves(mixture, NEW)


def test_attributes_of_a_stopped_node_are_deleted_under_the_newest_pacemaker_dc(lab: None) -> None:
    """That DC leaves the deletion to the attribute writer, which is a hashell node here."""
    with MixedCluster.up((NEWEST, OURS, OURS)) as mixture:
        begin(mixture)
        first, _, last = mixture.hosts
        of_last = ("cibadmin", "--query", "--xpath", f"//node_state[@uname='{last.name}']/transient_attributes")
        _run(first, f"crm_attribute --node {last.name} --name colour --lifetime reboot --update red")
        wait_for("the attribute", lambda: "red" in ask(first, *of_last), 60)
        mixture.stop(last)
        wait_for("its end", lambda: not ask(first, *of_last), 60)
        assert mixture.dc() == first


def test_attributes_deleted_by_pacemaker_after_a_controller_crash_are_restored(lab: None) -> None:
    with MixedCluster.up((NEW, OURS, OURS)) as mixture:
        begin(mixture)
        first, _, last = mixture.hosts
        of_last = ("cibadmin", "--query", "--xpath", f"//node_state[@uname='{last.name}']/transient_attributes")
        # Else their DC fences the node, or starts elsewhere what still runs there.
        _run(first, "crm_attribute --type crm_config --name maintenance-mode --update true")
        _run(first, "crm_attribute --type crm_config --name stonith-enabled --update false")
        _run(first, f"crm_attribute --node {last.name} --name colour --lifetime reboot --update red")
        wait_for("the attribute", lambda: "red" in ask(first, *of_last), 60)
        since = uptime()
        before = ask(last, "pgrep", "-x", "hashelld-crmd").strip()
        last.run("kill", "-9", before, check=True)
        wait_for(
            "another controller", lambda: ask(last, "pgrep", "-x", "hashelld-crmd").strip() not in ("", before), 60
        )
        mixture.settle(since, watched=False)
        wait_for("the attribute again", lambda: "red" in ask(first, *of_last), 60)
