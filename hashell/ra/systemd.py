"""The class `systemd`: units as agents. Discovery reads unit files, so it works without a running systemd.

Actions are implemented in `hashell.ra.systemd_jobs`. See docs/protocols/daemons.md 6.4.
"""

from __future__ import annotations

import contextlib
import re
from pathlib import Path
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.ra.agent_types import AgentId, AgentJob, file_stamp
from hashell.ra.diagnostics import AgentNotInstalled, MetadataFailed

if TYPE_CHECKING:
    from hashell.ra.systemd_jobs import UnitJobs

SUFFIXES = (".service", ".socket", ".mount", ".timer", ".path")
UNIT_FOLDERS = tuple(
    Path(folder)
    for folder in (
        "/etc/systemd/system",
        "/run/systemd/system",
        "/run/systemd/generator",
        "/run/systemd/generator.late",
        "/usr/local/lib/systemd/system",
        "/usr/lib/systemd/system",
        "/lib/systemd/system",
    )
)
OVERRIDE_FOLDER = Path("/run/systemd/system")

_DESCRIPTION = re.compile(r"^Description[ \t]*=[ \t]*(.+?)[ \t]*$", re.MULTILINE)
_SPECIFIER = re.compile("%.")


def unit_name(agent: str) -> str:
    """Return the unit name for an agent type, adding `.service` by default."""
    return agent if agent.endswith(SUFFIXES) else f"{agent}.service"


class SystemdClass:
    """This host's systemd units as agents. `unit_folders` is the unit search path, `bus_address` the D-Bus address."""

    name = "systemd"

    def __init__(
        self,
        *,
        bus_address: str | None = None,
        unit_folders: tuple[Path, ...] = UNIT_FOLDERS,
        override_folder: Path = OVERRIDE_FOLDER,
        journalctl: str = "journalctl",
        systemctl: str = "systemctl",
    ) -> None:
        self._journalctl = journalctl
        self._systemctl = systemctl
        self._unit_folders = unit_folders
        self._bus_address = bus_address
        self._override_folder = override_folder
        self._jobs: UnitJobs | None = None  # created on the first action

    # -- discovery: from the files, so that it works where systemd does not run -----------------------------------

    def providers(self) -> list[str]:
        return []

    def types(self, provider: str) -> list[str]:
        found: set[str] = set()
        for folder in self._unit_folders:
            with contextlib.suppress(OSError):
                found.update(p.name.removesuffix(".service") for p in folder.iterdir() if p.name.endswith(SUFFIXES))
        return sorted(found)

    def installed(self, agent: AgentId) -> bool:
        return self._file(agent) is not None

    def places(self, agent: AgentId) -> tuple[str, ...]:
        return ("/etc/systemd/system", "/usr/lib/systemd/system")

    def stamp(self, agent: AgentId) -> object:
        return file_stamp(self._file(agent))

    def _file(self, agent: AgentId) -> Path | None:
        unit = unit_name(agent.type)
        if "/" in unit or "\0" in unit:
            return None
        stem, at, rest = unit.partition("@")
        names = [unit, f"{stem}@.{rest.rpartition('.')[2]}"] if at else [unit]
        paths = (folder / name for name in names for folder in self._unit_folders)
        return next((path for path in paths if path.is_file()), None)

    async def metadata(self, agent: AgentId) -> str:
        """Build agent metadata from the unit's description. Units have no parameters."""
        path = self._file(agent)
        if path is None:
            raise HashellError(AgentNotInstalled(agent=str(agent), searched=self.places(agent)))
        try:
            text = path.read_text(encoding="utf-8", errors="replace")
        except OSError as error:
            raise HashellError(MetadataFailed(agent=str(agent), problem=str(error))) from None
        return _metadata(agent.type, description(text, unit_name(agent.type)))

    async def close(self) -> None:
        """Close the D-Bus connection to systemd."""
        if self._jobs is not None:
            await self._jobs.close()

    async def run(self, job: AgentJob) -> OperationResult:
        return await self._get_jobs().run(unit_name(job.agent.type), job)

    async def wait_for_failure(self, agent: AgentId) -> str:
        """Wait until a unit has stopped, and describe its failure, or return "" if it was stopped on purpose."""
        return await self._get_jobs().wait_for_failure(unit_name(agent.type))

    async def is_up(self, agent: AgentId) -> bool:
        """Return whether a unit is running or still changing its state. Raises BusError and BusLost."""
        return await self._get_jobs().is_up(unit_name(agent.type))

    def _get_jobs(self) -> UnitJobs:
        if self._jobs is None:
            from hashell.ra.systemd_jobs import UnitJobs

            self._jobs = UnitJobs(self._bus_address, self._override_folder, self._journalctl, self._systemctl)
        return self._jobs


def description(text: str, unit: str) -> str:
    """Return a unit file's Description, with specifiers such as %i expanded."""
    found = _DESCRIPTION.findall(text)
    stem, _, instance = unit.rpartition(".")[0].partition("@")
    parts = {"%i": instance, "%I": instance, "%n": unit, "%N": unit.rpartition(".")[0], "%p": stem, "%%": "%"}
    return _SPECIFIER.sub(lambda match: parts.get(match[0], match[0]), found[-1]) if found else unit


def _metadata(name: str, about: str) -> str:
    agent = etree.Element("resource-agent", {"name": name, "version": "0.1"})
    etree.SubElement(agent, "version").text = "1.1"
    etree.SubElement(agent, "longdesc", {"lang": "en"}).text = replace_invalid_xml(about)
    etree.SubElement(agent, "shortdesc", {"lang": "en"}).text = f"systemd unit file for {name}"
    etree.SubElement(agent, "parameters")
    actions = etree.SubElement(agent, "actions")
    for action, extra in (
        ("start", {"timeout": "100s"}),
        ("stop", {"timeout": "100s"}),
        ("status", {"timeout": "100s"}),
        ("monitor", {"timeout": "100s", "interval": "60s"}),
        ("meta-data", {"timeout": "5s"}),
    ):
        etree.SubElement(actions, "action", {"name": action, **extra})
    etree.SubElement(agent, "special", {"tag": "systemd"})
    return etree.tostring(agent, encoding="unicode", pretty_print=True)
