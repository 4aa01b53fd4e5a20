"""The database recipes, and what each needs and guarantees."""

from __future__ import annotations

from dataclasses import dataclass

from tests.docs.walkthroughs import DatabaseSection, Walkthrough
from tests.lab.harness.guide import Step
from tests.writecheck.databases import DatabaseStore, MariadbStore, PostgresqlStore, RedisStore

VIRTUAL_IP = "192.0.2.104"
HOLD_FILE = "/etc/postgresql/17/main/recovery.conf.pcmk"


@dataclass(frozen=True)
class Recipe:
    walkthrough: Walkthrough
    store: type[DatabaseStore]
    #: The Debian package of the database server.
    server: str
    #: Whether a failover must keep every acknowledged write, or only those replicated before the fault.
    synchronous: bool
    nodes: int = 2
    has_voter: bool = False
    packages: tuple[str, ...] = ("hashell", "hashelld")
    #: The token timeout in milliseconds, or None for the one that `cluster init` chooses.
    token: int | None = None
    #: The git revision of the hosts' packages and of the recipe's page, or "" for this source tree.
    revision: str = ""
    #: The wizard that replaces the page's manual setup, except in an earlier revision.
    wizard: str = ""

    def read_setup(self) -> list[Step]:
        """Return the commands that set the database up on a cluster with fencing."""
        if self.wizard and not self.revision:
            return [Step(0, "node1", f"hashell script run {self.wizard} prepare=yes ip={VIRTUAL_IP}", ())]
        return self.read_steps(DatabaseSection.SETUP)

    def read_steps(self, heading: str) -> list[Step]:
        """Return the commands in one section of the recipe's page."""
        return self.walkthrough.read_section(heading, self.revision)


RECIPES = {
    "postgresql": Recipe(
        Walkthrough.POSTGRESQL_HA, PostgresqlStore, "postgresql", synchronous=True, nodes=3, wizard="postgresql-ha"
    ),
    "pgsql": Recipe(Walkthrough.PGSQL, PostgresqlStore, "postgresql", synchronous=True),
    "paf": Recipe(
        Walkthrough.PAF,
        PostgresqlStore,
        "postgresql",
        synchronous=True,
        nodes=3,
        packages=("hashell", "hashelld", "hashell-tools", "resource-agents-paf"),
        wizard="postgresql-paf",
    ),
    "mariadb": Recipe(Walkthrough.MARIADB, MariadbStore, "mariadb-server", synchronous=True),
    "redis": Recipe(Walkthrough.REDIS, RedisStore, "redis-server", synchronous=False),
}
