"""Runs the tasks of `probe_script` on the nodes, and accounts for those that give no result."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from shlex import quote
from types import SimpleNamespace
from typing import Any

from hashell.client.host import Host, last_line
from hashell.health import probe_script
from hashell.health.results import Check, State
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError, printable


class Prober:
    """Asks hosts on behalf of the check `id`, and waits `seconds` for each answer.

    `gaps` has a result for every unanswered task: UNKNOWN, or a note if the host lacks the means for the task.
    """

    def __init__(self, id: str, hosts: Mapping[str, Host], seconds: float = 60) -> None:
        self._id = id
        self.hosts = {node: replace(host, seconds=seconds) for node, host in hosts.items()}
        self.gaps: list[Check] = []

    def ask(self, tasks: Mapping[str, Mapping[Any, Any]]) -> dict[str, dict[Any, Any]]:
        """Run each node's tasks, and return their results under the same keys. A key is a name or a tuple."""
        with ThreadPoolExecutor(max_workers=16) as pool:
            return dict(zip(tasks, pool.map(lambda node: self._run(node, tasks[node]) if tasks[node] else {}, tasks)))

    def _run(self, node: str, tasks: Mapping[Any, Any]) -> dict[Any, Any]:
        python = f"$(command -v {quote(sys.executable)} || command -v python3 || echo /usr/libexec/platform-python)"
        script = f"{Path(probe_script.__file__).read_text()}\nmain({list(tasks.values())!a})\n".encode()
        try:
            done = self.hosts[node].run(f'PATH=$PATH:/usr/sbin:/sbin "{python}" -I -S -', script)
            results = json.loads(last_line(done.stdout), object_hook=lambda fields: SimpleNamespace(**fields))
        except HashellError as error:
            self._record_gap(State.UNKNOWN, node, error.diagnostics[0].text().partition(": PATH=")[0])
            return {}
        except ValueError:
            if done.returncode == 127:
                self._record_gap(State.NOTE, node, "python3 is not installed")
            else:
                self._record_gap(State.UNKNOWN, node, last_line(done.stderr))
            return {}
        for key, result in zip(tasks, results):
            if hasattr(result, "error"):
                name = key if isinstance(key, str) else " ".join(map(str, key))
                self._record_gap(State.UNKNOWN if result.is_timeout else State.NOTE, node, f"{name}: {result.error}")
        return {key: result for key, result in zip(tasks, results) if not hasattr(result, "error")}

    def _record_gap(self, state: State, node: str, reason: str) -> None:
        message = f"the {self._id} check is incomplete on {node}: {printable(reason)}"
        self.gaps.append(Check(self._id, state, message, node=node))
