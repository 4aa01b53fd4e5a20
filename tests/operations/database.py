"""A replicated database on embedded nodes."""

from __future__ import annotations

import pytest

DATABASE = """
property dc-deadtime=1s
primitive db ocf:pacemaker:Stateful op monitor interval=10s op monitor interval=9s role=Promoted
clone db-clone db meta promotable=true
location home db-clone role=Promoted 100: node1
"""


@pytest.fixture
def run(hashell, monkeypatch, tmp_path):
    monkeypatch.delenv("CIB_file")
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "embedded"))
    (tmp_path / "db.crm").write_text(DATABASE)

    def run(command, *, fails=False):
        result = hashell(*command.split())
        assert bool(result.code) is fails, result
        return result.out + result.err

    yield run
    hashell("cluster", "destroy", "-y")


def load_database(run, tmp_path):
    run("-F -w resource param fencing set pcmk_reboot_action off")
    run(f"-w configure load update {tmp_path / 'db.crm'}")
    assert 'current-replicas-db="node1 node2"' in run("configure show")
