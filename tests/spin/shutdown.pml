/* A shutdown and the next DC (hashell.stack.crmd.membership.departures; rule R8).
 *
 * Properties: the successor starts the service without fencing only if the leaving node does not run it. It does not
 * fence a node whose completed shutdown it could have known.
 *
 * The leaving node runs hashell or Pacemaker. Its successor may start at any time, and has the CIB only once it has
 * joined. docs/internals/models.md explains the WITHOUT_ switches.
 */

mtype = { alive, exited, cut_off };
mtype = { absent, member, down };         /* absent: the CIB has no value */
mtype = { missing, partial, complete };

/* The leaving node. */
mtype controller = alive;
bool is_pacemaker, is_running, is_leaving, has_completed;

/* The successor's controller. */
bool is_up;
bool has_seen_controller, has_seen_request, has_seen_exit;

/* The leaving node's entry in the successor's CIB. */
mtype expected = absent, history = missing;
bool shows_active, has_attribute, has_membership;

#ifdef WITHOUT_COMPLETE_HISTORY
#define IS_COMPLETE true
#else
#define IS_COMPLETE (history == complete)
#endif

#ifdef WITHOUT_OBSERVED_EXIT
#define HAS_EXITED_ON_REQUEST has_seen_request
#else
#define HAS_EXITED_ON_REQUEST (has_seen_request && has_seen_exit)
#endif

#ifdef WITHOUT_RECORD_CHECK
#define IS_RECORDED (expected == down)
#else
#define IS_RECORDED (expected == down && (has_seen_exit || history == complete))
#endif

#if defined(WITHOUT_COMPLETED_SHUTDOWN)
#define IS_PROVEN_DOWN (IS_RECORDED || has_seen_request)
#elif defined(WITHOUT_HISTORY_EVIDENCE)
#define IS_PROVEN_DOWN IS_RECORDED
#else
#define IS_PROVEN_DOWN (IS_RECORDED || (HAS_EXITED_ON_REQUEST && IS_COMPLETE))
#endif

#ifdef WITHOUT_ATTRIBUTE_REMOVAL
#define LOOKS_STOPPED (expected == down || has_attribute)
#elif defined(WITHOUT_UNSEEN_MEMBER)
#define LOOKS_STOPPED (expected == down || (expected == absent && has_membership))
#else
#define LOOKS_STOPPED (expected == down)
#endif

#define IS_CONNECTED (controller == alive)
#define IS_UNREPORTED (history == complete && is_running && !shows_active)
/* A Pacemaker node writes nothing at its exit, so only a successor that has joined and seen its request can know. */
#define COULD_KNOW (has_completed && has_seen_exit && (!is_pacemaker || (history == complete && has_seen_request)))

inline report() {
    if
    :: is_up -> shows_active = is_running; history = (history == complete -> complete : partial)
    :: else
    fi
}

inline exit_controller() { controller = exited; has_seen_exit = has_seen_controller }

active proctype cluster() {
    if
    :: is_pacemaker = true
    :: skip
    fi;
    do
    /* The leaving node. The CIB learns of a start late, unless the node is cut off first. */
    :: d_step { IS_CONNECTED && !is_leaving && !is_running -> is_running = true; printf("the service starts\n") }
    :: d_step { IS_CONNECTED && IS_UNREPORTED -> report(); printf("the start is reported\n") }
    :: d_step { IS_CONNECTED && is_running -> is_running = false; report(); printf("the service stops\n") }
    :: d_step {
        IS_CONNECTED ->
        is_leaving = true; has_seen_request = has_seen_controller; has_attribute = is_up;
        printf("the node requests its shutdown\n")
    }
    :: d_step {
        IS_CONNECTED && is_pacemaker && is_leaving && has_seen_controller && !IS_UNREPORTED ->
        expected = down;
        printf("Pacemaker records the request\n")
    }
    :: d_step {
        IS_CONNECTED && is_leaving && !is_running ->
#ifndef WITHOUT_OWN_RECORD
        expected = (is_up && !is_pacemaker -> down : expected);
#endif
        has_completed = true; exit_controller();
        printf("the node completes its shutdown\n")
    }

    /* Faults. The CIB manager outlives a crashed controller, and delivers its updates. The model excludes a crash
     * after Pacemaker has recorded the request in a CIB without the history, which looks like a DC's clean exit. */
    :: d_step {
        IS_CONNECTED && !IS_UNREPORTED && (expected != down || history == complete) ->
        exit_controller();
        printf("the controller crashes\n")
    }
    :: d_step { IS_CONNECTED -> controller = cut_off; printf("the node is cut off\n") }

    /* The successor */
    :: d_step {
        !is_up ->
        is_up = true; has_seen_controller = IS_CONNECTED; has_membership = controller != cut_off;
        printf("the successor starts\n")
    }
    :: d_step {
        is_up && IS_CONNECTED ->
        history = complete; shows_active = is_running; expected = member;
        printf("the successor joins\n")
    }
    :: is_up && !IS_CONNECTED -> break
    od;

    atomic {
        if
        :: has_seen_controller -> expected = (IS_PROVEN_DOWN && !shows_active -> down : member)
        :: else
        fi;
        if
        :: LOOKS_STOPPED && !shows_active -> printf("the new DC starts the service\n"); assert(!is_running)
        :: else -> printf("the new DC fences the node\n"); assert(!COULD_KNOW)
        fi
    }
}
