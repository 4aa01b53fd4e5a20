"""Stand-ins for sbd and drbdsetup, shared by the unit tests and the comparison with ha_cluster_exporter."""

from __future__ import annotations

import json

SBD = """#!/bin/sh
case $2 in
    /dev/good) printf 'Timeout (watchdog) : 15\\nTimeout (loop)     : 1\\nTimeout (msgwait)  : 40\\n' ;;
    /dev/hung) exec sleep 60 ;;
    *) exit 1 ;;
esac
"""
_VOLUME = {"volume": 0, "disk-state": "UpToDate", "quorum": True, "read": 11, "written": 12, "al-writes": 13,
           "bm-writes": 14, "upper-pending": 15, "lower-pending": 16}  # fmt: skip
_PEER = {"volume": 0, "peer-disk-state": "Inconsistent", "percent-in-sync": 62.5, "received": 21, "sent": 22,
         "pending": 23, "unacked": 24}  # fmt: skip
_STATUS = [
    {
        "name": "pg-data",
        "role": "Primary",
        "devices": [_VOLUME],
        "connections": [{"peer-node-id": 2, "peer-role": "Secondary", "peer_devices": [_PEER]}],
    },
    {"name": "spare", "role": "Secondary", "devices": [{"volume": 1, "disk-state": "Diskless"}], "connections": []},
]
DRBDSETUP = f"#!/bin/sh\necho '{json.dumps(_STATUS)}'\n"
SPLIT_BRAIN_MARKER = "drbd-split-brain-detected-pg-data-0"
