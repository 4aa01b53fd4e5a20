/* CIB merges, terms and commit acknowledgement (hashell.stack.cib).
 *
 * Property: once a change is acknowledged, no copy without it can win a merge among a majority of the nodes.
 *
 * The model follows one change, made by a client of node 0. A copy is its term and whether it has that change. Other
 * changes are implicit: they may raise the term at any time, and may make any copy the newest of its term.
 * docs/internals/models.md explains the abstractions and the WITHOUT_ switches.
 */

#define NODES 3
#define MAJORITY 2
#define ALL 7
#define COUNT(test) (test(0) + test(1) + test(2))
#define self _pid

#ifdef SHORT  /* finds counterexamples sooner */
#define MAX_TERM 2
#else
#define MAX_TERM 4  /* `increments` has two bits for each lower term */
#endif

#ifdef WITHOUT_SECOND_INCREMENT
#define LEAD 1
#else
#define LEAD 2
#endif

/* The number of increments that must follow a change which some member has not confirmed. */
#if defined(WITHOUT_COVER)
#define COVER 0
#elif defined(WITHOUT_DOUBLE_COVER)
#define COVER 1
#else
#define COVER 2
#endif

mtype = { unsent, held, acknowledged };
mtype change = unsent;
byte change_term;

byte memory[NODES], disk[NODES];  /* copies: 2 * term + has the change */
byte base_term[NODES];
byte members = ALL;               /* bit set: the quorate partition; any other node is isolated */
byte increments = 1;              /* bit set: the copies for which an increment is in flight */

#define TERM(n) (memory[n] / 2)
#define HAS_CHANGE(n) (memory[n] % 2)
#define IS_MEMBER(n) ((members >> n) & 1)
#define MATCHES(n) (IS_MEMBER(n) && memory[n] == memory[0])

#define IS_STORED(n) (disk[n] == memory[n])

/* Receipts for a new term. */
#ifdef WITHOUT_STORED_TERM
#define SUPPORTS(n) IS_MEMBER(n)
#else
#define SUPPORTS(n) (IS_MEMBER(n) && IS_STORED(n))
#endif
#define INCREMENT(a, b) ((memory[a] == memory[b] && TERM(a) < MAX_TERM && SUPPORTS(a) && SUPPORTS(b)) << memory[a])
#define REACHABLE_COPIES(n) (IS_MEMBER(n) * (255 << (2 * TERM(n))))

/* Receipts for the change. A receipt with a higher base term would only delay the reply, so it is taken to be late. */
#ifdef WITHOUT_STORED_CHANGE
#define HOLDS(n) MATCHES(n)
#else
#define HOLDS(n) (MATCHES(n) && IS_STORED(n))
#endif
#define HAS_LEAD(n) (TERM(n) >= base_term[n] + LEAD)
#define HOLDS_WITH_LEAD(n) (HOLDS(n) && HAS_LEAD(n))

#ifdef WITHOUT_FINGERPRINT
#define HAS_INCREMENT(n) ((increments >> (2 * TERM(n))) & 3)
#else
#define HAS_INCREMENT(n) ((increments >> memory[n]) & 1)
#endif

/* The change fails if its node restarts or takes a copy without it, so those runs need not be explored. */
#define IS_WAITING(n) (n == 0 && change == held)
#ifdef WITHOUT_RECHECK
#define KEEPS_REQUEST(n, source) true
#else
#define KEEPS_REQUEST(n, source) (!IS_WAITING(n) || HAS_CHANGE(source))
#endif

#define CAN_TAKE(n, source) (IS_MEMBER(n) && IS_MEMBER(source) && memory[source] != memory[n] && \
                             TERM(source) >= TERM(n) && KEEPS_REQUEST(n, source))
#define CAN_WIN(n) ((TERM(0) <= TERM(n)) + (TERM(1) <= TERM(n)) + (TERM(2) <= TERM(n)) >= MAJORITY)
#define CAN_UNDO(n) (!HAS_CHANGE(n) && CAN_WIN(n))

/* Base terms that can no longer matter are zero, which saves states. */
inline reset_base(n) {
    base_term[n] = (IS_MEMBER(n) && change != acknowledged -> TERM(n) : 0)
}

/* Send every increment that a majority's receipts allow. Its delivery may be late or never happen. */
inline send_increments() {
#ifndef WITHOUT_INCREMENT_EXPIRY
    increments = increments & (REACHABLE_COPIES(0) | REACHABLE_COPIES(1) | REACHABLE_COPIES(2));  /* saves states */
#endif
    increments = increments | INCREMENT(0, 1) | INCREMENT(0, 2) | INCREMENT(1, 2)
}

inline install_membership(nodes) {
    members = nodes;
#ifndef WITHOUT_INCREMENT_EXPIRY
    increments = 0;
#endif
#ifndef WITHOUT_MEMBERSHIP_RESET
    reset_base(0); reset_base(1); reset_base(2);
#endif
    send_increments()
}

#if defined(WITHOUT_MERGE_RESET)
#define RESETS_BASE(source) false
#elif defined(WITHOUT_SAME_TERM_RESET)
#define RESETS_BASE(source) (TERM(source) != TERM(self))
#else
#define RESETS_BASE(source) true
#endif

inline take_copy(source) {
    base_term[self] = (RESETS_BASE(source) && change != acknowledged -> TERM(source) : base_term[self]);
    memory[self] = memory[source];
    send_increments()
}

inline deliver_change(n) {
    if
    :: IS_MEMBER(0) && IS_MEMBER(n) -> memory[n]++
    :: skip  /* the node is cut off, or the patch does not fit its copy */
    fi
}

inline acknowledge() {
    change = acknowledged;
    change_term = 0;
    reset_base(0); reset_base(1); reset_base(2)
}

#define NEXT ((self + 1) % NODES)
#define PREVIOUS ((self + 2) % NODES)

active [NODES] proctype cib_manager() {
    do
    :: d_step { !IS_STORED(self) -> disk[self] = memory[self]; send_increments(); printf("node %d stores\n", self) }
    :: d_step {
        IS_MEMBER(self) && HAS_INCREMENT(self) ->
        memory[self] = memory[self] + 2;
        send_increments();
        printf("node %d advances to term %d, change=%d\n", self, TERM(self), HAS_CHANGE(self))
    }
    :: d_step { CAN_TAKE(self, NEXT) -> take_copy(NEXT); printf("node %d copies node %d\n", self, NEXT) }
    :: d_step { CAN_TAKE(self, PREVIOUS) -> take_copy(PREVIOUS); printf("node %d copies node %d\n", self, PREVIOUS) }
    :: d_step {
        !IS_WAITING(self) && memory[self] != disk[self] ->
        memory[self] = disk[self];
        if
        :: IS_MEMBER(self) -> install_membership(members)
        :: else
        fi;
        printf("node %d restarts from its disk\n", self)
    }
    :: d_step { install_membership(ALL - (1 << self)); printf("membership without node %d\n", self) }
    od
}

active proctype network() {
    do
    :: d_step { install_membership(ALL); printf("membership of all nodes\n") }
    od
}

active proctype commit() {
    atomic {
        change = held;
        change_term = TERM(0);
        memory[0]++;
        deliver_change(1);
        deliver_change(2);
        send_increments();
        printf("change applied: node 0=1, node 1=%d, node 2=%d\n", HAS_CHANGE(1), HAS_CHANGE(2))
    };
    if
    :: d_step { COUNT(HOLDS) == NODES -> acknowledge(); printf("acknowledged by all nodes\n") }
    :: d_step {
        IS_MEMBER(0) && COUNT(HOLDS_WITH_LEAD) == COUNT(IS_MEMBER) ->
        acknowledge(); printf("acknowledged by all members\n")
    }
    :: d_step {
        IS_MEMBER(0) && HAS_LEAD(0) && COUNT(HOLDS_WITH_LEAD) >= MAJORITY && TERM(0) >= change_term + COVER ->
        acknowledge(); printf("acknowledged by a majority\n")
    }
    fi;
    assert(COUNT(CAN_UNDO) == 0)  /* Spin interleaves this with every later state. */
}
