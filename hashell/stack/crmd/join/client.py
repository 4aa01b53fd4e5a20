"""The joining node's side of the join protocol (docs/protocols/daemons.md 3.4)."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.stack.crmd.context import Context, can_join_dc
from hashell.stack.crmd.effects import AttrdRefresh, AttrdUpdate
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.join.dc_side import PUTS_OFF, TAKES_ORDERS
from hashell.stack.crmd.membership.peers import THEIRS, Peer
from hashell.stack.crmd.node_state import node_state
from hashell.stack.effects import CancelTimer, Exit, SetTimer
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE

ANNOUNCE_TIMER = "join-announce"


class Joiner:
    """Performs this node's side of the join protocol."""

    def __init__(self, context: Context, executor: ExecutorState) -> None:
        self.ctx = context
        self.executor = executor
        self._joined = False
        self.has_missed_changes = False  # the node ran without a controller, so no daemon watched its CIB
        self.offers = 0  # number of join offers accepted

    def begin(self) -> None:
        """Announce this node to the DC, now and again after a second.

        A hashell DC can answer the first announcement, because it always learns of a new member before it receives that
        member's messages. A Pacemaker DC may receive the announcement first, so it needs the repeat.
        """
        self.announce()
        self.ctx.emit(SetTimer(ANNOUNCE_TIMER, 1.0))

    def announce(self) -> None:
        self.ctx.send(self.ctx.request("join_announce", "crmd", "dc", origin="join_query_callback"))

    def handle_offer(self, message: etree._Element) -> None:
        """Accept a DC's join offer, and reply with a join request that carries the local CIB version."""
        dc, feature_set = message.get("src", ""), message.get("crm_feature_set")
        if not can_join_dc(feature_set, self.ctx.feature_set):
            self.ctx.log(
                "critical", f"cannot join: DC {dc} has feature set {feature_set}, this node has {self.ctx.feature_set}"
            )
            self.ctx.emit(Exit(100))
            return
        if self.ctx.is_dc and dc != self.ctx.name:
            self.ctx.raise_input("ELECTION", f"{dc} also claims to be the DC")
            return
        if self.ctx.dc != dc:
            self.ctx.log("info", f"DC is {dc}")
        self.ctx.dc = dc
        self.ctx.set_cluster_feature_set(feature_set)
        leader = self.ctx.peers.get(dc)
        self.ctx.dc_implementation = leader.make if leader is not None else ""
        self.ctx.emit(CancelTimer(ANNOUNCE_TIMER))  # another announcement would restart the join
        join_id = message.get("join_id", "")
        self.offers += 1
        number = self.offers
        done = partial(self._request, dc=dc, join_id=join_id, number=number)
        self.ctx.cib("cib_query", None, None, CallOption.NO_CHILDREN, done)

    def _request(self, rc: int, root: etree._Element | None, dc: str, join_id: str, number: int) -> None:
        if number != self.offers or self.ctx.dc != dc:
            return
        if rc or root is None:
            self.ctx.log("error", f"cannot join: the local CIB could not be read (error {rc})")
            self.ctx.raise_input("ERROR")
            return
        generation = etree.Element("generation_tuple")
        for key, value in root.items():
            generation.set(key, value)
        extra = {"join_id": join_id, "crm_feature_set": self.ctx.feature_set, TAKES_ORDERS: "1"}
        message = self.ctx.request(
            "join_request", "crmd", "dc", to=dc, payload=generation, origin="join_query_callback", extra=extra
        )
        self.ctx.send(message, to=dc)

    def postpone_join(self, answer: etree._Element, stopping: Collection[str]) -> bool:
        """Ask the DC to proceed without this node, which will announce itself and join later.

        `answer` is the DC's reply to this node's join request. The resources in `stopping` are reported as already
        stopped. Return False if the reply's sender is not the current DC or does not support postponed joins.
        """
        ourselves = self.ctx.peers.get(self.ctx.name)
        if answer.get(PUTS_OFF) != "1" or self.ctx.dc != answer.get("src") or ourselves is None:
            return False
        self._confirm(answer, ourselves, {PUTS_OFF: "1"}, stopping)
        return True

    def result(self, message: etree._Element) -> None:
        """Handle the DC's join reply: confirm with the resource history if accepted, otherwise exit."""
        dc = message.get("src", "")
        if message.get("join_ack_nack") != "true":
            self.ctx.log("critical", f"cannot join: DC {dc} rejected this node; see the DC's log for the reason")
            self.ctx.emit(Exit(100))
            return
        if self.ctx.dc != dc:
            self.ctx.log("info", f"ignored join reply from {dc}: the DC is {self.ctx.dc}")
            return
        if (remotes := message.find("nodes")) is not None:
            self.ctx.remotes.learn(remotes, self.ctx.now)
        self.ctx.emit(AttrdUpdate(self.ctx.name, ((FEATURE_SET_ATTRIBUTE, self.ctx.feature_set),)))
        if not self._joined and self._may_have_lost_attributes():
            self.ctx.emit(AttrdRefresh(self.ctx.name))
        self._joined = True
        peer = self.ctx.peers.get(self.ctx.name)
        if peer is None:
            return
        self._confirm(message, peer, {})
        if not self.ctx.is_dc:
            self.ctx.raise_input("NOT_DC")
            self.ctx.emit(CancelTimer(ANNOUNCE_TIMER))

    def _may_have_lost_attributes(self) -> bool:
        """Return whether the CIB may have lost this node's attributes before this controller could notice.

        The attribute manager still has them, but rewrites them only on request. A merge can replace the CIB with a copy
        that lacks them, and a Pacemaker DC deletes them when the node's controller dies.
        """
        return self.has_missed_changes or any(other.make == THEIRS for other in self.ctx.peers.active())

    def _confirm(
        self, answer: etree._Element, ourselves: Peer, extra: dict[str, str], stopping: Collection[str] = ()
    ) -> None:
        dc, extra = answer.get("src", ""), {"join_id": answer.get("join_id", ""), **extra}
        state = node_state(ourselves, "controld_query_executor_state", "cluster", "peer")
        state.append(self.executor.history(str(self.ctx.node_id), self.ctx.name, stopping))
        self.ctx.adapt_node_states(state)
        confirm = self.ctx.request(
            "join_confirm", "crmd", "dc", to=dc, payload=state, origin="do_cl_join_finalize_respond", extra=extra
        )
        self.ctx.send(confirm, to=dc)
