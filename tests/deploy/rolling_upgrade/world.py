"""A model of three hosts and their cluster, changed by a process that can be killed at any command."""

from __future__ import annotations

import asyncio
import re
import subprocess
from collections.abc import Callable, Collection, Coroutine, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, TypeVar

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import failed
from hashell.client.host import Host
from hashell.deploy.rolling_upgrade.stack_control import HASHELL, PACEMAKER
from hashell.grammar.editable_cib import Cib
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import parse
from hashell.settings import NodeSettings

T = TypeVar("T")
NAMES = ("node1", "node2", "node3")
_UNITS = (*HASHELL.units, *PACEMAKER.units)
_CIB = (
    '<cib validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config/><nodes>'
    + "".join(f'<node id="{number}" uname="{name}"/>' for number, name in enumerate(NAMES, 1))
    + "</nodes><resources/><constraints/></configuration><status/></cib>"
)


@dataclass
class World:
    """The state of the hosts, and the invariants that must always hold."""

    active: dict[str, set[str]] = field(default_factory=lambda: {name: set(PACEMAKER.units) for name in NAMES})
    at_boot: dict[str, set[str]] = field(default_factory=lambda: {name: set(PACEMAKER.units) for name in NAMES})
    cib: Cib = field(default_factory=lambda: Cib(parse(_CIB)))
    kill_at: int = 0  #: the command at which whoever works here is killed
    done_first: bool = False  #: it is carried out all the same
    refuses: str = ""  #: a unit that does not start
    outdated: set[str] = field(default_factory=set)  #: hosts whose hashelld is older than what is installed
    cut_after: str = ""  #: the machine loses its power when it comes to this command
    count: int = 0

    def act(self, work: Callable[[], T]) -> T:
        """Run one command of the migration, or raise HashellError once the process has been killed."""
        self.count += 1
        if self.kill_at and self.count >= self.kill_at:
            if self.count == self.kill_at and self.done_first:
                work()
            raise failed("killed")
        result = work()
        self.check()
        return result

    def check(self) -> None:
        stopped = [name for name in NAMES if not self.runs(name)]
        assert len(stopped) <= 1, stopped
        assert not any({"hashelld", "pacemaker"} <= self.active[name] for name in NAMES)
        assert not any({"hashelld", "pacemaker"} <= self.at_boot[name] for name in NAMES)

    def runs(self, name: str) -> bool:
        return bool({"hashelld", "pacemaker"} & self.active[name])

    def standby(self, name: str) -> bool:
        return self.cib.node(name).find(".//nvpair[@name='standby']") is not None

    @property
    def maintenance(self) -> bool:
        return self.cib.configuration.find(".//nvpair[@name='maintenance-mode']") is not None


@dataclass(frozen=True)
class Machine(Host):
    """One host of the model, which interprets the migration's systemctl commands."""

    world: World = field(default_factory=World)

    def run(self, command: str, data: bytes | None = None) -> subprocess.CompletedProcess[bytes]:
        return self.world.act(lambda: self._do(command))

    def write(self, path: Path, data: bytes, mode: int = 0o644) -> None:
        self.world.act(lambda: None)

    def _do(self, command: str) -> subprocess.CompletedProcess[bytes]:
        active, at_boot = self.world.active[self.name], self.world.at_boot[self.name]
        if "-newerct" in command:
            return subprocess.CompletedProcess(
                command, 0, b"hashell/cli.py\n" * (self.name in self.world.outdated), b""
            )
        if "systemctl show" in command:
            states = [
                f"Id={unit}.service\nActiveState={'active' if unit in active else 'inactive'}\n"
                f"UnitFileState={'enabled' if unit in at_boot else 'disabled'}\n"
                for unit in _UNITS
            ]
            return subprocess.CompletedProcess(command, 0, "\n".join(states).encode(), b"")
        for part in command.split(") || exit "):
            if self.world.cut_after and self.world.cut_after in part:
                self.world.cut_after = ""
                raise failed("the power is gone")
            if "disable" in part:
                named = re.search(r"for one in ([-\w ]+);.*? enable --quiet (.+?) 2", part)
                assert named is not None, part
                at_boot.difference_update(named[1].split())
                at_boot.update(_units(named[2]))
            elif started := re.search(r"systemctl start (.+?) 2", part):
                if self.world.refuses in _units(started[1]):
                    return subprocess.CompletedProcess(command, 105, b"refused\n", b"")
                active.update(_units(started[1]))
                self.world.outdated.discard(self.name)
            elif stopped := re.search(r"systemctl stop ([\w ]+?) 2", part):
                active.difference_update(stopped[1].split())
        return subprocess.CompletedProcess(command, 0, b"", b"")


def _units(words: str) -> list[str]:
    """Return the unit names, without the one that exists only with a quorum device."""
    return re.sub(r"\$\(.*?\) ", "", words).split()


class _Connection:
    def __init__(self, cib: Cib) -> None:
        self._cib = cib

    async def cib(self) -> Any:
        return self._cib.root

    async def change(self, edit: Callable[[Cib], object]) -> None:
        edit(self._cib)


class Watcher:
    """The cluster as seen from node1, which is unavailable while that node is stopped."""

    def __init__(self, world: World) -> None:
        self.world = world

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        def answered() -> T:
            if not self.world.runs("node1"):
                raise failed("no cluster is running on this machine")
            return asyncio.run(work(_Connection(self.world.cib)))  # type: ignore[arg-type]

        return self.world.act(answered)

    def settle(self) -> ExitCode:
        return ExitCode.OK

    def node_state(self, name: str) -> str:
        return "online" if self.world.runs(name) else "offline"

    def troubles(self) -> Sequence[str]:
        return [f"{name} is offline" for name in NAMES if not self.world.runs(name)]

    def services(self) -> frozenset[str]:
        return frozenset({"web"})

    def check_standby(self, node: str) -> None:
        pass

    def movable(self, node: str) -> frozenset[str]:
        there = [name for name in NAMES if self.world.runs(name) and not self.world.standby(name)]
        return frozenset({"web"} if there[:1] == [node] else ())

    def missing(self, names: Collection[str]) -> Sequence[str]:
        return ()

    def configure(self, statements: str) -> None: ...

    def reload_ring(self) -> None: ...

    def confirm_conf(self, text: str, before: str) -> None: ...

    def is_online(self) -> bool:
        return True

    def is_idle(self) -> bool:
        return False


def machines(world: World, folder: Path) -> list[Host]:
    settings = NodeSettings(state_dir=folder)
    return [Machine(name, settings, local=name == "node1", world=world) for name in NAMES]
