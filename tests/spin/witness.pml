/* A voter that stores the CIB's term, beside two full nodes.
 *
 * Properties: every quorate partition has every acknowledged change. Some node always qualifies for the vote, and so
 * does the last node that ran alone with the voter. After a power loss of all hosts, either node qualifies if both had
 * stored the term. Both qualify for as long as nothing has changed, whoever has left. A primary that runs alone with
 * the voter excludes its peer without a disk write. If it then reboots, no node may qualify until both are members.
 *
 * As in merge.pml, the model follows one change, made by a client of node 0. Other changes may raise the term at any
 * time once they have begun, and may make any copy the newest of its term. Before that, only a departure raises it.
 * A node without power is an isolated node that has restarted.
 * docs/internals/models.md explains the WITHOUT_ switches.
 */

#define self _pid
#define PEER(n) (1 - n)
#define NOBODY 2
#define NODES 3  /* the bits of both nodes in a membership */
#define VOTER 4

#ifdef SHORT  /* finds counterexamples sooner */
#define MAX_TERM 3
#else
#define MAX_TERM 4  /* `increments` has two bits for each lower term */
#endif

#ifdef WITHOUT_SECOND_INCREMENT
#define LEAD 1
#else
#define LEAD 2
#endif

#ifdef WITHOUT_COVER
#define COVER 0
#else
#define COVER 2
#endif

mtype = { unsent, held, acknowledged };
mtype change = unsent;
byte change_term;

byte memory[2], disk[2];       /* copies: 2 * term + has the change */
byte kept[2];                  /* the copy with which a CIB manager restarts: in the run directory, or else on disk */
bool is_changing;              /* some change has begun */
byte base_term;                /* the term of node 0 before the increments of this membership */
byte increments;               /* bit set: the copies for which an increment is in flight */
byte members = NODES | VOTER;  /* bit set: the connected CIB managers and the voter; any other host is isolated */
bool has_silent_node;          /* the other node is in the Totem membership, but its CIB manager is not running */

byte voter_term, voter_disk;   /* they differ during a write */
bool is_blank;                 /* the voter was reinstalled, and has stored no term since */
bool is_unmet;                 /* a blank voter has yet to learn the terms of both nodes */
bool has_vote;
byte writer = NOBODY;          /* this node runs a primary, alone with the voter */
byte claim[2];                 /* the highest unwritten term that a CIB manager has reported as such a node */
bool has_claimed;              /* some CIB manager has made such a claim */
byte survivor = NOBODY;        /* the last partition with quorum consisted of this node and the voter */

#define TERM(n) (memory[n] / 2)
#define DISK_TERM(n) (disk[n] / 2)
#define KEPT_TERM(n) (kept[n] / 2)
#define HAS_CHANGE(n) (memory[n] % 2)
#define IS_STORED(n) (disk[n] == memory[n])
#define IS_MEMBER(n) ((members >> n) & 1)
#define HAS_VOTER (members & VOTER)
#define HAS_BOTH_NODES ((members & NODES) == NODES || has_silent_node)
#define IS_QUORATE (HAS_BOTH_NODES || has_vote)

/* The term that a node reports to the voter. */
#ifdef WITHOUT_CLAIM
#define CLAIMS(n) false
#else
#define CLAIMS(n) (writer == n)
#endif
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#if defined(WITHOUT_NODE_FIRST)
#define REPORT(n) KEPT_TERM(n)
#elif defined(WITHOUT_PREVIOUS_TERM)
#define REPORT(n) MAX(DISK_TERM(n), claim[n])
#else
#define REPORT(n) MAX(MAX(DISK_TERM(n), claim[n]), TERM(n) - 1)
#endif
#define REPORTED REPORT(self)

/* The term that the voter takes from that report. It stays one behind an increment that only marks a departure. */
#ifdef WITHOUT_IDLE_TERM
#define FOLLOWED REPORTED
#else
#define FOLLOWED (is_changing || REPORTED == 0 || (HAS_BOTH_NODES && DISK_TERM(PEER(self)) >= REPORTED) -> \
                  REPORTED : REPORTED - 1)
#endif

/* The vote. */
#if defined(WITHOUT_TERM_CHECK)
#define QUALIFIES(n) true
#elif defined(WITHOUT_KEPT_VOTE)
#define QUALIFIES(n) (TERM(n) >= voter_term)
#elif defined(WITHOUT_PENDING_TERM)
#define QUALIFIES(n) (KEPT_TERM(n) >= voter_disk)
#elif defined(WITHOUT_RUNNING_COPY)
#define QUALIFIES(n) (DISK_TERM(n) >= voter_term)
#else
#define QUALIFIES(n) (KEPT_TERM(n) >= voter_term)
#endif
#define MAY_VOTE (HAS_VOTER && !is_blank && ((IS_MEMBER(0) && QUALIFIES(0)) || (IS_MEMBER(1) && QUALIFIES(1))))

/* The voter's receipt. It has no fingerprint, so it would support two different copies of one term alike. */
#if defined(WITHOUT_STORED_TERM)
#define VOTER_HAS_TERM(n) (voter_term == TERM(n))
#elif defined(WITHOUT_EXACT_TERM)
#define VOTER_HAS_TERM(n) (voter_disk >= TERM(n))
#elif defined(WITHOUT_REQUIRED_TERM)
#define VOTER_HAS_TERM(n) (voter_disk == TERM(n))
#else
#define VOTER_HAS_TERM(n) (voter_disk == TERM(n) && voter_term >= TERM(n))
#endif
#ifdef WITHOUT_SAME_COPY
#define IS_UNRIVALLED(n) true
#else
#define IS_UNRIVALLED(n) (!IS_MEMBER(PEER(n)) || memory[0] == memory[1])
#endif

/* The two kinds of majority for a node's copy. */
#define BOTH_STORE ((members & NODES) == NODES && memory[0] == memory[1] && IS_STORED(0) && IS_STORED(1))
#define VOTER_SUPPORTS(n) (IS_QUORATE && IS_MEMBER(n) && IS_STORED(n) && HAS_VOTER && !is_blank && \
                           VOTER_HAS_TERM(n) && IS_UNRIVALLED(n))

#define WANTS_TERM(n) (TERM(n) < MAX_TERM && (is_changing || !HAS_BOTH_NODES))
#define IS_CLAIMED(n) (CLAIMS(n) && KEPT_TERM(n) == TERM(n) && !is_blank && VOTER_HAS_TERM(n))
#define INCREMENT(n) ((WANTS_TERM(n) && (BOTH_STORE || VOTER_SUPPORTS(n) || IS_CLAIMED(n))) << memory[n])
#define REACHABLE_COPIES(n) (IS_MEMBER(n) * (255 << (2 * TERM(n))))
#define HAS_LEAD (TERM(0) >= base_term + LEAD)

#ifdef WITHOUT_FINAL_RECEIPT
#define IS_CONFIRMED (IS_QUORATE && IS_MEMBER(0) && IS_STORED(0))  /* all members that have a CIB */
#else
#define IS_CONFIRMED VOTER_SUPPORTS(0)
#endif

/* The change fails if its node restarts or takes a copy without it, so those runs need not be explored. */
#define IS_WAITING(n) (n == 0 && change == held)
#define CAN_TAKE(n) ((members & NODES) == NODES && memory[0] != memory[1] && TERM(PEER(n)) >= TERM(n) && \
                     (!IS_WAITING(n) || HAS_CHANGE(PEER(n))))

/* Whether a quorate partition can end up with this node's copy. */
#define CAN_WIN(n) (HAS_BOTH_NODES -> TERM(n) >= TERM(PEER(n)) : has_vote && IS_MEMBER(n))
#define CAN_START(n) (DISK_TERM(n) >= voter_term)
#define IS_CURRENT(n) (KEPT_TERM(n) >= voter_term)

/* Nothing but a write to this node's disk is outstanding. */
#define IS_AT_REST(n) (kept[n] == memory[n] && !((increments >> memory[n]) & 1) && voter_disk == voter_term && \
                       voter_term >= REPORT(n))
#define EXCLUDES_PEER(n) (writer != n || !IS_AT_REST(n) || !IS_CURRENT(PEER(n)) || KEPT_TERM(PEER(n)) == MAX_TERM)
#define HIGHEST MAX(REPORT(0), REPORT(1))

/* Whether either node must be able to start after a power loss. A shared CIB in memory is not enough. */
#ifdef WITHOUT_EQUAL_DISKS
#define ARE_LEVEL (memory[0] == memory[1])
#else
#define ARE_LEVEL (memory[0] == memory[1] && DISK_TERM(0) == TERM(0) && DISK_TERM(1) == TERM(1))
#endif

/* A claim that the disk has reached is forgotten, which saves states. */
#define CLAIM(n) (CLAIMS(n) -> (KEPT_TERM(n) > DISK_TERM(n)) * KEPT_TERM(n) : (claim[n] > DISK_TERM(n)) * claim[n])

/* Cast the vote and send every increment as soon as the rules allow. An increment may arrive late or never. */
inline react() {
    claim[0] = CLAIM(0); claim[1] = CLAIM(1); has_claimed = has_claimed || claim[0] || claim[1];
    has_vote = has_vote || MAY_VOTE;
    survivor = (HAS_BOTH_NODES -> NOBODY : (has_vote -> IS_MEMBER(1) : survivor));
    increments = (increments & (REACHABLE_COPIES(0) | REACHABLE_COPIES(1))) | INCREMENT(0) | INCREMENT(1)
}

/* Only the count of node 0 matters, and only while it is a member before the reply. Zero saves states. */
inline reset_base() {
    base_term = (IS_MEMBER(0) && change != acknowledged -> TERM(0) : 0)
}

inline regroup() {
    increments = 0; reset_base(); react()
}

inline install_membership(hosts, silent) {
    members = hosts; has_silent_node = silent; writer = NOBODY;
#ifdef WITHOUT_VOTE_EXPIRY
    has_vote = has_vote && HAS_VOTER;
#else
    has_vote = false;
#endif
    regroup()
}

inline acknowledge() {
    change = acknowledged; change_term = 0; base_term = 0
}

active [2] proctype cib_manager() {
    do
    :: d_step {
        !IS_STORED(self) ->
        disk[self] = memory[self]; kept[self] = memory[self];
        react();
        printf("node %d stores\n", self)
    }
    :: d_step {
        kept[self] != memory[self] ->
        kept[self] = memory[self];
        react();
        printf("node %d saves its copy in the run directory\n", self)
    }
    :: d_step {
        !IS_WAITING(self) && !IS_MEMBER(self) && !has_silent_node && kept[self] != disk[self] ->
        memory[self] = disk[self]; kept[self] = disk[self]; claim[self] = 0;
        survivor = (survivor == self -> NOBODY : survivor);
        printf("node %d reboots without having stored its copy\n", self)
    }
    :: d_step {
        IS_MEMBER(self) && ((increments >> memory[self]) & 1) ->
        memory[self] = memory[self] + 2;
        react();
        printf("node %d advances to term %d, change=%d\n", self, TERM(self), HAS_CHANGE(self))
    }
    :: d_step {
        CAN_TAKE(self) ->
        memory[self] = memory[PEER(self)];
        base_term = (self == 0 && change != acknowledged -> TERM(0) : base_term);
        react();
        printf("node %d copies its peer\n", self)
    }
    :: d_step {  /* The Totem membership, and thus the vote, outlives a CIB manager. */
        !IS_WAITING(self) && (memory[self] != kept[self] || claim[self]) ->
        memory[self] = kept[self]; claim[self] = 0;
        if
        :: IS_MEMBER(self) -> regroup()
        :: else
        fi;
        printf("the CIB manager of node %d restarts\n", self)
    }
    :: d_step {
        IS_MEMBER(self) && HAS_VOTER && !is_unmet && FOLLOWED > voter_term ->
        voter_term = FOLLOWED;
        react();
        printf("the voter learns term %d from node %d\n", FOLLOWED, self)
    }
    :: d_step {
        writer == NOBODY && members == ((1 << self) | VOTER) && !has_silent_node && has_vote && is_changing ->
        writer = self;
        react();
        printf("a primary runs alone on node %d\n", self)
    }
    :: d_step { install_membership((1 << self) | VOTER, false); printf("membership of node %d and the voter\n", self) }
    :: d_step {
        install_membership((1 << self) | VOTER, true);
        printf("membership of all hosts, with a CIB manager only on node %d\n", self)
    }
    od
}

active proctype voter() {
    do
    :: d_step {
        (is_blank -> !is_unmet : voter_disk != voter_term) ->
        voter_disk = voter_term; is_blank = false;
        react();
        printf("the voter stores term %d\n", voter_disk)
    }
    :: d_step {
        members == (NODES | VOTER) && is_unmet ->
#ifdef WITHOUT_HIGHEST_TERM
        voter_term = REPORT(0);
#else
        voter_term = HIGHEST;
#endif
        is_unmet = false;
        printf("the voter meets both nodes, and takes term %d\n", voter_term)
    }
    :: d_step {
        members == (NODES | VOTER) && has_claimed && voter_term > HIGHEST ->
        voter_term = HIGHEST;
        react();
        printf("the voter lowers its term to %d\n", voter_term)
    }
    :: d_step {
        !HAS_VOTER ->
        survivor = (voter_disk > voter_term -> NOBODY : survivor);  /* it forgets that it has lowered its term */
        voter_term = voter_disk; is_unmet = is_blank;
        printf("the voter restarts from its disk\n")
    }
    :: d_step {
        !HAS_VOTER ->
        voter_term = 0; voter_disk = 0; survivor = NOBODY; is_changing = true;  /* it takes the highest term */
#ifndef WITHOUT_ABSTENTION
        is_blank = true; is_unmet = true;
#endif
        printf("the voter is reinstalled\n")
    }
    od
}

active proctype network() {
    do
    :: d_step { install_membership(NODES | VOTER, false); printf("membership of all hosts\n") }
    :: d_step { install_membership(NODES, false); printf("membership of both nodes\n") }
    :: d_step { install_membership(0, false); printf("all hosts are isolated\n") }
    :: d_step { !is_changing -> is_changing = true; react(); printf("other changes begin\n") }
    :: d_step {
        members == (NODES | VOTER) && ARE_LEVEL && change != held ->
        printf("all hosts lose power\n");
        memory[0] = disk[0]; memory[1] = disk[1]; kept[0] = disk[0]; kept[1] = disk[1]; claim[0] = 0; claim[1] = 0;
        voter_term = voter_disk; is_unmet = is_blank;
        install_membership(0, false);
        assert(has_claimed || (CAN_START(0) && CAN_START(1)))
    }
    od
}

active proctype commit() {
    atomic {
        change = held; is_changing = true;
        change_term = TERM(0);
        memory[0]++;
        if
        :: (members & NODES) == NODES -> memory[1]++
        :: skip  /* the peer is cut off, or the patch does not fit its copy */
        fi;
        react();
        printf("change applied: node 0=1, node 1=%d\n", HAS_CHANGE(1))
    };
    if
    :: d_step { BOTH_STORE -> acknowledge(); printf("acknowledged by both nodes\n") }
    :: d_step {
        !IS_MEMBER(1) && IS_CONFIRMED && HAS_LEAD ->
        acknowledge(); printf("acknowledged by node 0 and the voter\n")
    }
    :: d_step {
        IS_MEMBER(1) && VOTER_SUPPORTS(0) && HAS_LEAD && TERM(0) >= change_term + COVER ->
        acknowledge(); printf("acknowledged by node 0 and the voter, without the disk of node 1\n")
    }
    fi
}

active proctype observer() {
    do
    :: d_step {  /* Spin interleaves this with every state. */
        assert(change != acknowledged || ((HAS_CHANGE(0) || !CAN_WIN(0)) && (HAS_CHANGE(1) || !CAN_WIN(1))));
        assert(has_claimed || CAN_START(0) || CAN_START(1));
        assert(EXCLUDES_PEER(0) && EXCLUDES_PEER(1));
        assert(survivor == NOBODY || IS_CURRENT(survivor));
        assert(is_changing || (CAN_START(0) && CAN_START(1)));
        assert(has_vote || !HAS_VOTER || is_blank || !IS_MEMBER(0) || !IS_CURRENT(0) || HAS_BOTH_NODES)
    }
    od
}
