"""Decides whether this node asks the membership daemon for a fencing lease."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.fencing_lease_policy.required_settings import allows_leases, has_unmanaged_setting, ignores_quorum
from hashell.model.fencing_lease_policy.suspensions import Suspensions
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import WantLease
from hashell.stack.effects import SetTimer

TIMER = "lease_request"
# Seconds for which status changes are collected before the CIB is read again.
_RECHECK_DELAY = 1.0
# Attributes that can make a resource or node unmanaged, anywhere in the CIB.
_UNMANAGED_XPATH = "//nvpair[@name='is-managed' or @name='maintenance']"


class LeaseRequest:
    """Requests a lease unless a cluster option forbids it, or this node has an address that nothing would restart.

    The whole CIB is read only while something is unmanaged.
    """

    def __init__(self, context: Context) -> None:
        self.ctx = context
        self._by_options: WantLease | None = None
        self._is_suspended: bool | None = None  # None while the CIB is being read
        self._follows_status = False
        self._is_recheck_due = False

    def set_options(self, crm_config: etree._Element | None) -> None:
        """Update the request for new cluster options."""
        self._by_options = WantLease(allows_leases(crm_config), ignores_quorum(crm_config))
        self._send()

    def check_suspension(self) -> None:
        """Read from the CIB whether this node must suspend its lease, and update the request."""
        self._is_suspended, self._is_recheck_due = None, False
        self.ctx.cib("cib_query", _UNMANAGED_XPATH, None, CallOption.XPATH, self._handle_settings)

    def handle_status_change(self, diff: etree._Element) -> None:
        """Schedule another check if a CIB diff may have moved an unmanaged service or begun a node's maintenance."""
        if self._follows_status or has_unmanaged_setting(diff):
            self._schedule_recheck()

    def _schedule_recheck(self) -> None:
        if not self._is_recheck_due:
            self._is_recheck_due = True
            self.ctx.emit(SetTimer(TIMER, _RECHECK_DELAY))

    def _handle_settings(self, rc: int, found: etree._Element | None) -> None:
        if rc not in (Rc.OK, Rc.ENXIO):
            self._schedule_recheck()
        elif found is not None and has_unmanaged_setting(found):
            self._follows_status = True
            self.ctx.cib("cib_query", None, None, 0, self._handle_cib)
        else:
            self._is_suspended = self._follows_status = False
            self._send()

    def _handle_cib(self, rc: int, cib: etree._Element | None) -> None:
        if rc or cib is None:
            self._schedule_recheck()
            return
        suspensions = Suspensions(cib)
        self._is_suspended = suspensions.find_cause(self.ctx.name) is not None
        self._follows_status = suspensions.depends_on_placement
        self._send()

    def _send(self) -> None:
        request = self._by_options
        if request is not None and (self._is_suspended is not None or not request.wanted):
            self.ctx.emit(WantLease(request.wanted and not self._is_suspended, request.alone))
