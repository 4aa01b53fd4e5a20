/* The join, and the status that the scheduler then reads (hashell.stack.crmd.join; rule R2).
 *
 * Properties: the scheduler sees the newest CIB, the DC's membership, and each member's attributes and its history as
 * of its join. Once nothing is left to do, every member has joined and the CIB has all of its results.
 *
 * There is a DC and two other nodes. Node 0 stays. Node 1 starts outside, and may return with a CIB that outranks the
 * DC's and has outdated status. docs/internals/models.md explains the WITHOUT_ switches.
 */

#define NODES 2
#define FAULTS 3
#define ALL(test) (test(0) && test(1))

mtype = { offer, request, ack, confirm };
mtype = { absent, welcomed, integrated, finalized, confirmed };

chan to_node[NODES] = [FAULTS + 1] of { mtype, byte };      /* kind, round */
chan to_dc[NODES] = [FAULTS + 1] of { mtype, byte, byte };  /* kind, round, CIB rank or history */
chan history_writes = [2 * FAULTS] of { byte, byte };  /* from the DC to its CIB manager: node, history */

/* The nodes. A history is a count of results. */
byte history[NODES] = 1, history_at_join[NODES] = 1;
bool has_newer_cib[NODES], is_history_replaced[NODES];

/* The CIB of the DC's partition. */
mtype = { current, outdated, missing };
byte cib_history[NODES] = 1;
mtype cib_attributes = current;  /* their marker is written last, so it has the same state */
bool cib_lists_node1;

/* The DC. */
mtype phase[NODES] = absent;
bool is_newer_cib_offered, is_idle = true;
byte join_id, faults;

#define HAS_ANSWERED(n) (phase[n] != welcomed)
#define HAS_JOINED(n) (phase[n] == absent || phase[n] == confirmed)
#define HAS_JOIN_HISTORY(n) (phase[n] == absent || cib_history[n] >= history_at_join[n])
#define HAS_ALL_HISTORY(n) (phase[n] == absent || cib_history[n] == history[n])

#ifdef WITHOUT_WRITE_WAIT
#define ARE_WRITES_DONE true
#else
#define ARE_WRITES_DONE (len(history_writes) == 0)
#endif

#if defined(WITHOUT_ATTRIBUTE_BARRIER)
#define IS_BARRIER_PASSED true  /* the wait may time out */
#elif defined(WITHOUT_NUMBERED_MARKER)
#define IS_BARRIER_PASSED (cib_attributes != missing)
#else
#define IS_BARRIER_PASSED (cib_attributes == current)
#endif

#ifdef WITHOUT_MEMBERSHIP_OVERRIDE
#define INPUT_LISTS_NODE1 cib_lists_node1
#else
#define INPUT_LISTS_NODE1 (phase[1] != absent)
#endif

inline send_offer(n) {
    phase[n] = welcomed;
    is_idle = false;
    to_node[n] ! offer, join_id
}

inline start_round_without_node1() {
#ifndef WITHOUT_ROUND_NUMBER
    join_id++;
#endif
    is_newer_cib_offered = false;
    send_offer(0)
}

inline start_round() {
    start_round_without_node1();
    if
    :: phase[1] != absent -> send_offer(1)
    :: else
    fi
}

inline acknowledge(n) {
    if
    :: phase[n] == integrated -> phase[n] = finalized; to_node[n] ! ack, join_id
    :: else
    fi
}

/* A node's controller, and the DC's handling of its messages. */
proctype controller(byte self) {
    mtype kind;
    byte id, value;
end:
    do
    :: atomic { to_node[self] ? offer, id -> to_dc[self] ! request, id, has_newer_cib[self]; id = 0 }
    :: atomic {
        to_node[self] ? ack, id ->
        history_at_join[self] = history[self];
        to_dc[self] ! confirm, id, history[self];
        id = 0;
        printf("node %d confirms with history %d\n", self, history[self])
    }
    :: atomic {
        faults < FAULTS ->
        faults++;
        history[self]++;
        cib_history[self] = (phase[self] == absent -> cib_history[self] : history[self]);
        printf("node %d records result %d\n", self, history[self])
    }
#ifndef WITHOUT_RESULT_REWRITE
    :: atomic {
        is_history_replaced[self] && phase[self] != absent ->
        is_history_replaced[self] = false;
        cib_history[self] = (history[self] > history_at_join[self] -> history[self] : cib_history[self])
    }
#endif
    :: atomic {
        to_dc[self] ? kind, id, value ->
        if
        :: kind == request && id == join_id && phase[self] == welcomed ->
#ifndef WITHOUT_BEST_CIB
            is_newer_cib_offered = is_newer_cib_offered || value;
#endif
            phase[self] = integrated
        :: kind == confirm && id == join_id && phase[self] == finalized ->
#ifndef WITHOUT_HISTORY_REPLACEMENT
            history_writes ! self, value;
#endif
            phase[self] = confirmed
        :: else
        fi;
        kind = 0; id = 0; value = 0
    }
    od
}

active proctype dc() {
end:
    do
    :: atomic {
        ALL(HAS_ANSWERED) && (phase[0] == integrated || phase[1] == integrated) ->
        if
        :: is_newer_cib_offered ->
            printf("the CIB of node 1 replaces the DC's\n");
            is_newer_cib_offered = false;
            has_newer_cib[1] = false;
            cib_history[0] = 0;
            if
            :: cib_attributes = outdated
            :: cib_attributes = missing
            fi;
#ifndef WITHOUT_REJOIN
            if
            :: phase[0] == confirmed -> start_round()
            :: else
            fi
#endif
        :: else
        fi;
        acknowledge(0);
        acknowledge(1)
    }
    :: atomic {
        !is_idle && ALL(HAS_JOINED) && ARE_WRITES_DONE && IS_BARRIER_PASSED ->
        printf("the scheduler runs\n");
        assert(!has_newer_cib[1]);
        assert(ALL(HAS_JOIN_HISTORY));
        assert(cib_attributes == current);
        assert(INPUT_LISTS_NODE1 == (phase[1] != absent));
        is_idle = true
    }
    od
}

active proctype cib_and_attribute_managers() {
    byte n, value;
end:
    do
    :: atomic {
        history_writes ? n, value ->
        printf("the history of node %d is replaced by %d\n", n, value);
        cib_history[n] = value;
        is_history_replaced[n] = true;
        n = 0; value = 0
    }
    :: atomic { cib_attributes != current -> cib_attributes = current; printf("attributes are written\n") }
    od
}

active proctype environment() {
    atomic { phase[0] = confirmed; run controller(0); run controller(1) };
    do
    :: atomic {
        phase[1] == absent && !cib_lists_node1 ->
        cib_lists_node1 = true;
        printf("node 1 reappears in the CIB before the DC sees it\n")
    }
    :: atomic {
        phase[1] == absent && cib_lists_node1 ->
        if
        :: has_newer_cib[1] = true
        :: skip
        fi;
        printf("node 1 returns, newer CIB=%d\n", has_newer_cib[1]);
        send_offer(1)
    }
    :: atomic {
        faults < FAULTS && phase[1] != absent ->
        printf("node 1 leaves\n");
        faults++;
        do
        :: to_node[1] ? _, _
        :: to_dc[1] ? _, _, _
        :: empty(to_node[1]) && empty(to_dc[1]) -> break
        od;
        phase[1] = absent;
        has_newer_cib[1] = false; cib_lists_node1 = false; is_idle = false;
        if
        :: is_newer_cib_offered -> start_round_without_node1()
        :: else
        fi
    }
    :: atomic { faults < FAULTS -> faults++; printf("an election starts a new round\n"); start_round() }
    :: atomic { faults < FAULTS -> faults = FAULTS }
    :: timeout -> break
    od;
    assert(is_idle && ALL(HAS_JOINED) && ALL(HAS_ALL_HISTORY))
}
