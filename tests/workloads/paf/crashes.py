"""Crashed standbys, and what PAF reports for one that is held."""

from __future__ import annotations

import shutil
from pathlib import Path

from hashell.workloads.paf.instance import Instance
from tests.workloads.paf.conftest import Site

REASON = 'Recovery template file "/etc/postgresql/17/main/recovery.conf.pcmk" is forbidden for PostgreSQL 12 and above'


def ignore(_event: object) -> None:
    pass


def crash_standby(site: Site, *, is_mounted: bool = False) -> Instance:
    node = site.clone(is_mounted=is_mounted)
    site.follow(node)
    site.stop(node, "immediate")
    return node


def fill_disk(instance: Instance, left: int = 0) -> Path:
    filler = instance.datadir / "filler"
    filler.write_bytes(bytes(shutil.disk_usage(instance.datadir).free - left))
    return filler
