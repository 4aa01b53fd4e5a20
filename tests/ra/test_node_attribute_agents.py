"""The agents that set node attributes, run against a fake attribute manager."""

from __future__ import annotations

import os
import subprocess
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.model.operation import OperationResult
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.registry import AgentRegistry
from hashell.settings import NodeSettings
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request


class Node:
    """An embedded node whose attribute manager records updates, with fake programs such as `ping`."""

    def __init__(self, settings: NodeSettings, programs: Path) -> None:
        self.told: list[tuple[str | None, str | None, str | None]] = []
        self.registry = AgentRegistry.of(settings)
        self.programs = programs
        self.server = PacemakerServer(settings, "attrd", on_request=self._asked)

    def _asked(self, client: Client, request: Request) -> None:
        if (name := request.element.get("attr_name")) and request.element.get("task") != "query":
            self.told.append((name, request.element.get("attr_value"), request.element.get("attr_dampening")))
        client.ack(request, 112)

    def program(self, name: str, text: str) -> Path:
        path = self.programs / name
        path.write_text(f"#!/bin/sh\n{text}\n")
        path.chmod(0o755)
        return path

    async def run(self, agent: str, action: str, **params: str) -> OperationResult:
        return await self.registry.run(AgentJob(AgentId("ocf", "pacemaker", agent), "r", action, 120, params=params))


@pytest.fixture
async def node(settings: NodeSettings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Node]:
    programs = tmp_path / "bin"
    programs.mkdir()
    monkeypatch.setenv("PATH", f"{programs}:{os.environ['PATH']}")
    made = Node(replace(settings, env={}), programs)
    await made.server.start()
    yield made
    await made.server.close()


@pytest.mark.parametrize("agent", sorted(set(bundled_agents.ocf_types("pacemaker")) - set(bundled_agents.ocf_types())))
async def test_agent_is_executable_and_has_complete_metadata(node: Node, agent: str) -> None:
    metadata = await node.registry.metadata(AgentId("ocf", "pacemaker", agent))
    assert metadata.name == agent and metadata.shortdesc and metadata.longdesc
    assert all(parameter.shortdesc and parameter.longdesc for parameter in metadata.parameters)
    assert all(metadata.action(name) for name in ("start", "stop", "monitor", "meta-data", "validate-all"))
    assert (await node.run(agent, "no-such-action")).rc == 3
    path = bundled_agents.ocf_path("pacemaker", agent)
    assert path is not None and path.stat().st_mode & 0o111 == 0o111


async def test_ping_counts_hosts_that_answer(node: Node) -> None:
    node.program("ping", 'for host; do :; done; case "$host" in up*) exit 0 ;; esac; exit 1')
    params = {"host_list": "up1 down up2", "multiplier": "100", "use_fping": "0"}
    assert (await node.run("ping", "monitor", **params)).rc == 7
    assert (await node.run("ping", "start", **params)).rc == 0
    assert (await node.run("ping", "monitor", **params, name="net", dampen="1s")).rc == 0
    low = await node.run("ping", "monitor", **params, failure_score="201")
    assert low.rc == 1 and "less than failure_score" in low.reason
    assert (await node.run("ping", "stop", **params)).rc == 0
    assert node.told == [("pingd", "200", "5s"), ("net", "200", "1s"), ("pingd", "200", "5s"), ("pingd", None, None)]


async def test_answers_of_several_hosts_are_kept_apart(node: Node) -> None:
    node.program("ping", 'for host; do :; done; [ "$host" = up ] || exit 1; sleep 0.3')
    node.program("tr", '/usr/bin/tr "$@"; exec >&-; sleep 1')
    assert (await node.run("ping", "start", host_list="down up", use_fping="0")).rc == 0
    assert node.told == [("pingd", "1", "5s")]


async def test_forbidden_ping_gives_a_permission_error_and_sets_no_attribute(node: Node) -> None:
    node.program("ping", "echo 'ping: socket: Operation not permitted' >&2; exit 2")
    result = await node.run("ping", "start", host_list="a b", use_fping="0")
    assert result.rc == 4 and "may not ping" in result.reason and node.told == []
    assert (await node.run("ping", "start", host_list=" ")).rc == 6
    node.program("ping", "echo 'ping: sendmsg: Operation not permitted' >&2; exit 1")
    result = await node.run("ping", "start", host_list="a b", use_fping="0")
    assert result.rc == 4 and "a firewall on this node" in result.reason and node.told == []


@pytest.mark.parametrize(
    ("agent", "params", "colour"),
    [
        ("HealthCPU", {"yellow_limit": "0", "red_limit": "0"}, "green"),
        ("HealthIOWait", {"yellow_limit": "-2", "red_limit": "-1"}, "red"),
        ("HealthIOWait", {"yellow_limit": "-1", "red_limit": "101"}, "yellow"),
    ],
)
async def test_health_agent_sets_its_attribute(node: Node, agent: str, params: dict[str, str], colour: str) -> None:
    name = {"HealthCPU": "#health-cpu", "HealthIOWait": "#health-iowait"}[agent]
    assert (await node.run(agent, "monitor", **params)).rc == 7
    assert (await node.run(agent, "start", **params)).rc == 0
    assert (await node.run(agent, "monitor", **params, dampening="2s")).rc == 0
    assert (await node.run(agent, "stop", **params)).rc == 0
    assert node.told == [(name, colour, "2s")]
    assert (await node.run(agent, "validate-all", yellow_limit="many")).rc == 6


@pytest.mark.parametrize("agent", ["HealthCPU", "HealthIOWait"])
async def test_health_agent_without_a_measurement_is_degraded_and_keeps_its_attribute(node: Node, agent: str) -> None:
    assert (await node.run(agent, "start")).rc == 0
    node.program("head", "exit 1")
    assert (await node.run(agent, "monitor")).rc == 190
    assert not node.told


def test_clustermon_tracks_a_crm_mon_that_writes_no_pid_file(tmp_path: Path) -> None:
    crm_mon, lifeline = tmp_path / "crm_mon", tmp_path / "lifeline"
    crm_mon.write_text(f"#!/bin/sh\n(while [ -e {lifeline} ]; do sleep 0.2; done) >/dev/null 2>&1 &\n")
    crm_mon.chmod(0o755)
    command = ["/bin/sh", str(bundled_agents.ocf_path("pacemaker", "ClusterMon"))]
    environment = {"PATH": f"{tmp_path}:{os.defpath}", "OCF_RESKEY_pidfile": str(tmp_path / "pid")}
    lifeline.touch()
    try:
        for action, code in (("start", 0), ("monitor", 0), ("stop", 0), ("monitor", 7)):
            assert subprocess.run([*command, action], env=environment, timeout=30).returncode == code
    finally:
        lifeline.unlink()


@pytest.mark.parametrize(
    ("said", "colour"),
    [
        ("SMART self-assessment test result: PASSED\n194 Temperature_Celsius 0 0 0 0 Old Always - 40", "green"),
        ("SMART Health Status: OK\nCurrent Drive Temperature:     57 C", "yellow"),
        ("SMART self-assessment test result: PASSED\nTemperature:     66 Celsius", "red"),
        ("SMART self-assessment test result: FAILED!", "red"),
    ],
)
async def test_healthsmart_maps_smartctl_output_to_a_colour(node: Node, said: str, colour: str) -> None:
    smartctl = node.program("smartctl", f"cat <<'END'\n{said}\nEND")
    assert (await node.run("HealthSMART", "start", smartctl=str(smartctl))).rc == 0
    assert node.told == [("#health-smart", colour, "5s")]
    assert (await node.run("HealthSMART", "monitor", smartctl="/nowhere")).rc == 5


async def test_sysinfo_sets_host_and_disk_attributes(node: Node, tmp_path: Path) -> None:
    folder = str(tmp_path).strip("/").replace("/", "_")
    assert (await node.run("SysInfo", "start", disks=str(tmp_path), disk_unit="m", min_disk_free="1K")).rc == 0
    told = {name: value for name, value, _ in node.told}
    assert {"arch", "os", "cpu_cores", "cpu_load", "ram_total", "ram_free", "free_swap", "root_free"} <= set(told)
    assert told["arch"] == os.uname().machine and told["#health_disk"] == "green" and int(told[f"{folder}_free"] or 0)
    assert (await node.run("SysInfo", "monitor", min_disk_free="9999999")).rc == 0
    assert [value for name, value, _ in node.told if name == "#health_disk"] == ["green", "red"]
    assert (await node.run("SysInfo", "validate-all", disk_unit="x")).rc == 6


async def test_ifspeed_requires_an_interface(node: Node) -> None:
    assert (await node.run("ifspeed", "start")).rc == 6
    assert (await node.run("ifspeed", "start", iface="lo")).rc == 0
    assert (await node.run("ifspeed", "stop", iface="lo")).rc == 0
    assert node.told == [("ifspeed", "0", "5"), ("ifspeed", None, None)]


async def test_controld_refuses_to_start_on_an_embedded_node(node: Node) -> None:
    assert (await node.run("controld", "monitor")).rc == 7
    result = await node.run("controld", "start")
    assert result.rc == 5 and "embedded" in result.reason
    assert (await node.run("controld", "stop")).rc == 0


async def test_booth_site_stops_even_if_its_daemon_hangs(node: Node, tmp_path: Path) -> None:
    """A failed stop would get the node fenced."""
    lock = tmp_path / "rsctmp" / "booth" / "booth.pid"
    lock.parent.mkdir()
    (tmp_path / "booth.conf").touch()
    daemon = node.program(
        "boothd",
        f"""if [ -z "$BEHIND" ]; then
    BEHIND=yes setsid "$0" "$@" </dev/null >/dev/null 2>&1 &
    exit
fi
trap "" TERM
echo "booth_pid=$$" >{lock}
while :; do sleep 1; done""",
    )
    params = {"config": f"{tmp_path}/booth.conf", "daemon": str(daemon)}
    assert (await node.run("booth-site", "start", **params)).rc == 0
    assert (await node.run("booth-site", "monitor", **params)).rc == 0
    assert (await node.run("booth-site", "stop", **params)).rc == 0
    assert (await node.run("booth-site", "monitor", **params)).rc == 7


@pytest.mark.parametrize(
    ("agent", "file"),
    [
        ("ping", "ping-pingd"),
        ("ping", "ping-r"),
        ("HealthCPU", "HealthCPU-r.state"),
        ("HealthIOWait", "HealthIoWait-r.state"),
    ],
)
def test_a_resource_started_by_pacemakers_agent_is_found(tmp_path: Path, agent: str, file: str) -> None:
    """Removing Pacemaker's package replaces the agent of a running resource."""
    for name in ("attrd_updater", "ping"):
        (tmp_path / name).symlink_to("/bin/true")
    env = {"PATH": f"{tmp_path}:/usr/bin:/bin", "HA_VARRUN": str(tmp_path), "OCF_RESOURCE_INSTANCE": "r",
           "OCF_RESKEY_host_list": "127.0.0.1", "OCF_RESKEY_use_fping": "0"}  # fmt: skip
    (tmp_path / file).touch()
    command = ["/bin/sh", str(bundled_agents.ocf_path("pacemaker", agent))]
    codes = [subprocess.run([*command, action], env=env).returncode for action in ("monitor", "stop", "monitor")]
    assert codes == [0, 0, 7]


@pytest.mark.parametrize(("timeout", "seconds"), [("5s", "5"), ("1500ms", "2"), ("1min", "60")])
async def test_ping_accepts_a_timeout_with_a_unit(node: Node, timeout: str, seconds: str) -> None:
    node.program("ping", f'case "$*" in *"-W {seconds} "*) ;; *) exit 1;; esac')
    result = await node.run("ping", "start", host_list="127.0.0.1", use_fping="0", timeout=timeout)
    assert result.rc == 0 and node.told[-1][:2] == ("pingd", "1")
