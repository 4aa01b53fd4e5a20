"""The requirements of OCF 1.1, checked by running each bundled agent as a real process."""

from __future__ import annotations

import os
import subprocess
import xml.etree.ElementTree as ElementTree
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.model.result_codes import ExecStatus
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId
from hashell.ra.registry import AgentRegistry
from hashell.settings import NodeSettings
from tests.ra.bench import Bench

TYPES = bundled_agents.ocf_types()


@pytest.mark.parametrize("kind", TYPES)
async def test_metadata_is_complete(settings: NodeSettings, kind: str) -> None:
    registry = AgentRegistry.of(settings)
    meta = await registry.metadata(AgentId("ocf", "hashell", kind))
    assert meta.name == kind and meta.ocf_version == "1.1" and meta.version
    assert meta.shortdesc and meta.longdesc
    for name in ("start", "stop", "monitor", "meta-data", "validate-all"):
        action = meta.action(name)
        assert action is not None and action.timeout
    for parameter in meta.parameters:
        assert parameter.shortdesc and parameter.longdesc
        assert parameter.required or parameter.default is not None or kind in ("webserver", "IPaddr2", "postgresql")
        assert parameter.required == (parameter.name in ("ip", "bindir", "datadir"))
    monitor = meta.action("monitor")
    assert monitor is not None and monitor.interval


@pytest.mark.parametrize("kind", TYPES)
def test_agent_is_executable_and_embeds_well_formed_metadata(kind: str) -> None:
    path = bundled_agents.AGENTS / "ocf" / kind
    assert path.stat().st_mode & 0o111 == 0o111
    text = path.read_text()
    start, end = text.index("<resource-agent"), text.index("</resource-agent>")
    metadata = ElementTree.fromstring(text[start:end] + "</resource-agent>")
    # pcs rejects an agent with any attribute that OCF 1.1 lacks.
    used = {name for parameter in metadata.iter("parameter") for name in parameter.attrib}
    assert used <= {"name", "unique", "unique-group", "required", "reloadable"}


# The PostgreSQL agent needs a cluster; tests/ra/postgresql/ runs it.
@pytest.mark.parametrize("kind", [kind for kind in TYPES if kind != "postgresql"])
async def test_life_cycle_is_idempotent(settings: NodeSettings, kind: str) -> None:
    do = Bench(settings, kind)
    assert (await do("validate-all")).rc == 0
    assert (await do("monitor")).rc == 7
    assert (await do("stop")).rc == 0
    for _ in range(2):
        result = await do("start")
        assert (result.rc, result.status) == (0, ExecStatus.DONE), result
        assert (await do("monitor")).rc == 0
    if (await do.registry.metadata(do.agent)).supports("reload-agent"):
        assert (await do("reload-agent")).rc == 0
    for _ in range(2):
        assert (await do("stop")).rc == 0
        assert (await do("monitor")).rc == 7


@pytest.mark.parametrize("kind", TYPES)
async def test_unknown_action_is_unimplemented(settings: NodeSettings, kind: str) -> None:
    assert (await Bench(settings, kind)("no-such-action")).rc == 3


@pytest.mark.parametrize(
    ("kind", "params", "rc"),
    [
        ("IPaddr2", {"ip": ""}, 6),
        ("IPaddr2", {"ip": "127.0.0.256"}, 2),
        ("IPaddr2", {"ip": "1.2.3"}, 2),
        ("IPaddr2", {"ip": "$(id)"}, 2),
        ("IPaddr2", {"ip": "127.0.0.9", "cidr_netmask": "33"}, 2),
        ("webserver", {"port": "http"}, 2),
        ("webserver", {"port": "0"}, 2),
        ("webserver", {"listenaddress": "x; include"}, 2),
        ("webserver", {"server": "iis"}, 2),
        ("webserver", {"docroot": "/no/such/folder"}, 5),
        ("Dummy", {"state": "/no/such/folder/state"}, 4),
        ("Dummy", {"op_sleep": "1s"}, 2),
        ("Stateful", {"state": "/no/such/folder/state"}, 4),
    ],
)
async def test_bad_parameters_have_a_reason(settings: NodeSettings, kind: str, params: dict[str, str], rc: int) -> None:
    do = Bench(settings, kind, **params)
    result = await do("validate-all")
    assert result.rc == rc and result.reason
    assert (await do("start")).rc == rc
    assert (await do("stop")).rc == 0


async def test_dummy_migrates_and_fails_on_demand(settings: NodeSettings) -> None:
    do = Bench(settings, "Dummy")
    assert (await do("migrate_from")).rc == 0
    assert (await do("migrate_to")).rc == 0
    assert (await do("monitor")).rc == 7
    result = await do("start", fail_start_on="n1")
    assert result.rc == 1 and "fail_start_on" in result.reason
    assert (await do("reload-agent")).rc == 7


async def test_stateful_monitor_follows_promote_and_demote(settings: NodeSettings) -> None:
    do = Bench(settings, "Stateful")
    assert (await do("promote")).rc == 7
    assert (await do("start")).rc == 0
    for _ in range(2):
        assert (await do("promote")).rc == 0
        assert (await do("monitor")).rc == 8
    assert (await do("notify")).rc == 0
    assert (await do("demote")).rc == 0
    assert (await do("monitor")).rc == 0
    assert (await do("promote")).rc == 0
    assert (await do("stop")).rc == 0
    assert (await do("monitor")).rc == 7
    (settings.agent_dir / "Stateful-r1.state").write_text("garbage")
    assert (await do("monitor")).rc == 1


async def test_address_of_another_running_cluster_is_not_taken(settings: NodeSettings, tmp_path: Path) -> None:
    folder = tmp_path / "theirs" / "node1" / "agents"
    folder.mkdir(parents=True)
    mark = f"t{os.getpid()}.1"
    theirs = replace(settings, agent_dir=folder, env={**settings.env, "HASHELL_NODE": mark})
    one, two = Bench(theirs, "IPaddr2"), Bench(settings, "IPaddr2")
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, env={"HASHELL_NODE": mark, "PATH": os.environ["PATH"]}):
        assert (await one("start")).rc == 0
        refused = await two("start")
        assert refused.rc == 1
        assert refused.reason.startswith(f"127.0.0.100 is used by another cluster here: {folder.parents[1]}"[:120])
        assert (await one("monitor")).rc == 0
    assert (await two("start")).rc == 0, "nothing of that cluster runs any more"


async def test_loopback_address_has_one_owner(settings: NodeSettings, tmp_path: Path) -> None:
    """When a second node on the same host takes over the address, the first node's monitor detects it."""
    other = replace(settings, name="n2", agent_dir=tmp_path / "rsctmp2")
    other.agent_dir.mkdir()
    one, two = Bench(settings, "IPaddr2"), Bench(other, "IPaddr2")
    assert (await one("start")).rc == 0
    assert (await two("monitor")).rc == 7
    assert (await two("start")).rc == 0
    assert (await one("monitor")).rc == 7
    assert (await one("stop")).rc == 0
    assert (await two("monitor")).rc == 0
    (other.agent_dir / "IPaddr2-r1.state").unlink()
    assert (await two("monitor")).rc == 7, "after a power loss nothing runs"
    assert (await two("stop")).rc == 0


@pytest.mark.parametrize(("kind", "text"), [("Dummy", ""), ("Stateful", "Unpromoted\n")])
def test_state_file_is_compatible_with_pacemakers_agent(kind: str, text: str, tmp_path: Path) -> None:
    """Pacemaker's packages may be installed while the service runs."""
    env = {"PATH": os.environ["PATH"], "HA_VARRUN": str(tmp_path), "HA_RSCTMP": str(tmp_path / "ours")}
    env |= {"OCF_RESOURCE_PROVIDER": "pacemaker", "OCF_RESOURCE_INSTANCE": "r1"}
    subprocess.run([bundled_agents.AGENTS / "ocf" / kind, "start"], env=env, check=True)
    assert (tmp_path / f"{kind}-r1.state").read_text() == text
