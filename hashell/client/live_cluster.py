"""A `Cluster` backed by the hashell or Pacemaker daemons of one node, over their local sockets."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import errno
import math
import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping

from lxml import etree

from hashell.client.cib_commands import CibCommand, cib_commands, is_acl_filtered
from hashell.client.cluster import Cluster
from hashell.client.connection_host import host_of, is_remote
from hashell.client.daemons import ACCEPT_SECONDS, CLIENT_NAME, Daemons
from hashell.client.diagnostics import CibInvalid, Conflict, FencingFailed, Refused, failed
from hashell.client.fencing.device_check import FenceTest, probe_device
from hashell.client.fencing.history import FencingEvent
from hashell.client.pending_operations import describe_pending_operations
from hashell.client.reconnection import wait_for_fencing_result
from hashell.client.resource_history import (
    HistoryPlace,
    find_cleaned_failures,
    find_histories,
    has_fail_count,
    has_failure,
    select_deletable,
    select_duplicates,
)
from hashell.client.sources import LiveSource
from hashell.client.storage_errors import ChangeNotStored, ChangeProvisional, ChangeUnconfirmed, find_storage_failure
from hashell.model.cib import patchset
from hashell.model.cib.document import CallOption, Rc, move_to_new_document, rc_text, shallow_copy
from hashell.model.cib.feature_set import TRANSACTIONS, is_feature_set_at_least, older_members, pinned_feature_set
from hashell.model.cib.version import FEATURE_SET, CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import is_failure
from hashell.model.text.xml_format import xpath_literal
from hashell.settings import NodeSettings
from hashell.stack.watchdog.self_fencing import find_watchdog_problem
from hashell.stack.wire.cib import storage_report
from hashell.stack.wire.cib.client import CibClient, CibError, CibReply
from hashell.stack.wire.cib.messages import command
from hashell.stack.wire.crmd.client import CrmdError
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied
from hashell.stack.wire.pacemaker.unix_accounts import may_act_as

# A commit is retried when it races with a status update. Needing more attempts than this indicates a problem.
_COMMIT_TRIES = 20
_PRESENT = ("online", "standby", "maintenance", "pending")
# How long a working ring may take to report a powered-off node, and the polling interval, in seconds.
_NOTICED_SECONDS, _LOOK_SECONDS = 5.0, 0.5
# Seconds of waiting after which progress messages name the pending operations.
_PROGRESS_SECONDS = 1.0
#: How long a node may take to report on its disk, in seconds.
_REPORT_SECONDS = 2.0


class LiveCluster(Cluster):
    """A live cluster. It stays subscribed to the CIB manager, and connects to other daemons on demand."""

    live = True

    def __init__(self, source: LiveSource, user: str = "") -> None:
        super().__init__(source)
        self.settings: NodeSettings = source.settings
        self._daemons = Daemons(source, user)
        self._callbacks: list[Callable[[], None]] = []
        self._lost: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self._cib = CibClient(
            self.settings,
            "hashell",
            user=user or None,
            on_diff=self._changed,
            on_lost=self._gone,
            on_caveat=self._note_caveat,
            marks_hidden=True,
        )

    @classmethod
    async def open(cls, source: LiveSource, user: str = "") -> LiveCluster:
        """Connect to a node's CIB manager. Raises HashellError with NotConnected or NotPermitted.

        If `user` is given, that user's ACLs apply. The connection then does not subscribe to CIB change notifications,
        because they would bypass the ACLs.
        """
        if user and not may_act_as(source.settings, user):
            error = failed(
                f"cannot act as user {user}: the current user is not permitted to impersonate other users",
                "run as root or hacluster",
                reason="permission-denied",
            )
            raise HashellError(*error.diagnostics, exit_code=ExitCode.INSUFFICIENT_PRIV)
        cluster = cls(source, user)
        try:
            async with cluster._daemons.translate_errors("the CIB manager", ACCEPT_SECONDS):
                await cluster._cib.connect(subscribe=not user, patience=ACCEPT_SECONDS)
        except CibError as error:
            await cluster.close()
            raise cluster._refusal(error) from None
        return cluster

    async def close(self) -> None:
        self._callbacks.clear()
        await self._cib.close()

    # -- the configuration -----------------------------------------------------------------------------------

    async def cib(self) -> etree._Element:
        return await self._query() if self._cib.cib is None else copy.deepcopy(self._cib.cib)

    def is_newest(self, cib: etree._Element) -> bool:
        followed = self._cib.cib
        return followed is not None and CibVersion.of(followed) == CibVersion.of(cib)

    async def newest(self) -> etree._Element:
        return await self._query()

    async def _query(self, options: int = 0) -> etree._Element:
        try:
            async with self._daemons.translate_errors("the CIB manager", 120):
                return move_to_new_document(await self._cib.query(options=options))
        except CibError as error:
            raise self._refusal(error) from None

    @contextlib.asynccontextmanager
    async def _requesting(self, what: str) -> AsyncIterator[None]:
        """Convert the failures of a block's requests to the CIB manager into HashellError about `what`."""
        try:
            async with self._daemons.translate_errors("the CIB manager", 120):
                yield
        except CibError as error:
            raise self._daemons.explain_result(what, error.rc) from None

    def _refusal(self, error: CibError) -> HashellError:
        """Return the user-facing error for a failed CIB read."""
        if error.rc == Rc.SCHEMA_VALIDATION:
            return HashellError(CibInvalid(where=str(self.source)))
        return self._daemons.explain_result("reading the configuration", error.rc)

    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        if self._cib.user:
            from hashell.client.creation_acl import may_create_bare_elements

            if not await may_create_bare_elements(self.settings, self._cib.user, old, new):
                raise self._daemons.explain_result("the change", Rc.EACCES)
        if is_acl_filtered(old):
            await self._commit_by_object(old, new)
            return
        expected = CibVersion.of(old)
        current = self._cib.cib  # may be stale; the CIB manager then rejects the patch
        for _ in range(_COMMIT_TRIES):
            if current is None or CibVersion.of(current)[:2] != expected[:2]:
                current = await self._query()
            found = CibVersion.of(current)
            if found[:2] != expected[:2]:
                raise HashellError(Conflict(expected=str(expected), found=str(found)))
            patch = _build_patch(current, new)
            if patch is None:
                await self.check_stored()
                return
            try:
                async with self._daemons.translate_errors("the CIB manager", 120):
                    await self._cib.apply_diff(patch)
            except CibError as error:
                if error.rc in (Rc.OLD_DATA, Rc.DIFF_RESYNC, Rc.DIFF_FAILED):
                    current = None
                    continue
                if error.rc == Rc.EACCES:
                    await self._commit_by_object(old, new)
                    return
                raise self._watchdog_error(error) or self._daemons.explain_result("the change", error.rc) from None
            await self._note_missing_quorum()
            return
        raise HashellError(Conflict(expected=str(expected), found="still changing"))

    async def _commit_by_object(self, old: etree._Element, new: etree._Element) -> None:
        """Commit all or none of a change with per-object commands, for a user whom ACLs restrict."""
        before, after = old.find("configuration"), new.find("configuration")
        commands = cib_commands(before, after) if before is not None and after is not None else []
        if not commands:
            raise self._daemons.explain_result("the change", Rc.EACCES)
        together = is_feature_set_at_least(old.get("crm_feature_set") or "0", TRANSACTIONS)
        async with self._requesting("the change"):
            if len(commands) > 1:
                for one in commands:
                    await self._send(one, CallOption.DRYRUN)
                if together:
                    await self._cib.commit([self._build_step(one, number) for number, one in enumerate(commands, 1)])
                    return
            for one in commands:
                await self._send(one)

    def _build_step(self, one: CibCommand, number: int) -> etree._Element:
        """Return the request for a command that is part of a transaction."""
        options = one.options | CallOption.TRANSACTION
        return command(one.op, section=one.section, data=one.data, call_id=number, user=self._cib.user, options=options)

    async def _send(self, one: CibCommand, options: CallOption = CallOption.NONE) -> None:
        await self._cib.call(one.op, section=one.section, data=one.data, options=one.options | options)

    def _watchdog_error(self, error: CibError) -> HashellError | None:
        """Return the error for a change that was rejected because watchdog fencing is unavailable, or else None."""
        reason = find_watchdog_problem(self.settings) if error.rc == Rc.EOPNOTSUPP else ""
        return HashellError(Refused(what="the change", reason=reason)) if reason else None

    async def release_feature_set(self) -> None:
        cib = await self.newest()
        if not pinned_feature_set(cib):
            return
        if older := older_members(cib):
            raise HashellError(
                Refused(what="releasing the feature set", reason=f"{' '.join(older)} would have to leave")
            )
        await self._set_root_attribute("crm_feature_set", FEATURE_SET, "releasing the feature set")
        self._report_caveats()

    async def set_term(self, term: int) -> None:
        await self._set_root_attribute("admin_epoch", str(term), "setting the term")

    async def _set_root_attribute(self, name: str, value: str, what: str) -> None:
        async with self._requesting(what):
            await self._cib.modify("cib", etree.Element("cib", {name: value}))

    async def set_ticket(self, ticket: str, values: Mapping[str, str] | None) -> None:
        status = etree.Element("status")
        state = etree.SubElement(etree.SubElement(status, "tickets"), "ticket_state", id=ticket)
        for name, value in (values or {}).items():
            state.set(name, value)
        async with self._requesting(f"ticket {ticket}"):
            if values is None:
                await self._cib.delete("status", state)
            else:
                await self._cib.modify("status", status)
        self.change_count += 1
        await self._note_missing_quorum()
        self._report_caveats()

    async def _note_missing_quorum(self) -> None:
        """Record a warning if a change was made in a partition without quorum.

        Pacemaker's CIB manager does not send this warning itself.
        """
        cib = self._cib.cib
        if not self._caveats and cib is not None and cib.get("have-quorum") == "0" and await self.lacks_quorum():
            self._caveats.append(ChangeProvisional(cause="this partition has no quorum"))

    def _note_caveat(self, reply: CibReply) -> None:
        if reply.rc == Rc.OK:
            self._caveats.append(ChangeProvisional(cause=reply.caveat))
        elif reply.rc == Rc.CIB_SAVE:
            self._caveats.append(ChangeNotStored(cause=reply.caveat))
        else:
            self._caveats.append(ChangeUnconfirmed(cause=reply.caveat))

    async def check_stored(self) -> None:
        reports = await self.storage_reports()
        if not any(report.error for report in reports):
            return
        own = await self._storage_report(None)
        if own is not None and not own.is_quorate:
            reports = [own]  # without quorum, a commit too needs only the local disk
        nodes = sum(node.get("type") != "remote" for node in (await self.cib()).iterfind("configuration/nodes/node"))
        if failure := find_storage_failure(reports, nodes):
            self.on_caveat(failure)

    async def lacks_quorum(self) -> bool:
        if report := await self._storage_report(None):
            return not report.is_quorate
        root = self._cib.cib if self._cib.cib is not None else await self._query(CallOption.NO_CHILDREN)
        return root.get("have-quorum") == "0"

    async def storage_reports(self) -> list[storage_report.StorageReport]:
        cib = self._cib.cib if self._cib.cib is not None else await self._query()
        states = filter(is_member, cib.iterfind("status/node_state[@join='member']"))
        hosts = [state.get("uname") for state in states if state.get("remote_node") is None] or [None]
        return [report for report in await asyncio.gather(*map(self._storage_report, hosts)) if report]

    async def _storage_report(self, host: str | None) -> storage_report.StorageReport | None:
        try:
            async with asyncio.timeout(_REPORT_SECONDS):
                found = await self._cib.call(
                    "cib_query", section=storage_report.XPATH, options=CallOption.XPATH, host=host
                )
        except (CibError, IpcError, TimeoutError):
            return None
        return (
            None if found is None or found.tag != storage_report.TAG else storage_report.StorageReport.from_xml(found)
        )

    def on_change(self, callback: Callable[[], None]) -> None:
        self._callbacks.append(callback)

    async def alive(self) -> None:
        try:
            async with self._daemons.translate_errors("the CIB manager", 30):
                await self._cib.query("crm_config")
        except CibError:
            pass  # an error reply also proves that the daemon is alive

    async def wait_lost(self) -> str:
        return await asyncio.shield(self._lost)

    def _changed(self, notification: etree._Element | None) -> None:
        if notification is not None and self._cib.cib is not None:
            for place in find_cleaned_failures(notification, self._cib.cib) if self.failures else ():
                self.failures.pop(place, None)
            for entry in filter(is_failure, notification.iter("lrm_rsc_op")):
                resource = entry.get("id", "").rpartition("_last_failure_")[0]
                self.failures[entry.get("on_node", ""), resource] = time.time(), entry
        for callback in self._callbacks:
            callback()

    def _gone(self) -> None:
        if not self._lost.done():
            self._lost.set_result(f"the connection to {self.source} was lost")

    # -- fencing ---------------------------------------------------------------------------------------------

    async def fencing_history(self, target: str = "") -> list[FencingEvent]:
        try:
            async with self._daemons.open_fencer() as fencer:
                return [FencingEvent.of(record) for record in await fencer.history(target)]
        except HashellError:
            if target:
                raise
            return []  # the rest of the status is still useful

    async def ask_fence_device(self, device: str, node: str) -> FenceTest:
        async with self._daemons.open_fencer() as fencer:
            return await probe_device(fencer, device, node)

    async def is_powered_on(self, node: str) -> bool | None:
        async with self._daemons.open_fencer() as fencer:
            return await fencer.is_powered_on(node, 30.0)

    async def fence(
        self, node: str, action: str = "reboot", timeout: float = 120.0, *, asked: float | None = None, client: str = ""
    ) -> None:
        since, client = time.time(), client or CLIENT_NAME
        tolerance = math.ceil(since - asked) if asked is not None else 0
        async with self._daemons.open_fencer(client) as fencer:
            try:
                outcome = await fencer.fence(node, action, timeout, tolerance=max(0, tolerance))
                if outcome.no_device and not outcome.reason:
                    from hashell.client.fencing.unusable_devices import NoUsableDevice, explain_unusable_devices

                    cause, hint = explain_unusable_devices(await self.cib(), node)
                    raise HashellError(NoUsableDevice(what=f"fencing {node}", reason=cause, hint=hint))
                ok, reason = outcome.ok, outcome.why
            except IpcError as error:
                if error.errno != errno.ENOTCONN:
                    raise
                event = await wait_for_fencing_result(self.settings, node, client, since)
                ok, reason = event.state == "success", event.reason
        if not ok:
            raise HashellError(FencingFailed(what=f"fencing {node}", reason=reason or rc_text(-201)))
        self.change_count += 1

    async def confirm_fenced(self, node: str, state: Callable[[], Awaitable[str]]) -> None:
        """Manually confirm that a node is down, so that the cluster treats it as fenced.

        A refused confirmation is retried for a short time, because the cluster may not have noticed yet that the node
        is gone. That time begins once the ring works, which a silent node stops for the token and consensus timeouts.
        """
        from hashell.stack.wire.corosync.ipc_clients import is_ring_stalled

        deadline = time.monotonic() + _NOTICED_SECONDS
        while reason := await self._confirm(node, await state()):
            if await is_ring_stalled(self.settings, _NOTICED_SECONDS / 2):
                deadline = time.monotonic() + _NOTICED_SECONDS
            elif time.monotonic() > deadline:
                raise HashellError(Refused(what=f"confirming {node}", reason=reason))
            await asyncio.sleep(_LOOK_SECONDS)
        self.change_count += 1

    async def _confirm(self, node: str, state: str) -> str:
        """Send the fencer the user's manual confirmation that a node is down, as `stonith_admin --confirm` does.

        Return "" on success, or else the reason for the refusal. Nothing is sent if `state` shows that the node is
        still up.
        """
        # Pacemaker's fencer would accept this even for a running node, whose resources would then run twice.
        if state in _PRESENT:
            return f"it is {state}: switch it off first, or have it fenced"
        async with self._daemons.open_fencer() as fencer:
            outcome = await fencer.confirm(node)
        return "" if outcome.ok else outcome.why

    # -- attributes ------------------------------------------------------------------------------------------

    async def set_attribute(self, node: str, name: str, value: str | None, *, dampen: str = "") -> None:
        from hashell.grammar.edit.nodes import find_transient_pairs

        cib = await self.cib()
        remote = bool(node) and is_remote(cib, node)
        if self._cib.user:
            path = f"//node_state[@uname={xpath_literal(node)}]/transient_attributes"
            pair = f"//nvpair[@name={xpath_literal(name)}]" if value is None else ""
            await self._require_write_access(path + pair, f"attribute {name}")
        async with self._daemons.open_attrd() as attrd:
            await attrd.update(name, value, node=node or None, dampen=dampen or None, remote=remote)
        if value != next((pair.get("value") for pair in find_transient_pairs(cib, node, name)), None):
            self.change_count += 1

    async def attributes(self, name: str) -> dict[str, str]:
        async with self._daemons.open_attrd() as attrd:
            return {node: value for node, value in (await attrd.query(name) or {}).items() if value is not None}

    # -- resources -------------------------------------------------------------------------------------------

    async def cleanup(self, resource: str = "", node: str = "", operation: str = "", interval: str = "") -> None:
        cib = await self.cib()
        places = select_deletable((p for p in find_histories(cib, resource, node) if has_failure(cib, p)), node)
        remote = is_remote(cib, node)
        await self._check_delete_permission(places)
        if self._cib.user and not places:  # the attribute manager would act with this process's rights
            await self._delete_duplicates(cib, resource, node, operation)
            return
        async with self._daemons.open_attrd() as attrd:
            if not resource and not self._cib.user:
                await attrd.clear_failures(None, operation or None, interval or None, node or None, remote=remote)
            for name in dict.fromkeys(place.agent.id for place in places) or ([resource] if resource else []):
                await attrd.clear_failures(name, operation or None, interval or None, node or None, remote=remote)
        await self._forget(places)
        if places or has_fail_count(cib, resource, node):
            self.change_count += 1
        await self._delete_duplicates(cib, resource, node, operation)  # last, or the old history would renew them

    async def refresh(self, resource: str = "", node: str = "") -> None:
        cib = await self.cib()
        places = select_deletable(find_histories(cib, resource, node), node)
        await self._check_delete_permission(places)
        async with self._daemons.open_attrd() as attrd:
            await attrd.clear_failures(resource or None, None, None, node or None, remote=is_remote(cib, node))
        self.change_count += 1
        if resource:
            await self._forget(places)
            return
        async with self._daemons.open_controller() as controller:
            await controller.reprobe(node, host_of(cib, node))

    async def fail(self, resource: str, node: str) -> None:
        for place in find_histories(await self.cib(), resource, node):
            async with self._daemons.open_controller() as controller:
                await controller.fail_resource(place.agent, place.node, place.router)
            self.change_count += 1
            return
        raise HashellError(Refused(what=f"failing {resource}", reason=f"it was never active on {node}"))

    async def _check_delete_permission(self, places: list[HistoryPlace]) -> None:
        """Raise HashellError if ACLs forbid the user to delete the given resource operation history.

        `cleanup` and `refresh` need this check because they clear failures through the attribute manager, which does
        not check ACLs.
        """
        for place in places if os.geteuid() or self._cib.user else ():
            await self._require_write_access(place.path, place.deletion_description)

    async def _require_write_access(self, xpath: str, what: str) -> None:
        async with self._requesting(what):
            await self._cib.delete_xpath(xpath, CallOption.DRYRUN)

    async def _delete_duplicates(self, cib: etree._Element, resource: str, node: str, operation: str) -> None:
        for record in () if operation else select_duplicates(cib, resource, node):
            async with self._requesting(f"clearing the history of {record.resource}"):
                await self._cib.delete_xpath(record.path)
            self.change_count += 1

    async def _forget(self, places: list[HistoryPlace]) -> None:
        if not places:
            return
        async with self._daemons.open_controller() as controller:
            for place in places:
                try:
                    await controller.delete_history(place.agent, place.node, place.router, cib_only=not place.online)
                except Denied:
                    raise self._daemons.explain_result(place.deletion_description, Rc.EACCES) from None
                except CrmdError as error:
                    raise HashellError(Refused(what=place.deletion_description, reason=str(error))) from None

    # -- the cluster as a whole ------------------------------------------------------------------------------

    async def forget_node(self, node: str) -> None:
        remote = is_remote(await self.cib(), node)
        async with self._daemons.open_controller() as controller:
            await controller.forget_node(node)
        self.change_count += 1
        with contextlib.suppress(HashellError):  # otherwise its failed fencing would be reported forever
            async with self._daemons.open_fencer() as fencer:
                await fencer.cleanup_history(node)
        if remote:  # no membership event triggers this cleanup for a remote node
            async with self._daemons.open_attrd() as attrd:
                await attrd.remove_node(node)
            async with self._daemons.translate_errors("the CIB manager", 120):
                await self._cib.delete_xpath(f"//node_state[@uname={xpath_literal(node)}]")

    async def is_ours(self, node: str) -> bool:
        try:
            async with self._daemons.open_controller() as controller:
                return (await controller.ping(node, 5.0)).is_ours
        except HashellError:
            return False

    async def find_unresponsive_controller(self, seconds: float) -> str | None:
        return await self._daemons.find_unresponsive_controller(seconds)

    async def wait_idle(self, seconds: float, on_wait: Callable[[str], None] | None = None) -> bool:
        began = time.monotonic()
        deadline = began + seconds
        calm = 0
        while True:
            left = deadline - time.monotonic()
            if left <= 0:
                return False
            try:
                async with self._daemons.open_controller() as controller:
                    state = (await controller.ping_dc(min(left, 5.0))).state
            except HashellError:
                state = "no DC"
            calm = calm + 1 if state == "S_IDLE" else 0
            if calm == 2:
                return True
            if on_wait and state != "S_IDLE":
                followed = self._cib.cib if time.monotonic() - began > _PROGRESS_SECONDS else None
                on_wait((describe_pending_operations(followed) if followed is not None else "") or state)
            await asyncio.sleep(0.25)


def _build_patch(current: etree._Element, new: etree._Element) -> etree._Element | None:
    """Return the patchset that updates a CIB to a new configuration and schema, or None if nothing differs."""
    old, wanted = current.find("configuration"), new.find("configuration")
    found = patchset.changes_within([(old, wanted)]) if old is not None and wanted is not None else []
    root = shallow_copy(current)
    if schema := new.get("validate-with"):
        root.set("validate-with", schema)
    if not found and root.attrib == current.attrib:
        return None
    root.set("epoch", str(CibVersion.of(current).epoch + 1))
    root.set("num_updates", "0")
    return patchset.create(current, root, found=patchset.refresh_root(current, root, found))
