"""Discovery and execution of fence agents, which take their options on stdin.

See docs/protocols/daemons.md 5.2.
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from hashell.model.diagnostics import HashellError
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.secrets import redact_configuration
from hashell.model.text.excerpts import extract_excerpt, summarize
from hashell.model.values.durations import readable_interval
from hashell.ra import bundled_agents
from hashell.ra.agent_types import AgentId, FenceResult
from hashell.ra.diagnostics import AgentNotInstalled, MetadataFailed
from hashell.ra.exit_status import signal_text
from hashell.ra.redaction import redact_values

if TYPE_CHECKING:
    from hashell.ra.orphans import AgentRecord

METADATA_TIMEOUT = 10.0
_METADATA_LIMIT = 4 * 1024 * 1024
#: The fence-agents library ends every failure with this line.
_USAGE = "Please use '-h' for usage"
# STONITH library plugins, which crmsh and Pacemaker also accept as agents: `external/ipmi`, `meatware`.
PLUGINS = Path("/usr/lib/stonith/plugins")
_PLUGINS_64 = Path("/usr/lib64/stonith/plugins")  #: on SUSE and Red Hat
_SCRIPT_RUNNERS = ("external", "rhcs")  #: plugins that run the scripts in the directory of their name
_SYSTEM_FOLDERS = ("/usr/sbin", "/sbin", "/usr/local/sbin")


def plugin_names() -> list[str]:
    """Return the names of the installed STONITH library plugins."""
    names: set[str] = set()
    for root in (PLUGINS, _PLUGINS_64):
        names.update(p.stem for p in root.glob("stonith2/*.so") if p.stem not in _SCRIPT_RUNNERS)
        for runner in _SCRIPT_RUNNERS:
            names.update(f"{runner}/{p.name}" for p in root.glob(f"{runner}/*") if bundled_agents.is_runnable(p))
    return sorted(names)


def candidate_paths(name: str, search_path: str) -> list[Path]:
    """Return the paths at which a fence agent or STONITH plugin may be installed, in search order.

    The agents bundled with hashell are left out.
    """
    if name.startswith("fence_"):
        return [directory / name for directory in _directories(search_path)]
    return [root / (name if "/" in name else f"stonith2/{name}.so") for root in (PLUGINS, _PLUGINS_64)]


def pacemaker_candidate_paths(name: str) -> list[Path]:
    """Return the fixed paths at which Pacemaker, which ignores PATH, looks for a fence agent or plugin."""
    plugins = [] if name.startswith("fence_") else candidate_paths(name, "")
    return [*plugins, Path(_SYSTEM_FOLDERS[0], name)]


def _directories(search_path: str) -> list[Path]:
    names = [*_SYSTEM_FOLDERS, *search_path.split(os.pathsep)]
    return [Path(name) for name in dict.fromkeys(names) if name.startswith("/")]


class FenceAgents:
    """Finds and runs this node's fence agents: `fence_*` in PATH and sbin, plus those bundled with hashell.

    `record`, if given, keeps an on-disk list of the agent processes that are running.
    """

    def __init__(
        self,
        env: Mapping[str, str],
        python: str,
        cwd: Path,
        record: AgentRecord | None = None,
        *,
        with_bundled: bool = True,
    ) -> None:
        self._with_bundled = with_bundled
        self._record = record
        self._env = env
        self._python = python
        self._cwd = cwd

    def _folders(self) -> list[Path]:
        return _directories(self._env.get("PATH", ""))

    def types(self) -> list[str]:
        found = set(bundled_agents.fence_types() if self._with_bundled else ())
        for folder in self._folders():
            try:
                entries = list(folder.iterdir())
            except OSError:
                continue
            found.update(p.name for p in entries if p.name.startswith("fence_") and bundled_agents.is_runnable(p))
        return sorted(found.union(plugin_names()))

    def path(self, name: str) -> Path | None:
        if not name.startswith("fence_"):
            return bundled_agents.AGENTS / "plugin.sh" if name in plugin_names() else None
        if "/" in name or "\0" in name:
            return None
        for path in candidate_paths(name, self._env.get("PATH", "")):
            if bundled_agents.is_runnable(path):
                return path
        return bundled_agents.fence_path(name) if self._with_bundled else None

    def places(self) -> tuple[str, ...]:
        return tuple(str(folder) for folder in self._folders()[:2])

    async def metadata(self, name: str) -> str:
        """Return the metadata XML of agent `name`. Raises HashellError (AgentNotInstalled, MetadataFailed)."""
        agent = f"stonith:{name}"
        path = self.path(name)
        if path is None:
            raise HashellError(AgentNotInstalled(agent=agent, searched=self.places()))
        result = await self.execute(name, [("action", "metadata")], METADATA_TIMEOUT, limit=_METADATA_LIMIT)
        if not result.ok:
            raise HashellError(MetadataFailed(agent=agent, problem=result.reason or f"it returned {result.rc}"))
        return result.stdout

    async def execute(
        self,
        name: str,
        options: Sequence[tuple[str, str]],
        timeout: float,
        *,
        limit: int = 65536,
        secrets: Sequence[str] = (),
    ) -> FenceResult:
        """Run agent `name` with `options` as `key=value` lines on stdin, for at most `timeout` seconds (0: no limit).

        The result's `stderr` is an excerpt, with passwords and `secrets` redacted. Raises only CancelledError, after
        killing the agent's process group.
        """
        from hashell.ra.subprocess_runner import RunningProcess

        path = self.path(name)
        if path is None:
            reason = f"Agent {AgentId('stonith', '', name)} is not installed"
            return FenceResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, reason)
        if not name.startswith("fence_"):
            options = [*options, ("plugin", name)]
        text = "".join(f"{key}={_line(value)}\n" for key, value in options if key)
        try:
            argv = bundled_agents.command(path, self._python)
            process = await RunningProcess.begin(
                argv,
                env=self._env,
                cwd=self._cwd,
                stdin=text.encode("utf-8", "surrogateescape"),
                limit=limit,
                record=self._record,
            )
        except OSError as error:
            reason = f"Agent {name} cannot be started: {error.strerror}"
            return FenceResult(OcfCode.INSUFFICIENT_PRIV, ExecStatus.ERROR, reason)
        result = await process.wait(timeout)
        stderr = _extract_evidence(result.stderr, dict(options), secrets)
        if result.returncode == 0:
            return FenceResult(0, ExecStatus.DONE, "", result.stdout, stderr)
        stdout = redact_values(result.stdout, dict(options), secrets)
        rc, status, reason = 1, ExecStatus.ERROR, ""
        if result.returncode is None:
            status = ExecStatus.TIMEOUT
            reason = f"Fence agent did not complete within {readable_interval(round(timeout * 1000))}"
        elif result.returncode < 0:
            reason = f"Fence agent was interrupted by {signal_text(-result.returncode)} signal"
        else:
            rc = result.returncode
        reason = summarize(reason, stderr or extract_excerpt(stdout, redact_configuration))
        return FenceResult(rc, status, reason or "Fence agent exited with an error", stdout, stderr)


def _line(value: str) -> str:
    """Flatten a fence agent option's value to one line, so that it cannot inject further options on stdin."""
    return value.replace("\n", " ").replace("\0", "")


def _extract_evidence(stderr: str, options: Mapping[str, str], secrets: Sequence[str]) -> str:
    text = "\n".join(line for line in stderr.splitlines() if not line.endswith(_USAGE)).strip() or stderr
    return extract_excerpt(redact_values(text, options, secrets), redact_configuration)
