"""Diagnostics for corosync.conf and the membership daemon's files."""

from __future__ import annotations

from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode


class ConfSyntax(Diagnostic):
    """A syntax error in corosync.conf, worded as Corosync reports it."""

    code = "H401"
    exit_code = ExitCode.CONFIG
    problem: str
    expected: str = ""
    says = "{problem}"

    def remedy(self) -> str:
        return f"expected {self.expected}" if self.expected else ""


class ConfValue(Diagnostic):
    """A key in corosync.conf has an invalid value."""

    code = "H402"
    exit_code = ExitCode.CONFIG
    key: str
    value: str
    expected: str
    suggestion: str = ""
    problem: str = ""

    def text(self) -> str:
        return f'{self.key} cannot be "{self.value}"' + (f": {self.problem}" if self.problem else "")

    def remedy(self) -> str:
        return f"expected {self.expected}" + (f"; did you mean {self.suggestion}?" if self.suggestion else "")


class ConfRule(Diagnostic):
    """Settings in corosync.conf conflict, or a required one is missing."""

    code = "H403"
    exit_code = ExitCode.CONFIG
    problem: str
    advice: str = ""
    says = "{problem}"
    helps = "{advice}"


class ConfUnreadable(Diagnostic):
    code = "H404"
    exit_code = ExitCode.CONFIG
    reason: str
    says = "cannot read corosync.conf: {reason}"
    helps = "create it, or specify its location"


class RingFileFault(Diagnostic):
    """The membership daemon cannot use a state file or socket."""

    code = "H409"
    exit_code = ExitCode.OSFILE
    reason: str
    says = "the membership daemon cannot start: {reason}"
    helps = "correct its permissions, or free disk space"


class UnknownKey(Diagnostic):
    """corosync.conf has an unknown key. It is kept, but is probably misspelled."""

    code = "H405"
    severity = Severity.WARNING
    key: str
    suggestion: str = ""
    says = "unknown key {key}"

    def remedy(self) -> str:
        return f"did you mean {self.suggestion}?" if self.suggestion else ""


class ShortConsensus(Diagnostic):
    """A warning that `totem.consensus` is so short that a node could be excluded while it is still active.

    The risk comes from members that run Corosync. Unlike hashell, they have no separate grace period, and rely on the
    consensus timeout alone.
    """

    code = "H412"
    severity = Severity.WARNING
    consensus: int
    least: int
    says = "a consensus timeout of {consensus} ms may exclude a node that is still active"
    helps = "set totem.consensus to {least} or more"


class ShortPings(Diagnostic):
    """knet_ping_timeout, which defaults to half the token timeout, is too short for Corosync."""

    code = "H413"
    severity = Severity.WARNING
    link: int
    timeout: int
    least: int
    says = "Corosync does not start with a knet_ping_timeout of {timeout} ms on link {link}"
    helps = "corosync link update {link} options knet_ping_interval=100 knet_ping_timeout={least}"


class NoLocalNode(Diagnostic):
    code = "H406"
    exit_code = ExitCode.CONFIG
    wanted: str
    names: str
    says = "no valid name found for local host: no node of the nodelist is {wanted}"
    helps = "the nodelist has {names}: add this node, or correct its name or ring0_addr"


class NotSupported(Diagnostic):
    code = "H408"
    exit_code = ExitCode.CONFIG
    what: str
    instead: str
    says = "{what} is not supported"
    helps = "{instead}"


class ChangeRefused(ConfRule):
    """An edit of corosync.conf is not allowed, such as adding a second node with the same name."""

    code = "H410"
    exit_code = ExitCode.ERROR


def change_refused_error(problem: str, advice: str = "") -> HashellError:
    return HashellError(ChangeRefused(problem=problem, advice=advice))
