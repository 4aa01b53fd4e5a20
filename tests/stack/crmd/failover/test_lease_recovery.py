"""The stops that a blocked node runs by itself: their timeouts, and the starts that it refuses meanwhile."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.operation import Operation
from hashell.stack.crmd.membership.peers import THEIRS
from hashell.stack.effects import AskCib
from tests.stack.crmd.failover.slow_fencing import SlowDevice, slow_to_put_down

TIMES = """<resources><group id="site"><primitive id="web"><operations>
  <op id="start" name="start" interval="0" timeout="4s"/><op id="stop" name="stop" interval="0" timeout="60s"/>
  </operations></primitive></group></resources>"""


def begun(world: SlowDevice) -> list[str]:
    """Return the site's starts and stops on n2 since its local stop."""
    keys = [key for key in world.hosts[2].operations if key.startswith(("ip_st", "web_st"))]
    return keys[keys.index("web_stop_0") :]


@pytest.mark.parametrize("forgot_all", [False, True])
def test_local_stop_uses_the_configured_stop_timeout(monkeypatch: pytest.MonkeyPatch, forgot_all: bool) -> None:
    """With the timeout of a start or probe it would fail, and a healthy node would be fenced."""
    world = SlowDevice()
    world.configure("resources", TIMES)
    world.run(5)
    if forgot_all:
        world.crash(2, machine=False)
        world.start(2)
    host, stops = world.hosts[2], list[Operation]()
    execute = host._execute
    monkeypatch.setattr(host, "_execute", lambda asked: (stops.append(asked.operation), execute(asked)))
    world.tell(mute=2)
    world.run(30)
    (stop,) = (op for op in stops if op.key == "web_stop_0")
    assert ":-1:" in stop.transition_key, "no transition has ordered it"
    assert (stop.timeout_ms, stop.parameters["CRM_meta_timeout"]) == (60_000, "60000")


@pytest.mark.parametrize("late", [0.0, 0.5, 2.5, 12.0])
def test_nothing_is_started_before_the_dc_has_heard_of_the_last_stop(
    monkeypatch: pytest.MonkeyPatch, late: float
) -> None:
    """`late` is the delay of the CIB update in seconds."""
    world = slow_to_put_down(monkeypatch)
    request = world.cib_request

    def slowly(node_id: int, asked: AskCib) -> None:
        told = asked.element is not None and asked.element.find(".//*[@operation_key='ip_stop_0']") is not None
        world.at(late * told, lambda: request(node_id, asked))

    monkeypatch.setattr(world, "cib_request", slowly)
    world.run_until(lambda: not world.holders("ip"), 40)
    world.run_until(lambda: world.holders("web") == [2], late + 1.2)
    assert begun(world) == ["web_stop_0", "ip_stop_0", "ip_start_0", "web_start_0"]


def test_start_already_in_transit_waits_for_the_last_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    world = slow_to_put_down(monkeypatch)
    send, kept = world.send_peer, []

    def keep(node_id: int, element: etree._Element, to: str | None) -> None:
        if not kept and element.find(".//rsc_op[@operation_key='web_start_0']") is not None:
            kept.append((node_id, element, to))
        else:
            send(node_id, element, to)

    world.run(25)
    monkeypatch.setattr(world, "send_peer", keep)
    world.run_until(lambda: not world.holders("ip"), 10)
    world.run(0.5)
    send(*kept[0])
    world.run_until(lambda: world.holders("web") == [2], 1.5)
    assert begun(world) == ["web_stop_0", "ip_stop_0", "ip_start_0", "web_start_0"]


def test_refusals_to_a_pacemaker_dc_are_delayed_by_a_second(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise it would retry sixty times a second."""
    world = slow_to_put_down(monkeypatch)
    world.run(2)
    host = world.hosts[2]
    host.core.ctx.dc_implementation = THEIRS
    monkeypatch.setattr("hashell.stack.crmd.transition.engine._REFUSED_PAUSE", 0.0)
    world.run(20)
    assert 15 < sum("refused web_start_0" in line for line in host.log) < 25
    world.run(20)
    assert begun(world) == ["web_stop_0", "ip_stop_0", "ip_start_0", "web_start_0"] and world.settled()


#: The document has the server before its address.
SECOND = """<resources><primitive id="server" class="ocf" provider="heartbeat" type="nginx"/>
  <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"/></resources>"""
TIES = """<constraints><rsc_location id="here" rsc="address" node="n2" score="100"/>
  <rsc_colocation id="beside" rsc="server" with-rsc="address" score="INFINITY"/>%s</constraints>"""


def with_second_site(order: str) -> SlowDevice:
    world = SlowDevice()
    world.configure("resources", SECOND)
    world.configure("constraints", TIES % order)
    world.run(5)
    assert world.holders("server") == world.holders("address") == [2]
    world.hosts[2].operations.clear()
    return world


def test_local_stops_follow_the_ordering_constraints() -> None:
    world = with_second_site('<rsc_order id="after" first="address" then="server"/>')
    world.tell(mute=2)
    world.run(5)
    keys = [key for key in world.hosts[2].operations if key.startswith(("address_st", "server_st"))]
    assert keys == ["server_stop_0", "address_stop_0", "address_start_0", "server_start_0"]


@pytest.mark.parametrize("order", ["", '<rsc_order id="after" first="address" then="server"/>'])
def test_starts_that_arrive_in_order_are_not_refused(monkeypatch: pytest.MonkeyPatch, order: str) -> None:
    """A refused start would wait for the slowest start of its transition. Here all stops are reported at once."""
    world = with_second_site(order)
    request, due = world.cib_request, world.now + 0.5

    def together(node_id: int, asked: AskCib) -> None:
        world.at(max(0.0, due - world.now) * (asked.op == "cib_modify"), lambda: request(node_id, asked))

    monkeypatch.setattr(world, "cib_request", together)
    world.tell(mute=2)
    world.run(5)
    assert world.holders("server") == world.holders("address") == [2]
    assert not [line for line in world.hosts[2].log if "refused" in line]


def test_start_after_an_address_that_moved_elsewhere_is_not_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    world = with_second_site('<rsc_order id="after" first="address" then="server"/>')
    apart = '<rsc_colocation id="beside" score="0"/><rsc_location id="stays" rsc="server" node="n2" score="100"/>'
    world.configure("constraints", f'<constraints>{apart}<rsc_location id="here" score="0"/></constraints>')
    world.run(5)
    assert world.holders("address") == [2]
    monkeypatch.setattr(world, "operation_time", lambda: 0.3)
    world.tell(mute=2)
    world.run_until(lambda: world.holders("address") not in ([], [2]), 5)
    world.run_until(lambda: world.holders("server") == [2], 0.5)
