"""What works where no cluster runs: shadow CIBs, agents, templates, and the configuration that was written last."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.embedded.plan import Plan, node_settings
from tests.support.hashellcommand import CIB, Hashell


@pytest.fixture
def alone(hashell: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Hashell:
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    return hashell


@pytest.fixture
def stopped(alone: Hashell, tmp_path: Path) -> Hashell:
    """Create two stopped nodes, of which the second has the newer CIB."""
    plan = Plan(nodes=2, port=5600, prefix="hnone.")
    for number, name in enumerate(plan.names, 5):
        settings = node_settings(plan, tmp_path / "embedded", name)
        settings.cib_dir.mkdir(parents=True)
        resource = f'<primitive id="p{number}" class="ocf" provider="pacemaker" type="Dummy"/>'
        (settings.cib_dir / "cib.xml").write_text(
            CIB.replace('epoch="5"', f'epoch="{number}"').replace("<resources/>", f"<resources>{resource}</resources>")
        )
        (tmp_path / "embedded" / name / "settings.json").write_text(settings.to_json())
    return alone


def test_an_empty_shadow_needs_no_cluster(alone: Hashell) -> None:
    copied = alone("cib", "new", "t")
    assert copied.code == 102 and "cib new t empty" in copied.err + copied.out
    assert alone("cib", "new", "t", "empty").code == 0
    assert alone("cib", "list").out == "t\n" and alone("cib", "use", "t").code == 0
    assert alone("-c", "t", "configure", "property", "stonith-enabled=false").code == 0
    assert alone("-c", "t", "configure", "primitive", "a", "ocf:pacemaker:Dummy").code == 0
    assert "primitive a" in alone("-c", "t", "configure", "show").out
    script = alone(
        stdin="cib new u empty\nconfigure property stonith-enabled=false\n"
        "configure primitive b ocf:pacemaker:Dummy\nconfigure show\ncib use live\n"
    )
    assert "primitive b" in script.out, script.err


def test_a_state_in_a_file_needs_no_cluster(alone: Hashell, tmp_path: Path) -> None:
    (tmp_path / "past.xml").write_text(CIB)
    result = alone(stdin="cibstatus\nload past.xml\nquorum true\nnode node1 online\nrun\nsimulate\nsave\n")
    assert result.code == 0 and "starts 0" in result.out, result.err


@pytest.mark.parametrize(
    "line",
    [
        "cib list",
        "ra classes",
        "ra info ocf:pacemaker:Dummy",
        "configure ra list ocf",
        "configure template list",
        "script list",
        "script show virtual-ip",
        "options show",
        "cibstatus origin",
    ],
)
def test_offline_commands_need_no_cluster(alone: Hashell, line: str) -> None:
    assert alone(*line.split()).code == 0


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("configure show", "primitive p6"),
        ("configure show xml p6", '<primitive id="p6"'),
        ("configure schema", "4.0"),
        ("configure get_property stonith-enabled", "false"),
        ("configure verify", ""),
        ("configure graph", "p6"),
        ("configure save -", "primitive p6"),
        ("node show", "node3(3): member"),
        ("cib new t", "t created"),
        ("-N node1 configure show", "primitive p5"),
        ("cibstatus show", "<status"),
        ("resource param p6 show x", "is not set"),
        ("history diff live live", ""),
    ],
)
def test_the_last_configuration_can_be_read(stopped: Hashell, line: str, said: str) -> None:
    result = stopped(*line.split())
    assert result.code == 0 and said in result.out, result.err
    assert "is not running here" in result.err and "cib.xml" in result.err


@pytest.mark.parametrize(
    "line",
    [
        "configure property batch-limit=3",
        "resource stop p6",
        "node standby node1",
        "status",
        "configure rollback",
        "resource status",
    ],
)
def test_last_configuration_cannot_be_changed(stopped: Hashell, tmp_path: Path, line: str) -> None:
    files = {path: path.read_bytes() for path in tmp_path.rglob("cib.xml")}
    assert stopped(*line.split()).code == 102
    assert {path: path.read_bytes() for path in tmp_path.rglob("cib.xml")} == files


def test_completion_of_a_stopped_cluster_is_silent(stopped: Hashell) -> None:
    result = stopped("_complete", "hashell configure show ")
    assert "p6" in result.out and not result.err


async def _start(cluster: EmbeddedCluster) -> None:
    """Do nothing."""


def test_cluster_start_starts_a_stopped_embedded_cluster(
    stopped: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "embedded" / "cluster.json").write_text(Plan(nodes=2, port=5600, prefix="hnone.").to_json())
    monkeypatch.setattr(EmbeddedCluster, "start", _start)
    monkeypatch.setattr("hashell.deploy.node_control.start", lambda _tell: pytest.fail("the machine"))
    monkeypatch.setattr("hashell.shell.commands.cluster.lifecycle._is_node", lambda: False)
    started = stopped("cluster", "start")
    assert started.code == 0 and "2 embedded nodes are running: node1 node2" in started.out


def test_cluster_start_on_a_real_node_starts_the_host_instead(
    stopped: Hashell, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "embedded" / "cluster.json").write_text(Plan(nodes=2, port=5600, prefix="hnone.").to_json())
    monkeypatch.setattr(EmbeddedCluster, "start", lambda _cluster: pytest.fail("embedded nodes"))
    monkeypatch.setattr("hashell.shell.commands.cluster.lifecycle._is_node", lambda: True)
    monkeypatch.setattr("hashell.deploy.node_control.start", lambda _tell: None)
    assert stopped("cluster", "start").code == 0


def test_host_without_a_cluster_is_pointed_to_init_and_join(
    alone: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """`cluster start` cannot work there, and gives the same advice."""
    own = NodeSettings(corosync_conf=tmp_path / "corosync.conf", run_dir=tmp_path, ipc_prefix="hnone-")
    for module in ("hashell.client.sources", "hashell.client.host", "hashell.deploy.node_control"):
        monkeypatch.setattr(f"{module}.NodeSettings", lambda: own)
    for words in ("status", "cluster start", "cluster run true"):
        said = alone(*words.split()).err
        assert "hashell cluster init" in said and "hashell cluster join" in said, words
    own.corosync_conf.write_text("nodelist {\n node {\n  ring0_addr: 192.0.2.1\n  name: node1\n  nodeid: 1\n }\n}\n")
    said = alone("status").err
    assert "hashell cluster start" in said and "cluster init" not in said


def test_host_without_corosync_conf_is_not_called_a_stopped_node(
    alone: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    own = NodeSettings(corosync_conf=tmp_path / "corosync.conf", run_dir=tmp_path, ipc_prefix="hnone-")
    monkeypatch.setattr("hashell.shell.commands.cluster.lifecycle.NodeSettings", lambda: own)
    assert "this host: not a cluster node\n" in alone("cluster", "status").out
    own.corosync_conf.touch()
    assert "this host: stopped\n" in alone("cluster", "status").out
