"""The precedence and rules of name/value sets (docs/protocols/scheduler-model.md 5)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from hashell.model.query.attributes import Setting, Settings
from hashell.model.values.scores import score

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.query.agent import Agent
    from hashell.model.query.references import References
    from hashell.model.values.dates import DateTime

_FIRST_OPTION_SET = "cib-bootstrap-options"


class SetReader:
    """Reads attribute sets of one kind, such as `meta_attributes`, applying their scores and rules.

    Rules are evaluated against the given time, agent, operation and node attributes.
    """

    def __init__(
        self,
        references: References,
        tag: str,
        now: DateTime | None,
        *,
        agent: Agent | None = None,
        operation: tuple[str, int] | None = None,
        node: Mapping[str, str] | None = None,
    ) -> None:
        self._references, self._tag, self._now = references, tag, now
        self._agent, self._operation, self._node = agent, operation, node
        self.has_removed = False  #: whether a `#default` value was applied

    def read(self, owners: Iterable[_Element], settings: Settings) -> Settings:
        """Add the name/value pairs of the given CIB elements to the `settings` dictionary, and return it.

        Values that are already in the dictionary take precedence. Among the elements' attribute sets, a set with a
        higher score takes precedence. If the scores are equal, the later set wins.
        """
        sets = [(block, owner) for owner in owners for block in self._references.children(owner, self._tag)]
        if len(sets) > 1:
            sets.reverse()
            sets.sort(key=lambda each: (each[0].get("id") != _FIRST_OPTION_SET, -score(each[0].get("score"))))
        for block, owner in sets:
            rule = next(block.iterchildren("rule"), None)
            applies = True if rule is None else self._evaluate(rule)
            if applies is not False:
                self._add_pairs(block, owner, settings, conditional=applies is None)
        return settings

    def _add_pairs(self, block: _Element, owner: _Element, settings: Settings, *, conditional: bool) -> None:
        for element in block.iter("nvpair"):
            pair = self._references.resolve(element)
            if pair is None:
                continue
            name, value = element.get("name") or pair.get("name"), pair.get("value")
            if not name or value is None:
                continue
            if value.lower() != "#default":
                settings.setdefault(name, []).append(Setting(value, pair, owner, conditional))
            elif not conditional:
                settings.pop(name, None)
                self.has_removed = True

    def _evaluate(self, element: _Element) -> bool | None:
        """Return whether a rule is satisfied, or None if that depends on an unknown time or node."""
        # Most configurations have no rules, and these imports would slow down every command.
        from hashell.model.values.dates import from_epoch
        from hashell.model.values.rules import Context, evaluate

        rule = self._references.resolve(element)
        if rule is None:
            return False
        if self._now is None and self._depends_on_time_or_node(rule, ()):
            return None
        now = self._now or from_epoch(0)
        return evaluate(rule, Context(now, node_attrs=self._node, agent=self._agent, operation=self._operation))

    def _depends_on_time_or_node(self, rule: _Element, outer: tuple[_Element, ...]) -> bool:
        if rule.find("date_expression") is not None or (self._node is None and rule.find("expression") is not None):
            return True
        nested = (each for each in self._references.children(rule, "rule") if each not in outer)
        return any(self._depends_on_time_or_node(each, (*outer, rule)) for each in nested)
