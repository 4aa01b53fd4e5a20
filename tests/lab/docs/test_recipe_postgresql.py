"""The commands of docs/recipes/postgresql.md with Debian's PostgreSQL, followed by a power loss.

Pass: a client that writes continuously can continue on the other host, and no committed row is lost.
"""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from tests.docs.walkthroughs import Walkthrough
from tests.lab.docs.plainsite import PlainSite
from tests.lab.harness.health import read_states
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import VISITOR, run

pytestmark = pytest.mark.timeout(1500)
ADDRESS = "192.0.2.104"
DISK = ("/dev/disk/by-id/wwn-0x5000c500a1b2c3d4", "/dev/disk/by-label/postgresql")
#: Writes one number after the other, and notes each that is committed.
_WRITER = """exec >/dev/null 2>&1 </dev/null
rm -f /root/committed; touch /root/writing
for number in $(seq 100000); do
    [ -e /root/writing ] || exit 0
    timeout 5 psql -q -c "INSERT INTO numbers VALUES ($number)" && echo $number >>/root/committed || sleep 0.1
done
"""
_CLIENT = (f"PGHOST={ADDRESS}", "PGUSER=shop", "PGPASSWORD=secret", "PGDATABASE=shop", "PGCONNECT_TIMEOUT=2")


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[PlainSite]:
    with PlainSite.with_power(2) as made:
        yield made


def server(site: PlainSite) -> Host:
    return wait_for("a server", lambda: next(iter(site.holders(ADDRESS)), None))


def lose_the_server(site: PlainSite) -> None:
    """Cut the server's power under writes, and check that the other node has every committed row."""
    lost = server(site)
    # A lab host can be back before its reboot is confirmed. This score is below the stickiness, so it moves nothing.
    other = next(host for host in site.hosts if host != lost)
    run(lost, "-w", "configure", "location", "db-elsewhere", "db", "10:", other.name)
    assert server(site) == lost
    for statement in ("CREATE ROLE shop LOGIN PASSWORD 'secret'", "CREATE DATABASE shop OWNER shop"):
        lost.run("runuser", "-u", "postgres", "--", "psql", "-c", statement, check=True)
    _ask("CREATE TABLE numbers (number int)")
    VISITOR.run("env", *_CLIENT, "setsid", "-f", "bash", "-c", _WRITER, check=True)
    wait_for("some numbers", lambda: len(_committed()) > 10)
    lost.kill()
    before, began = _committed(), time.monotonic()
    wait_for("more numbers", lambda: len(_committed()) > len(before) + 10, 240)
    print(f"written again after {time.monotonic() - began:.1f} s")
    VISITOR.run("rm", "/root/writing", check=True)
    told = _committed()
    assert told <= set(_ask("SELECT number FROM numbers").split())
    assert server(site) == other
    site.settle()


def check_differences(site: PlainSite) -> None:
    """Check that the recipe's nodes are alike, and that health notices another uid on the idle one."""
    active = server(site)
    idle = next(host for host in site.hosts if host != active)
    assert read_states(active, "differences") == {"ok"}
    uid = idle.run("id", "-u", "postgres", check=True).stdout.strip()
    idle.run("usermod", "-u", "777", "postgres", check=True)
    assert "problem" in read_states(active, "differences")
    idle.run("usermod", "-u", uid, "postgres", check=True)


def _committed() -> set[str]:
    return set(VISITOR.read("/root/committed").split())


def _ask(statement: str) -> str:
    return VISITOR.run("env", *_CLIENT, "psql", "-At", "-c", statement, check=True).stdout


def test_shared_disk_recipe_keeps_committed_rows_after_a_power_loss(site: PlainSite) -> None:
    with site.shared_disk(*DISK, formatted=False):
        site.type(Walkthrough.POSTGRESQL_SHARED)
        check_differences(site)
        lose_the_server(site)
        site.reboot(server(site))
        run(site.alive(), "cluster", "wait_for_startup", "120")
        assert _committed() <= set(_ask("SELECT number FROM numbers").split())
        run(site.alive(), "-w", "resource", "stop", "db")
        run(site.alive(), "-F", "configure", "delete", "db", "db-disk", "db-server", "db-ip")
