"""The header of an sbd disk, as `sbd dump` prints it."""

from __future__ import annotations

DUMP = """\
==Dumping header on disk /dev/sbd-disk
Header version     : 2.1
UUID               : d70d03b4-6bab-4cc7-a26e-eb668367b4b3
Number of slots    : 255
Sector size        : 512
Timeout (watchdog) : 5
Timeout (allocate) : 2
Timeout (loop)     : 1
Timeout (msgwait)  : 10
==Header on disk /dev/sbd-disk is dumped
"""
