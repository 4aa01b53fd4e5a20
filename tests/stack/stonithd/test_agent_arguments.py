"""The arguments with which a device calls its agent."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import AgentMetadata, parse_metadata
from hashell.stack.stonithd.device import Device
from tests.stack.stonithd.bus import Bus


def declaring(names: str) -> AgentMetadata:
    parameters = "".join(f'<parameter name="{name}"/>' for name in names.split())
    body = f'<parameters>{parameters}</parameters><actions><action name="reboot"/></actions>'
    return parse_metadata(f'<resource-agent name="x">{body}</resource-agent>', "x")


def arguments(declared: str, configured: str, action: str = "reboot", agent: str = "fence_x") -> dict[str, str]:
    params = dict(word.split("=", 1) for word in configured.split())
    return dict(Device("F", agent, params, meta=declaring(declared)).options(action, "n2", "2"))


@pytest.mark.parametrize(
    ("declared", "configured", "lines"),
    [
        ("port plug", "", "port=n2"),
        ("plug", "pcmk_host_map=N2:3", "plug=3"),
        ("", "", ""),
        ("port plug", "plug=vm", "plug=vm"),
        ("port plug", "port=vm", "port=vm"),
        ("port plug", "plug=vm pcmk_host_map=n2:3", "plug=vm"),
        ("port plug", "plug=vm port=old", "port=old plug=vm"),
        ("port plug", "plug=vm pcmk_host_argument=port", "port=n2 plug=vm"),
        ("port plug", "plug=Dynamic pcmk_host_map=n2:3", "plug=3"),
        ("port plug", "plug=", "plug= port=n2"),
        ("port", "plug=vm", "port=n2 plug=vm"),
        ("port plug", "pcmk_host_argument=NONE", ""),
        ("port plug", "pcmk_host_argument=vm", "vm=n2"),
        ("nodeid", "", "nodeid=2"),
        ("nodeid", "nodeid=7", "nodeid=7"),
        ("", "Action=on pcmk_x1_timeout=3 CRM_meta_timeout=1 pcmk_other=1", "pcmk_other=1"),
    ],
)
def test_target_argument_follows_the_agents_parameters_and_the_host_map(
    declared: str, configured: str, lines: str
) -> None:
    found = arguments(declared, configured)
    assert (found.pop("action"), found.pop("nodename")) == ("reboot", "n2")
    assert [f"{name}={value}" for name, value in found.items()] == lines.split()


@pytest.mark.parametrize("configured", ["nodename=vm", "pcmk_host_argument=nodename pcmk_host_map=n2:vm"])
def test_nodename_can_be_configured(configured: str) -> None:
    assert arguments("", configured)["nodename"] == "vm"


@pytest.mark.parametrize("agent", ["fence_legacy", "ipmilan", "external/ipmi"])
def test_plugin_does_not_get_the_target_as_its_port(agent: str) -> None:
    assert "port" not in arguments("port", "", agent=agent)


@pytest.mark.parametrize(
    ("configured", "expected"),
    [
        ("action=off", "off off on monitor"),
        ("action=off pcmk_reboot_action=cycle", "cycle off on monitor"),
        ("action=reboot", "reboot off on monitor"),
        ("action=status", "reboot off on monitor"),
        ("pcmk_off_action=cut pcmk_monitor_action=list", "reboot cut on list"),
    ],
)
def test_configured_actions_replace_the_requested_ones(configured: str, expected: str) -> None:
    requested = ("reboot", "off", "on", "monitor")
    assert [arguments("", configured, action)["action"] for action in requested] == expected.split()


@pytest.mark.parametrize(("target", "nodeid"), [("n2", "2"), ("remote", None)])
def test_only_cluster_nodes_have_a_nodeid(target: str, nodeid: str | None) -> None:
    bus = Bus("n1", "n2")
    bus.cores["n1"].nodes.by_name["remote"] = "remote"
    bus.metadata["fence_x"] = declaring("nodeid")
    bus.device("n1", "F", pcmk_host_check="status")
    bus.fence(bus.client("n1"), target)
    bus.run()
    assert {(given["action"], given.get("nodeid")) for _, given in bus.runs} == {("status", nodeid), ("off", nodeid)}
