"""Services start elsewhere as soon as their lost node is silent, while its device still works; nothing runs twice."""

from __future__ import annotations

from collections.abc import Callable
from copy import deepcopy

import pytest
from lxml import etree

from hashell.model.operation import Operation
from hashell.stack.crmd.failover.lease_expiry_handling import HELD, MUTED
from hashell.stack.crmd.join.dc_side import TAKES_ORDERS
from hashell.stack.crmd.state_machine_tables import State
from hashell.stack.state_machine_outputs import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

OPTIONS = """<crm_config><cluster_property_set id="o">
  <nvpair id="o1" name="stonith-enabled" value="true"/></cluster_property_set></crm_config>"""
DEFAULTS = """<rsc_defaults><meta_attributes id="d">
  <nvpair id="d1" name="resource-stickiness" value="1"/></meta_attributes></rsc_defaults>"""
RESOURCES = """<resources>
  <primitive id="device" class="stonith" type="fence_dummy"/>
  <group id="site">
    <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>
    <primitive id="web" class="ocf" provider="heartbeat" type="nginx"><operations>
      <op id="m" name="monitor" interval="10s"/></operations></primitive>
  </group>
  <group id="data">
    <primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem"/>
    <primitive id="door" class="ocf" provider="heartbeat" type="IPaddr2"/>
  </group></resources>"""
PREFERENCE = """<constraints><rsc_location id="l1" rsc="site" node="n2" score="100"/>
  <rsc_location id="l2" rsc="data" node="n2" score="100"/></constraints>"""


def with_option(name: str, value: str) -> str:
    """The options, and one more."""
    end = "</cluster_property_set>"
    return OPTIONS.replace(end, f'<nvpair id="o2" name="{name}" value="{value}"/>{end}')


class SlowDevice(PerfectWorld):
    """The site and the disk run on n2, whose device answers when the test says so. n1 is the DC."""

    def __init__(self, count: int = 3) -> None:
        self.strangers: set[int] = set()  #: nodes whose controllers know nothing of leases, as Pacemaker's
        self.questions: list[etree._Element] = []
        self.asked: list[Callable[[bool], None]] = []
        super().__init__(count, {n: count - n for n in range(1, count + 1)}, listed=True, scheduler=self.decide)
        self.start(*self.machines)
        self.run_until(self.settled, 60)
        self.configure("crm_config", OPTIONS)
        self.configure("rsc_defaults", DEFAULTS)
        self.configure("resources", RESOURCES)
        self.configure("constraints", PREFERENCE)
        self.run_until(lambda: self.settled() and self.holders("web") == self.holders("disk") == [2], 60)
        self.configure("constraints", PREFERENCE.replace('"100"', '"0"'))
        self.tell()
        self.run_until(self.settled, 60)
        assert self.dc() == "n1"

    def decide(self, cib: etree._Element, number: int) -> etree._Element:
        self.questions.append(cib)
        return decide(cib, number)

    def send_peer(self, node_id: int, element: etree._Element, to: str | None) -> None:
        if node_id in self.strangers:
            element.attrib.pop(TAKES_ORDERS, None)
        super().send_peer(node_id, element, to)

    def become_stranger(self, node_id: int) -> None:
        """Another kind of controller takes the place of this node's."""
        self.strangers.add(node_id)
        self.crash(node_id, machine=False)
        self.start(node_id)

    def fence(self, by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        self.asked.append(done)

    def answer(self) -> None:
        """The device has fenced the node, once for all who asked."""
        for done in self.asked:
            done(True)

    def tell(self, *silent: int, mute: int = 0) -> None:
        """What the rings say after a change of the members."""
        for node_id in self.up():
            state = MUTED if node_id == mute else HELD
            self.hosts[node_id].do(lambda core, state=state: core.lease(state, silent, self.now))  # type: ignore[misc]

    def freeze(self, node_id: int) -> None:
        """The node does nothing and is not heard, but all that it runs is still there."""
        self.frozen = self.hosts.pop(node_id)
        self.frozen.alive = False
        self._views()

    def thaw(self) -> None:
        """It is back, and sees at once that it was alone; its ring needs some time to know what that means."""
        host = self.frozen
        host.alive = True
        alone = [(host.node_id, host.name)]
        host.do(lambda core: core.quorum(False, "alone", alone, self.now))
        host.do(lambda core: core.cpg_members(alone, self.now))
        self._views()
        self.hosts[host.node_id] = host
        all_here = [(n, self.name(n)) for n in self.up()]
        for node_id in self.up():
            self.hosts[node_id].do(lambda core: core.cpg_members(all_here, self.now))
        # It reads what the group says, votes included, before it reads what the ring says.
        self.at(0.0015, self._views)
        self.at(0.1, lambda: self.tell(mute=host.node_id))

    def clean_up(self, node_id: int, resource: str) -> None:
        """A user has the node forget what became of a resource."""
        message = etree.Element("message", t="crmd", crm_task="lrm_delete", crm_sys_to="crmd", reference="r")
        request = etree.SubElement(etree.SubElement(message, "crm_xml"), "rsc_op", on_node=self.name(node_id))
        etree.SubElement(request, "primitive", id=resource, **{"class": "ocf"}, provider="heartbeat", type="IPaddr2")
        self.hosts[node_id].do(lambda core: core.client_request("user", message, self.now))

    def operations(self, resource: str) -> list[str]:
        """What was asked for of a resource, on all nodes that are up."""
        return [key for n in self.up() for key in self.hosts[n].operations if key.startswith(resource + "_")]


def lost(count: int = 3) -> SlowDevice:
    """n2 is lost and silent, and its site runs elsewhere; its device has not answered."""
    world = SlowDevice(count)
    world.crash(2)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.run(1)
    assert len(world.asked) == 1
    return world


def test_what_is_covered_starts_while_the_device_still_works() -> None:
    world = lost()
    assert world.holders("ip") == world.holders("web") and not world.holders("disk")
    world.answer()
    world.run_until(lambda: bool(world.holders("disk")), 5)


def test_without_silence_everything_waits_and_the_question_is_as_ever() -> None:
    world = SlowDevice()
    world.crash(2)
    world.run(5)
    assert not world.holders("ip") and len(world.asked) == 1
    assert b"requires" not in etree.tostring(world.questions[-1])


def test_silence_that_is_heard_late_counts_at_once() -> None:
    world = SlowDevice()
    world.crash(2)
    world.run(5)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)


def test_a_change_meanwhile_does_not_wait_for_the_device() -> None:
    """Else a service that fails after it was taken over stays down as long as the device takes."""
    world = lost()
    (host,) = world.holders("web")
    world.hosts[host].resource_dies("web")
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.answer()
    world.run_until(lambda: bool(world.holders("disk")), 5)
    assert world.operations("ip").count("ip_start_0") == 1


def test_what_needs_no_fencing_does_not_wait_for_it_after_a_change() -> None:
    """Whoever does without leases says it of single resources."""
    world = SlowDevice()
    loose = DEFAULTS.replace("</meta", '<nvpair id="d2" name="requires" value="quorum"/></meta')
    world.configure("rsc_defaults", loose)
    world.run_until(world.settled, 60)
    world.crash(2)
    world.run_until(lambda: bool(world.holders("ip")), 5)
    assert not world.holders("web")
    world.configure("rsc_defaults", loose.replace('value="1"', 'value="2"'))
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.answer()
    world.run(10)
    assert world.holders("web") == world.holders("ip") and world.operations("ip").count("ip_start_0") == 1


def test_a_device_that_fails_at_once_stops_nothing() -> None:
    world = SlowDevice()
    world.fence = lambda by, target, action, done: world.at(0.001, lambda: done(False))  # type: ignore[method-assign]
    world.crash(2)
    world.tell(2)
    world.run(300)
    assert world.holders("web") == world.holders("ip") and len(world.holders("ip")) == 1
    assert world.operations("ip").count("ip_start_0") == 1 and "ip_stop_0" not in world.operations("ip")
    assert not world.holders("disk")


def test_what_was_taken_over_is_as_sticky_as_ever() -> None:
    """A device may be out of order for days, and a move ends with the removal of its constraint."""
    world = lost()
    (host,) = world.holders("web")
    (other,) = {1, 3} - {host}
    world.configure("rsc_defaults", DEFAULTS.replace('value="1"', 'value="100"'))
    for score, place in (("50", host), ("INFINITY", other), ("0", other)):
        world.configure("constraints", PREFERENCE.replace("n2", f"n{other}").replace('"100"', f'"{score}"'))
        world.run(5)
        assert world.holders("web") == world.holders("ip") == [place], score


def test_a_dc_that_knows_nothing_of_the_silence_leaves_the_service_alone() -> None:
    world = lost(5)
    host = world.holders("web")
    world.crash(next(n for n in world.up() if world.name(n) == world.dc()))
    world.tell()
    world.run(30)
    assert world.holders("web") == host and world.dc() not in (None, "n1")
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize(("name", "value"), [("fencing-lease", "no"), ("no-quorum-policy", "freeze")])
def test_an_end_of_leases_leaves_alone_what_was_taken_over(name: str, value: str) -> None:
    """Only what would start early from now on depends on the options."""
    world = lost()
    host = world.holders("web")
    world.configure("crm_config", with_option(name, value))
    world.run(5)
    assert world.holders("web") == world.holders("ip") == host
    world.answer()
    world.run(10)
    assert world.holders("web") == host
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


def test_what_a_probe_had_found_on_the_lost_node_is_left_alone_elsewhere_too() -> None:
    """Its controller had been started anew, and so had found the site running."""
    world = SlowDevice()
    world.crash(2, machine=False)
    world.start(2)
    world.run_until(world.settled, 60)
    world.run(1)
    assert "web_monitor_0" in world.hosts[2].operations and "web_start_0" not in world.hosts[2].operations
    world.crash(2)
    world.tell(2)
    world.run_until(lambda: bool(world.holders("web")), 2)
    world.configure("crm_config", with_option("fencing-lease", "no"))
    world.run(5)
    world.answer()
    world.run(10)
    assert world.holders("web") == world.holders("ip")
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize(
    "addition",
    [
        '<meta_attributes id="x"><nvpair id="x1" name="fencing-lease" value="no"/></meta_attributes>',
        '<meta_attributes id="x"><nvpair id="x1" name="requires" value="fencing"/></meta_attributes>',
        '<primitive id="store" class="ocf" provider="heartbeat" type="Filesystem"/>',
    ],
)
def test_a_service_that_is_covered_no_longer_is_left_alone_where_it_runs(addition: str) -> None:
    world = lost()
    host = world.holders("web")
    world.configure("resources", f'<resources><group id="site">{addition}</group></resources>')
    world.run(5)
    world.answer()
    world.run(10)
    assert world.holders("web") == host
    assert "ip_stop_0" not in world.operations("ip") and "web_stop_0" not in world.operations("web")


@pytest.mark.parametrize("options", [OPTIONS.replace("true", "false"), with_option("fencing-lease", "no")])
def test_a_node_that_comes_back_after_the_end_of_leases_still_puts_down_what_was_taken_over(options: str) -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    (host,) = set(world.holders("web")) - {2}
    world.configure("crm_config", options)
    world.run(1)
    world.thaw()
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host]
    assert "ip_stop_0" not in world.hosts[host].operations and "web_stop_0" not in world.hosts[host].operations


def test_a_node_that_comes_back_puts_down_what_the_lease_has_come_to_cover_meanwhile() -> None:
    """Its own CIB still says that the service waits for the device."""
    meta = """<resources><group id="site"><meta_attributes id="s"><nvpair id="s1" name="fencing-lease" value="{}"/>
      </meta_attributes></group></resources>"""
    world = SlowDevice()
    world.configure("resources", meta.format("no"))
    world.run(5)
    its_own = deepcopy(world.cib)
    world.freeze(2)
    world.tell(2)
    world.run(2)
    assert world.holders("web") == [2]
    world.configure("resources", meta.format("yes"))
    world.run_until(lambda: len(world.holders("web")) == 2, 5)
    (host,) = set(world.holders("web")) - {2}
    apply = world._apply

    def at_first_from_its_own(node_id: int, asked: AskCib, text: bytes | None) -> None:
        newest = world.cib
        if (node_id, asked.op, asked.section) == (2, "cib_query", None):
            world._apply, world.cib = apply, its_own  # type: ignore[method-assign]
        apply(node_id, asked, text)
        if world.cib is its_own:
            world.cib = newest

    world.thaw()
    world.at(0.0016, lambda: world.tell(mute=2))
    world._apply = at_first_from_its_own  # type: ignore[method-assign]
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host]
    assert not {"ip_stop_0", "web_stop_0"} & {*world.hosts[host].operations}


def test_a_controller_that_is_started_anew_leaves_the_service_alone() -> None:
    world = lost()
    host = world.holders("web")
    world.crash(1, machine=False)
    world.start(1)
    world.tell(2)
    world.run(30)
    assert world.holders("web") == host and "ip_stop_0" not in world.operations("ip")


def test_a_node_that_comes_back_unfenced_puts_down_what_was_taken_over() -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    host = next(n for n in world.holders("web") if n != 2)
    world.run(1)
    before = world.operations("ip")
    world.thaw()
    world.run(5)
    world.tell()  # no address is blocked any more
    world.run(25)
    assert world.holders("web") == world.holders("ip") == [host]
    assert world.holders("disk") == [2] and world.operations("disk").count("disk_start_0") == 1  # it waited
    assert world.holders("door") == [2] and world.operations("door").count("door_start_0") == 1  # it resumed
    assert "ip_stop_0" not in before and world.operations("ip").count("ip_stop_0") == 1


def test_an_address_in_another_namespace_was_not_silent_and_goes_on() -> None:
    world = SlowDevice()
    world.hosts[2].core.lease_recovery.lrm.state.resources["door"].parameters = {"network_namespace": "far"}
    world.freeze(2)
    world.tell(2)
    world.run(2)
    world.thaw()
    world.run(30)
    assert world.holders("door") == [2] and world.operations("door").count("door_start_0") == 1


def test_the_others_go_on_while_a_node_that_is_back_still_stops_something() -> None:
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    host = next(n for n in world.holders("web") if n != 2)
    world.run(1)
    complete = world.frozen._complete

    def slowly(op: Operation) -> None:
        world.at(90 if op.key == "web_stop_0" else 0, lambda: complete(op))

    world.frozen._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(5)
    world.hosts[host].resource_dies("web")
    world.run_until(lambda: host in world.holders("web"), 2)
    assert world.holders("web") == sorted([2, host]) and world.holders("disk") == [2]
    world.run(100)
    assert world.settled() and world.holders("web") == world.holders("ip") == [host]
    assert world.holders("disk") == [2] and world.operations("disk").count("disk_start_0") == 1


def test_what_a_node_still_stops_does_not_disturb_where_it_was_taken_to() -> None:
    """The monitor of an address says that it is silent, and so does not run: for the others it had been stopped."""
    world = SlowDevice()
    watched = '<primitive id="ip"><operations><op id="w" name="monitor" interval="10s"/></operations></primitive>'
    world.configure("resources", f'<resources><group id="site">{watched}</group></resources>')
    world.run_until(lambda: world.settled() and "ip_monitor_10000" in world.hosts[2].operations, 60)
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    (host,) = set(world.holders("web")) - {2}
    world.run(1)
    complete = world.frozen._complete

    def slowly(op: Operation) -> None:
        world.at(10 if op.key == "web_stop_0" else 0, lambda: complete(op))

    world.frozen._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(5)
    world.frozen.resource_dies("ip")
    world.run(30)
    assert world.settled() and world.holders("web") == world.holders("ip") == [host]
    assert {"ip_stop_0", "web_stop_0"}.isdisjoint(world.hosts[host].operations)


def test_a_node_that_is_to_stop_first_puts_down_what_was_taken_from_it() -> None:
    """The DC was told that nothing of it runs there, and has the node go at once."""
    world = SlowDevice()
    world.configure("constraints", PREFERENCE.replace('rsc="data" node="n2"', 'rsc="data" node="n1"'))
    world.run_until(lambda: world.settled() and world.holders("disk") == [1], 60)
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    world.run(1)
    host = world.frozen
    complete = host._complete

    def slowly(op: Operation) -> None:
        world.at(5 if op.action == "stop" else 0, lambda: complete(op))

    host._complete = slowly  # type: ignore[method-assign]
    world.thaw()
    world.run(2)
    host.do(lambda core: core.shutdown(world.now))
    for _ in range(600):
        world.run(0.1)
        world.reap()
    assert host.exit_code == 0 and not world.machines[2].active


def back_with_a_new_controller() -> tuple[SlowDevice, int]:
    """n2 is mute and still runs the site; and the node that has taken it over."""
    world = SlowDevice()
    world.freeze(2)
    world.tell(2)
    world.run_until(lambda: len(world.holders("web")) == 2, 2)
    world.run(1)
    (host,) = set(world.holders("web")) - {2}
    world.start(2)
    world.tell(mute=2)
    return world, host


def test_a_controller_that_forgot_all_while_it_was_away_puts_down_what_it_finds() -> None:
    """Neither is a mute address taken for healthy, nor a service for running twice."""
    world, host = back_with_a_new_controller()
    world.run(30)
    assert world.holders("web") == world.holders("ip") == [host] and world.holders("disk") == world.holders("door") == [
        2
    ]
    restarted = [
        key for id in ("ip", "web") for key in world.hosts[host].operations if key in (f"{id}_stop_0", f"{id}_start_0")
    ]
    assert restarted == ["ip_start_0", "web_start_0"], "on the node that took over"
    assert [world.hosts[2].operations.count(f"{id}_stop_0") for id in ("ip", "web", "door", "disk")] == [1, 1, 1, 0]


def test_a_service_is_put_down_though_the_probe_of_its_address_has_ended_the_muteness() -> None:
    world, host = back_with_a_new_controller()
    world.run_until(lambda: "ip_monitor_0" in world.hosts[2].operations, 30)
    world.tell()
    world.run(30)
    assert world.holders("web") == [host] and "web_stop_0" not in world.hosts[host].operations


def test_a_node_that_joins_during_a_stop_is_not_told_that_its_monitor_failed(monkeypatch: pytest.MonkeyPatch) -> None:
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 30.0)
    world.configure("constraints", PREFERENCE.replace('rsc="site" node="n2"', 'rsc="site" node="n3"'))
    world.run_until(lambda: "web_stop_0" in world.hosts[2].operations, 20)
    monkeypatch.undo()
    before = world.hosts[2].operations.count("web_monitor_10000")
    world.configure("constraints", PREFERENCE)
    world.crash(1, machine=False)
    world.start(1)
    world.run(10)
    assert world.hosts[2].operations.count("web_monitor_10000") == before, "it would run when the stop has ended"
    world.run(40)
    assert world.holders("web") == [2] and world.settled()
    assert "fail-count" not in etree.tostring(world.questions[-1], encoding="unicode")


def test_what_was_started_after_the_return_is_not_put_down_again() -> None:
    """One address may stay mute for long, and the ring says so each time that its members change."""
    world = SlowDevice()
    world.freeze(2)
    world.thaw()
    world.run(30)
    before = world.operations("ip")
    world.tell(mute=2)
    world.run(30)
    assert world.operations("ip") == before and len(world.holders("ip")) == 1


def test_a_node_that_comes_back_at_once_does_not_stay_mute() -> None:
    """Nobody had the time to take anything over: its services have to be started anew."""
    world = SlowDevice()
    world.freeze(2)
    world.thaw()
    world.run(30)
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")
    assert world.operations("ip").count("ip_stop_0") == 1 and world.holders("disk") == [2]


def test_a_node_that_ends_in_two_steps_holds_nothing_back() -> None:
    """Between them the scheduler takes it for one that is about to join, and what is ordered after a clone waits."""
    world = SlowDevice()
    world.crash(3, machine=False)
    world.hosts[1].core.ctx.peers.get("n3").expected = "down"  # type: ignore[union-attr]
    world.run(10)
    before = len(world.questions)
    world.reap()
    world._views()
    world.run(10)
    assert len(world.questions) > before
    state = next(state for state in world.questions[-1].iter("node_state") if state.get("uname") == "n3")
    assert state.get("in_ccm") == "0"


def test_everything_waits_while_a_controller_of_another_kind_might_become_dc() -> None:
    """It would take the service for running twice, and restart it."""
    world = SlowDevice()
    world.become_stranger(3)
    world.run_until(world.settled, 60)
    world.crash(2)
    world.tell(2)
    world.run(10)
    assert len(world.asked) == 1 and not world.holders("ip")
    world.answer()
    world.run_until(lambda: bool(world.holders("web")), 5)
    assert world.operations("ip").count("ip_start_0") == 1


def test_a_controller_of_another_kind_that_comes_later_finds_the_service_once() -> None:
    world = lost(5)
    (host,) = world.holders("web")
    world.become_stranger(next(n for n in world.up() if n != host and world.name(n) != world.dc()))
    world.run(30)
    left = world.cib.iterfind("status/node_state[@id='2']/lrm/lrm_resources/lrm_resource")
    assert {"ip", "web"}.isdisjoint(each.get("id") for each in left)
    assert world.holders("web") == [host] and "ip_stop_0" not in world.operations("ip")
    ordered = {each.get("operation_key") for each in decide(world.cib, 1).iter("rsc_op")}
    assert "disk_start_0" in ordered and ordered.isdisjoint({"ip_start_0", "ip_stop_0", "web_start_0", "web_stop_0"})


@pytest.mark.parametrize(
    ("name", "value", "usual"), [("is-managed", "false", "true"), ("maintenance", "true", "false")]
)
def test_only_the_host_of_an_unmanaged_service_suspends_its_lease(name: str, value: str, usual: str) -> None:
    """The cluster would not start it again."""
    world = SlowDevice()
    assert [world.hosts[n].wants_lease for n in world.up()] == [True] * 3
    for text, leased in ((value, False), (usual, True)):
        meta = f'<meta_attributes id="x"><nvpair id="x1" name="{name}" value="{text}"/></meta_attributes>'
        world.configure("resources", f'<resources><group id="site">{meta}</group></resources>')
        world.run(1)
        assert [world.hosts[n].wants_lease for n in world.up()] == [True, leased, True]


def test_what_a_member_puts_down_is_started_again() -> None:
    """The ring may say that a node was left out only when it has joined long since."""
    world = SlowDevice()
    world.tell(mute=2)
    world.run_until(lambda: not world.holders("ip"), 5)
    world.run(10)
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")


def slow_to_put_down(monkeypatch: pytest.MonkeyPatch) -> SlowDevice:
    """n2 is a member and mute. Its server is down, and the stop of its address takes half a minute."""
    world = SlowDevice()
    host = world.hosts[2]
    complete = host._complete
    monkeypatch.setattr(host, "_complete", lambda op: world.at(30 * (op.key == "ip_stop_0"), lambda: complete(op)))
    world.tell(mute=2)
    world.run_until(lambda: "ip_stop_0" in host.operations, 5)
    return world


@pytest.mark.parametrize("cleaned_up", [False, True])
def test_a_member_starts_nothing_on_an_address_that_it_still_puts_down(
    monkeypatch: pytest.MonkeyPatch, cleaned_up: bool
) -> None:
    """The DC has heard that the server is down, or has it probed, and takes its address for well."""
    world = slow_to_put_down(monkeypatch)
    if cleaned_up:
        world.clean_up(2, "web")
    world.run(20)
    assert world.holders("ip") == [2] and not world.holders("web")
    world.run(11)
    world.tell()  # no address is blocked any more
    world.run(9)
    assert world.settled() and len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")
    assert not list(world.cib.iterfind(".//nvpair[@name='fail-count-web#start_0']"))


def test_other_services_do_not_wait_for_what_a_member_puts_down(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each transition has the start that is refused, and the next one comes a second later."""
    world = slow_to_put_down(monkeypatch)
    world.run(2)
    members = "".join(f'<primitive id="p{n}" class="ocf" provider="heartbeat" type="Dummy"/>' for n in range(6))
    world.configure("resources", f'<resources><group id="other">{members}</group></resources>')
    world.run_until(lambda: bool(world.holders("p5")), 1)


def test_a_loss_does_not_wait_for_the_next_try_of_a_start_that_was_put_off(monkeypatch: pytest.MonkeyPatch) -> None:
    world = slow_to_put_down(monkeypatch)
    world.run(2)
    monkeypatch.setattr(world, "operation_time", lambda: 0.2)
    service = '<primitive id="p" class="ocf" provider="heartbeat" type="Dummy"/>'
    world.configure("resources", f"<resources>{service}</resources>")
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="p" node="n1" score="9"/></constraints>')
    world.run_until(lambda: "p_start_0" in world.hosts[1].operations, 5)
    world.run(0.05)
    world.crash(3)
    world.run_until(lambda: bool(world.asked), 0.5)


def test_what_was_being_started_before_an_absence_is_put_down_as_well(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its address was there before the node was left out, so it is mute, though the start succeeds."""
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 0.5)
    world.configure("constraints", PREFERENCE.replace("n2", "n3"))
    world.run_until(lambda: any(key.startswith("ip_start") for key in world.hosts[3].operations), 20)
    world.tell(mute=3)
    world.run(30)
    begun = [key for key in world.hosts[3].operations if key.startswith(("ip_start", "ip_stop"))]
    assert begun == ["ip_start_0", "ip_stop_0", "ip_start_0"]
    assert world.holders("web") == world.holders("ip") == [3]


def test_what_is_started_anew_while_it_is_put_down_holds_nobody_up(monkeypatch: pytest.MonkeyPatch) -> None:
    """A new DC orders again what was being started. Who waited for the end of that would never confirm a join, and as
    DC keep all others waiting."""
    world = SlowDevice(5)
    monkeypatch.setattr(world, "operation_time", lambda: 2.0)
    world.configure("constraints", PREFERENCE.replace("n2", "n3"))
    world.run_until(lambda: "ip_start_0" in world.hosts[3].operations, 20)
    world.crash(1)
    world.run_until(lambda: world.dc() == "n2" and world.hosts[3].core.state is State.NDC, 1)
    world.tell(mute=3)
    world.run(0.2)
    world.answer()
    world.run_until(lambda: world.settled() and world.holders("web") == [3], 30)
    begun = [key for key in world.hosts[3].operations if key.startswith(("ip_start", "ip_stop"))]
    assert begun == ["ip_start_0", "ip_stop_0", "ip_start_0"]
    world.crash(2)
    world.run(1)
    world.answer()
    world.run_until(world.settled, 30)
    assert world.dc() == "n3" and world.holders("web") == world.holders("ip") == [3]


def test_a_cleanup_meanwhile_does_not_hide_what_is_mute(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its history is gone, and the DC finds it running."""
    world = SlowDevice()
    monkeypatch.setattr(world, "operation_time", lambda: 2.0)
    world.tell(mute=2)
    world.run_until(lambda: "web_stop_0" in world.hosts[2].operations, 5)
    world.clean_up(2, "ip")
    world.run(20)
    assert "ip_stop_0" in world.hosts[2].operations
    assert len(world.holders("web")) == 1 and world.holders("web") == world.holders("ip")


def test_a_second_absence_while_something_still_stops_counts_as_well(monkeypatch: pytest.MonkeyPatch) -> None:
    """What was started between the two is mute like the rest."""
    world = SlowDevice()
    address = '<primitive id="new" class="ocf" provider="heartbeat" type="IPaddr2"/>'
    world.configure("resources", f"<resources>{address}</resources>")
    world.configure("constraints", '<constraints><rsc_location id="l3" rsc="new" node="n2" score="9"/></constraints>')
    world.run_until(lambda: world.settled() and world.holders("new") == [2], 60)
    host = world.hosts[2]
    complete = host._complete
    monkeypatch.setattr(host, "_complete", lambda op: world.at(30 * (op.key == "web_stop_0"), lambda: complete(op)))
    world.tell(mute=2)
    world.run_until(lambda: host.operations.count("new_start_0") == 2, 20)
    world.run(1)
    assert "web_stop_0" in host.operations and "ip_stop_0" not in host.operations
    world.tell()
    world.tell(mute=2)
    world.run(60)
    assert [host.operations.count(f"{id}_stop_0") for id in ("new", "ip")] == [2, 1]
    assert world.settled() and world.holders("new") and world.holders("web")
