"""The initial CIB of an embedded cluster, which is written only once."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.cli import main
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.embedded.cluster import first_cib

STATEMENTS = (
    "primitive fencing stonith:fence_embedded op monitor interval=60s timeout=20s\nrsc_defaults resource-stickiness=1\n"
)


def cibs(cluster: EmbeddedCluster) -> list[Path]:
    return [cluster.node_settings(name).cib_dir / "cib.xml" for name in cluster.names]


def test_initial_cib_matches_the_equivalent_statements(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(first_cib())
    monkeypatch.setenv("CIB_file", str(path))
    (tmp_path / "same.crm").write_text(STATEMENTS)
    assert main(["configure", "load", "update", str(tmp_path / "same.crm")]) == 0
    assert path.read_text() == first_cib(), "the same said again changes nothing"
    assert main(["configure", "primitive", "db", "ocf:pacemaker:Dummy", "op", "monitor", "interval=10s"]) == 0
    capsys.readouterr()
    assert main(["configure", "show"]) == 0
    shown = capsys.readouterr().out
    assert "primitive fencing stonith:fence_embedded" in shown and "resource-stickiness=1" in shown


def test_initial_cib_is_written_only_for_a_new_cluster(tmp_path: Path) -> None:
    cluster = EmbeddedCluster(tmp_path / "c", 2)
    cluster._write()
    assert [path.read_text() for path in cibs(cluster)] == [first_cib()] * 2
    for path in cibs(cluster):
        path.write_text("the user's own")
    grown = EmbeddedCluster(cluster.base, 3)
    grown._write()
    assert [path.read_text() for path in cibs(grown) if path.exists()] == ["the user's own"] * 2
    (cluster.base / "cluster.json").unlink()
    EmbeddedCluster(cluster.base, 3)._write()
    assert [path.read_text() for path in cibs(grown) if path.exists()] == ["the user's own"] * 2


def test_remove_also_deletes_the_directories_of_former_nodes(tmp_path: Path) -> None:
    EmbeddedCluster(tmp_path / "c", 3)._write()
    smaller = EmbeddedCluster(tmp_path / "c", 1)
    smaller._write()
    smaller.remove()
    assert not list(smaller.base.iterdir())


def test_directory_without_a_cluster_is_not_removed(tmp_path: Path) -> None:
    (tmp_path / "node1").mkdir()
    EmbeddedCluster(tmp_path, 1).remove()
    assert (tmp_path / "node1").exists()
