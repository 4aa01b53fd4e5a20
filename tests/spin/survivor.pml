/* The unattended start of one node of two (hashell.stack.membership.survivor, hashell.model.quorum.start_alone).
 *
 * Properties: the service never runs twice. At most one node has a binding record. Under last-survivor, a node that
 * starts alone has every write. A waiting node fences a peer that it found powered on only if it has the record.
 *
 * Nodes lose power, boot, stop and run another release at any time, and any number of times. The link, the fence device
 * and the disks may fail or be late. docs/internals/models.md explains the WITHOUT_ switches.
 */

#define PEER (1 - n)

mtype = { none, advisory, binding };  /* a record; one that was kept under start-alone=never is advisory */
mtype = { idle, requested, executed };

bool is_any_node, is_joined;
bool is_up[2], is_quorate[2], is_active[2];
bool is_stale[2];     /* the peer has accepted writes that this node lacks */
bool is_foreign[2];   /* it runs Corosync or an older release, which ignores the record */

/* The controller. */
mtype fencing[2] = idle;
bool is_overtaken[2];  /* a membership with the peer has formed since the fencing was requested */
bool may_take_over[2];

/* The membership daemon and its disk. */
bool has_met[2];       /* it has shared a membership with the peer since it started */
mtype claim[2] = none, disk[2] = none, writing[2] = none;

#ifdef WITHOUT_BARRIER
#define MAY_JOIN(n) true  /* the record is removed after the join */
#elif defined(WITHOUT_WRITE_WAIT)
#define MAY_JOIN(n) (is_foreign[n] || disk[n] != binding)
#else
#define MAY_JOIN(n) (is_foreign[n] || (disk[n] != binding && writing[n] != binding))
#endif

inline halt(m) {
    is_joined = false;
    is_up[m] = false; is_quorate[m] = false; is_active[m] = false; is_foreign[m] = false;
    fencing[m] = idle; is_overtaken[m] = false; may_take_over[m] = false;
    has_met[m] = false; claim[m] = none; writing[m] = none
}

inline report_peer_down() {
    if
#ifdef WITHOUT_SHARED_MEMBERSHIP
    :: !is_foreign[n] -> claim[n] = binding
#else
    :: !is_foreign[n] && has_met[n] -> claim[n] = binding
#endif
    :: skip  /* the report is lost */
    fi
}

active [2] proctype node() {
    byte n = _pid;
    if
    :: n == 0 -> is_any_node = true
    :: skip
    fi;
end:
    do
    :: atomic { !is_up[n] ->
        printf("node %d boots\n", n);
        is_up[n] = true;
        if
        :: claim[n] = disk[n]
#ifdef WITHOUT_ADVISORY_MARK
            claim[n] = (claim[n] == none -> none : binding)
#endif
        :: disk[n] = none  /* it is unreadable, torn or outdated */
        :: printf("with another release\n"); is_foreign[n] = true
#ifndef WITHOUT_RING_NUMBER
            disk[n] = none
#endif
        fi }
    :: atomic { is_up[n] -> printf("node %d loses power\n", n); halt(n) }
    :: atomic { n == 0 && is_joined -> printf("the link is cut\n"); is_joined = false }
    :: atomic { n == 0 && !is_joined && is_up[0] && is_up[1] && MAY_JOIN(0) && MAY_JOIN(1) ->
        printf("the nodes form a membership\n");
        is_joined = true;
        for (n : 0 .. 1) {
            is_quorate[n] = true; has_met[n] = true; is_stale[n] = false;
            claim[n] = none; may_take_over[n] = false; is_overtaken[n] = fencing[n] != idle
        }
        n = 0 }

    /* The service. Synchronous replication accepts no write until a lost peer is known to be down. */
    :: atomic { is_quorate[n] && (may_take_over[n] || (is_joined && !is_active[PEER])) ->
        printf("node %d runs the service\n", n);
        is_active[n] = true;
        is_stale[PEER] = is_stale[PEER] || !is_joined;
        assert(!is_active[PEER]) }
    :: atomic { is_joined ->
        printf("node %d stops its resources\n", PEER);
        is_active[PEER] = false;
        if
        :: printf("and announces its departure\n"); halt(PEER); may_take_over[n] = true; report_peer_down()
        :: printf("and the link is cut\n"); is_joined = false
#ifdef WITHOUT_DEPARTURE
            report_peer_down()
#endif
        fi }

    /* Fencing: by a node with quorum, or by a waiting node that starts alone. */
    :: atomic { is_quorate[n] && fencing[n] == idle -> printf("node %d requests fencing\n", n); fencing[n] = requested }
    :: atomic { is_up[n] && !is_quorate[n] && !is_foreign[n] && fencing[n] == idle &&
#ifdef WITHOUT_POWER_CHECK
        (claim[n] == binding || is_any_node) ->
#else
        (claim[n] == binding || (is_any_node && !is_up[PEER])) ->
#endif
        printf("node %d requests fencing to start alone\n", n);
        assert(claim[n] == binding || !is_up[PEER]);
        fencing[n] = requested }
    :: atomic { fencing[n] == requested -> printf("node %d is powered off\n", PEER); halt(PEER); fencing[n] = executed }
    :: atomic { fencing[n] == requested ->
        printf("the fence device of node %d fails\n", PEER);
#ifdef WITHOUT_FENCING
        fencing[n] = executed
#else
        fencing[n] = idle; is_overtaken[n] = false
#endif
        }
    :: atomic { fencing[n] == executed ->
        printf("node %d learns that its fencing has succeeded\n", n);
        if
        :: !is_overtaken[n] && !is_joined ->
            assert(is_quorate[n] || is_any_node || !is_stale[n]);
            is_quorate[n] = true; may_take_over[n] = true;
            report_peer_down()
        :: else ->
#ifdef WITHOUT_CURRENT_REPORT
            if
            :: !is_joined -> report_peer_down()
            :: else
            fi
#else
            skip
#endif
        fi;
        fencing[n] = idle; is_overtaken[n] = false }

    /* The disk. A write may take any time, and a power loss discards it. */
    :: atomic { claim[n] != none && writing[n] == none ->
        if
        :: writing[n] = claim[n]
        :: writing[n] = advisory
        fi }
    :: atomic { writing[n] != none ->
        printf("node %d has written its record\n", n);
        disk[n] = writing[n]; writing[n] = none;
        assert(disk[0] != binding || disk[1] != binding) }
    :: atomic { is_up[n] && !is_foreign[n] && disk[n] != none ->
        printf("node %d removes its record\n", n); disk[n] = none }
    od
}
