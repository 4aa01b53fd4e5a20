"""Scripted rounds: reproductions of past bugs, and faults with a stricter expectation than random rounds have."""

from __future__ import annotations

from typing import Literal

from tests.faults.plan import DAEMONS, Round, parse_faults
from tests.faults.topology import TOPOLOGIES


def _script(
    name: str,
    topology: str,
    faults: str,
    fencing: Literal["forbidden", "allowed", "once"] = "forbidden",
    **options: bool,
) -> Round:
    return Round(name, TOPOLOGIES[topology], parse_faults(faults), fencing, f"--script {name}", **options)


REPRODUCTIONS = (
    # The configuration changes while a restarted controller waits for its executor.
    _script(
        "slow-controller-start",
        "udpu",
        "stop:node=other,daemon=membership,seconds=1;kill:node=other,daemon=crmd,at=0.1;"
        "stop:node=other,daemon=lrmd,seconds=8,at=0.9",
        "allowed",
    ),
    # A restarted attrd looks for its node's attributes before the CIB manager has synchronized.
    _script(
        "late-cib-sync",
        "udpu",
        "deaf:node=third,seconds=4;kill:node=other,daemon=cib,at=0.3;kill:node=other,daemon=attrd,at=0.3",
        "allowed",
    ),
    # A daemon that reads slowly must keep its connection to the membership daemon.
    _script("slow-reader", "udpu", "attribute_burst:node=other,seconds=10"),
    # The guest runs on the migration's target, whose history does not show it. A busy host may return too late.
    _script("migration-target-returns", "lease", "cut_in_migration:node=other,seconds=3", "allowed", has_clients=False),
    _script("migration-target-lost", "lease", "cut_in_migration:node=other,seconds=9", "allowed", has_clients=False),
    # The scheduler cannot save its inputs.
    _script("hung-disk", "lease", "hung_disk:node=dc,peer=other", "once", has_clients=False),
)

_OTHERS = (
    _script("short-freeze", "lease", "freeze:node=primary,seconds=2", is_still=True),
    _script("short-cut", "lease", "cut:node=primary,seconds=2", is_still=True),
    _script("long-freeze", "lease", "freeze:node=primary,seconds=12", "once"),
    _script("migration-to-lost-dc", "lease", "cut_in_migration:node=dc,seconds=12", "once"),
    _script("flapping-slowly", "lease", "flap:node=dc,seconds=3,gap=9,times=30", "once"),
    # The DC regains its role before its successor has run the scheduler.
    _script("flapping-quickly", "lease", "flap:node=dc,seconds=0.5,gap=1.5,times=30", "once"),
    # A new controller process is no new boot, so the fencing counts.
    _script("controller-back-in-fencing", "lease", "return_in_fencing:node=other,daemon=crmd", "once"),
    _script("fencing-outage", "lease", "fencing_outage:node=other", "once", has_clients=False),
    _script("stalled-disk", "lease", "slow_disk:node=dc,seconds=12,gap=12", is_still=True),
    # The other nodes have dropped the attributes, so the killed daemon held the only copy.
    _script("attrd-after-freeze", "lease", "freeze:node=dc,seconds=2;kill:node=dc,daemon=attrd,at=1.9"),
    # The restarted node brings a higher ring id, which the node with the full disk must store.
    _script("full-disk-new-ring", "lease", "full_disk:node=other,seconds=8;kill:node=third,daemon=membership,at=1"),
    _script("service-crash-loop", "lease", "kill_service:node=primary,times=5;remove_address:at=1"),
    _script("remote-service-crash", "remote", "kill_service:node=remote,times=2"),
    _script("remote-power-loss", "remote", "reboot:node=remote", "once"),
    _script("remote-restart", "remote", "restart:node=remote"),
    *(
        _script(
            f"full-disk-{node}",
            "udpu",
            f"full_disk:node={node},seconds=10;kill:node={node},daemon=cib,at=4",
            is_still=True,
        )
        for node in ("dc", "other")
    ),
    *(
        _script(
            f"kill-{daemon}-{node}",
            "udpu",
            f"kill_in_start:node={node},daemon={daemon}",
            {"supervisor": "once", "membership": "allowed"}.get(daemon, "forbidden"),
        )
        for daemon in (*DAEMONS, "supervisor")
        for node in ("dc", "other")
    ),
)

SCRIPTS = {script.name: script for script in (*REPRODUCTIONS, *_OTHERS)}
