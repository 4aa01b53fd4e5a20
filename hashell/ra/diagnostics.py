"""Agent diagnostics (codes H6xx): unsupported class, agent not installed, and metadata failure."""

from __future__ import annotations

from typing import ClassVar

from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode


class UnknownAgentClass(Diagnostic):
    code: ClassVar[str] = "H602"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_INSTALLED
    klass: str
    known: tuple[str, ...]
    says = "agents of class {klass!r} are not supported here"

    def remedy(self) -> str:
        return f"use one of the classes {', '.join(self.known)}"


class AgentNotInstalled(Diagnostic):
    code: ClassVar[str] = "H603"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_INSTALLED
    agent: str
    searched: tuple[str, ...] = ()
    says = "agent {agent} is not installed on this node"

    def remedy(self) -> str:
        return f"install it below {' or '.join(self.searched)}" if self.searched else "install it"


class MetadataFailed(Diagnostic):
    code: ClassVar[str] = "H604"
    exit_code: ClassVar[ExitCode] = ExitCode.ERROR
    agent: str
    problem: str
    path: str = ""  # the agent's file
    advice: str = ""  # a specific remedy, if known
    says = "cannot get the metadata of agent {agent}: {problem}"

    def remedy(self) -> str:
        if self.advice:
            return self.advice
        if self.path:
            return f"correct {self.path}: with the argument meta-data it must print its metadata and return 0"
        return "run it manually with the action meta-data (a fence agent: -o metadata) and check its output"
