"""The parts of the manual that the lab tests run on hosts, in the order in which they run them."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, StrEnum

from tests.lab.harness.guide import Step, perform, steps
from tests.lab.harness.peerlab import REPO, Host


@dataclass(frozen=True)
class Excerpt:
    """The code blocks of one language on a page, or between one of its headings and the next."""

    page: str
    heading: str = ""
    language: str = ""

    def read_steps(self, revision: str = "") -> list[Step]:
        """Return the commands with their line numbers on the page. Raise ValueError if there are none.

        `revision` selects the page of a git revision.
        """
        if revision:
            text = subprocess.check_output(["git", "show", f"{revision}:{self.page}"], cwd=REPO, encoding="utf-8")
        else:
            text = (REPO / self.page).read_text(encoding="utf-8")
        if self.heading:
            before, _, rest = text.partition(f"## {self.heading}\n")
            text = "\n" * (before.count("\n") + 1) + re.split(r"^##+ ", rest, flags=re.MULTILINE)[0]
        found = steps(text, self.language)
        if not found:
            raise ValueError(f"no commands in {self}")
        return found


_UPGRADING = "docs/operate/upgrading.md"
_UNINSTALLING = "docs/operate/uninstalling.md"
_QUORUM = "docs/operate/quorum.md"
_BACK = "docs/migrate/back-to-pacemaker.md"
_POSTGRESQL = "docs/recipes/postgresql.md"
_POSTGRESQL_HA = "docs/recipes/postgresql-ha.md"
_POSTGRESQL_BACKUPS = "docs/recipes/postgresql-backups.md"
_PGSQL = "docs/recipes/postgresql-replicated.md"
_PAF = "docs/recipes/postgresql-paf.md"
_GALERA = "docs/recipes/galera.md"
_HAPROXY = "docs/recipes/haproxy.md"
_VIRTUAL_MACHINE = "docs/recipes/virtual-machine.md"


class DatabaseSection(StrEnum):
    """The headings that all recipes for replicated databases share."""

    SETUP = "Setup"
    CHECK = "Checking replication"
    SWITCHOVER = "Planned switchover"
    RECOVERY = "Recovering a failed primary"
    RESTART = "Restarting the cluster"


def _list_database_excerpts(page: str) -> tuple[Excerpt, ...]:
    return tuple(Excerpt(page, heading, "console") for heading in DatabaseSection)


class Walkthrough(Enum):
    """A sequence of excerpts that runs on one set of hosts."""

    FIRST_CLUSTER = (Excerpt("docs/start/manual-setup.md"),)
    QUORUM_DEVICE = (Excerpt(_QUORUM, "Using a quorum device"),)
    FAST_FAILOVER = (Excerpt("docs/operate/fast-failover.md"),)
    REMOTE_NODES = (Excerpt("docs/operate/remote-nodes.md"),)
    PACKAGES = (
        Excerpt("docs/start/installation.md"),
        Excerpt(_UPGRADING, "Debian packages"),
        Excerpt(_UNINSTALLING, "Removing the packages"),
    )
    FROM_PACEMAKER = (Excerpt("docs/migrate/pacemaker.md"),)
    UPGRADE_AND_MIGRATE_BACK = (
        Excerpt(_UPGRADING, "pip installations"),
        Excerpt(_UPGRADING, "The operating system"),
        Excerpt(_BACK, "One node at a time"),
    )
    FROM_KEEPALIVED = (Excerpt("docs/migrate/keepalived.md", language="console"), Excerpt(_QUORUM, "Adding a voter"))
    BACK_ALL_AT_ONCE = (Excerpt(_BACK, "All nodes at once"),)
    UNINSTALL = (Excerpt(_UNINSTALLING, "Removing nodes"), Excerpt(_UNINSTALLING, "Remaining files"))
    POSTGRESQL_SHARED = (Excerpt(_POSTGRESQL, "Shared storage", "console"),)
    POSTGRESQL_HA = (
        *_list_database_excerpts(_POSTGRESQL_HA),
        Excerpt(_POSTGRESQL_HA, "Connecting", "console"),
        Excerpt(_POSTGRESQL_HA, "Settings and access rules", "console"),
        Excerpt(_POSTGRESQL_HA, "Adding or replacing a node", "console"),
        Excerpt(_POSTGRESQL_BACKUPS, "Backups with pgBackRest", "console"),
        Excerpt(_POSTGRESQL_BACKUPS, "Restoring to a point in time", "console"),
        Excerpt(_POSTGRESQL_BACKUPS, "Minor upgrades", "console"),
        Excerpt(_POSTGRESQL_BACKUPS, "Major upgrades", "console"),
    )
    PGSQL = (*_list_database_excerpts(_PGSQL), Excerpt(_PGSQL, "Recovering without a standby", "console"))
    PAF = (
        *_list_database_excerpts(_PAF),
        Excerpt(_PAF, "A standby that does not follow the primary", "console"),
        Excerpt(_PAF, "After a power loss of all nodes", "console"),
        Excerpt(_PAF, "Recovering without the last primary", "console"),
        Excerpt(_PAF, "After a power loss without a list of current replicas", "console"),
    )
    MARIADB = _list_database_excerpts("docs/recipes/mariadb.md")
    REDIS = _list_database_excerpts("docs/recipes/redis.md")
    GALERA = (*_list_database_excerpts(_GALERA), Excerpt(_GALERA, "Starting without a node", "console"))
    HAPROXY = (
        Excerpt(_HAPROXY, "Setup", "console"),
        Excerpt(_HAPROXY, "Planned switchover", "console"),
        Excerpt(_HAPROXY, "Restarting in maintenance mode", "console"),
    )
    VIRTUAL_MACHINE = tuple(
        Excerpt(_VIRTUAL_MACHINE, heading, "console")
        for heading in ("Setup", "Checking the nodes", "Planned move", "Restarting the cluster")
    )

    def read_steps(self) -> Iterable[tuple[str, Step]]:
        """Return every command with the page that contains it."""
        return [(excerpt.page, step) for excerpt in self.value for step in excerpt.read_steps()]

    def read_section(self, heading: str, revision: str = "") -> list[Step]:
        """Return the commands under one heading."""
        return next(excerpt for excerpt in self.value if excerpt.heading == heading).read_steps(revision)

    def run(self, hosts: dict[str, Host]) -> None:
        """Run every command on its hosts. Raise LabError if one fails or prints unexpected output."""
        for page, step in self.read_steps():
            print(f"{page}:{step.line}: {step.prompt}# {step.command}", flush=True)
            print(perform(step, hosts), flush=True)
