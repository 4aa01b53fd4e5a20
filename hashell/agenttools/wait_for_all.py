"""Lets a tool turn on wait_for_all through the code that a commit uses."""

from __future__ import annotations

import sys
from contextlib import closing

from hashell.client.connection import Connection
from hashell.client.diagnostics import failed
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hints import Advice
from hashell.operations import wait_for_all
from hashell.operations.context import Context
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText


class _ToolContext(Context):
    """The connection of a tool, whose standard output is reserved for its result."""

    def tell(self, *diagnostics: Diagnostic) -> None:
        for diagnostic in diagnostics:
            print(diagnostic, file=sys.stderr)

    def confirm_quorum(self) -> None:
        """Do nothing, because the tool has checked the quorum with the other hazards."""


def turn_on(source: LiveSource, user: str, conf: CorosyncText, resources: list[str]) -> None:
    """Put the option into effect on all nodes, on behalf of the ACL user `user`, if any. Raises HashellError."""
    with closing(Connection(place=lambda: source, user=user)) as connection:
        try:
            wait_for_all.turn_on(_ToolContext(connection), source.settings, conf, resources)
        except HashellError as error:
            cause = error.diagnostics[0]
            remedy = Advice(cause.remedy()).render(_add_program)
            refusal = failed(cause.text(), remedy, reason="wait-for-all-required")
            raise HashellError(*refusal.diagnostics, exit_code=ExitCode.UNSAFE) from None


def _add_program(command: str) -> str:
    """Quote a command for the system's shell, in which `corosync` would be the daemon."""
    return f"`hashell {command}`" if command.startswith(("corosync ", "cluster ")) else f"`{command}`"
