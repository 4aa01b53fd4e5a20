"""The question for the policy engine after a loss, with what is known of leases put into its own words."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.coverage.goingdown import build_on_none
from hashell.model.coverage.nodes import any_failure_fences, doubtful_nodes, is_member
from hashell.model.coverage.overrides import Overrides
from hashell.model.coverage.resting import count_resting
from hashell.model.coverage.rule import coverage_of
from hashell.model.coverage.takeover import begun, call_done, movable
from hashell.model.query import CibQuery
from hashell.model.query.fencing import is_fencing_enabled
from hashell.model.values import is_true

if TYPE_CHECKING:
    from lxml.etree import _Element

#: These change with the configuration, also when two halves of a cluster had one of their own each.
_STAMP = ("admin_epoch", "epoch", "cib-last-written", "update-origin", "update-client", "update-user")


class Questions:
    """Prepares questions in place. What the newest configuration says is kept: that takes long in a large one."""

    def __init__(self) -> None:
        self._stamp: tuple[str | None, ...] = ()
        self.covered: frozenset[str] = frozenset()  #: what may start on the lease alone
        self._eased: frozenset[str] = frozenset()
        self._movable: frozenset[str] = frozenset()
        self._strict = False  #: any failure may have a node fenced

    def prepare(self, cib: _Element, silent: Collection[int], returning: Collection[int] = ()) -> list[tuple[str, str]]:
        """Make of a CIB the question that a DC puts which knows these lost nodes (ids) to be silent.

        Returns the node id and the resource of each history that was changed for that, see `taken_over`.
        """
        self.ease(cib, silent)
        found = self.taken_over(cib, returning)
        named = [(next(each.iterancestors("node_state")).get("id", ""), each.get("id", "")) for each in found]
        for history in found:
            # Without any history the engine would not know what it did there, and its next start wait for the fencing.
            call_done(history, "stop")
        build_on_none(cib)
        count_resting(cib)
        return named

    def ease(self, cib: _Element, silent: Collection[int]) -> bool:
        """Let what is covered start at once when these nodes (ids) are silent; False when everything stays as it is.

        One node that may be unclean and is not silent keeps everything as it is: what runs there is not known.
        """
        if not silent or not is_true(cib.get("have-quorum")):
            return False
        self.learn(cib)
        doubtful = doubtful_nodes(cib, strict=self._strict)
        if not self.covered or not doubtful or not doubtful <= {str(node) for node in silent}:
            return False
        for element in _named(cib, self._eased):
            # Not by reference: the policy engine, as the original, finds none from within a clone.
            word = f"{element.get('id')}-lease"
            block = etree.SubElement(element, "meta_attributes", id=word)
            etree.SubElement(block, "nvpair", id=f"{word}-requires", name="requires", value="quorum")
        return True

    def taken_over(self, cib: _Element, returning: Collection[int] = ()) -> list[_Element]:
        """The histories on lost nodes of services that run or start elsewhere by now.

        With them, the policy engine would take a service for running twice. Whoever became DC after the loss may not
        know who is silent, and the user may have ended the use of leases: then it would restart the healthy service
        once the node is fenced, or stop it and wait for that. And what runs twice is sticky nowhere. If these say
        that it was stopped, it leaves the service alone, and starts nothing for that reason.

        returning: ids of nodes that were lost and are in the ring again, with no controller to tell what they run.
        One whose controller alone has died is none of them: what it runs, it runs indeed.
        """
        states, back = cib.findall("status/node_state"), set(map(str, returning))
        if all(map(is_member, states)) and not back:
            return []
        self.learn(cib)
        doubtful = doubtful_nodes(cib, strict=self._strict)
        # Whether a node with Pacemaker Remote is lost only the policy engine knows.
        own = [state for state in states if not is_true(state.get("remote_node"))]
        away = (state for state in own if state.get("id") in back or not is_member(state))
        lost = [state for state in away if state.get("id") in doubtful]
        gone = [each for state in lost for each in begun(state)]
        sound = [state for state in states if gone and state.get("id") not in doubtful]
        here = {each.get("id") for state in sound for each in begun(state)} & self._movable
        return [each for each in gone if each.get("id") in here]

    def learn(self, cib: _Element) -> None:
        """Read its configuration, if it is another than before, so that no question has to wait for that."""
        stamp = tuple(cib.get(name) for name in _STAMP)
        if stamp == self._stamp:
            return
        coverage = coverage_of(cib)
        self.covered = frozenset(coverage.covered)
        # An address waits for all instances of its web server, also for one that starts on a node that came just now.
        self._eased = frozenset(_undecided(cib, self.covered | coverage.beneath))
        # Without fencing the policy engine counts nothing that a lost node ran, and needs no help.
        self._movable = frozenset(movable(cib) if is_fencing_enabled(CibQuery(cib)) else ())
        self._strict = any_failure_fences(cib)
        self._stamp = stamp if None not in stamp[:2] else ()


def _undecided(cib: _Element, ids: Collection[str]) -> Iterator[str]:
    """Of these resources those whose `requires` is left to the cluster; groups and clones instead of all in them."""
    configuration = cib.find("configuration")
    if configuration is None or not ids:
        return
    overrides = Overrides(configuration)
    for top in configuration.iterfind("resources/*"):
        members = [top] if top.tag == "primitive" else top.findall(".//primitive")
        free = [each.get("id", "") for each in members if each.get("id") in ids and not overrides.requires(each)]
        yield from [top.get("id", "")] if free and len(free) == len(members) else free


def _named(cib: _Element, ids: Collection[str]) -> Iterable[_Element]:
    """The resources with these ids, at the top or in groups and clones."""
    for top in cib.iterfind("configuration/resources/*"):
        if top.get("id") in ids:
            yield top
        elif top.tag in ("group", "clone", "master"):
            yield from [each for each in top.iter("primitive") if each.get("id") in ids]
