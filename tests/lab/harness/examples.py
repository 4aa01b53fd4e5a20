"""The manual's examples that need real hosts: where the lab runs each of them, and in which order."""

from __future__ import annotations

import shlex

from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import iter_unique_levels
from tests.lab.harness.peerlab import Host, LabError

#: The command, and the hosts on which its example is typed, in the order in which test_cluster_join does it.
WALK: tuple[tuple[str, tuple[int, ...]], ...] = (
    ("cluster/init", (1,)),
    ("cluster/join", (2, 3)),
    ("cluster/copy", (1,)),
    ("cluster/install-tools", (1,)),
    ("cluster/ssh-user", (1,)),
    ("cluster/rotate-key", (1,)),
    ("cluster/backup", (1,)),
    ("cluster/restore", (1,)),
    ("cluster/replace", (3,)),
    ("cluster/migrate", (1,)),
    ("cluster/upgrade", (1,)),
    ("cluster/enable", (1,)),
    ("cluster/disable", (1,)),
    ("cluster/remove", (1,)),
    ("cluster/add-remote", (1,)),
    ("cluster/remove-remote", (1,)),
    ("corosync/link/add", (1,)),
    ("corosync/link/update", (1,)),
    ("corosync/link/remove", (1,)),
    ("cluster/geo_init", (1,)),
    ("cluster/geo_join", (3,)),
    ("cluster/geo_init_arbitrator", (4,)),
)


def machine_examples() -> dict[str, tuple[tuple[str, ...], str]]:
    """Return the level and example of each command that needs a real host."""
    return {
        "/".join((*path, command.name)): (path, command.example)
        for path, level in iter_unique_levels(root_level())
        for command in level.commands
        if command.needs == "machine" and not command.hidden
    }


class ExampleRunner:
    """Runs examples and records which have been run."""

    def __init__(self, hosts: list[Host]) -> None:
        self.hosts = {host.number: host for host in hosts}
        self.typed: list[str] = []
        self._examples = machine_examples()

    def type(self, name: str) -> str:
        """Pipe an example to the shell at its level on each of its hosts, and return all output."""
        path, example = self._examples[name]
        printed = ""
        for number in dict(WALK)[name]:
            host = self.hosts[number]
            line = f"printf '%s\\n' {shlex.quote(example)} | {shlex.join(['hashell', *path])}"
            result = host.run("sh", "-c", line, timeout=400)
            if result.returncode or "internal error" in result.stderr:
                raise LabError(f"{host.name}: {example}: {result.stdout}{result.stderr}")
            printed += result.stdout + result.stderr
        self.typed.append(name)
        return printed
