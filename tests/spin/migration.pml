/* Live migration (hashell.model.operation.possibly_active, hashell.stack.crmd.transition.unreported_operations).
 *
 * Property: the guest never runs on both nodes.
 *
 * The DC is elsewhere and keeps nothing outside the CIB. Nodes are lost, return, are fenced and restart their controllers
 * at any time. The hypervisor has its own network. docs/internals/models.md explains the WITHOUT_ switches.
 */

#define PEER (1 - n)

mtype = { stopped, started, erased };

bool is_running[2];
bool is_migrating[2];   /* migrate_to runs on this node; its other operations wait for that */
bool is_lost[2];
mtype history[2] = stopped;
bool has_record[2];     /* the CIB names this node as the target of a migration */

#define IS_READY(m) (!is_lost[m] && !is_migrating[m])
#define IS_EMPTY(m) (history[m] == stopped && !has_record[m])

#ifdef WITHOUT_HELD_ORDERING
#define MAY_START (IS_EMPTY(PEER) || (is_lost[PEER] && history[PEER] == stopped))
#else
#define MAY_START IS_EMPTY(PEER)
#endif

#ifdef WITHOUT_SOURCE_WAIT
#define MAY_REPORT true
#else
#define MAY_REPORT (!has_record[n] || IS_READY(PEER))
#endif

proctype node(bit n) {
    do
    :: d_step { IS_READY(n) && IS_EMPTY(n) && MAY_START ->
        printf("start on %d\n", n);
        is_running[n] = true; history[n] = started;
        assert(!is_running[PEER]) }
    :: d_step { IS_READY(n) && history[n] == started && !has_record[n] && !is_lost[PEER] && IS_EMPTY(PEER) ->
        printf("migrate_to on %d\n", n);
#ifndef WITHOUT_TARGET_RECORD
        has_record[PEER] = true;
#endif
        is_migrating[n] = true }
    :: d_step { is_migrating[n] && is_running[n] ->
        printf("%d hands the guest over\n", n);
        is_running[n] = false; is_running[PEER] = true }
    :: d_step { is_migrating[n] -> printf("migrate_to ends on %d\n", n); is_migrating[n] = false }
    :: d_step { IS_READY(n) && MAY_REPORT ->
        printf("probe or migrate_from on %d\n", n);
        history[n] = (is_running[n] -> started : stopped); has_record[n] = false }
    :: d_step { IS_READY(n) ->
        printf("stop on %d\n", n);
        is_running[n] = false; history[n] = stopped; has_record[n] = !MAY_REPORT }
    :: d_step { !is_lost[n] -> printf("%d is lost\n", n); is_lost[n] = true }
    :: d_step { is_lost[n] ->
        printf("%d returns and joins\n", n);
#ifdef WITHOUT_RECORD_AFTER_JOIN
        has_record[n] = false;
#endif
        is_lost[n] = false }
    :: d_step { history[n] == started ->
        printf("the controller of %d restarts\n", n);
#ifdef WITHOUT_ERASURE_MARK
        history[n] = stopped
#else
        history[n] = erased
#endif
        }
    :: d_step { is_lost[n] ->
        printf("%d is fenced, which ends a migration in either direction\n", n);
        is_running[n] = false; is_migrating[n] = false; is_migrating[PEER] = false;
        history[n] = stopped; has_record[n] = false; is_lost[n] = false }
    od
}

init { atomic { run node(0); run node(1) } }
