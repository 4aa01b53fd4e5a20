/* The records that carry a ticket through restarts and merges (hashell.stack.cib.tickets).
 *
 * Properties: once a revocation is acknowledged, no quorate partition has the ticket. Before any revocation, a
 * partition has the ticket if one of its members has held it and has not rebooted since.
 *
 * The model follows one ticket and one revocation. A generation is 2 * term + the updates within that term + 1.
 * docs/internals/models.md explains the abstractions and the WITHOUT_ switches.
 */

#define NODES 3
#define ALL 7
#define MAX_TERM 2
#define LEAD 2
#define self _pid

mtype = { unsent, held, acknowledged };
mtype revocation = unsent;

byte grant[NODES] = 1;  /* the generation of the grant in the run directory, or 0 */
byte floor[NODES], stored_floor[NODES];  /* the generation of the latest revocation */
byte term[NODES], stored_term[NODES];
byte horizon[NODES];    /* the node may have missed a revocation before this term */
bool has_held[NODES] = true;
bool has_forgotten;     /* a node has run without records, so the ticket may be lost */
byte members = ALL;     /* bit set: the quorate partition, if there is one; any other node is isolated */
byte base_term;

#define IS_MEMBER(n) ((members >> n) & 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define EVERY_MEMBER(test) ((!IS_MEMBER(0) || test(0)) && (!IS_MEMBER(1) || test(1)) && (!IS_MEMBER(2) || test(2)))
#define FOR_MEMBERS(action) if :: IS_MEMBER(0) -> action(0) :: else fi; if :: IS_MEMBER(1) -> action(1) :: else fi; \
                            if :: IS_MEMBER(2) -> action(2) :: else fi
#define FIRST (IS_MEMBER(0) -> 0 : 1)
#define HAS_STORED_TERM(n) (stored_term[n] == term[n] && term[n] == term[FIRST])
#define HAS_STORED(n) (HAS_STORED_TERM(n) && stored_floor[n] == floor[n])
#define IS_REVOKED(n) (grant[n] == 0 && floor[n] > 0)
#define LACKS_TICKET(n) (grant[n] == 0)
#define KEEPS_TICKET(n) (grant[n] > 0 || !has_held[n])

#ifdef WITHOUT_FLOOR_ON_DISK
#define LOADED_FLOOR 0
#else
#define LOADED_FLOOR stored_floor[self]
#endif

#ifdef WITHOUT_STORED_FLOOR
#define CONFIRMS(n) (IS_REVOKED(n) && HAS_STORED_TERM(n))
#else
#define CONFIRMS(n) (IS_REVOKED(n) && HAS_STORED(n))
#endif

#ifdef WITHOUT_RESTAMP
#define IS_STAMPED(n) true
#else
#define IS_STAMPED(n) (floor[n] > 2 * term[n])
#endif

hidden byte best_grant, best_floor, best_term, best_horizon;

inline collect_horizon(n) { best_horizon = MAX(best_horizon, horizon[n]) }

inline collect(n) {
    best_floor = MAX(best_floor, floor[n]);
    best_term = MAX(best_term, term[n]);
#ifdef WITHOUT_HORIZON
    best_grant = MAX(best_grant, grant[n])
#else
    best_grant = (term[n] < best_horizon -> best_grant : MAX(best_grant, grant[n]))
#endif
}

inline adopt(n) {
#if defined(WITHOUT_GRANT_OVER_ABSENCE)
    grant[n] = (term[n] == best_term && grant[n] > best_floor -> grant[n] : 0);
#else
    grant[n] = (best_grant > best_floor -> best_grant : 0);
#endif
    floor[n] = best_floor;
    term[n] = best_term;
    horizon[n] = best_horizon;
    has_held[n] = has_held[n] || grant[n] > 0
}

/* The members exchange their records, and take the newest CIB. */
inline install_membership(nodes) {
    members = nodes;
    best_grant = 0; best_floor = 0; best_term = 0; best_horizon = 0;
    FOR_MEMBERS(collect_horizon);
    FOR_MEMBERS(collect);
    FOR_MEMBERS(adopt);
    base_term = best_term;
    assert(revocation != acknowledged || EVERY_MEMBER(LACKS_TICKET));
    assert(revocation != unsent || has_forgotten || EVERY_MEMBER(KEEPS_TICKET))
}

inline advance(n) { term[n]++ }
inline revoke(n) { floor[n] = MAX(MAX(floor[n], grant[n] + 1), 2 * term[n] + 1); grant[n] = 0 }
inline restamp(n) { floor[n] = (grant[n] == 0 -> MAX(floor[n], 2 * term[n] + 1) : floor[n]) }

inline restart() {
    term[self] = stored_term[self];
    grant[self] = 0;
    has_held[self] = false;
    members = (IS_MEMBER(self) -> 0 : members);
    base_term = (members -> base_term : 0)
}

active [NODES] proctype cib_manager() {
    do
    :: d_step { stored_floor[self] = floor[self]; stored_term[self] = term[self]; printf("node %d stores\n", self) }
    /* A node that is cut off may renew the ticket before it notices that. */
    :: d_step { grant[self] > 0 -> grant[self] = MAX(grant[self], 2 * term[self] + 2); printf("node %d renews\n", self) }
#ifdef WITHOUT_QUORUM_FOR_GRANTS
    :: d_step { !IS_MEMBER(self) -> grant[self] = MAX(floor[self], 2 * term[self]) + 1; printf("node %d grants\n", self) }
#endif
    :: d_step { floor[self] = LOADED_FLOOR; printf("node %d reboots\n", self); restart() }
    /* Only a revocation that has raised the term is safe from a node that has no records. */
    :: d_step {
        self == 0 && !has_forgotten && stored_term[0] >= LEAD && revocation == acknowledged ->
        floor[0] = 0; stored_floor[0] = 0; horizon[0] = stored_term[0]; has_forgotten = true;
        printf("node 0 returns from another release\n");
        restart()
    }
    :: d_step { printf("membership without node %d\n", self); install_membership(ALL - (1 << self)) }
    /* An increment reaches only this node before it is cut off. */
    :: d_step {
        members == ALL && term[self] < MAX_TERM && EVERY_MEMBER(HAS_STORED_TERM) ->
        term[self]++;
        printf("node %d advances alone\n", self);
        install_membership(ALL - (1 << self))
    }
    od
}

active proctype network() {
    do
    :: d_step { printf("membership of all nodes\n"); install_membership(ALL) }
    :: d_step {
        members && term[FIRST] < MAX_TERM && EVERY_MEMBER(HAS_STORED_TERM) -> FOR_MEMBERS(advance); printf("next term\n")
    }
    od
}

active proctype client() {
    d_step { members -> revocation = held; FOR_MEMBERS(revoke); printf("revoked\n") };
    do
#ifndef WITHOUT_RESTAMP
    :: d_step { FOR_MEMBERS(restamp); printf("receipts requested\n") }
#endif
    :: d_step {
        members == ALL && EVERY_MEMBER(IS_REVOKED) ->
        revocation = acknowledged; printf("acknowledged by all nodes\n")
    }; break
    :: d_step {
        members && term[FIRST] >= base_term + LEAD && EVERY_MEMBER(IS_STAMPED) && EVERY_MEMBER(CONFIRMS) ->
        revocation = acknowledged; printf("acknowledged by a majority\n")
    }; break
    od
}
