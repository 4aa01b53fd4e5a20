"""The state transition table of the Totem membership protocol (docs/protocols/totem.md 1.7 to 1.10).

A row that enters the GATHER state includes the reason code that Corosync logs for that transition. The tests check
every row against the implementation, and docs/internals/membership.md shows the table.
"""

from __future__ import annotations

from dataclasses import dataclass

from hashell.stack.membership.totem.ring_state import State


@dataclass(frozen=True, slots=True)
class Transition:
    """One row of Totem's state table: a state, an event, the next state and the action taken.

    `reason` is the code that Corosync logs on entering the GATHER state, or -1.
    """

    state: State
    event: str
    next: State
    reason: int
    what: str


_O, _G, _C, _R = State.OPERATIONAL, State.GATHER, State.COMMIT, State.RECOVERY

TRANSITIONS: tuple[Transition, ...] = (
    Transition(_O, "token lost", _G, 2, "multicast a join"),
    Transition(_O, "failed to receive", _G, 6, "mark this node failed, form a ring alone"),
    Transition(_O, "token goes round and nothing goes on", _G, 2, "re-form the ring"),
    Transition(_O, "message of a foreign ring", _G, 7, "add its sender to the candidates"),
    Transition(_O, "merge detect of a foreign ring", _G, 9, "add its sender to the candidates"),
    Transition(_O, "join with news", _G, 11, "merge its node lists"),
    Transition(_O, "join without news", _G, 12, "reply with a join"),
    Transition(_O, "commit token", _O, -1, "dropped"),
    Transition(_G, "consensus timeout", _G, 0, "exclude unresponsive nodes"),
    Transition(_G, "token lost", _G, 3, "exclude unresponsive nodes"),
    Transition(_G, "message of a new node", _G, 8, "add its sender to the candidates"),
    Transition(_G, "merge detect of a new node", _G, 10, "add its sender to the candidates"),
    Transition(_G, "join with news", _G, 11, "merge its node lists"),
    Transition(_G, "all agree, we are the lowest", _C, -1, "send the commit token round"),
    Transition(_G, "commit token of the agreed nodes", _C, -1, "fill in our entry, pass it on"),
    Transition(_C, "token lost", _G, 4, "multicast a join"),
    Transition(_C, "join of a member", _G, 13, "merge its node lists"),
    Transition(_C, "commit token, second time round", _R, -1, "resend missing messages of the old ring"),
    Transition(_R, "token lost", _G, 5, "restore the old ring's state"),
    Transition(_R, "token goes round and nothing goes on", _G, 5, "restore the old ring's state"),
    Transition(_R, "join of a member", _G, 14, "restore the old ring's state"),
    Transition(_R, "token, nothing left to recover", _O, -1, "deliver old messages, install the new ring"),
)
