/* The CIB's list of the current replicas of a promotable clone.
 *
 * Properties: no promoted replica lacks an acknowledged write. The list always allows a replica that has all of them,
 * and it never bans the primary.
 *
 * Replication is synchronous, and the agent keeps no record. When its standby is gone, a primary writes alone at once.
 * The properties exclude two kinds of write:
 * - those from a failure or a promotion until the DC has dealt with the standby, which needs no fencing
 * - all writes until the DC has dealt with a predecessor that does not maintain the list
 *
 * A committed list survives (merge.pml, witness.pml). One that only the primary's disk has failed to store survives
 * until all nodes restart, and the primary is then a member again. Every DC knows the pending actions, and takes an
 * instance for stopped only if it is (actions.pml). docs/internals/models.md explains the WITHOUT_ switches.
 */

#define n _pid
#define PEER (1 - n)

/* A copy of the list: one bit for each node, or ABSENT. FOREIGN stands for the `dc-version` of another kind of DC. */
#define ONLY(m) (1 << m)
#define BOTH 3
#define ABSENT 4
#define FOREIGN 8
#define IS_LISTED(m) (list & ONLY(m))
#define IS_ALLOWED(m) (list & (ONLY(m) | ABSENT))
byte list = ABSENT, committed_list = ABSENT;
bool is_unstored;  /* the primary writes alone although its disk lacks the list */

/* The recorded primary. */
#define NOBODY 2
byte recorded = NOBODY, committed_recorded = NOBODY;
bool has_restarted;  /* no node's history has a promotion */
#define HAS_RETURNED (has_restarted && recorded != NOBODY && list == BOTH)

/* The instances. */
mtype = { stopped, standby, stopping, promoting, primary, demoting, self_promoted };
mtype role[2] = stopped;  /* as the DC knows it */
bool has_failed[2];       /* it has crashed or lost power, and the DC does not know yet */
bool is_lost[2];          /* the fencing hold of a failed standby has ended, but the fencing may never succeed */
bool lacks_score[2];      /* its agent has found it behind the primary */
bool is_linked;           /* the standby has caught up, and the primary waits for it in every write */
bool is_stale[2];
bool is_excused;          /* the properties exclude the writes of this moment */

#define MAY_BE_PRIMARY(m) (role[m] == promoting || role[m] == primary || role[m] == demoting)
#define WRITES(m) ((role[m] == primary || role[m] == demoting) && !has_failed[m])
#define FOLLOWS(m) ((role[m] == standby || role[m] == stopping) && !has_failed[m])

/* The DC's next action, which passes through these steps. */
mtype = { idle, intended, written, granted };
mtype promotion[2] = idle, stop[2] = idle;

/* The DC, and its check of a replica that is not listed. */
mtype = { started, standby_passed, primary_passed };
mtype check[2] = idle;
bool is_foreign;
bool must_void;  /* it has replaced a foreign `dc-version`, but not yet deleted the list */

#define HAS_PLAN (promotion[0] != idle || promotion[1] != idle || stop[0] != idle || stop[1] != idle)
#define MAINTAINS (!is_foreign && !must_void && !HAS_RETURNED)
#ifdef WITHOUT_STORED_VERSION
#define FOREIGN_ACTS is_foreign
#else
#define FOREIGN_ACTS (is_foreign && (committed_list & FOREIGN))
#endif

#if defined(WITHOUT_FAILURE_REMOVAL)
#define HAS_DROPPED_OUT(m) (is_lost[m] || lacks_score[m])
#elif defined(WITHOUT_SCORE_REMOVAL)
#define HAS_DROPPED_OUT(m) (role[m] == stopped || is_lost[m])
#elif defined(WITHOUT_LOSS_REMOVAL)
#define HAS_DROPPED_OUT(m) (role[m] == stopped || lacks_score[m])
#else
#define HAS_DROPPED_OUT(m) (role[m] == stopped || is_lost[m] || lacks_score[m])
#endif
#define MUST_REMOVE(m) (IS_LISTED(m) && HAS_DROPPED_OUT(m) && MAY_BE_PRIMARY(1 - m))

#ifdef WITHOUT_ADOPTION
#define MUST_ADOPT(m) false
#else
#define MUST_ADOPT(m) (list == ABSENT && MAY_BE_PRIMARY(m))
#endif

/* The DC knows the true state of this instance, and has nothing to change for it. */
#define IS_SETTLED(m) (has_failed[m] == is_lost[m] && role[m] != stopping && role[m] != self_promoted && \
                       !MUST_REMOVE(m) && !MUST_ADOPT(m) && \
                       (role[m] != standby || !MAY_BE_PRIMARY(1 - m) || is_linked || is_lost[m] || lacks_score[m]))

#ifdef WITHOUT_DEMOTION_WAIT
#define STOP_NEEDS_REMOVAL (role[PEER] == promoting || role[PEER] == primary)
#else
#define STOP_NEEDS_REMOVAL MAY_BE_PRIMARY(PEER)
#endif

#ifdef WITHOUT_STOP_EXCLUSION
#define IS_STAYING (role[n] == standby || role[n] == stopping)
#else
#define IS_STAYING (role[n] == standby && stop[n] == idle && !is_lost[n])
#endif

#define PROMOTION_LIST (IS_ALLOWED(PEER) && role[PEER] == standby && !is_lost[PEER] -> BOTH : ONLY(n))

/* A write of an unchanged value also waits for the commit. */
#ifdef WITHOUT_RENEWAL
#define IS_CHANGE(value) (list != (value))
#else
#define IS_CHANGE(value) true
#endif

inline write_and_await(value, step) {
    step = (IS_CHANGE(value) -> written : granted); list = value
}

#define COMMIT(step) step = (step == written -> granted : step)

inline end_role(m, next) {
    role[m] = next; has_failed[m] = false; is_lost[m] = false;
    is_linked = false; lacks_score[0] = false; lacks_score[1] = false;
    check[0] = idle; check[1] = idle; promotion[m] = idle; stop[m] = idle
}

inline break_link() {
    is_excused = is_excused || is_linked; is_linked = false
}

active [2] proctype replica() {
end:
    do
    /* The instance. A node in standby is one whose instance is stopped, and is not started. */
    :: d_step { role[n] == stopped -> printf("node %d starts its instance\n", n); role[n] = standby }
    :: d_step { role[n] != stopped && !has_failed[n] ->
        printf("the instance of node %d fails\n", n); has_failed[n] = true; break_link() }
    :: d_step { has_failed[n] && role[n] == standby && !is_lost[n] ->
        printf("the fencing hold of node %d ends\n", n); is_lost[n] = true; promotion[n] = idle }
    :: d_step { has_failed[n] ->
        printf("node %d is recorded as stopped or fenced\n", n);
#ifdef WITHOUT_PRIMARY_ENTRY
        list = (role[n] == primary -> list & ~ONLY(n) : list);
#endif
        end_role(n, stopped) }
    :: d_step { role[n] == stopping && !has_failed[n] -> printf("node %d has stopped\n", n); end_role(n, stopped) }
    :: d_step { role[n] == promoting && !has_failed[n] -> printf("node %d is promoted\n", n); role[n] = primary }
    :: d_step { role[n] == demoting && !has_failed[n] -> printf("node %d is demoted\n", n); end_role(n, standby) }

    /* A service that starts as a primary when its host boots. No client reaches it, unless the DC accepts it. */
    :: d_step { role[n] == stopped && !IS_ALLOWED(n) && MAINTAINS ->
        printf("a probe finds a primary on node %d\n", n); role[n] = self_promoted }
#ifdef WITHOUT_ORDERED_PRIMARY
    :: d_step { role[n] == self_promoted && !MAY_BE_PRIMARY(PEER) && !HAS_PLAN ->
        printf("the DC lists that primary\n"); role[n] = primary; list = ONLY(n) }
#endif
    :: d_step { role[n] == self_promoted && !has_failed[n] -> printf("the DC demotes it\n"); role[n] = standby }

    /* Replication. */
    :: d_step { FOLLOWS(n) && WRITES(PEER) && !is_linked ->
        printf("node %d catches up\n", n);
        is_linked = true; is_stale[n] = false }
    :: d_step { FOLLOWS(n) && is_linked -> printf("node %d loses the replication link\n", n); break_link() }
    :: d_step { role[n] == stopping && is_linked -> printf("node %d disconnects to stop\n", n); is_linked = false }
    :: d_step { FOLLOWS(n) && WRITES(PEER) && lacks_score[n] == is_linked ->
        printf("node %d has a promotion score: %d\n", n, is_linked);
        lacks_score[n] = !is_linked; check[n] = idle }
    :: d_step { WRITES(n) && !is_excused && !is_linked ->
        printf("node %d writes alone\n", n); is_stale[PEER] = true }

    /* A promotion. The scheduler may plan it while the old primary is still running. */
    :: d_step { role[n] == primary -> printf("the DC demotes node %d\n", n); role[n] = demoting }
    :: d_step { MAINTAINS && !HAS_PLAN && role[n] == standby && !is_lost[n] && IS_ALLOWED(n) ->
        printf("the DC plans to promote node %d\n", n); promotion[n] = intended }
#ifdef WITHOUT_LIST_CHECK
    :: d_step { promotion[n] == intended && !MAY_BE_PRIMARY(PEER) ->
#else
    :: d_step { promotion[n] == intended && !MAY_BE_PRIMARY(PEER) && IS_ALLOWED(n) ->
#endif
        if
        :: list == ABSENT -> printf("the DC creates the list for node %d\n", n)
        :: list == BOTH -> printf("the DC chooses node %d of two current replicas\n", n)
        :: else -> printf("the DC writes the list for node %d\n", n)
        fi;
#ifndef WITHOUT_PRIMARY_RECORD
        recorded = n;
#endif
        write_and_await(PROMOTION_LIST, promotion[n]);
#ifdef WITHOUT_PROMOTION_COMMIT
        promotion[n] = granted
#endif
        }
    :: d_step { promotion[n] == granted ->
        printf("the DC promotes node %d\n", n); assert(!is_stale[n]); promotion[n] = idle; role[n] = promoting;
        has_restarted = false; is_excused = is_excused || IS_LISTED(PEER) }

    /* A planned stop. A primary writes alone as soon as its standby has disconnected. */
    :: d_step { MAINTAINS && !HAS_PLAN && role[n] == standby && !STOP_NEEDS_REMOVAL ->
        printf("the DC stops node %d, which stays listed\n", n); role[n] = stopping }
    :: d_step { MAINTAINS && !HAS_PLAN && role[n] == standby && STOP_NEEDS_REMOVAL ->
        printf("the DC removes node %d to stop it\n", n);
        write_and_await(list & ~ONLY(n), stop[n]);
#ifdef WITHOUT_STOP_ORDER
        stop[n] = granted
#endif
        }
    :: d_step { stop[n] == granted -> printf("the DC stops node %d\n", n); stop[n] = idle; role[n] = stopping }

    /* Upkeep depends on the recorded state, not on events, so a new DC completes it. */
    :: d_step { MAINTAINS && MUST_REMOVE(n) -> printf("the DC removes node %d\n", n); list = list & ~ONLY(n) }
    :: d_step { MAINTAINS && MUST_ADOPT(n) -> printf("the DC lists the running primary %d\n", n); list = ONLY(n); recorded = n }
    :: d_step { MAINTAINS && recorded == n && promotion[n] == idle && role[n] != promoting && role[n] != primary ->
        printf("the DC records the end of primary %d\n", n); recorded = NOBODY }
    :: d_step { HAS_RETURNED && recorded == n && !HAS_PLAN ->
        printf("the DC lists only the returned primary %d\n", n); list = ONLY(n) }

    /* A return to the list. Without a primary, the agent cannot tell that a replica is stale, and gives it a score. */
    :: d_step { MAINTAINS && !IS_ALLOWED(n) && role[n] == standby && role[PEER] == primary && check[n] == idle ->
        printf("the DC starts to check node %d\n", n); check[n] = started }
    :: d_step { check[n] == started && FOLLOWS(n) && (is_linked || !WRITES(PEER)) ->
        printf("node %d passes a monitor with a positive score\n", n);
        lacks_score[n] = false;
#ifdef WITHOUT_PRIMARY_MONITOR
        check[n] = primary_passed }
#else
        check[n] = standby_passed }
    :: d_step { check[n] == standby_passed && WRITES(PEER) ->
        printf("the primary %d passes a monitor\n", PEER); check[n] = primary_passed }
#endif
    :: d_step { check[n] == primary_passed && IS_STAYING ->
        printf("the DC adds node %d\n", n); check[n] = idle; list = list | ONLY(n) }

    /* A DC that runs Pacemaker or an older release. */
    :: d_step { FOREIGN_ACTS && role[n] == standby && !MAY_BE_PRIMARY(PEER) ->
        printf("the foreign DC promotes node %d\n", n); role[n] = promoting; has_restarted = false }
    :: d_step { FOREIGN_ACTS && role[n] == standby -> printf("the foreign DC stops node %d\n", n); role[n] = stopping }
    od
}

inline drop_plans() {
    promotion[0] = idle; promotion[1] = idle; stop[0] = idle; stop[1] = idle; check[0] = idle; check[1] = idle
}

/* The election after the loss of a DC, a merge or a restart. Each of them may undo what is not committed. */
inline elect() {
    drop_plans(); must_void = false;
    if
    :: (list != committed_list || recorded != committed_recorded) && !is_unstored ->
        printf("the uncommitted changes are lost\n"); list = committed_list; recorded = committed_recorded
    :: skip
    fi;
    if
    :: printf("a foreign DC takes over\n");
        is_unstored = false; is_foreign = true; list = list | FOREIGN; is_excused = true; is_stale[0] = false; is_stale[1] = false
    :: printf("a DC takes over\n");
        is_foreign = false;
#if defined(WITHOUT_VOIDING)
        list = list & ~FOREIGN
#elif defined(WITHOUT_ATOMIC_VOIDING)
        must_void = list >= FOREIGN; list = list & ~FOREIGN
#else
        list = (list & FOREIGN -> ABSENT : list)
#endif
    fi;
    recorded = (list & (ABSENT | FOREIGN) -> NOBODY : recorded)
}

active proctype cluster() {
    do
    :: d_step {
        printf("the list is committed\n");
        committed_list = list; committed_recorded = recorded; is_unstored = false;
        COMMIT(promotion[0]); COMMIT(stop[0]);
        COMMIT(promotion[1]); COMMIT(stop[1]) }
    :: atomic { elect() }
    :: atomic {
        printf("all nodes lose power\n");
#ifndef WITHOUT_RETURNED_PRIMARY
        has_restarted = true;
#endif
        is_unstored = false; end_role(0, stopped); end_role(1, stopped); elect() }
#ifdef WITHOUT_ATOMIC_VOIDING
    :: d_step { must_void -> printf("the DC deletes the list\n"); must_void = false; list = ABSENT }
#endif
    :: d_step { is_excused && MAINTAINS && list == committed_list && IS_SETTLED(0) && IS_SETTLED(1) ->
        printf("the DC has dealt with everything\n"); is_excused = false }
    :: d_step { is_excused && MAINTAINS && committed_list == BOTH && (role[0] == primary || role[1] == primary) &&
                IS_SETTLED(0) && IS_SETTLED(1) ->
        printf("the DC has dealt with everything, but the primary's disk has failed\n");
        is_excused = false; is_unstored = true }
    :: d_step {  /* Spin interleaves this with every state. */
        MAINTAINS ->
        assert((IS_ALLOWED(0) && !is_stale[0]) || (IS_ALLOWED(1) && !is_stale[1]));
        assert((!WRITES(0) || IS_ALLOWED(0)) && (!WRITES(1) || IS_ALLOWED(1))) }
    od
}
