"""The context of API calls, which collects messages instead of printing them and never prompts."""

from __future__ import annotations

import os
import pwd
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress

from hashell.client.cib_commands import is_acl_filtered
from hashell.client.connection import Connection
from hashell.client.diagnostics import NeedsLiveCluster, failed
from hashell.client.sources import LiveSource, Source
from hashell.client.undo.change import Change
from hashell.model.cib import acl
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations.context import Context
from hashell.operations.conversion import convert_diagnostics
from hashell.operations.errors import Incomplete, Refused, with_exit_code
from hashell.operations.harm import Risk, RiskNotAccepted, parse_hazards
from hashell.operations.results import Plan, Result
from hashell.stack.wire.pacemaker.unix_accounts import unix_groups


class Caller(Context):
    """The connection and rights of one API user, and the state of the current call."""

    def __init__(
        self,
        environ: Mapping[str, str],
        source: Source,
        *,
        user: str = "",
        read_only: bool = False,
        local: bool = False,
        on_note: Callable[[str], None] = lambda message: None,
        on_progress: Callable[[str], None] = lambda message: None,
        on_risks: Callable[[Sequence[Risk]], None] | None = None,
        accepting_argument: str = 'accept_risks=["{}"]',
    ) -> None:
        super().__init__(Connection(lambda: environ, self.tell, lambda: source, user=user, is_local=local))
        self.accepting_argument = accepting_argument
        self.read_only = read_only
        self.messages: list[Diagnostic] = []
        self.plan: Plan | None = None  #: the plan that the call has begun to carry out
        #: What a local connection can roll back, since it keeps no rollback record.
        self.observed_changes: Sequence[Change] = ()
        self._on_note, self._on_progress = on_note, on_progress
        self._on_risks = on_risks  # asks a user about hazards, and raises HashellError unless they agree
        self._change_count = 0

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.messages += diagnostics

    def note(self, message: str) -> None:
        self._on_note(message)

    def show_progress(self, message: str) -> None:
        self._on_progress(message)

    def out(self, text: str) -> None:
        self._on_note(text)

    def confirm_risks(self, risks: Iterable[Risk]) -> None:
        """Raise HashellError unless every hazard is accepted. The plan has the warnings, and the stops as steps."""
        unaccepted = self.list_unaccepted(risks)
        if unaccepted and self._on_risks is not None:
            self._on_risks(unaccepted)
            self.confirmed.update(risk.message for risk in unaccepted)
        self.require_accepted(unaccepted)

    def insist(self, question: str) -> bool:
        return False

    def take_messages(self) -> list[Diagnostic]:
        """Return the errors, warnings and notes collected during an API call, and clear the buffer."""
        messages, self.messages = self.messages, []
        return messages

    def begin(self) -> None:
        """Prepare for a new API call, reconnecting to the cluster if necessary. Raises HashellError.

        The cached CIB of a lost connection would be stale.
        """
        self.messages, self.plan, self.is_committed = [], None, False
        self.forget_risks()
        self.connection.revoke_approval()
        self._change_count = self.connection.change_count
        if self.connection.opened is not None:
            try:
                self.connection.result_of(self.cluster().alive())
            except HashellError:
                self.connection.end()
        if self.is_file and self.connection.user and acl.applies_to(self.cib().root, self.connection.user):
            raise HashellError(NeedsLiveCluster(what="enforcing ACLs"))

    def is_restricted(self) -> bool:
        """Return whether ACLs may hide part of the CIB from the caller. Raises HashellError."""
        if self.is_file:
            return False
        cib, user = self.cib().root, self.connection.user
        source = self.cluster().source
        # The owner of an embedded cluster is its superuser.
        if isinstance(source, LiveSource) and not source.settings.embedded:
            with suppress(KeyError):
                user = user or pwd.getpwuid(os.geteuid()).pw_name
        return is_acl_filtered(cib) or bool(user and acl.may_be_filtered(cib, user, unix_groups(user)))

    def is_status_hidden(self) -> bool:
        """Return whether ACLs hide part of the state of nodes or resources from the user. Raises HashellError.

        To such a user, running resources appear stopped.
        """
        return read_hidden(self.cib().root) is Hidden.STATE

    def find_change(self, ident: str) -> Change:
        """Return the change that a rollback reverts. Raises HashellError.

        A local connection names an observed change by its id. Any other takes "" for the user's last recorded change.
        """
        if self.connection.is_local:
            found = [change for change in self.observed_changes if change.ident == ident]
            hint = "give the version from one of this server's recent configuration events"
        else:
            hint = 'the target "" stands for the last change that this user made on this host'
            try:
                found = [] if ident else self.cluster().record.changes(self.cib().root)
            except OSError as error:
                raise failed(f"cannot read the rollback record: {error.strerror}", reason="cannot-read") from None
        if not found:
            raise failed("there is no such change to roll back", hint, reason="nothing-to-undo")
        return found[0]

    @contextmanager
    def changing(self, purpose: str, accept_risks: Iterable[str] = ()) -> Iterator[None]:
        """Wrap an API call that changes the cluster, refusing it on a read-only connection.

        `purpose` names the call, and `accept_risks` the hazards that it may have. If the call fails after it has
        changed something, its HashellError is re-raised as `Incomplete`, which carries the partial result.
        """
        if self.read_only:
            raise deny(f"cannot run {purpose}: this connection is read-only")
        hazards = parse_hazards([accept_risks] if isinstance(accept_risks, str) else accept_risks)
        self.connection.purpose = purpose
        self.begin()
        self.cluster().record.begin_command()
        try:
            recording = self.cluster().without_record() if self.connection.is_local else nullcontext()
            with recording, self.connection.deferring_caveats(), self.accepting(hazards):
                yield
        except HashellError as error:
            if self.connection.change_count > self._change_count:
                raise Incomplete(error, self.build_result()) from None
            if self.plan is not None and isinstance(error.diagnostics[0], RiskNotAccepted):
                raise Refused(error, getattr(error, "plan", self.plan)) from None
            if self.messages and not isinstance(error, Refused):
                raise HashellError(*error.diagnostics, *self.messages, exit_code=error.exit_code) from None
            raise

    def build_result(self) -> Result:
        """Build the `Result` of the current API call from its plan, messages and whether it changed the cluster."""
        plan, changed = self.plan, self.connection.change_count > self._change_count
        assert plan is not None
        risks = {each.text for each in plan.diagnostics if each.risk}  # a later check of the hosts reports them again
        later = (
            each for each in convert_diagnostics(self.messages) if each.severity == "error" or each.text not in risks
        )
        messages = tuple(dict.fromkeys((*plan.diagnostics, *later)))
        return Result(
            changed, changed and self.is_committed, plan.id, plan.changes, plan.steps, plan.kept, plan.extra, messages
        )


def deny(message: str, hint: str = "") -> HashellError:
    """Return the error for a request that exceeds the caller's rights."""
    return with_exit_code(failed(message, hint, reason="permission-denied"), ExitCode.INSUFFICIENT_PRIV)
