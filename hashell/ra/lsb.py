"""The `lsb` agent class, which runs init scripts as resources (docs/protocols/daemons.md 6.3)."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from lxml import etree

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId, AgentJob, file_stamp
from hashell.ra.diagnostics import AgentNotInstalled, MetadataFailed
from hashell.ra.exit_status import process_outcome, start_failure

if TYPE_CHECKING:
    from hashell.ra.orphans import AgentRecord

INIT_FOLDER = Path("/etc/init.d")
# Maps LSB `status` exit codes to OCF `monitor` codes.
_STATUS = {
    0: OcfCode.OK,
    1: OcfCode.NOT_RUNNING,
    2: OcfCode.NOT_RUNNING,
    3: OcfCode.NOT_RUNNING,
    4: OcfCode.UNKNOWN_ERROR,
    150: OcfCode.NOT_INSTALLED,
    151: OcfCode.INSUFFICIENT_PRIV,
}
_BEGIN, _END = "### BEGIN INIT INFO", "### END INIT INFO"
_SPECIAL = (
    "Provides",
    "Required-Start",
    "Required-Stop",
    "Should-Start",
    "Should-Stop",
    "Default-Start",
    "Default-Stop",
)
_ACTIONS = (
    ("meta-data", "5s", ""),
    ("start", "15s", ""),
    ("stop", "15s", ""),
    ("status", "15s", ""),
    ("restart", "15s", ""),
    ("force-reload", "15s", ""),
    ("monitor", "15s", "15s"),
)
_HEADER_LIMIT = 64 * 1024


class LsbClass:
    """The `lsb` agent class, which runs this host's init scripts as resources.

    `env` is the scripts' environment, from `environment.daemon_environment`.
    """

    name = "lsb"

    def __init__(
        self, env: Mapping[str, str], cwd: Path, folder: Path = INIT_FOLDER, record: AgentRecord | None = None
    ) -> None:
        self._record = record
        self._env = env
        self._cwd = cwd
        self._folder = folder

    def providers(self) -> list[str]:
        return []

    def types(self, provider: str) -> list[str]:
        with contextlib.suppress(OSError):
            return sorted(
                p.name for p in self._folder.iterdir() if bundled_agents.is_runnable(p) and not p.name.startswith(".")
            )
        return []

    def path(self, agent: AgentId) -> Path | None:
        """Return the path of the init script, or None."""
        if "/" in agent.type or "\0" in agent.type or agent.type in ("", ".", ".."):
            return None
        path = self._folder / agent.type
        return path if path.is_file() else None

    def installed(self, agent: AgentId) -> bool:
        return self.path(agent) is not None

    def places(self, agent: AgentId) -> tuple[str, ...]:
        return (str(self._folder),)

    def stamp(self, agent: AgentId) -> object:
        return file_stamp(self.path(agent))

    async def metadata(self, agent: AgentId) -> str:
        """Build agent metadata from the script's INIT INFO block."""
        path = self.path(agent)
        if path is None:
            raise HashellError(AgentNotInstalled(agent=str(agent), searched=self.places(agent)))
        try:
            with path.open(encoding="utf-8", errors="replace") as file:
                text = file.read(_HEADER_LIMIT)
        except OSError as error:
            raise HashellError(MetadataFailed(agent=str(agent), problem=str(error))) from None
        return _metadata(agent.type, parse_init_info(text))

    async def run(self, job: AgentJob) -> OperationResult:
        from hashell.ra.subprocess_runner import RunningProcess

        status = job.action in ("monitor", "status")
        path = self.path(job.agent)
        if path is None:
            reason = f"{self._folder / job.agent.type}: No such file or directory"
            return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, reason)
        try:
            argv = [str(path), "status" if status else job.action]
            process = await RunningProcess.begin(argv, env=self._env, cwd=self._cwd, record=self._record)
        except (OSError, ValueError) as error:
            why = error if isinstance(error, OSError) else OSError(0, str(error))
            return start_failure(why, job.agent, path)
        ended = await process.wait(job.timeout)
        code = ended.returncode
        if code is not None and code >= 0:
            own = _STATUS.get(code, OcfCode.UNKNOWN_ERROR) if status else (code if code <= 7 else 1)
            ended = replace(ended, returncode=int(own))
        # Init scripts do not follow the OCF convention, so ignore output that looks like an exit reason.
        outcome = process_outcome(ended, job.timeout)
        return replace(outcome, reason="") if outcome.status == ExecStatus.DONE else outcome


def parse_init_info(text: str) -> dict[str, str]:
    """Parse a script's INIT INFO block, joining continuation lines."""
    fields: dict[str, str] = {}
    name = ""
    _before, found, block = text.partition(_BEGIN)
    for line in block.partition(_END)[0].splitlines() if found else ():
        body = line.removeprefix("#")
        if name and body.startswith(("  ", "\t")):
            fields[name] = f"{fields[name]}\n{body.strip()}"
            continue
        key, colon, value = body.strip().partition(":")
        name = key if colon and " " not in key else ""
        if name:
            fields[name] = value.strip()
    return fields


def _metadata(name: str, fields: Mapping[str, str]) -> str:
    agent = etree.Element("resource-agent", {"name": name, "version": "0.1"})
    etree.SubElement(agent, "version").text = "1.1"
    short = fields.get("Short-Description", f"init script {name}")
    etree.SubElement(agent, "longdesc", {"lang": "en"}).text = replace_invalid_xml(fields.get("Description", short))
    etree.SubElement(agent, "shortdesc", {"lang": "en"}).text = replace_invalid_xml(short)
    etree.SubElement(agent, "parameters")
    actions = etree.SubElement(agent, "actions")
    for action, timeout, interval in _ACTIONS:
        extra = {"interval": interval} if interval else {}
        etree.SubElement(actions, "action", {"name": action, "timeout": timeout, **extra})
    special = etree.SubElement(agent, "special", {"tag": "LSB"})
    for field in _SPECIAL:
        if field in fields:
            etree.SubElement(special, field).text = replace_invalid_xml(fields[field])
    return etree.tostring(agent, encoding="unicode", pretty_print=True)
