/* DRBD's fence-peer handler (hashell.agenttools.drbd_fence_peer, hashell.workloads.drbd_constraint).
 *
 * Property: a node that lacks an acknowledged write never writes.
 *
 * The scheduler may promote any node at any time, so the handlers alone must keep the property. Nodes lose power, stop
 * and boot, either link fails, CIB managers restart, and any copy of the CIB may win a merge. A node can notice the
 * loss of the replication link much later than its peer. docs/internals/models.md explains the WITHOUT_ switches.
 */

#define PEER (1 - n)
#define NOBODY 2

/* A copy of the constraint: its owner, and two flags that stand for its token. */
#define OWNER(copy) (copy & 3)
#define FRESH 4  /* it was written after the owner's handler had started */
#define READ 8   /* the unfence handler has read this token */

mtype = { stopped, consistent, up_to_date };
mtype = { idle, has_read, has_checked };

bool is_up[2], is_joined;
bool sees_down[2];  /* its CIB records the peer as fenced or shut down */
byte cib[2] = NOBODY, stored[2] = NOBODY;

mtype disk[2] = stopped;
bool is_linked, sees_link[2], is_primary[2];
bool is_peer_outdated[2];  /* in DRBD's metadata; the node then writes without calling the handler */
bool is_stale[2];

bool is_handling[2];
mtype unfencing = idle;
byte unfencer;

inline stop_drbd(m) {
    disk[m] = stopped; is_linked = false; sees_link[m] = false; is_primary[m] = false; is_handling[m] = false
}

inline clear_flag(flag) {
    cib[0] = cib[0] & ~flag; cib[1] = cib[1] & ~flag; stored[0] = stored[0] & ~flag; stored[1] = stored[1] & ~flag
}

inline end_unfencing() {
    unfencing = idle; unfencer = 0; clear_flag(READ)
}

inline restart_cib(m) {
    is_joined = false; sees_down[m] = false; cib[m] = stored[m]
}

inline halt(m) {
    is_up[m] = false; stop_drbd(m); restart_cib(m);
    if
    :: unfencer == m -> end_unfencing()
    :: else
    fi
}

inline write_cib(value) {
    cib[n] = value; cib[PEER] = (is_joined -> value : cib[PEER])
}

#ifdef WITHOUT_RENEWAL
#define HOLDS(copy) (OWNER(copy) == n)
#else
#define HOLDS(copy) (OWNER(copy) == n && (copy & FRESH))
#endif

#ifdef WITHOUT_FOREIGN_CONSTRAINT
#define MAY_WRITE true
#else
#define MAY_WRITE (OWNER(cib[n]) != PEER)
#endif

#ifdef WITHOUT_CURRENT_DISK
#define IS_CURRENT true
#else
#define IS_CURRENT (disk[n] == up_to_date)
#endif

#ifdef WITHOUT_EVIDENCE
#define IS_CONFIRMED true  /* as after a timeout */
#elif defined(WITHOUT_STORED_COPIES)
#define IS_CONFIRMED (sees_down[n] || (is_joined && HOLDS(cib[PEER])))
#else
#define IS_CONFIRMED (sees_down[n] || (is_joined && HOLDS(cib[PEER]) && HOLDS(stored[0]) && HOLDS(stored[1])))
#endif

active [2] proctype node() {
    byte n = _pid;
end:
    do
    /* The hosts and the cluster. */
    :: atomic { !is_up[n] -> printf("node %d boots\n", n); is_up[n] = true }
    :: atomic { is_up[n] -> printf("node %d loses power\n", n); halt(n) }
    :: atomic { is_up[n] -> printf("the CIB manager of node %d restarts\n", n); restart_cib(n) }
    :: atomic { n == 0 && is_joined -> printf("the cluster link is cut\n"); is_joined = false }
    :: atomic { !is_joined && is_up[0] && is_up[1] ->
        printf("the nodes join, with the CIB of node %d\n", n);
        is_joined = true; cib[PEER] = cib[n]; sees_down[0] = false; sees_down[1] = false }
    :: atomic { is_up[n] && !is_joined && !sees_down[n] ->
        printf("node %d fences its peer\n", n); halt(PEER); sees_down[n] = true }
    :: atomic { is_joined ->
        printf("node %d leaves the cluster cleanly\n", n);
#ifndef WITHOUT_MANAGED_STOP
        stop_drbd(n);
#endif
        restart_cib(n); sees_down[PEER] = true }
    :: atomic { is_up[n] && stored[n] != cib[n] -> printf("node %d stores its CIB\n", n); stored[n] = cib[n] }

    /* DRBD. A connection includes the resynchronization. */
#ifdef WITHOUT_MANAGED_START
    :: atomic { is_up[n] && disk[n] == stopped ->
#else
    :: atomic { is_up[n] && disk[n] == stopped && (is_joined || sees_down[n]) ->
#endif
        printf("node %d starts DRBD\n", n); disk[n] = (is_peer_outdated[n] -> up_to_date : consistent) }
    :: atomic { disk[n] != stopped -> printf("node %d stops DRBD\n", n); stop_drbd(n) }
    :: atomic { n == 0 && disk[0] != stopped && disk[1] != stopped && !sees_link[0] && !sees_link[1] ->
        printf("the replicas connect\n");
        is_linked = true;
        for (n : 0 .. 1) {
            sees_link[n] = true; disk[n] = up_to_date; is_stale[n] = false; is_peer_outdated[n] = false;
            is_handling[n] = false  /* the kernel ignores the exit code of an older handler */
        }
        n = 0 }
    :: atomic { n == 0 && is_linked -> printf("the replication link is cut\n"); is_linked = false }
    :: atomic { sees_link[n] && !is_linked -> printf("node %d notices the lost link\n", n); sees_link[n] = false }
    :: atomic { !is_primary[n] && disk[n] == up_to_date && (is_linked || is_peer_outdated[n]) ->
        printf("node %d is promoted\n", n); is_primary[n] = true }
    :: atomic { is_primary[n] && is_peer_outdated[n] ->
        printf("node %d writes alone\n", n); assert(!is_stale[n]); is_stale[PEER] = true }

    /* The fence-peer handler, for a primary or for a promotion. */
    :: atomic { disk[n] != stopped && !sees_link[n] && !is_peer_outdated[n] && !is_handling[n] ->
        printf("node %d starts its handler\n", n);
        is_handling[n] = true;
        cib[0] = (OWNER(cib[0]) == n -> cib[0] & ~FRESH : cib[0]);
        cib[1] = (OWNER(cib[1]) == n -> cib[1] & ~FRESH : cib[1]);
        stored[0] = (OWNER(stored[0]) == n -> stored[0] & ~FRESH : stored[0]);
        stored[1] = (OWNER(stored[1]) == n -> stored[1] & ~FRESH : stored[1]) }
    :: atomic { is_handling[n] && IS_CURRENT && MAY_WRITE && !HOLDS(cib[n]) ->
        printf("node %d writes the constraint\n", n); write_cib(n | FRESH) }
    :: atomic { is_handling[n] && IS_CURRENT && HOLDS(cib[n]) && IS_CONFIRMED ->
        printf("the handler of node %d succeeds\n", n);
        is_handling[n] = false; is_peer_outdated[n] = true; disk[n] = up_to_date }

    /* The unfence handler, which may be delayed between its steps. */
#ifdef WITHOUT_OWNER_UNFENCES
    :: atomic { is_up[n] && unfencing == idle && OWNER(cib[n]) != NOBODY ->
#else
    :: atomic { is_up[n] && unfencing == idle && OWNER(cib[n]) == n ->
#endif
        printf("node %d reads the constraint to remove it\n", n);
        unfencing = has_read; unfencer = n;
        stored[0] = (stored[0] == cib[n] -> cib[n] | READ : stored[0]);
        stored[1] = (stored[1] == cib[n] -> cib[n] | READ : stored[1]);
        cib[PEER] = (cib[PEER] == cib[n] -> cib[n] | READ : cib[PEER]);
        cib[n] = cib[n] | READ }
    :: atomic { unfencing == has_read && unfencer == n ->
        if
#ifdef WITHOUT_REPLICA_CHECK
        :: unfencing = has_checked
#else
        :: sees_link[n] -> printf("node %d finds both replicas current\n", n); unfencing = has_checked
        :: else -> end_unfencing()
#endif
        fi }
    :: atomic { unfencing == has_checked && unfencer == n ->
        if
#ifdef WITHOUT_CONDITIONAL_REMOVAL
        :: printf("node %d removes the constraint\n", n); write_cib(NOBODY)
#else
        :: cib[n] & READ -> printf("node %d removes the constraint\n", n); write_cib(NOBODY)
        :: else
#endif
        fi;
        end_unfencing() }
    od
}
