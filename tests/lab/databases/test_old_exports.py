"""No export, shadow CIB or backup gets an outdated standby of the `pgsql` recipe promoted."""

from __future__ import annotations

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import run

EXPORT, BACKUP = "/root/export.crm", "/root/backup.tar.gz"
WRITERS = [
    ("apply", EXPORT),
    ("apply", "--prune", EXPORT),
    ("configure", "load", "update", EXPORT),
    ("configure", "load", "replace", EXPORT),
    ("configure", "load", "push", EXPORT),
    ("cib", "commit", "old"),
    ("-y", "cluster", "restore", BACKUP),
]

pytestmark = pytest.mark.usefixtures("lab")


def read_data_status(host: Host, node: Host) -> str:
    shown = host.run("hashell", "node", "attribute", node.name, "show", "db-server-data-status").stdout
    return shown.strip().rpartition("value=")[2]


def check_still_outdated(standby: Host, primary: Host) -> None:
    """Check that the standby runs without a primary, and that the agent's records still forbid its promotion."""
    query = ("hashell", "node", "status-attr", standby.name, "show", "db-server-status")
    wait_for("a standby without a primary", lambda: "HS:alone" in standby.run(*query).stdout, 180, 1)
    assert (read_data_status(standby, primary), read_data_status(standby, standby)) == ("LATEST", "DISCONNECT")


@pytest.mark.timeout(1800)
def test_old_export_loses_no_commit() -> None:
    with Scenario.start(RECIPES["pgsql"]) as scenario:
        first = scenario.primary
        run(first, "configure", "save", EXPORT)
        run(first, "cib", "new", "old")
        run(first, "cluster", "backup", BACKUP)

        scenario.switch_over()  # the saved records now name the wrong primary
        with scenario.expect_no_interruption():
            for words in WRITERS:
                print(run(first, *words))

        primary, standby = scenario.primary, scenario.strand_stale_replica()
        wait_for("the former primary's node", lambda: "inconsistent" in run(standby, "status"), 300, 2)
        for words in WRITERS:
            print(run(standby, *words))
            check_still_outdated(standby, primary)
        print(run(standby, "why", "db"))

        run(standby, "cluster", "stop", "-y", "--all")
        print(standby.run("hashell", "-y", "cluster", "restore", BACKUP, timeout=600).stdout)
        check_still_outdated(standby, primary)

        scenario.resume_primary("Recovering without a standby")
