"""A move that leaves nothing behind: a constraint brings a resource to its node, and goes when it is not needed there.

Whether it is needed can only be told from the cluster's state and from its next plan. The shell and the monitor take
the same steps, and each waits between them in its own way.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.diagnostics import Note, Warned, failed
from hashell.client.fencereach import bared_by_edit
from hashell.grammar.cib import Cib
from hashell.grammar.edit import placement
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.threeway import same
from hashell.status.board.build import read_board
from hashell.status.simulation.plans import plan_of

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster

Element = etree._Element
#: How long a move may take.
SECONDS = 300.0


class Move:
    """One resource on its way, in a running cluster: `begin`, wait until the cluster is idle, `end`.

    edit: makes the constraints. node: where the resource is to run; "" for anywhere but on the nodes of `away_from`.
    Every step may raise HashellError, and `take_back` has to follow then. Whoever cannot wait any longer calls `leave`.
    """

    def __init__(
        self, cluster: Cluster, name: str, edit: Callable[[Cib], object], node: str = "", away_from: Sequence[str] = ()
    ) -> None:
        self._cluster, self._name, self._edit = cluster, name, edit
        self._node, self._away_from = node, list(away_from)
        self._origin: Cib | None = None
        self._begun = False
        self._is_led = False  #: whether it had a primary: then that is what has to arrive
        self.holds = False  #: whether `end` left a constraint, as the resource would move again without it

    @property
    def goal(self) -> str:
        return f"to {self._node}" if self._node else f"away from {' '.join(self._away_from)}"

    @property
    def _before(self) -> dict[str, Element]:
        """The constraints of earlier moves and bans."""
        return _constraints(self._origin) if self._origin is not None else {}

    async def begin(self) -> None:
        self._origin = Cib(await self._cluster.cib())
        self._is_led = bool((await read_board(self._cluster)).primaries(self._name))
        self._begun = True
        await self._cluster.change(self._edit)

    async def take_back(self) -> None:
        """Have the constraints of before, also after a `begin` that was broken off. What `holds` stays."""
        if self._begun and not self.holds and self._put_back(Cib(await self._cluster.newest())):
            await self._cluster.change(self._put_back)

    async def leave(self) -> list[Diagnostic]:
        """Leave the rest to the cluster, without waiting for it; what to tell the user.

        Without its constraint, a resource that was stopped for the move would start where it was, after an outage for
        nothing.
        """
        try:
            if not self._begun or not self._made(Cib(await self._cluster.newest())):
                return []
            return await self.end(settled=False)
        except HashellError as error:
            return [Warned(message=each.text(), hint=each.remedy()) for each in error.diagnostics]

    def _put_back(self, cib: Cib) -> bool:
        """Whether anything had to be changed."""
        made = self._made(cib)
        placement.remove_constraints(cib, made)
        missing = self._before.keys() - _constraints(cib).keys()
        cib.section("constraints").extend(deepcopy(e) for name, e in self._before.items() if name in missing)
        return bool(made or missing)

    async def end(self, settled: bool) -> list[Diagnostic]:
        """Remove the constraints, unless the resource would move again without them; what to tell the user.

        settled: whether the cluster became idle. Raises HashellError when the resource is not in its place.
        """
        board = await read_board(self._cluster)
        nodes = board.primaries(self._name) if self._is_led else list(board.places(self._name))
        if not self._is_there(nodes) and not settled:
            self.holds = True
            made = self._made(Cib(await self._cluster.cib()))
            raise failed(
                f"{self._name} is still on its way {self.goal}, so {_named(made)}",
                f"`resource clear {self._name}` once it is there",
                reason="timed-out",
            )
        if not self._is_there(nodes):
            place = f"{'promoted on' if self._is_led else 'on'} {' '.join(nodes) or 'no node'}"
            goal = "there" if self._node else "elsewhere"
            raise failed(
                f"{self._name} did not move {goal}: it is {place}; the constraint is removed",
                f"`why {self._name}{' ' + self._node if self._node else ''}` tells the reason",
                reason="resource-not-moved",
            )
        arrived = Note(message=f"{self._name} {'is promoted' if self._is_led else 'runs'} on {' '.join(nodes)}")
        cib = Cib(await self._cluster.cib())
        made, without = self._made(cib), Cib(deepcopy(cib.root))
        placement.remove_constraints(without, made)
        if plan_of(without.root) != plan_of(cib.root):
            stays = Warned(
                message=f"without its constraint {self._name} would move again, so {_named(made)}",
                hint=f"resource clear {self._name}; rsc_defaults resource-stickiness=100 keeps things in place",
            )
            self.holds = True
            return [arrived, stays, *bared_by_edit(without if self._origin is None else self._origin, cib)]
        await self._cluster.change(lambda cib: placement.remove_constraints(cib, made))
        return [arrived, Note(message=_done(made))]

    def _is_there(self, nodes: list[str]) -> bool:
        return self._node in nodes if self._node else bool(nodes) and not set(self._away_from) & set(nodes)

    def _made(self, cib: Cib) -> list[str]:
        """The constraints that are new or other than before."""
        before = self._before
        return [name for name, now in _constraints(cib).items() if name not in before or not same(now, before[name])]


def _named(made: Sequence[str]) -> str:
    return f"{made[0]} stays" if len(made) == 1 else f"{' and '.join(made)} stay"


def _done(made: Sequence[str]) -> str:
    if len(made) == 1:
        return f"the constraint {made[0]} has done its work and is removed"
    return f"the constraints {' and '.join(made)} have done their work and are removed"


def _constraints(cib: Cib) -> dict[str, Element]:
    """What moves and bans have made, by id."""
    found = {e.get("id", ""): e for e in cib.root.iterfind("configuration/constraints/rsc_location")}
    return {name: element for name, element in found.items() if name.startswith(("cli-prefer-", "cli-ban-"))}
