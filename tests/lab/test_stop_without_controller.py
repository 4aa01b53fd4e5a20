"""A node of ours loses its controller as it stops, and the DC is a real Pacemaker."""

from __future__ import annotations

from tests.lab import peerlab
from tests.lab.peerlab import wait_for

_FIND = "find /run /var/run/ -name Dummy-db.state"
_LOG = "/var/log/hashell/hashell.log"
_PID = "$(grep -lx {} /proc/*/comm | cut -d/ -f3)"


def test_what_runs_there_is_stopped_though_the_dc_does_not_wait_for_its_probes() -> None:
    peerlab.down()
    try:
        dc, other, ours = peerlab.up_mixed(2, 1, later=True)
        wait_for("all nodes", lambda: "node1 node2 node3" in dc.run("crm_mon", "-1").stdout)
        dc = dc if "node1" in dc.run("crmadmin", "-D").stdout else other
        for words in (
            "property stonith-enabled=false",
            "primitive db ocf:pacemaker:Dummy",
            f"location here db 100: {ours.name}",
        ):
            ours.run("hashell", "-F", "configure", *words.split(), check=True)
        wait_for("db", lambda: ours.run("sh", "-c", _FIND).stdout)
        ours.run("hashell", "--wait", "cluster", "wait_for_startup")
        dc.run("sh", "-c", f"kill -STOP {_PID.format('pacemaker-contr')}", check=True)
        kill = f"kill -TERM {_PID.format('hashelld')}; sleep 0.2; kill -KILL {_PID.format('hashelld-crmd')}; sleep 1.2"
        ours.run("sh", "-c", kill, check=True)
        dc.run("sh", "-c", f"kill -CONT {_PID.format('pacemaker-contr')}", check=True)
        wait_for("the end", lambda: "node has ended" in ours.read(_LOG))
        assert not ours.run("sh", "-c", _FIND).stdout, ours.read(_LOG)[-4000:]
    finally:
        peerlab.down()
