"""A reboot never switches on or reconnects a node whose old state may have survived its `off`."""

from __future__ import annotations

import pytest

from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import parse
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.stonithd.configuration import list_returned_remotes
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.wire.stonithd.messages import POWER_ON, CallOption
from tests.stack.stonithd.bus import BAD
from tests.stack.stonithd.reboots import OK, Site

DESTROYED = (0.5, FenceResult(0, ExecStatus.DONE, stdout="Success: Powered OFF\n"))
SKIPPED = (0.5, FenceResult(0, ExecStatus.DONE, stdout="Success: Already OFF\n"))
LEVELS = pytest.mark.parametrize("supplies", [False, True], ids=["one device", "two devices"])


@LEVELS
@pytest.mark.parametrize(
    ("agent", "params", "off"),
    [
        ("fence_virsh", {}, SKIPPED),
        ("fence_virsh", {"pcmk_reboot_action": "reboot"}, SKIPPED),
        ("fence_virsh", {"method": "cycle"}, SKIPPED),
        ("fence_ipmilan", {"hashell_device_kind": "hypervisor"}, SKIPPED),
        ("fence_site", {}, DESTROYED),
        ("external/libvirt", {}, DESTROYED),
    ],
)
def test_node_stays_off_and_all_fencers_report_it(agent, params, off, supplies) -> None:
    site = Site(agent=agent, supplies=supplies, **params)
    site.agents["off"] = off
    assert site.request(seconds=1.5) == OK
    site.wait(3600)
    assert site.list_calls() == [f"{device} off" for device in site.devices]
    assert {reporter for reporter, subject, _ in site.faults if subject == "n3"} == {"n1", "n2"}
    assert not [each for each in site.sent if each.find(POWER_ON) is not None], "release 1.5.0 would run these"


@LEVELS
@pytest.mark.parametrize(("agent", "off"), [("fence_virsh", DESTROYED), ("fence_ipmilan", SKIPPED)])
def test_node_that_has_lost_its_state_is_switched_on_after_the_result(agent, off, supplies) -> None:
    site = Site(agent=agent, supplies=supplies)
    site.agents |= {"off": off, "on": (20.0, DESTROYED[1])}
    assert site.request(seconds=1.5) == OK
    site.wait(600)
    assert site.list_calls() == [f"{device} {action}" for action in ("off", "on") for device in site.devices]
    assert not site.faults


def test_peer_repeats_the_failed_on_of_a_destroyed_guest() -> None:
    site = Site(agent="fence_virsh")
    site.agents |= {"off": DESTROYED, "n1 on": (1.0, BAD)}
    site.request(seconds=600)
    assert site.fencing_runs() == [("n1", "off"), ("n1", "on"), ("n2", "on")]


def test_level_does_not_reconnect_an_isolated_node() -> None:
    site = Site(agent="fence_aws_vpc_net", supplies=True)
    site.agents["off"] = DESTROYED
    assert site.request(seconds=600) == OK and site.list_calls() == ["A off", "B off"]


@pytest.mark.parametrize("agent", ["fence_virsh", "fence_site"])
def test_failed_off_is_not_followed_by_the_agents_reboot(agent: str) -> None:
    site = Site(2, agent=agent)
    site.agents["off"] = (0.5, BAD)
    assert site.request(seconds=600) != OK and site.list_calls() == ["A off", "A off"]


@pytest.mark.parametrize(("agent", "calls"), [("fence_virsh", []), ("fence_ipmilan", ["A on"])])
def test_record_of_an_older_release_is_run_only_on_a_power_device(agent: str, calls: list[str]) -> None:
    site = Site(2, agent=agent)
    site.agents |= {"off": DESTROYED, "on": (1.0, BAD)}
    site.request()
    del site.agents["on"], site.saved["n1"].find(POWER_ON).attrib["checked"]
    since = site.now
    site.kill("n1")
    site.join("n1", Process("new", respawned=True))
    site.wait(600)
    assert site.list_calls(since) == calls


@pytest.mark.parametrize("end", ["return", "confirmation"])
def test_report_outlasts_a_restart_of_the_fencer_until_it_is_obsolete(end: str) -> None:
    site = Site(2, agent="fence_virsh")
    site.agents["off"] = SKIPPED
    site.request()
    site.kill("n1")
    site.faults.clear()
    site.join("n1", Process("new", respawned=True))
    site.wait(600)
    assert site.faults
    if end == "return":
        site.join("n2", Process("new"))
    else:
        site.tool = site.client("n1")
        site.request("off", options=2 | CallOption.MANUAL_ACK)
    site.wait(600)
    assert not site.faults and site.list_calls() == ["A off"]


@LEVELS
def test_second_reboot_keeps_the_outstanding_on_of_a_destroyed_guest(supplies: bool) -> None:
    site = Site(2, agent="fence_virsh", supplies=supplies)
    site.agents |= {"off": DESTROYED, "on": (1.0, BAD)}
    site.request()
    site.agents["off"] = SKIPPED
    assert site.request(seconds=10) == OK
    del site.agents["on"]
    since = site.now
    site.wait(600)
    assert sorted(site.list_calls(since)) == [f"{device} on" for device in site.devices] and not site.faults


@LEVELS
def test_second_reboot_does_not_resume_a_guest_that_was_left_off(supplies: bool) -> None:
    site = Site(2, agent="fence_virsh", supplies=supplies)
    site.agents["off"] = SKIPPED
    site.request()
    site.request(seconds=600)
    assert site.list_calls() == 2 * [f"{device} off" for device in site.devices] and site.faults


def test_level_sends_the_on_to_the_peer_that_has_destroyed_the_guest() -> None:
    site = Site(agent="fence_virsh", supplies=True)
    site.agents["off"] = DESTROYED
    site.cores["n1"].table.devices["A"].verified = False  # n2 becomes the better peer when its answer arrives
    assert site.request(seconds=600) == OK
    assert ("n1", "A off") in [call[1:] for call in site.calls]
    assert site.list_calls() == ["A off", "B off", "A on", "B on"] and not site.faults


def test_level_does_not_defer_the_on_to_an_older_peer_that_would_resume_the_guest() -> None:
    class Mixed(Site):
        def _do(self, node: str, effect: Effect) -> None:
            if node == "n2" and isinstance(effect, SendPeer):
                for device in effect.element.iter("st_device_id"):
                    device.set(POWER_ON, "true")
            super()._do(node, effect)

    site = Mixed(agent="fence_virsh", supplies=True)
    site.agents["off"] = SKIPPED
    assert site.request(seconds=600) == OK and site.list_calls() == ["A off", "B off"]


@pytest.mark.parametrize(("in_ccm", "has_ended"), [("1800000000", True), ("true", True), ("0", False)])
def test_report_ends_when_a_remote_node_returns(in_ccm: str, has_ended: bool) -> None:
    site = Site(agent="fence_virsh")
    site.agents["off"] = SKIPPED
    site.request()
    change = (
        "<change operation='modify' path='/cib/status/node_state[@id=&apos;n3&apos;]'><change-list>"
        f"<change-attr name='in_ccm' operation='set' value='{in_ccm}'/></change-list><change-result>"
        f"<node_state id='n3' uname='n3' remote_node='true' in_ccm='{in_ccm}'/></change-result></change>"
    )
    returned = list_returned_remotes(parse(f"<notify><diff>{change}</diff></notify>"))
    site.apply("n1", site.cores["n1"].handle_remote_returns(returned))
    site.wait(1)
    assert bool(site.faults) != has_ended
