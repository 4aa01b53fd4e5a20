/* The election of a PostgreSQL primary (hashell.model.election, hashell.ra.postgresql.state_machine and standby_list).
 *
 * Properties: every acknowledged commit is on the recorded primary, and on `copies` of the recorded standbys, unless
 * those have no data and so cannot vote. No repair is allowed to discard a copy on which the record relies. No two
 * promotions begin the same timeline. The members that have data can always decide an election.
 *
 * Nothing is fenced, and the scheduler may promote any node at any time. A node that is frozen or cut off takes no
 * steps for a while. Only the committed record is a variable. A write whose commit fails is a step that is never taken,
 * or one after which the agent gives up. What an agent does on its view alone, it may do here at any time.
 * docs/internals/models.md explains the WITHOUT_ switches.
 */

#ifdef FIVE_NODES
#define NODES 5
#define COPIES 2
#define EACH(f) (f(0) | f(1) << 1 | f(2) << 2 | f(3) << 3 | f(4) << 4)
#elif defined(TWO_NODES)
#define NODES 2
#define COPIES 1
#define EACH(f) (f(0) | f(1) << 1)
#else
#define NODES 3
#define COPIES 1
#define EACH(f) (f(0) | f(1) << 1 | f(2) << 2)
#endif

#ifdef LONG
#define LAST_TIMELINE 4
#else
#define LAST_TIMELINE 3
#endif

#define NOBODY NODES
#define ALL ((1 << NODES) - 1)
#define BIT(m) (1 << (m))
#define COUNT(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1) + ((s) >> 3 & 1) + ((s) >> 4 & 1))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define COPIES_OF(s) MIN(COPIES, COUNT(s))

/* A log is a set of entries, with three bits for each timeline: its first entry, and two writes. The greater number
 * thus has the later timeline or offset, and a log leads to another if it is a subset. */
#define FIRST(t) (1 << 3 * ((t) - 1))
#define TIMELINE(l) (1 + ((l) >= FIRST(2)) + ((l) >= FIRST(3)) + ((l) >= FIRST(4)) + ((l) >= FIRST(5)))
#define LEADS_TO(a, b) (((a) & ~(b)) == 0)
#define LOWEST(l) ((l) & -(l))

mtype = { idle, fetching, succeeding, elected, clearing, repairing, leading };

/* The committed record. The candidate stands for its ballot's token. */
byte primary = 0, standbys = ALL - 1, copies = COPIES, timeline = 1, candidate = NOBODY;

short wal[NODES] = 1;          /* 0 without usable data */
byte source[NODES] = NOBODY;   /* primary_conninfo */
byte rule[NODES];              /* synchronous_standby_names */

mtype phase[NODES];
byte plan[NODES];  /* the rule of a promotion, or the source of a repair */
byte won[NODES];   /* the timeline for which it was elected, or that it takes over */
short goal[NODES];

/* By timeline, the final position that its primary has published, and that node. The node never withdraws it here,
 * because a peer may read an outdated standing at any later time. No switchover follows the last timeline. */
short final[LAST_TIMELINE];
byte finisher[LAST_TIMELINE];

/* The properties follow one write, which may be any. With OTHER_WRITE, another can precede or follow it. */
short watched;
byte writer = NOBODY, confirmers;
bool is_acknowledged, has_other_write;

hidden byte i;
hidden short best;

#define MEMBERS (standbys | BIT(primary))
#define IS_DECISIVE(s) ((s) & BIT(primary) || COUNT(standbys & ~(s)) < copies)
#define IS_PRIMARY(m) (phase[m] == leading)
#define HOLDS(m) ((wal[m] & watched) != 0)
#define IS_EMPTY(m) (wal[m] == 0)
#define IS_KEPT(s) (!is_acknowledged || \
    (EACH(HOLDS) & (s) & BIT(primary) && COUNT(standbys & (s) & (EACH(HOLDS) | EACH(IS_EMPTY))) >= copies))

/* The recorded primary has begun its timeline. It may have ended since, which an outdated standing does not show. */
#define HAS_LEAD (candidate == NOBODY && wal[primary] & FIRST(timeline))

#ifdef WITHOUT_CONDITIONAL_LIST
#define OWNS_RECORD true
#else
#define OWNS_RECORD (candidate == NOBODY && primary == n && timeline == TIMELINE(wal[n]))
#endif

#ifdef WITHOUT_CONDITIONAL_RESULT
#define OWNS_BALLOT true
#else
#define OWNS_BALLOT (candidate == n)
#endif

/* The code compares the whole record. Here the standbys may have changed, so an outdated view of them is covered. */
#ifdef WITHOUT_CONDITIONAL_TAKEOVER
#define IS_UNCHANGED(m) true
#else
#define IS_UNCHANGED(m) (candidate == NOBODY && timeline == won[m])
#endif

#ifdef WITHOUT_FINAL_TIMELINE
#define IS_FINAL(t) (final[t] && finisher[t] == primary)
#else
#define IS_FINAL(t) (final[t] && finisher[t] == primary && (t) == timeline)
#endif

/* No candidate accepts a final position after a ballot or a new timeline. Forgetting it only shortens the search. */
#if defined(OLD_STANDINGS) || defined(WITHOUT_FINAL_TIMELINE)
#define IS_REMEMBERED(t) true
#else
#define IS_REMEMBERED(t) (candidate == NOBODY && (t) == timeline)
#endif

#ifdef WITHOUT_FINAL_LOG
#define HAS_LOG(t) true
#else
#define HAS_LOG(t) (wal[n] >= final[t])
#endif

#ifdef WITHOUT_ATTACH_BARRIER
#define MAY_FOLLOW(m) IS_PRIMARY(m)
#else
#define MAY_FOLLOW(m) (HAS_LEAD && m == primary)
#endif

#ifdef WITHOUT_HISTORY_CHECK
#define CAN_CONTINUE(m) true
#define CONFIRMS(m) (source[m] == writer && (HOLDS(m) || !LEADS_TO(wal[m], wal[writer])))  /* by its offset */
#else
#define CAN_CONTINUE(m) LEADS_TO(wal[n], wal[m])
#define CONFIRMS(m) (source[m] == writer && HOLDS(m))
#endif

#ifdef WITHOUT_FLUSH_WAIT
#define HAS_FLUSHED(m) (source[m] == n)
#else
#define HAS_FLUSHED(m) (source[m] == n && LEADS_TO(goal[n], wal[m]))
#endif

#ifdef WITHOUT_DECISIVE_VOTE
#define SUFFICE(s) true
#else
#define SUFFICE(s) IS_DECISIVE(s)
#endif

#ifdef WITHOUT_ABSTENTION
#define CAN_VOTE(m) MAY_RESTART(m)
#else
#define CAN_VOTE(m) (MAY_RESTART(m) && wal[m] != 0)
#endif

#ifdef WITHOUT_REMOVAL_WAIT
#define MAY_REPAIR (primary != n)
#elif defined(WITHOUT_BALLOT_RECHECK)
#define MAY_REPAIR false  /* only shortens the search */
#else
#define MAY_REPAIR (!(MEMBERS & BIT(n)))
#endif

/* A server that was stopped before the barrier keeps its source here, because the primary may have seen it before. */
#ifdef WITHOUT_EARLY_STOP
#define IS_RECEIVING (source[n] != NOBODY)
#else
#define IS_RECEIVING (source[n] != NOBODY && phase[n] != clearing)
#endif

/* A write that is never acknowledged need not be watched, so its writer lasts. */
#define MAY_RESTART(m) (writer != m)
/* A node that has seen a later primary no longer reports this one's timeline. */
#define IS_FOLLOWING(m) (source[m] == n && (phase[m] != clearing || plan[m] == n))
#define IS_LEVEL(m) LEADS_TO(wal[m], goal[n])

/* A confirmation may reach the primary after the standby has detached. */
inline confirm() {
    confirmers = (writer == NOBODY -> 0 : confirmers | EACH(CONFIRMS))
}

/* A crash, a failed action or an urgent demotion enables nothing by itself, so it is part of the node's next step. */
inline become_standby(m) {
    phase[m] = idle; plan[m] = 0; won[m] = 0; goal[m] = 0; rule[m] = 0
}

inline append() {
    best = FIRST(TIMELINE(wal[n])) << 1;
    best = (wal[n] & best -> best << 1 : best);
    wal[n] = wal[n] | best
}

/* The record never returns to an earlier timeline or to the time before a ballot, so these takeovers must fail. */
inline expire_takeovers() {
    for (i : 0 .. NODES - 1) {
        if
        :: phase[i] == succeeding && !IS_UNCHANGED(i) -> become_standby(i)
        :: else
        fi
    }
    for (i : 1 .. LAST_TIMELINE - 1) {
        final[i] = (IS_REMEMBERED(i) -> final[i] : 0); finisher[i] = (final[i] -> finisher[i] : 0)
    }
    skip
}

inline count_votes() {
    for (i : 0 .. NODES - 1) {
        if
        :: pick & BIT(i) ->
#ifndef WITHOUT_DETACHING
            source[i] = NOBODY;
#endif
            become_standby(i)
#ifndef WITHOUT_CONDITIONAL_RESULT
        :: !(pick & BIT(i)) && phase[i] == fetching -> become_standby(i)
#endif
        :: !(pick & BIT(i)) && IS_PRIMARY(i) && watched && writer != i -> rule[i] = 0; goal[i] = 0  /* now unused */
        :: else
        fi
    }
    goal[n] = wal[n];
    for (i : 0 .. NODES - 1) {
        /* An equal log may be ahead by a write that is not watched. */
        best = (pick & ~BIT(n) & BIT(i) -> wal[i] : 0);
        source[n] = (best >= goal[n] && best -> i : source[n]); goal[n] = (best > goal[n] -> best : goal[n])
    }
    printf("node %d opens a ballot, which the set %d answers; its source is %d\n", n, pick, source[n]);
    plan[n] = pick & ~BIT(n) & EACH(IS_LEVEL); candidate = n; phase[n] = fetching;
#ifdef WITHOUT_BALLOT_RECHECK
    late_source = source[n];
#endif
    expire_takeovers(); confirm()
}

inline record_winner() {
    printf("node %d records itself for timeline %d\n", n, timeline);
    copies = MIN(copies, COPIES_OF(plan[n]));
#ifdef WITHOUT_FORMER_MEMBERS
    standbys = (copies -> plan[n] : 0);
#else
    standbys = (copies -> MEMBERS & ~BIT(n) : 0);
#endif
    primary = n; candidate = NOBODY; won[n] = timeline; goal[n] = 0; phase[n] = elected;
    expire_takeovers()
}

inline choose_node() {
    select(pick : 1 .. NODES - 1); pick = (n + pick) % NODES
}

active [NODES] proctype node() {
    byte n = _pid, pick;
#ifdef WITHOUT_BALLOT_RECHECK
    byte late_source = NOBODY;
#endif

    d_step { n == 0 || phase[n - 1] -> phase[n] = (n == 0 -> leading : idle); rule[n] = (n == 0 -> ALL - 1 : 0) }
    phase[NODES - 1] != 0;
end:
    do
    :: d_step { n == 0 -> assert(IS_KEPT(ALL)); assert(IS_DECISIVE(MEMBERS & ~EACH(IS_EMPTY))) }

#ifdef WITHOUT_KEPT_RULE
    /* With its rule, a restart in place changes nothing. */
    :: d_step { IS_PRIMARY(n) -> printf("node %d restarts in place\n", n); rule[n] = 0 }
#endif

    /* PostgreSQL. A standby receives from whatever runs on its source, which may be another standby by now. */
#ifdef OTHER_WRITE
    :: d_step { IS_PRIMARY(n) && !has_other_write -> printf("node %d writes\n", n); append(); has_other_write = true }
#endif
    :: d_step { IS_PRIMARY(n) && !watched ->
        printf("node %d writes the watched commit\n", n); append(); watched = best; writer = n; confirm() }
    :: d_step { IS_RECEIVING && wal[n] != wal[source[n]] && LEADS_TO(wal[n], wal[source[n]]) ->
        printf("node %d receives an entry from node %d\n", n, source[n]);
        wal[n] = wal[n] | LOWEST(wal[source[n]] & ~wal[n]); confirm() }
    :: d_step { writer == n && COUNT(confirmers & rule[n]) >= COPIES_OF(rule[n]) ->
        printf("node %d acknowledges the commit\n", n); is_acknowledged = true; writer = NOBODY; confirm() }

    /* StandbyList.maintain. It may want any standbys that are listed or follow, which covers _choose and a restart of
     * the executor. A late second step has the effect of an immediate one, or of none. */
    :: atomic { IS_PRIMARY(n) && OWNS_RECORD ->
        select(pick : 0 .. ALL);
        d_step {
            best = pick & ~BIT(n) & (standbys | rule[n] | EACH(IS_FOLLOWING));
            printf("node %d prepares the record for the rule %d\n", n, best);
#ifndef WITHOUT_LOWER_COPIES
            copies = MIN(copies, COPIES_OF(best));
#endif
#ifdef WITHOUT_BOTH_LISTS
            standbys = (copies -> standbys : 0);
#else
            standbys = (copies -> standbys | best : 0);
#endif
            if
            :: pick & BIT(n) -> printf("node %d applies it\n", n); rule[n] = best; goal[n] = wal[n] & watched
            :: else
            fi;
            pick = 0 } }
    :: d_step { IS_PRIMARY(n) && OWNS_RECORD && (standbys != rule[n] || copies != COPIES_OF(rule[n])) &&
                COUNT(rule[n] & EACH(HAS_FLUSHED)) >= COPIES_OF(rule[n]) ->
        printf("node %d records the rule %d\n", n, rule[n]);
        standbys = rule[n]; copies = COPIES_OF(rule[n]) }

    /* Instance._attach. A standby keeps its source for as long as it can. */
    :: atomic { MAY_RESTART(n) && wal[n] ->
        choose_node();
        d_step {
            if
            :: MAY_FOLLOW(pick) && CAN_CONTINUE(pick) ->
                printf("node %d follows node %d\n", n, pick); source[n] = pick; become_standby(n); confirm()
            :: else
            fi;
            pick = 0 } }

    /* Instance.promote. A voter's log does not change while the ballot is open, so all answer as it opens. */
    :: atomic { CAN_VOTE(n) && MEMBERS & BIT(n) && timeline < LAST_TIMELINE ->
        select(pick : 0 .. ALL);
        if
        :: pick & BIT(n) && LEADS_TO(pick, MEMBERS & EACH(CAN_VOTE)) && SUFFICE(pick) ->
            d_step { count_votes() };
            /* Any voter may be leaving, and is then left out of the rule. */
            select(pick : 0 .. ALL); plan[n] = plan[n] & pick
        :: else
        fi;
        pick = 0 }
#ifdef WITHOUT_BALLOT_RECHECK
    /* The loop that collects the votes also takes a standby's steps, which may have answered later ballots. */
    :: d_step { phase[n] == idle && late_source != NOBODY ->
        printf("node %d sees its outdated ballot again, and fetches from node %d\n", n, late_source);
        source[n] = late_source; late_source = NOBODY; confirm() }
#endif
#ifdef WITHOUT_FETCH
    :: d_step { phase[n] == fetching && OWNS_BALLOT ->
#else
    :: d_step { phase[n] == fetching && OWNS_BALLOT && wal[n] >= goal[n] ->
#endif
#ifndef WITHOUT_FETCH_END
        source[n] = NOBODY;
#endif
#ifdef WITHOUT_RECORDED_TIMELINE
        timeline = TIMELINE(goal[n]) + 1;
#else
        timeline++;
#endif
        record_winner() }

    /* Instance.demote and _publish_final. The node may then crash, restart, vote or be elected, like any standby. */
    :: d_step { IS_PRIMARY(n) && MAY_RESTART(n) && wal[n] < FIRST(LAST_TIMELINE) && IS_REMEMBERED(TIMELINE(wal[n])) ->
        printf("node %d stops cleanly, and publishes its final position\n", n);
        final[TIMELINE(wal[n])] = wal[n]; finisher[TIMELINE(wal[n])] = n;
#ifndef WITHOUT_FINAL_DEMOTION
        become_standby(n)
#endif
    }

    /* Instance._take_over. An attempt that fails only detaches. The other standbys keep their source. */
    :: atomic { CAN_VOTE(n) && standbys & BIT(n) && timeline < LAST_TIMELINE && HAS_LEAD && source[n] == primary ->
        select(pick : 1 .. LAST_TIMELINE - 1);
        d_step {
            if
            :: IS_FINAL(pick) && HAS_LOG(pick) ->
                printf("node %d accepts the final position of timeline %d, and skips the ballot\n", n, pick);
#ifndef WITHOUT_TAKEOVER_DETACHING
                source[n] = NOBODY;
#endif
                become_standby(n); won[n] = timeline; phase[n] = succeeding
            :: else
            fi;
            pick = 0 } }
    /* Its rule comes from standings that may be outdated, so it may name any members. */
    :: atomic { phase[n] == succeeding && IS_UNCHANGED(n) ->
        select(pick : 0 .. ALL);
        d_step { plan[n] = pick & MEMBERS & ~BIT(n); timeline = won[n] + 1; record_winner(); pick = 0 } }

    :: d_step { phase[n] == elected ->
        /* PostgreSQL takes a timeline after all that it knows. */
        won[n] = (TIMELINE(wal[n]) < won[n] -> won[n] : TIMELINE(wal[n]) + 1);
        printf("node %d is promoted to timeline %d, with the rule %d\n", n, won[n], plan[n]);
        for (i : 0 .. NODES - 1) { assert(!(wal[i] & FIRST(won[n]))) }
        wal[n] = wal[n] | FIRST(won[n]); source[n] = NOBODY; rule[n] = plan[n]; goal[n] = wal[n] & watched;
        plan[n] = 0; won[n] = 0; phase[n] = leading }
#if defined(WITHOUT_FETCH_END) || defined(WITHOUT_TAKEOVER_DETACHING)
    /* Instance._serve_standbys. With the rule, no primary is ahead of the record. */
    :: d_step { phase[n] == leading && timeline < TIMELINE(wal[n]) ->
        printf("node %d replaces the record, whose timeline is lower than its own\n", n);
        primary = n; standbys = 0; copies = 0; timeline = TIMELINE(wal[n]); candidate = NOBODY }
#endif

    /* A rewind or a copy. An administrator may order one at any time, and a failed one leaves no data. */
    :: d_step { MAY_RESTART(n) && HAS_LEAD && MAY_REPAIR ->
        printf("node %d passes the barrier before a repair\n", n);
        assert(IS_KEPT(ALL & ~BIT(n))); become_standby(n); plan[n] = primary; phase[n] = clearing }
    :: d_step { phase[n] == clearing ->
        printf("node %d discards its data\n", n);
        wal[n] = 0; source[n] = NOBODY; confirmers = confirmers & ~BIT(n); phase[n] = repairing }
    :: d_step { phase[n] == repairing && wal[plan[n]] ->
        printf("node %d has the data of node %d\n", n, plan[n]);
        wal[n] = wal[plan[n]]; source[n] = plan[n]; plan[n] = 0; phase[n] = idle; confirm() }
    od
}
