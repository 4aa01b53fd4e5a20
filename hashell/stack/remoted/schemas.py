"""Download of the cluster's CIB schemas for Pacemaker tools on a remote node, which may be older than the cluster.

Only schemas newer than the installed ones are stored, so the directory may be empty.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Iterable
from pathlib import Path

from lxml import etree

from hashell.stack.remoted.relay import Relay
from hashell.stack.wire.pacemaker.frame import CLIENT_RESPONSE
from hashell.stack.wire.pacemaker.ipc_server import Request
from hashell.system.atomicfile import write_atomically

# Where Pacemaker's tools find their own schemas and the cluster's.
INSTALLED, RECEIVED = Path("/usr/share/pacemaker"), Path("/var/lib/pacemaker/schemas")
_SCHEMA = re.compile(r"pacemaker-(\d+)\.(\d+)\.rng")
_FILE = re.compile(r"[A-Za-z0-9][\w.-]*\.(?:rng|xsl)")
_SYNC = "4096"

log = logging.getLogger(__name__)


def newest(names: Iterable[str]) -> str:
    """Return the newest schema among the file names, such as `pacemaker-4.0`, or ''."""
    found = [(int(match[1]), int(match[2])) for match in map(_SCHEMA.fullmatch, names) if match]
    return "pacemaker-{}.{}".format(*max(found)) if found else ""


def read_files(answer: etree._Element) -> dict[str, str]:
    """Return the contents of the CIB schema files sent by the cluster, by file name.

    Names that would allow path traversal are skipped.
    """
    files = {found.get("path") or "": found.text or "" for found in answer.iter("file")}
    return {name: text for name, text in files.items() if _FILE.fullmatch(name)}


def store(files: dict[str, str], folder: Path) -> None:
    """Replace the schema files in `folder` with `files`. Raises OSError."""
    folder.mkdir(parents=True, exist_ok=True)
    for old in folder.iterdir():
        if old.name not in files and _FILE.fullmatch(old.name):
            old.unlink()
    for name, text in files.items():
        write_atomically(folder / name, text.encode(), mode=0o644)


class SchemaRequest:
    """A one-time request to the cluster for CIB schemas that are newer than the remote node's own.

    The callback `on_files` receives the schema files.
    """

    def __init__(self, relay: Relay, known: str, pid: int, on_files: Callable[[dict[str, str]], None]) -> None:
        self._relay = relay
        self._on_files = on_files
        self._session = relay.open("cib_ro", self, pid, "root")
        register = etree.Element("cib_command", t="cib", cib_op="register", cib_clientname="hashell-remoted")
        schemas = etree.Element("cib_command", t="cib", cib_op="cib_schemas")
        etree.SubElement(etree.SubElement(schemas, "cib_calldata"), "schema", version=known)
        for number, command in enumerate((register, schemas), 1):
            command.set("cib_callid", str(number))
            command.set("cib_callopt", _SYNC)
            relay.ask(self._session, Request(number, CLIENT_RESPONSE, command))

    def respond(self, request: Request, element: etree._Element) -> None:
        if request.element.get("cib_op") == "cib_schemas":
            self._relay.close(self._session)
            if element.get("cib_rc") == "0":
                self._on_files(read_files(element))

    def event(self, element: etree._Element) -> None:
        """Ignore an IPC event. This session only downloads CIB schemas, and needs nothing but replies."""

    def close(self) -> None:
        """Do nothing when the IPC session used to download the cluster's CIB schemas ends.

        The download is repeated the next time that a cluster node connects.
        """
