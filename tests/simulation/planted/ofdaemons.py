"""Faults for the CIB manager, controller, fencer, executor and attribute manager, for elections and the supervisor."""

from __future__ import annotations

from tests.simulation.planted.fault import Fault

_CIB, _ATTRD, _ELECTION = "stack.cib.core", "stack.attrd.core", "stack.election.core"
_CRMD, _FENCER, _EXECUTOR = "stack.crmd", "stack.stonithd", "stack.lrmd.queues"
_SUPERVISOR = "stack.supervisor.core"

FAULTS = (
    # The CIB manager
    Fault(
        "failed-writes-unanswered", _CIB, "CibCore._modify", "if ours:", "if ours and not outcome.rc:", "refused_change"
    ),
    Fault(
        "older-cib-wins", _CIB, "CibCore._ping_reply", "version > CibVersion", "version < CibVersion", "differing_copy"
    ),
    Fault("difference-not-noticed", _CIB, "CibCore.timer", "not self.primary or self.status", "True", "differing_copy"),
    Fault("cib-not-saved", _CIB, "CibCore._activate", "[WriteDisk(self.document), compare]", "[compare]", "blackout"),
    Fault(
        "changes-not-told",
        _CIB,
        "CibCore._modify",
        "if outcome.patch is not None and not request.options",
        "if False and not request.options",
    ),
    # The controller
    Fault(
        "back-counts-as-fenced",
        f"{_CRMD}.fencing",
        "Fencing._is_back",
        "peer is not None and peer.active and peer.came >= since",
        "False",
        "loss_before_the_answer",
    ),
    Fault(
        "fencing-not-written",
        f"{_CRMD}.fencing",
        "Fencing.result",
        "self._record(action.node, action.asked_at, action.node_id)",
        "pass",
        "plain_loss",
    ),
    Fault(
        "wish-to-stop-unheard", f"{_CRMD}.routing", "Router._wants_to_stop", "self.ctx.is_dc", "False", "orderly_stop"
    ),
    Fault(
        "loss-of-quorum-ignored",
        f"{_CRMD}.members",
        "Membership._quorum_changed",
        "self.ctx.have_quorum = quorate",
        "self.ctx.have_quorum = True",
        "refusing_device",
    ),
    Fault(
        "loss-not-written",
        f"{_CRMD}.nodestates",
        "NodeStates.write_loss",
        '("cluster", "peer", "join", *known)',
        '("join", *known)',
        "plain_loss",
    ),
    Fault("dc-loss-not-noticed", f"{_CRMD}.members", "Membership._activity", "if was_dc:", "if False:", "plain_loss"),
    Fault(
        "decides-without-quorum",
        f"{_CRMD}.scheduling",
        "Scheduling._schedule",
        '"true" if self.ctx.have_quorum else',
        '"true" if True else',
        "refusing_device",
    ),
    Fault(
        "decides-too-early", f"{_CRMD}.scheduling", "Scheduling.invoke", "self._changes_pending() or", "", "plain_loss"
    ),
    Fault(
        "overtaken-answer-counts",
        f"{_CRMD}.scheduling",
        "Scheduling.scheduled",
        "reference != self._awaited or",
        "",
        "change_during_a_decision",
    ),
    Fault(
        "metadata-not-asked-for", f"{_CRMD}.lrm", "NodeExecutor._look_up", "self.ctx.emit(FetchMetadata(agent))", "pass"
    ),
    Fault(
        "starts-while-stopping",
        f"{_CRMD}.lrm",
        "NodeExecutor._too_late",
        "self.ctx.shutting_down",
        "False",
        "stop_at_a_start",
    ),
    Fault(
        "absence-not-considered",
        f"{_CRMD}.clearance",
        "Clearance.returned",
        "self.ctx.leases and",
        "False and",
        "moving_cut",
    ),
    Fault(
        "failures-do-not-abort",
        f"{_CRMD}.results",
        "Results._matched",
        "!= key.target_rc and not ignored",
        "== 999",
        "failing_start",
    ),
    Fault(
        "fencing-tried-once",
        f"{_CRMD}.fencing",
        "Fencing._answered",
        "Completion.WAIT if hopeless else Completion.RESTART",
        "Completion.WAIT",
        "dead_controller",
    ),
    Fault(
        "changed-configuration-ignored",
        f"{_CRMD}.aborts",
        "_of_change",
        'yield Reason("Configuration change")',
        "return",
        "failing_stop",
    ),
    Fault(
        "history-not-replaced",
        f"{_CRMD}.join",
        "DcJoin.confirm",
        "self._storing += 1",
        "return",
        "loss_beside_a_broken_node",
    ),
    Fault(
        "new-dc-does-not-act", f"{_CRMD}.dcrole", "DcRole.take_over", "self.te.take_over(te_uuid)", "pass", "plain_loss"
    ),
    Fault(
        "order-of-actions",
        f"{_CRMD}.graph",
        "Transition.confirm",
        "if not synapse.missing:",
        "if True:",
        "loss_after_a_move",
    ),
    Fault(
        "failed-inputs-count",
        f"{_CRMD}.graph",
        "Transition.fail",
        "self.synapses[place].priority < INFINITY",
        "False",
        "refusing_device",
    ),
    Fault(
        "lost-node-awaited",
        f"{_CRMD}.transitioner",
        "Transitioner.node_lost",
        "self.confirm(action)",
        "continue",
        "loss_at_a_start",
    ),
    # The fencer
    Fault("failed-fencing-is-good", f"{_FENCER}.owner", "executed", "if outcome.ok:", "if True:", "refusing_device"),
    Fault(
        "twins-not-answered",
        f"{_FENCER}.operations",
        "Operations._end_duplicates",
        "effects += self._answer_op(twin)",
        "pass",
        "dead_controller",
    ),
    Fault(
        "fencing-repeated",
        f"{_FENCER}.needless",
        "Needless.outcome",
        "return ALREADY if in_time",
        "return None if in_time",
        "fencing_by_a_user",
    ),
    Fault(
        "fenced-though-back",
        f"{_FENCER}.needless",
        "Needless.outcome",
        "return BACK",
        "return None",
        "return_before_the_next_try",
    ),
    Fault(
        "any-twin-will-do",
        f"{_FENCER}.core",
        "Fencer._fence",
        "self._answers_too(twin, op)",
        "True",
        "loss_before_the_answer",
    ),
    Fault(
        "lost-fencer-awaited",
        f"{_FENCER}.owner",
        "peer_lost",
        "if host == drive.peer and not drive.resetting:",
        "if False:",
        "dead_fencer",
    ),
    Fault(
        "late-loss-is-fenced",
        f"{_FENCER}.owner",
        "lost_by",
        "and drive.life == ring.life(drive.op)",
        "",
        "loss_before_the_answer",
    ),
    # The executor
    Fault(
        "two-actions-at-once",
        _EXECUTOR,
        "Queues.advance",
        "resource.active or not resource.queue",
        "not resource.queue",
        "stop_of_a_busy_service",
    ),
    Fault(
        "queue-stands-still",
        _EXECUTOR,
        "Queues.finished",
        "return effects + self.advance(resource, now)",
        "return effects",
        "stop_of_a_busy_service",
    ),
    Fault(
        "monitored-once",
        _EXECUTOR,
        "Queues.finished",
        "if op.recurring and not op.cancelled",
        "if False",
        "dead_service",
    ),
    Fault("changes-not-reported", _EXECUTOR, "Queues._report", "op.reported == outcome", "op.reported", "dead_service"),
    # The attribute manager and elections
    Fault("lost-writer-stays", _ATTRD, "AttrdCore._peer_lost", "self.writer = None", "pass", "plain_loss"),
    Fault(
        "others-know-better",
        _ATTRD,
        "AttrdCore._sync_response",
        "if name and host.lower() == self.node.lower():",
        "if False:",
        "own_value",
    ),
    Fault(
        "changed-during-a-write",
        _ATTRD,
        "AttrdCore.cib_reply",
        "if attribute.changed and not attribute.waiting:",
        "if False:",
        "plain_loss",
    ),
    Fault("own-values-kept-secret", _ATTRD, "AttrdCore._sync_response", "if len(unseen):", "if False:", "moving_cut"),
    Fault(
        "wins-without-votes",
        _ELECTION,
        "Election.check",
        "if sum(1 for name in active if name in self.voted) < len(active):",
        "if False:",
        "plain_loss",
    ),
    Fault(
        "lost-voter-awaited",
        _ELECTION,
        "Election.check",
        "if name in self.voted) < len(active)",
        "if name in self.voted) < 5",
        "plain_loss",
    ),
    Fault("everybody-wins", _ELECTION, "Election._compare", "return our_age > their_age", "return True", "blackout"),
    Fault("two-writers", _ATTRD, "AttrdCore._note_writer", "if self._is_writer():", "if False:", "moving_cut"),
    Fault("values-of-the-lost", _ATTRD, "AttrdCore._peer_lost", "self._drop_host(name)", "pass", "plain_loss"),
    Fault(
        "lost-owner-awaited",
        f"{_FENCER}.core",
        "Fencer.members",
        "if op.id not in self._drives:",
        "if False:",
        "loss_of_the_fencing_node",
    ),
    # The supervisor
    Fault("dead-daemon-stays-dead", _SUPERVISOR, "Supervisor.exited", "+ self._respawn(child)", "", "dead_daemon"),
    Fault(
        "ring-comes-alone",
        _SUPERVISOR,
        "Supervisor._restart_ring",
        "[membership, *self._on_ring()]",
        "[membership]",
        "dead_daemon",
    ),
    Fault(
        "stops-in-wrong-order",
        _SUPERVISOR,
        "Supervisor._stop_next",
        "reversed(self.children)",
        "list(self.children)",
        "orderly_stop",
    ),
    Fault(
        "ring-restarts-alone",
        _SUPERVISOR,
        "Supervisor._restart_ring",
        "or any(child.pid for child in self._on_ring())",
        "",
        "dead_daemon",
    ),
)
