"""A standby of PAF that crashes on a full disk is not fenced, and returns without a command."""

from __future__ import annotations

import pytest

from tests.lab.databases.recipes import HOLD_FILE, RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run

_DATA = "/var/lib/postgresql/17/main"
#: The WAL stays on the large file system, because a WAL receiver that cannot write only retries.
_MOVE_DATA = f"""
mv {_DATA}/pg_wal {_DATA}-wal
ln -s {_DATA}-wal {_DATA}/pg_wal
cp -a {_DATA} /root/data
mount -t tmpfs -o size=300m,mode=700 tmpfs {_DATA}
cp -a /root/data/. {_DATA}
chown postgres: {_DATA}
"""
_LOAD = "CREATE TABLE large AS SELECT generate_series(1, 100000)"

pytestmark = [pytest.mark.usefixtures("lab"), pytest.mark.timeout(1200)]


class DiskScenario(Scenario):
    def give_small_disk(self, standby: Host) -> None:
        run(self.primary, "-w", "node", "standby", standby.name)
        standby.run("sh", "-ec", _MOVE_DATA, check=True)
        run(self.primary, "-w", "node", "online", standby.name)
        self._check_health()

    def fill_disk(self, standby: Host) -> None:
        """Crash a standby on its full disk, and check that it stays held while the primary accepts writes."""
        standby.run("sh", "-c", f"cat /dev/zero >{_DATA}/filler")
        self.primary.run("runuser", "-u", "postgres", "--", "psql", "-c", _LOAD, check=True)

        def is_refused() -> bool:
            assert not self._cluster.list_fenced()
            return "MiB free" in " ".join(standby.run("journalctl", "-o", "cat", "-u", "hashell-guard").stdout.split())

        wait_for("the watcher's refusal of the full disk", is_refused, 300, 1)
        assert standby.place(HOLD_FILE).exists()
        status = " ".join(self.primary.run("hashell", "status").stdout.split())
        assert f"has crashed on {standby.name}" in status, status
        assert self._wait_for_writer() == self.primary

    def free_disk(self, standby: Host) -> None:
        standby.run("rm", f"{_DATA}/filler", check=True)
        wait_for("the end of the hold", lambda: not standby.place(HOLD_FILE).exists(), 180, 1)


def test_standby_on_a_full_disk_is_not_fenced_and_returns_by_itself() -> None:
    with DiskScenario.start(RECIPES["paf"]) as scenario:
        standby = next(host for host in scenario.hosts if host != scenario.primary)
        scenario.give_small_disk(standby)
        with scenario.expect_no_interruption():  # it also checks the fencings, the failed actions and every row
            scenario.fill_disk(standby)
            scenario.free_disk(standby)
