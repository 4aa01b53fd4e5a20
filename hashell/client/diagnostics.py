"""Errors for a cluster that cannot be reached, read or changed."""

from __future__ import annotations

import errno
import os
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.text.decoding import NOT_TEXT
from hashell.model.text.input_limits import OVER_LIMIT

# Exit codes that indicate a down or hung node, so that another node is worth trying.
UNREACHABLE_CODES = (ExitCode.DISCONNECT, ExitCode.TIMEOUT)
# Begins the reason why an archive's contents cannot be read.
NOT_AN_ARCHIVE = "not a report archive"
# The hint for a host that belongs to no cluster.
NO_CLUSTER_HINT = (
    "create one with: hashell cluster init, join one with: hashell cluster join -c HOST, or try one here with: "
    "hashell cluster start --embedded 3"
)


class FreeTextDiagnostic(Diagnostic):
    """Base class of diagnostics whose `message` and `hint` are supplied by the caller."""

    message: str = ""
    hint: str = ""
    says = "{message}"
    helps = "{hint}"


class NotConnected(Diagnostic):
    """The cluster daemons are not running or cannot be reached."""

    code = "H501"
    exit_code = ExitCode.DISCONNECT
    where: str
    reason: str = ""
    pacemaker: bool = False  # Pacemaker is installed on this host
    ask: tuple[str, ...] = ()  # on a voter, the nodes that have the CIB
    member: bool = True  # this host belongs to a cluster, even a stopped one
    embedded: bool = False  # this host has an embedded cluster, which is stopped

    def text(self) -> str:
        if self.ask:
            return "this host is a voter and has no information about resources"
        return f"no cluster is running on {self.where}" + (f": {self.reason}" if self.reason else "")

    def remedy(self) -> str:
        if self.ask:
            return f"use {' or '.join(self.ask)} instead: `ssh -t {self.ask[0]} hashell` opens the shell there"
        if self.embedded:
            return "the embedded cluster is stopped; start it with: hashell cluster start"
        if not self.member:
            return NO_CLUSTER_HINT
        if self.pacemaker:
            return "start Pacemaker with: systemctl start pacemaker, or hashell's own stack with: hashell cluster start"
        return "start one with: hashell cluster start, or: hashell cluster start --embedded 3"


class NotPermitted(Diagnostic):
    code = "H502"
    exit_code = ExitCode.INSUFFICIENT_PRIV
    what: str
    says = "{what}: permission denied"
    helps = "run as root, or as a member of group haclient"


class NotAllowed(Diagnostic):
    """The cluster's ACLs deny the request to this user."""

    code = "H519"
    exit_code = ExitCode.INSUFFICIENT_PRIV
    what: str
    user: str
    says = "{what} was refused: the cluster's ACLs do not permit it for user {user}"
    helps = "nothing was changed; an administrator can allow it with `acl_target` and `role` in hashell configure"


class NoAnswer(Diagnostic):
    """A daemon accepted a request and did not answer in time."""

    code = "H503"
    exit_code = ExitCode.TIMEOUT
    daemon: str
    seconds: float
    says = "{daemon} did not answer within {seconds:.0f} s"
    helps = "it may be busy or frozen: see hashell status, then the log of the node"


class Refused(Diagnostic):
    """The cluster rejected a change, for the reason given."""

    code = "H504"
    what: str
    reason: str
    says = "{what} was refused: {reason}"


class FencingFailed(Refused):
    """The fencer accepted a request to fence a node, but did not succeed."""

    says = "{what} failed: {reason}"
    helps = "check the fence device and try again"


class Conflict(Diagnostic):
    """Another client changed the configuration after it was read."""

    code = "H505"
    exit_code = ExitCode.OLD
    expected: str
    found: str
    says = "the configuration was changed meanwhile (was {expected}, is {found})"
    helps = "refresh, review the differences and commit again"


class ChangedSince(Diagnostic):
    """The error for a rollback that is refused because a later change modified the same value."""

    code = "H528"
    exit_code = ExitCode.OLD
    clash: str
    says = "changed since: {clash}"
    helps = "nothing was changed; roll back the newer changes as well, or set the value yourself"


class NeedsLiveCluster(Diagnostic):
    code = "H506"
    exit_code = ExitCode.UNAVAILABLE
    what: str
    says = "{what} needs a live cluster, and this is a CIB file"
    helps = "unset CIB_file, or leave the shadow CIB with: cib use"


class UnreadableCib(Diagnostic):
    code = "H507"
    exit_code = ExitCode.DATAERR
    path: str
    reason: str
    says = "{path} is not a CIB: {reason}"
    helps = "check the file; nothing was changed"


class UnwritableCib(Diagnostic):
    code = "H508"
    exit_code = ExitCode.CANTCREAT
    path: str
    reason: str
    says = "cannot write {path}: {reason}"
    helps = "check the directory's permissions and free space; the file is unchanged"


class ChangeImpossible(FreeTextDiagnostic):
    """The change cannot be applied to the current configuration."""

    code = "H509"


class CibInvalid(Diagnostic):
    """The CIB manager started with a CIB that violates its schema."""

    code = "H518"
    exit_code = ExitCode.CONFIG
    where: str
    says = "{where} started with a configuration that is not valid, and refuses every request"
    helps = "the log of the node says what is wrong; stop it, correct cib.xml, remove cib.xml.sig, and start it"


class UnreadableFile(Diagnostic):
    code: ClassVar[str] = "H105"
    exit_code: ClassVar[ExitCode] = ExitCode.NOINPUT
    path: str = ""
    reason: str = ""
    says = "could not open {path}: {reason}"

    def remedy(self) -> str:
        if self.reason in (os.strerror(errno.ENOSPC), os.strerror(errno.EDQUOT)):
            return "free space there, or choose another path"
        if self.reason.startswith(OVER_LIMIT):
            return "check that it is the right file, or split it"
        if self.reason == NOT_TEXT:
            return "check that it is the right file, and save it as UTF-8"
        if self.reason.startswith(NOT_AN_ARCHIVE):
            return "check that it is the right file and was copied completely"
        return "check the name and the permissions"


class CommandFailed(FreeTextDiagnostic):
    """A command failed."""

    code: ClassVar[str] = "H106"
    reason: str = "command-failed"

    def stable_reason(self) -> str:
        return self.reason


def failed(message: str, hint: str = "", *, reason: str = "command-failed") -> HashellError:
    """Build the HashellError for a failed command from a message and an optional hint.

    `reason` is a machine-readable code from `hashell.model.error_reason_codes`. A test enforces that every call in
    hashell passes one. The default value exists only for code outside hashell.
    """
    return HashellError(CommandFailed(message=message, hint=hint, reason=reason))


class Note(Diagnostic):
    code: ClassVar[str] = "H108"
    severity: ClassVar[Severity] = Severity.NOTE
    message: str = ""
    says = "{message}"


class HostChanged(Note):
    """An internal signal that makes a command report `changed` because it modified a host. It is never printed."""


class Progress(Note):
    """What a command is waiting for. The shell prints it only on a terminal."""


class Warned(FreeTextDiagnostic):
    code: ClassVar[str] = "H109"
    severity: ClassVar[Severity] = Severity.WARNING
