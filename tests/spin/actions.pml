/* Actions and fencing (hashell.stack.crmd.transition and hashell.stack.crmd.fencing; rules R3 and R4).
 *
 * Properties: at most one node is promoted or changing its role, and a node recorded as down is neither. At most one
 * node transmits from the virtual IP. The DC discards a fencing result only if the target has booted or been unfenced since.
 *
 * Two nodes can host a promotable resource and a virtual IP. The DC runs on other nodes, always has quorum, and may
 * move either at any time. docs/internals/models.md explains the WITHOUT_ switches.
 */

#define NODES 2
#define FAULTS 3
#define self _pid
#define other (1 - _pid)

mtype = { unpromoted, promoted, unknown };
mtype = { none, promote, demote };
mtype = { stopped, transmitting, blocked };
mtype = { pending, joined, held, lost, down };  /* held: lost, and the DC holds back its fencing */
mtype = { idle, requested, executed };

/* The nodes. */
mtype role[NODES] = unpromoted, operation[NODES] = none, address[NODES] = stopped;
bool is_connected[NODES] = true, has_history[NODES] = true;
bool has_new_boot[NODES], needs_unfencing[NODES];  /* until the node returns */
bool has_outlived_fencing[NODES];                  /* it has booted or been unfenced since the request */

/* Messages in flight. A token is reduced to whether it still matches. */
mtype action[NODES] = none;
bool has_stale_promotion[NODES];  /* from a DC that has been replaced */
bool may_resume[NODES];           /* the DC has allowed the blocked address to transmit */
mtype fencing[NODES] = idle;
bool is_fencing_stale[NODES];     /* the DC has since met a later boot of the target, or unfenced it */

/* The DC. */
mtype state[NODES] = joined, known_role[NODES] = unpromoted;
bool is_in_flight[NODES], is_inherited[NODES], is_leaving[NODES];
bool has_lease[NODES];  /* it was excluded early, and its lease has not expired yet */
byte faults;

#define IS_ACTIVE(n) (role[n] == promoted || operation[n] != none)
#define IS_READY(n) (state[n] == joined && !is_in_flight[n])
#define IS_SERVING(n) (state[n] == joined && is_connected[n])
#define IS_UNCLEAN(n) (state[n] == held || state[n] == lost)
#define IS_AWAY(n) (IS_UNCLEAN(n) || state[n] == down)
#ifdef WITHOUT_LEASE_AFTER_OFF
#define IS_BLOCKED(n) IS_AWAY(n)
#else
#define IS_BLOCKED(n) (IS_AWAY(n) && !has_lease[n])
#endif
#define LACKS_ADDRESS(n) (IS_BLOCKED(n) || (state[n] == joined && address[n] == stopped))

#if defined(WITHOUT_FENCING)
#define IS_IGNORED(n) (state[n] == lost)
#elif defined(WITHOUT_HELD_DEPENDENTS)
#define IS_IGNORED(n) (state[n] == held)
#elif defined(WITHOUT_PENDING_WAIT)
#define IS_IGNORED(n) (state[n] == pending)
#elif defined(WITHOUT_PROBE_WAIT)
#define IS_IGNORED(n) (IS_READY(n) && known_role[n] == unknown)
#elif defined(WITHOUT_RESULT_WAIT)
#define IS_IGNORED(n) (state[n] == joined && known_role[n] == unpromoted && !is_inherited[n])
#else
#define IS_IGNORED(n) false
#endif
#define IS_UNPROMOTED(n) (IS_READY(n) && known_role[n] == unpromoted)
#define IS_HARMLESS(n) (state[n] == down || IS_UNPROMOTED(n) || IS_IGNORED(n))

#ifdef WITHOUT_COMPLETED_SHUTDOWN
#define HAS_SHUT_DOWN(n) is_leaving[n]
#else
#define HAS_SHUT_DOWN(n) (is_leaving[n] && IS_UNPROMOTED(n))
#endif

#ifdef WITHOUT_FENCING_TOKEN
#define IS_FENCING_VALID(n) IS_UNCLEAN(n)
#else
#define IS_FENCING_VALID(n) (IS_UNCLEAN(n) && !is_fencing_stale[n])
#endif

#define WAS_FENCED(n) (has_new_boot[n] || needs_unfencing[n])
#ifdef WITHOUT_UNFENCING_AS_BOOT
#define IS_NEW_BOOT(n) has_new_boot[n]
#else
#define IS_NEW_BOOT(n) WAS_FENCED(n)
#endif

#ifdef WITHOUT_RESUME_CHECK
#define CAN_RESUME(n) true
#else
#define CAN_RESUME(n) LACKS_ADDRESS(1 - n)
#endif

inline set_state(n, new_state) {
    state[n] = new_state;
    action[n] = none;
    known_role[n] = unknown; has_lease[n] = false;
    is_in_flight[n] = false; is_inherited[n] = false; is_leaving[n] = false
}

inline send_action(task) {
    action[self] = task;
    is_in_flight[self] = true;
    printf("the DC sends %e to node %d\n", task, self)
}

inline fence() {
    fencing[self] = executed;
    role[self] = unpromoted; operation[self] = none;
    address[self] = stopped; may_resume[self] = false;
    is_connected[self] = false; has_history[self] = false
}

inline expire_lease() {
#ifndef WITHOUT_RESUME_EXPIRY
    may_resume[self] = false;
#endif
    address[self] = (address[self] == stopped -> stopped : blocked)
}

inline restart_join(n) {
    has_stale_promotion[n] = has_stale_promotion[n] || action[n] == promote;
    if
    :: state[n] == joined -> set_state(n, pending)
#ifdef WITHOUT_HOLD_HANDOVER
    :: state[n] == held -> state[n] = down
#endif
    :: state[n] == lost -> state[n] = held  /* Its predecessor's fencing request may still be in flight. */
    :: else
    fi
}

/* One node, its fence device, and the DC's decisions about it. */
active [NODES] proctype node() {
    do
    /* Actions */
    :: d_step { IS_UNPROMOTED(self) && !is_leaving[self] && IS_HARMLESS(other) -> send_action(promote) }
    :: d_step { IS_READY(self) && known_role[self] == promoted -> send_action(demote) }
    :: d_step {
        IS_SERVING(self) && action[self] != none && operation[self] == none ->
        operation[self] = action[self];
        action[self] = none;
        printf("node %d begins to %e\n", self, operation[self])
    }
    :: d_step {
        IS_SERVING(self) && has_stale_promotion[self] && operation[self] == none ->
#ifdef WITHOUT_ACTION_TOKEN
        operation[self] = promote;
#endif
        has_stale_promotion[self] = false;
        printf("node %d receives a promotion from the previous DC\n", self)
    }
    :: d_step {
        operation[self] != none ->
        role[self] = (operation[self] == promote -> promoted : unpromoted);
        operation[self] = none;
        printf("node %d is %e\n", self, role[self])
    }
    :: d_step {  /* The executor queues a probe behind a running operation. */
        IS_SERVING(self) && (is_in_flight[self] || known_role[self] == unknown) &&
        action[self] == none && operation[self] == none ->
        known_role[self] = role[self];
        has_history[self] = true; is_in_flight[self] = false; is_inherited[self] = false;
        printf("the DC gets a result from node %d\n", self)
    }
#ifdef WITHOUT_UNBOUNDED_WAIT
    :: d_step {
        is_inherited[self] ->
        is_in_flight[self] = false; is_inherited[self] = false;
        printf("the DC stops waiting for the inherited operation of node %d\n", self)
    }
#endif

    /* The virtual IP. Its start and stop are single steps, because the promotion covers actions in flight. */
    :: d_step {
        IS_SERVING(self) && address[self] == stopped && LACKS_ADDRESS(other) ->
        address[self] = transmitting;
        printf("node %d starts the address\n", self)
    }
    :: d_step {
        IS_SERVING(self) && address[self] != stopped ->
        address[self] = stopped; may_resume[self] = false;
        printf("node %d stops the address\n", self)
    }
    :: d_step {
        IS_SERVING(self) && address[self] == blocked && CAN_RESUME(self) ->
        may_resume[self] = true;
        printf("the DC allows the address to resume on node %d\n", self)
    }
    :: d_step {
        may_resume[self] ->
        address[self] = transmitting; may_resume[self] = false;
        printf("node %d unblocks the address\n", self)
    }

    /* Membership */
    :: d_step {
        state[self] == pending && is_connected[self] ->
        state[self] = joined;
        known_role[self] = (has_history[self] -> role[self] : unknown);
#ifndef WITHOUT_INHERITED_OPERATIONS
        is_inherited[self] = has_history[self] && operation[self] != none;
        is_in_flight[self] = is_inherited[self];
#endif
        printf("node %d joins\n", self)
    }
    :: d_step {  /* The answer may be wrong, and the node then still transmits. */
        !is_connected[self] && !IS_AWAY(self) ->
#ifdef WITHOUT_FENCING_AFTER_EXCLUSION
        set_state(self, down);
#else
        set_state(self, held); has_lease[self] = true;
#endif
        printf("silent node %d is excluded early, because its fence device reports that it is off\n", self)
    }
    :: d_step { has_lease[self] -> expire_lease(); has_lease[self] = false; printf("the lease of node %d expires\n", self) }
    :: d_step {  /* Otherwise the node's lease expires before its loss is reported. */
        !is_connected[self] && !IS_AWAY(self) ->
        expire_lease();
        set_state(self, (HAS_SHUT_DOWN(self) -> down : held));
        printf("the DC records node %d as %e\n", self, state[self])
    }
    :: d_step {  /* Unless it was reset, it still has its role, its running operation and its history. */
        IS_AWAY(self) ->
        is_connected[self] = true;
        is_fencing_stale[self] = is_fencing_stale[self] || (fencing[self] != idle && IS_NEW_BOOT(self));
        has_outlived_fencing[self] = has_outlived_fencing[self] || (fencing[self] != idle && WAS_FENCED(self));
        has_new_boot[self] = false; needs_unfencing[self] = false;
        set_state(self, pending);
        printf("node %d returns\n", self)
    }

    /* The hold. It may end at once, which is also what a DC without holds does. */
    :: d_step { state[self] == held -> state[self] = lost; printf("the hold of node %d ends\n", self) }
    :: d_step {
        state[self] == held ->
#ifdef WITHOUT_FENCING_AFTER_OFF
        state[self] = down;
#else
        state[self] = lost;
#endif
        printf("the fence device reports, rightly or not, that node %d is off\n", self)
    }

    /* Fencing. A device takes no token: it resets whichever boot is running. */
    :: d_step { state[self] == lost && fencing[self] == idle -> fencing[self] = requested }
    :: d_step {
        fencing[self] == requested ->
        fence(); has_new_boot[self] = true; needs_unfencing[self] = false;
        printf("the fence device resets node %d\n", self)
    }
    :: d_step {  /* The node keeps its boot id. What it ran is harmless without the fabric. */
        fencing[self] == requested ->
        fence(); needs_unfencing[self] = !has_new_boot[self];
        printf("the fence device cuts node %d off the fabric\n", self)
    }
    :: d_step {
        fencing[self] == executed ->
        state[self] = (IS_FENCING_VALID(self) -> down : state[self]);
        has_lease[self] = has_lease[self] && state[self] != down;
        assert(!is_fencing_stale[self] || has_outlived_fencing[self]);
        fencing[self] = idle; is_fencing_stale[self] = false; has_outlived_fencing[self] = false;
        printf("the DC gets the fencing result of node %d\n", self)
    }

    /* Faults */
    :: d_step {
        faults < FAULTS && is_connected[self] ->
        faults++; is_connected[self] = false;
        printf("node %d is cut off\n", self)
    }
    :: d_step {
        faults < FAULTS && IS_SERVING(self) ->
        faults++; has_history[self] = false; set_state(self, pending);
#ifdef WITHOUT_BOOT_ID
        is_fencing_stale[self] = fencing[self] != idle;
#endif
        printf("the controller of node %d restarts\n", self)
    }
    :: d_step {
        faults < FAULTS && IS_SERVING(self) && !is_leaving[self] ->
        faults++; is_leaving[self] = true;
        printf("node %d requests a shutdown\n", self)
    }
    od
}

active proctype election() {
    do
    :: d_step { faults < FAULTS -> faults++; restart_join(0); restart_join(1); printf("a new DC is elected\n") }
    od
}

active proctype properties() {
    do
    :: assert(!(IS_ACTIVE(0) && IS_ACTIVE(1)))
    :: assert(!(state[0] == down && IS_ACTIVE(0)) && !(state[1] == down && IS_ACTIVE(1)))
    :: assert(!(address[0] == transmitting && address[1] == transmitting))
    od
}
