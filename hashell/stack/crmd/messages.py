"""Routing and handling of messages from peer controllers and local clients.

See docs/protocols/daemons.md 1.4, 3.6, 3.7 and 3.10, and for local IPC docs/protocols/ipc.md 3.3.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from lxml import etree

from hashell.model.cib.acl import SUPERUSERS
from hashell.model.exit_codes import ExitCode
from hashell.model.wait_reasons import WAITS, Wait, encode_waits
from hashell.stack.crmd.compat.inherited_resources import InheritedResources
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.failover import clearance
from hashell.stack.crmd.failover.lease_recovery import LeaseRecovery
from hashell.stack.crmd.failover.planner import TASK
from hashell.stack.crmd.failover.runner import FailoverRunner
from hashell.stack.crmd.graph.transition import Completion
from hashell.stack.crmd.membership.peers import MAKE, OURS, update_peer_from_message
from hashell.stack.crmd.membership.remote_nodes import LOST, MEMBER
from hashell.stack.crmd.membership.remote_nodes import TASK as REMOTE_STATE
from hashell.stack.crmd.node_state import write_own_shutdown
from hashell.stack.crmd.remote.manager import MAINTENANCE, RemoteNodeManager
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.results import Results
from hashell.stack.crmd.wait_reasons import redact
from hashell.stack.effects import CancelTimer, SetTimer
from hashell.stack.wire.access.permission_rules import SHUTDOWN
from hashell.stack.wire.pacemaker.envelope import is_envelope

HOLD_TIMER = "hold"
# A node that froze with the token delivers its first message to itself without any peer. The second needs a rotation.
_MEMBERSHIP_CHECKS = 2
# Seconds before an unanswered membership check is resent.
_HOLD_AGAIN = 5.0
#: Messages that are inputs of the state machine: task and target system to input.
_INPUTS: Final = {
    ("join_announce", "dc"): "NODE_JOIN",
    ("join_request", "dc"): "JOIN_REQUEST",
    ("join_confirm", "dc"): "JOIN_RESULT",
    ("join_offer", "crmd"): "JOIN_OFFER",
    ("join_ack_nack", "crmd"): "JOIN_RESULT",
}
# Attributes that a DC always sends. Processing a message without them would make this node exit.
_REQUIRED: Final = {"join_offer": ("crm_feature_set",), "join_ack_nack": ("join_ack_nack",)}
# Client requests that are broadcast if they name no node.
_BROADCAST_TASKS: Final = ("ping", "probe_again")


class Router:
    """Dispatches controller messages to their handlers. Election messages go to `vote(sender, message)`."""

    def __init__(
        self,
        context: Context,
        hosting: RemoteNodeManager,
        results: Results,
        vote: Callable[[str, etree._Element], None],
        standing: FailoverRunner,
        lease_recovery: LeaseRecovery,
        waits: Callable[[], list[Wait]],
    ) -> None:
        self.ctx = context
        self.hosting = hosting
        self.results = results
        self.te = results.te
        self.standing = standing
        self.lease_recovery = lease_recovery
        self.inheritance = InheritedResources(context, lease_recovery.lrm.state)
        self.clearance = clearance.Clearance(context, lease_recovery.lrm.state, self.te.in_flight)
        self._vote = vote
        self._waits = waits
        self._checks_left = 0
        self._postponed: list[etree._Element] = []
        self.handlers: dict[str, Callable[[etree._Element], None]] = {
            "hello": _ignore_message,
            "noop": _ignore_message,
            "ping": self._ping,
            "node-info": self._node_info,
            "list-nodes": self._list_nodes,
            "rm_node_cache": self._forget_node,
            "req_shutdown": self._handle_shutdown_request,
            "do_shutdown": self._handle_shutdown_order,
            "lrm_invoke": self._invoke,
            "lrm_delete": self._pass_to_executor,
            "lrm_fail": self._pass_to_executor,
            "probe_again": lambda message: hosting.executor_for(message).reprobe(message),
            "clear_failcount": lambda message: hosting.executor_for(message).clear_failures(message),
            REMOTE_STATE: hosting.told,
            MAINTENANCE: hosting.handle_maintenance,
            "throttle": self._throttle,
            TASK: standing.told,
            clearance.REQUEST: self.clearance.handle_request,
            clearance.REPLY: lease_recovery.resumption.handle_reply,
        }

    def from_peer(self, sender: str, message: etree._Element) -> None:
        """Route a message from the process group, including this node's own broadcasts."""
        task = message.get("crm_task", "")
        message.set("src", sender)
        if (peer := self.ctx.peers.get(sender)) is not None:
            update_peer_from_message(peer, message, self.ctx.now)
        if not is_envelope(message):
            self.ctx.log("warning", f"ignored a {message.tag} from {sender}: not a controller message")
        elif task in ("vote", "no-vote"):
            self._vote(sender, message)
        elif self.ctx.membership_check and task == "noop" and message.get("reference") == self.ctx.membership_check:
            self._handle_membership_check()
        elif self._is_from_other_dc(sender, message):
            self.ctx.log("warning", f"another node also claims to be the DC: {sender} (it sent {task})")
            if self.ctx.state is not State.ELEC:
                self.ctx.raise_input("ELECTION")
        else:
            self.dispatch(message)

    def _is_from_other_dc(self, sender: str, message: etree._Element) -> bool:
        return self.ctx.is_dc and message.get("crm_sys_from") == "dc" and sender.lower() != self.ctx.name.lower()

    def from_client(self, client_id: str, message: etree._Element) -> None:
        """Route a message from a local IPC client; replies go to `client_id`."""
        message.set("crm_sys_from", client_id)
        host, system = message.get("crm_host_to", ""), message.get("crm_sys_to", "")
        task = message.get("crm_task", "")
        if not task or task == "hello":
            return
        if system == "dc" and not self.ctx.is_dc:
            if self.ctx.dc:
                self.ctx.send(message, to=self.ctx.dc)
            return
        if host and host.lower() != self.ctx.name.lower():
            self.ctx.send(message, to=host)
            return
        message.set("src", self.ctx.name)
        if task == "rm_node_cache" or (not host and system == "crmd" and task in _BROADCAST_TASKS):
            self.ctx.send(message)
            return
        self.dispatch(message)

    def refuse(self, message: etree._Element) -> None:
        """Answer a client's request with a permission error.

        Pacemaker's tools wait for a minute if they get no reply, and they understand an explicit refusal only for a
        resource cleanup. Any other request therefore gets a reply without the `reference` attribute, which those tools
        treat as a failure. hashell's clients read the exit code from the reply's `status` attribute.
        """
        if message.get("crm_task") == "lrm_delete":
            self.hosting.executor_for(message).refuse_deletion(message)
            return
        answer = etree.Element("message", origin="refuse", t="crmd", subt="response", version=self.ctx.feature_set)
        host = message.get("src", self.ctx.name)
        answer.set("crm_sys_from", "crmd")
        answer.set("crm_host_to", host)
        answer.set("crm_sys_to", message.get("crm_sys_from", ""))
        answer.set("crm_task", message.get("crm_task", ""))
        answer.set("status", str(int(ExitCode.INSUFFICIENT_PRIV)))
        self.ctx.deliver(answer, host)

    def dispatch(self, message: etree._Element) -> None:
        """Pass a message for this controller, such as a request from its own transition engine, to its handler."""
        system, task = message.get("crm_sys_to", ""), message.get("crm_task", "")
        if system == "dc" and not self.ctx.is_dc:
            return
        if message.get("subt") == "response" or system == "tengine":
            self._response(message, system)
            return
        event = _INPUTS.get((task, system))
        missing = [name for name in _REQUIRED.get(task, ()) if not message.get(name)]
        if event is not None and missing:
            self.ctx.log("warning", f"ignored {task} from {message.get('src')}: {missing[0]} is missing")
        elif event is not None:
            self.ctx.raise_input(event, message)
        elif system in ("dc", "crmd", "lrmd", ""):
            handler = self.handlers.get(task)
            if handler is not None:
                handler(message)
            else:
                self.ctx.log("debug", f"ignored {task} from {message.get('src')}: unknown request type")
        else:
            self._response(message, system)

    def _response(self, message: etree._Element, system: str) -> None:
        if system == "tengine":
            if self.ctx.is_dc:
                self.results.acknowledged(message)
        elif system not in ("dc", "crmd", "lrmd", ""):
            host = message.get("crm_host_to")
            if not host or host.lower() == self.ctx.name.lower():
                self.ctx.deliver(message, None)

    # Handlers by task

    def _ping(self, message: etree._Element) -> None:
        answer = etree.Element("ping_response", crm_subsystem=message.get("crm_sys_to", "crmd"))
        answer.set("crmd_state", str(self.ctx.state))
        answer.set("result", "ok")
        answer.set(MAKE, OURS)
        if message.get(WAITS):
            waits = self._waits()
            if self.ctx.options.acls_enabled and message.get("crm_user") not in SUPERUSERS:
                waits = [redact(wait, self.ctx.peers) for wait in waits]
            answer.append(encode_waits(waits))
        self.ctx.reply(message, answer, "handle_ping")

    def _node_info(self, message: etree._Element) -> None:
        answer = etree.Element("node", crm_subsystem=message.get("crm_sys_to", "crmd"))
        answer.set("have-quorum", "true" if self.ctx.have_quorum else "false")
        wanted, name = message.get("id"), message.get("uname")
        peer = self.ctx.peers.by_id(wanted) if wanted else self.ctx.peers.get(name or self.ctx.name)
        remote = self.ctx.remotes.get(wanted or name or "") if peer is None else None
        if peer is not None:
            answer.set("id", str(peer.node_id))
            answer.set("uname", peer.name)
            answer.set("crmd", MEMBER if peer.member else LOST)
            answer.set("remote_node", "false")
        elif remote is not None:
            answer.set("id", remote.name)
            answer.set("uname", remote.name)
            answer.set("crmd", MEMBER if remote.here else LOST)
            answer.set("remote_node", "true")
        self.ctx.reply(message, answer, "handle_node_info_request")

    def _list_nodes(self, message: etree._Element) -> None:
        answer = etree.Element("nodes")
        for peer in self.ctx.peers.all():
            node = etree.SubElement(answer, "node", id=str(peer.node_id), uname=peer.name)
            if not peer.is_state_unknown:
                node.set("in_ccm", "member" if peer.member else "lost")
        self.ctx.reply(message, answer, "handle_node_list")

    def _handle_shutdown_request(self, message: etree._Element) -> None:
        peer = self.ctx.peers.get(message.get("src", ""))
        if peer is None:
            return
        peer.leaving = True
        if self.ctx.is_dc:
            self.ctx.log("notice", f"node {peer.name} wants to shut down")
            self.ctx.emit(AttrdUpdate(peer.name, ((SHUTDOWN, str(int(self.ctx.epoch))),)))

    def _handle_shutdown_order(self, message: etree._Element) -> None:
        sender = message.get("src", "")
        if self.ctx.dc is None or sender.lower() != self.ctx.dc.lower():
            self.ctx.log("error", f"ignored shutdown order from {sender}: the DC is {self.ctx.dc}")
            return
        if not self.ctx.shutting_down:
            self.ctx.log("warning", f"ignored shutdown order from {sender}: this node did not request shutdown")
            self.ctx.emit(AttrdUpdate(self.ctx.name, ((SHUTDOWN, None),)))
            return
        if self.lease_recovery.put_off:
            # Resources that are still stopping were reported as stopped. The DC repeats the order after the join.
            self.ctx.log("notice", "delaying shutdown until the resources whose fencing lease expired have stopped")
            return
        if self.ctx.is_dc:  # our own order: exit when the transition ends
            self.te.graph.abort(0, Completion.SHUTDOWN, "local shutdown")
        elif not self.inheritance.delays_shutdown():
            write_own_shutdown(self.ctx, "do_shutdown", leaves_resources=bool(self.lease_recovery.lrm.state.active()))
            self.ctx.raise_input("STOP")

    def hold(self) -> None:
        """Suspend new actions until this node is known to still be a cluster member.

        The node sends itself a message, which arrives after all queued events, including any exclusion from the
        membership. It is resent until it arrives, because a controller that waits forever would never request fencing.
        """
        if not self.ctx.membership_check:
            self.ctx.membership_check_since = self.ctx.now
        self._checks_left = _MEMBERSHIP_CHECKS
        self._send_membership_check(self.ctx.reference("noop", "crmd"))

    def _send_membership_check(self, reference: str) -> None:
        message = self.ctx.request("noop", "crmd", "crmd", to=self.ctx.name, origin="hold")
        message.set("reference", reference)
        self.ctx.membership_check = reference
        self.ctx.send(message, to=self.ctx.name)
        self.ctx.emit(SetTimer(HOLD_TIMER, _HOLD_AGAIN))

    def retry_membership_check(self) -> None:
        """Repeat an unanswered check of whether this node is still a cluster member.

        The controller makes this check after its process has stalled or a result is late, and delays its actions until
        the check succeeds.
        """
        if self.ctx.membership_check:
            self.ctx.log(
                "warning",
                f"this node's membership was not confirmed within {_HOLD_AGAIN:.0f} s; "
                f"actions stay delayed while the check is repeated",
            )
            self._send_membership_check(self.ctx.membership_check)  # any copy that comes back will do

    def _handle_membership_check(self) -> None:
        self._checks_left -= 1
        if self._checks_left > 0:
            self._send_membership_check(self.ctx.reference("noop", "crmd"))
        else:
            self._release()

    def _release(self) -> None:
        self.ctx.confirm_membership()
        self.ctx.emit(CancelTimer(HOLD_TIMER))
        postponed, self._postponed = self._postponed, []
        for message in postponed:
            self.dispatch(message)
        self.te.advance()

    def _invoke(self, message: etree._Element) -> None:
        self.standing.end()
        if self.ctx.membership_check:
            self._postponed.append(message)
        else:
            self._pass_to_executor(message)

    def _pass_to_executor(self, message: etree._Element) -> None:
        self.hosting.executor_for(message).invoke(message)

    def _throttle(self, message: etree._Element) -> None:
        self.te.throttle.said(message.get("src", ""), message.get("crm-limit-mode"), message.get("crm-limit-max"))
        if self.ctx.is_dc:
            self.te.advance()

    def _forget_node(self, message: etree._Element) -> None:
        wanted, name = message.get("id"), message.get("uname", "")
        peer = self.ctx.peers.by_id(wanted) if wanted else self.ctx.peers.get(name)
        if peer is None and name in self.ctx.remotes:
            self.ctx.remotes.forget(name)
        if peer is None or peer.active:
            self.ctx.log("info", f"not removing node {name or wanted} from the peer cache: it is unknown or active")
            return
        self.ctx.log("notice", f"removing node {peer.name} from the peer cache")
        self.ctx.peers.forget(peer.name)
        self.te.fencing_failures.pop(peer.name, None)


def _ignore_message(_message: etree._Element) -> None:
    """Ignore a message whose only purpose is to announce the sender's name."""
