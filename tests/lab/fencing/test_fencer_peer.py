"""hashell's fencer behaves like Pacemaker's with a fake agent, except where Pacemaker's is unsafe."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HARNESS, Host, wait_for

AGENT = HARNESS / "fence_fake.sh"
#: Commands and, of the targets they name, what is asked of devices. The targets are no nodes.
COMMANDS = """-R power -a fence_fake -o dev=power -o pcmk_host_list=NAMES
-R stays -a fence_fake -o dev=stays -o pcmk_host_list=NAMES -o pcmk_reboot_action=off
-R fabric -a fence_fabric -o dev=fabric -o pcmk_host_list=NAMES
-R disk -a fence_scsi -o dev=disk -o pcmk_host_list=NAMES
-R broken -a fence_fake -o dev=broken -o pcmk_host_list=NAMES
-r t1 -i 1 -v stays -v power
-B t1
-r t2 -i 1 -v fabric -v power
-B t2
-r t3 -i 1 -v disk -v power
-B t3
-r t4 -i 1 -v power
-r t4 -i 1 -v stays
-F t4
-U t1
-U t3
-r t5 -i 1 -v broken
-F t5
-r t6 -i 1 -v broken
-r t6 -i 2 -v power
-B t6
-r t7 -i 1 -v nosuch
-F t7
-r t8 -i 10 -v power
-d t8 -i 1
-d t6 -i 1
-B t6
-F nobody
-H t1
-Q power
-Q nosuch
-D nosuch
-C nobody""".replace("NAMES", ",".join(f"t{n}" for n in range(1, 9))).splitlines()
RESOURCES = """<resources>
<primitive id="u" class="stonith" type="fence_scsi"><meta_attributes id="um"><nvpair id="up" name="provides"
 value="unfencing"/></meta_attributes><instance_attributes id="ui"><nvpair id="ud" name="dev" value="u"/>
<nvpair id="uh" name="pcmk_host_list" value="node1 node2"/></instance_attributes><operations>
<op id="uo" name="monitor" interval="1h"/></operations></primitive>
<clone id="c"><primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/></clone></resources>"""
#: Python's `re` would be busy with these for hours.
SLOW, NAME = "(a+)+$", "a" * 60 + "-"


@dataclass
class Story:
    """The results on one stack."""

    codes: dict[str, int] = field(default_factory=dict)
    asked: list[str] = field(default_factory=list)  #: of devices for the commands
    unfenced: list[set[str]] = field(default_factory=list)  #: of each node: how it got its disks
    digests: set[str] = field(default_factory=set)
    lost: str = ""  #: the result of the monitor when the fencer was gone
    matched: str = ""


@contextmanager
def _cluster(up: Callable[[int], list[Host]]) -> Iterator[list[Host]]:
    peerlab.down()
    hosts = up(2)
    try:
        for host in hosts:
            for name in ("fence_fake", "fence_scsi", "fence_fabric"):
                host.write(f"/usr/sbin/{name}", AGENT.read_text())
                host.run("chmod", "755", f"/usr/sbin/{name}", check=True)
            host.write("/tmp/fail.broken.off", "")
            host.write("/tmp/fail.broken.reboot", "")
        wait_for("both online", lambda: "[ node1 node2 ]" in hosts[0].run("crm_mon", "-1").stdout, 240)
        yield hosts
    finally:
        peerlab.down()


def _read(host: Host, path: str) -> str:
    return host.run("cibadmin", "-Q", "-A", path).stdout


def _play(up: Callable[[int], list[Host]]) -> Story:
    story = Story()
    with _cluster(up) as hosts:
        first = hosts[0]
        for command in COMMANDS:
            story.codes[f"{len(story.codes)} {command}"] = first.run("stonith_admin", *command.split()).returncode
        story.asked = [line for line in first.read("/tmp/fence.log").splitlines() if line[0] != "-"]

        for host in hosts:
            host.write("/tmp/fence.log", "")
        first.run("cibadmin", "-M", "--allow-create", "-o", "resources", "-X", RESOURCES, check=True)
        wait_for("d runs on both", lambda: "Started: [ node1 node2 ]" in first.run("crm_mon", "-1").stdout, 240)
        story.unfenced = [{line for line in h.read("/tmp/fence.log").splitlines() if line[0] != "-"} for h in hosts]
        story.digests = set(re.findall(r'"#(digests-\w+)" value="([^"]*)"', _read(first, "//transient_attributes")))

        wait_for("the device is watched", lambda: "u_monitor_3600000" in _read(first, "//lrm_rsc_op"))
        place = next(host for host in hosts if host.name in first.run("crm_resource", "-W", "-r", "u").stdout)
        place.run("pkill", "-9", "-x", "pacemaker-fence|hashelld-stonit", check=True)
        failure = "//lrm_rsc_op[@id='u_last_failure_0']"
        text = wait_for("the monitor failed", lambda: found if "Lost" in (found := _read(first, failure)) else "")
        story.lost = " ".join(re.findall(r' (?:exit-reason|rc-code|op-status|operation)="[^"]*"', text))

        first.run("attrd_updater", "-n", NAME, "-U", "1", check=True)
        first.run("attrd_updater", "-P", SLOW, "-U", "2", check=True)
        first.run("attrd_updater", "-P", "^a+-$", "-U", "3", check=True)
        query = ("attrd_updater", "-n", NAME, "-Q")
        wait_for("the attribute", lambda: 'value="3"' in first.run(*query).stdout)
        story.matched = first.run(*query).stdout
    return story


@pytest.fixture(scope="module")
def stories(lab: None) -> tuple[Story, Story]:
    """Return the results of Pacemaker and of hashell."""
    return _play(peerlab.up_real), _play(peerlab.up_ours)


@pytest.mark.timeout(1200)
def test_exit_codes_match_pacemaker(stories: tuple[Story, Story]) -> None:
    theirs, ours = stories
    assert ours.codes == theirs.codes


def test_device_actions_match_pacemaker(stories: tuple[Story, Story]) -> None:
    """With several devices per level, this includes which are powered on again after a reboot."""
    theirs, ours = stories
    # hashell runs the `on` of a reboot after its result, so later commands can overtake it.
    cuts = [[line for line in story.asked if not line.endswith(" on")] for story in stories]
    assert cuts[0] == cuts[1] and set(ours.asked) == set(theirs.asked)
    assert "t1 stays on" not in ours.asked[: ours.asked.index("t4 power off")]


def test_a_node_unfences_itself(stories: tuple[Story, Story]) -> None:
    theirs, ours = stories
    assert ours.unfenced == theirs.unfenced == [{"node1 u on"}, {"node2 u on"}]
    assert ours.digests == theirs.digests and len(ours.digests) == 2


def test_monitors_fail_when_the_fencer_is_gone(stories: tuple[Story, Story]) -> None:
    """Their next regular run would be in an hour."""
    theirs, ours = stories
    assert ours.lost == theirs.lost


def test_slow_expressions_are_answered(stories: tuple[Story, Story]) -> None:
    theirs, ours = stories
    assert ours.matched == theirs.matched


@pytest.mark.timeout(600)
def test_a_running_node_is_not_confirmed_to_be_off(lab: None) -> None:
    """Pacemaker accepts the confirmation and starts the resources a second time. hashell always refuses."""
    started = "ls /run/Dummy-e.state /run/crm/Dummy-e.state /run/resource-agents/Dummy-e.state 2>/dev/null; true"
    for up, refuses in ((peerlab.up_real, False), (peerlab.up_ours, True)):
        with _cluster(up) as (first, second):
            first.run("crm_attribute", "-n", "stonith-enabled", "-v", "false", check=True)
            home = '<rsc_location id="home" rsc="e" node="node2" score="100"/>'
            first.run(
                "cibadmin",
                "-C",
                "-o",
                "resources",
                "-X",
                '<primitive id="e" class="ocf" provider="pacemaker" type="Dummy"/>',
                check=True,
            )
            first.run("cibadmin", "-C", "-o", "constraints", "-X", home, check=True)
            wait_for("e at home", lambda: "Started node2" in first.run("crm_mon", "-1").stdout)
            wait_for("and nowhere else", lambda: not first.run("sh", "-c", started).stdout)
            assert (first.run("stonith_admin", "--confirm", "node2").returncode != 0) is refuses
            if refuses:
                assert second.run("stonith_admin", "--confirm", "node2").returncode != 0
                answer = first.run("hashell", "-F", "node", "clearstate", "node2")
                assert answer.returncode != 0 and "node2" in answer.stderr and "Traceback" not in answer.stderr
                first.run("crm_resource", "--wait", "--timeout=60", timeout=120, check=True)
                assert "Started node2" in first.run("crm_mon", "-1").stdout
                assert not first.run("sh", "-c", started).stdout
            else:
                wait_for("e twice", lambda: first.run("sh", "-c", started).stdout)
                assert second.run("sh", "-c", started).stdout
