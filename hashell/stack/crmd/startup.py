"""Controller start-up, option loading and shutdown requests (docs/protocols/daemons.md 3.2 and 3.6)."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.faults import RECURRING
from hashell.model.operation.history import was_active
from hashell.model.text.xml_format import xpath_literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import OpenIpc
from hashell.stack.crmd.failover.lease_request import LeaseRequest
from hashell.stack.crmd.options import Options
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import SetTimer
from hashell.stack.election.state_machine import Election

OPTIONS_TIMER, _OPTIONS_RETRY = "reread-options", 1.0


class Startup:
    """Keeps the controller in S_STARTING until the membership and cluster options are known."""

    def __init__(self, context: Context, election: Election) -> None:
        self.ctx = context
        self.election = election
        self.started = False
        self._configured = False
        self._stop_wanted = False
        self._left_behind = False
        self.leaves = False  # this controller was started only to shut its node down
        self.lease_request = LeaseRequest(context)

    def query_initial_state(self) -> None:
        """Request the CIB data that a starting controller needs: feature set, cluster options and local history.

        The operation history shows whether the previous controller on this node left resources active.
        """
        self.ctx.cib("cib_query", None, None, CallOption.NO_CHILDREN, self._feature_set_read)
        path = f"//node_state[@uname={xpath_literal(self.ctx.name)}]/lrm"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, self._check_active_resources)
        self.read_options()

    def _feature_set_read(self, rc: int, root: etree._Element | None) -> None:
        if rc == 0 and root is not None:
            self.ctx.set_cluster_feature_set(root.get("crm_feature_set"))

    def _check_active_resources(self, rc: int, lrm: etree._Element | None) -> None:
        if rc == 0 and lrm is not None:
            self._left_behind |= any(was_active(resource) for resource in lrm.iter("lrm_resource"))

    def read_options(self) -> None:
        """Read the cluster options from the CIB, and check whether this node should hold a fencing lease.

        This runs at start-up and after configuration changes.
        """
        self.lease_request.check_suspension()
        self.ctx.cib("cib_query", "crm_config", None, 0, self._options_read)

    def _options_read(self, rc: int, crm_config: etree._Element | None) -> None:
        if rc not in (Rc.OK, Rc.ENXIO):
            self.ctx.log("error", f"cluster options could not be read (CIB error {rc}); trying again", fault=RECURRING)
            self.ctx.emit(SetTimer(OPTIONS_TIMER, _OPTIONS_RETRY))
        else:
            self.ctx.options = Options.read(crm_config)
            self.election.timeout_seconds = self.ctx.options.election_timeout
            self.lease_request.set_options(crm_config)
        first, self._configured = not self._configured, True
        if first and self._stop_wanted:
            self._begin_shutdown()
        self.try_started()

    def try_started(self) -> None:
        """Finish controller start-up if this node is a cluster member and the cluster options have been read.

        See docs/protocols/daemons.md 3.2, step 2.
        """
        ourselves = self.ctx.peers.get(self.ctx.name)
        if self.ctx.state is not State.STA or self.started or not self._configured:
            return
        if ourselves is not None and ourselves.active:
            self.started, self._left_behind = True, False
            self.ctx.emit(OpenIpc())
            self.ctx.raise_input("PENDING")
            if self._stop_wanted:
                self.ctx.raise_input("SHUTDOWN")

    def inherit(self) -> None:
        """Record that this controller was started only to stop a previous controller's resources and then exit.

        The controller then assumes that resources are still running, even if the CIB shows none.
        """
        self._left_behind = self.leaves = True

    def joined(self) -> None:
        """Request shutdown after joining the DC, if this controller was started only to stop leftover resources.

        Doing so at once keeps resources from moving back to this node.
        """
        if self.leaves:
            self.stop()

    def stop(self) -> None:
        """Begin the shutdown that the supervisor requested, and start the escalation timer."""
        if self._stop_wanted:
            return
        self._stop_wanted = True
        self.ctx.log("notice", "the controller is shutting down")
        self.ctx.emit(SetTimer("shutdown-escalation", self.ctx.options.shutdown_escalation))
        if self.ctx.state is not State.STA or self._configured:
            self._begin_shutdown()

    def _begin_shutdown(self) -> None:
        """Begin the controller's shutdown.

        The shutdown is deferred during start-up if a previous controller process left resources running. The controller
        must first join the DC to get them stopped.
        """
        if not (self.ctx.state is State.STA and self._left_behind):
            self.ctx.raise_input("SHUTDOWN")
