"""What was ordered, on the disk of the machine where it was: whoever is called again after a kill goes on with it.

It holds what was wanted and how things were before. How far the work has come is seen on the machines, not here.
"""

from __future__ import annotations

import fcntl
import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, fields
from pathlib import Path

from lxml import etree

from hashell.atomicfile import write_atomically
from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model import turns
from hashell.settings import NodeSettings


@dataclass(frozen=True)
class Order:
    """Nodes that are to be changed one after the other."""

    work: str  #: the stack that is to run them, turns.INSTALL or turns.RUN
    nodes: Sequence[str] = ()
    standby: bool = True  #: services leave a node before its turn
    services: Sequence[str] = ()  #: what ran before the first turn
    turn: str = ""  #: whose turn has begun
    what: str = ""  #: the file that is installed, or the command; "" where the installed release is put into force
    reboot: bool = False  #: each machine is started anew after the command
    ident: str = ""  #: of this order among others with the same command
    by: str = ""  #: the node on whose machine it was given

    @property
    def words(self) -> str:
        """The command that goes on with it."""
        return turns.command(self.work)


def folder(settings: NodeSettings) -> Path:
    return settings.state_dir / "migration"


def read(settings: NodeSettings) -> Order | None:
    """The order that is not finished; None if there is none."""
    try:
        values = json.loads(_path(settings).read_text(encoding="utf-8"))
        return Order(**{one.name: values[one.name] for one in fields(Order) if one.name in values})
    except (OSError, ValueError, TypeError):
        return None


def write(settings: NodeSettings, order: Order) -> None:
    """Raises HashellError."""
    try:
        folder(settings).mkdir(mode=0o700, parents=True, exist_ok=True)
        write_atomically(_path(settings), json.dumps(asdict(order), indent=2), mode=0o600)
    except OSError as error:
        raise failed(
            f"{_path(settings)} cannot be written: {error.strerror}", "free some space there", reason="cannot-write"
        ) from None


def end(settings: NodeSettings) -> None:
    _path(settings).unlink(missing_ok=True)


@contextmanager
def held(settings: NodeSettings) -> Iterator[None]:
    """Only one works on an order at a time: whoever is called meanwhile would change it below the other's feet.

    Raises HashellError.
    """
    path = folder(settings) / "lock"
    try:
        folder(settings).mkdir(mode=0o700, parents=True, exist_ok=True)
        lock = path.open("w")
    except OSError as error:
        raise failed(
            f"{path} cannot be written: {error.strerror}", "free some space there", reason="cannot-write"
        ) from None
    with lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise failed(
                "the nodes are being changed already, from another terminal of this machine",
                "wait for it, or interrupt it there with ctrl-c",
                reason="operation-in-progress",
            ) from None
        yield


def save_cib(settings: NodeSettings, cib: etree._Element) -> Path:
    """Keep the configuration as it is before the first turn. Raises HashellError."""
    path = folder(settings) / "cib-before.xml"
    try:
        folder(settings).mkdir(mode=0o700, parents=True, exist_ok=True)
        write_atomically(path, etree.tostring(cib, pretty_print=True), mode=0o600)
    except OSError as error:
        raise failed(
            f"{path} cannot be written: {error.strerror}", "free some space there", reason="cannot-write"
        ) from None
    return path


def _path(settings: NodeSettings) -> Path:
    return folder(settings) / "order.json"
