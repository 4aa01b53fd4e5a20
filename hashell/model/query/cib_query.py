"""Effective agents, attributes, operations and cluster options (docs/protocols/scheduler-model.md 4, 5, 8 and 9)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING

from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES, ignores_newer_names
from hashell.model.query.agent import Agent, read_agent
from hashell.model.query.attributes import Attributes, Setting, Settings
from hashell.model.query.operations import inherited_operations
from hashell.model.query.references import References
from hashell.model.values.durations import interval_ms
from hashell.model.values.scalars import is_true
from hashell.model.values.scores import score

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.model.values.dates import DateTime

_FIRST_OPTION_SET = "cib-bootstrap-options"
_PARENTS = ("group", "clone", "master", "bundle")
#: XML attributes that identify an element. The scheduler reads any other as a meta attribute.
_IDENTITY = frozenset({"id", "class", "provider", "type", "template", "description"})


class _SetReader:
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


class CibQuery:
    """A read-only view of a CIB that resolves templates, references, inheritance and defaults.

    It accepts any element of a CIB, or a section that was fetched on its own. A query is cheap to create and stays
    valid when the CIB is edited. Reuse one in loops, because it indexes the targets of references on first use.

    If the time `now` is given, rules are evaluated as the scheduler does. Otherwise, date rules and rules about an
    unspecified node stay undecided, and the values that they guard are reported as conditional.
    """

    def __init__(self, element: _Element, now: DateTime | None = None) -> None:
        self.root = [element, *element.iterancestors("resources", "configuration", "cib")][-1]
        self._now = now
        self._references = References(self.root)

    # -- references ----------------------------------------------------------------------------------------

    def resolve(self, element: _Element) -> _Element | None:
        """Return the target of the element's `id-ref`, the element if it has none, or None if the target is missing."""
        return self._references.resolve(element)

    def children(self, parent: _Element, tag: str) -> list[_Element]:
        """Return the child elements of `parent` that have this tag, replacing each `id-ref` with its target."""
        return list(self._references.children(parent, tag))

    def rules(self, owner: _Element) -> list[_Element]:
        """Return all rules nested in a CIB element, following `id-ref` references and omitting duplicates."""
        found: dict[_Element, None] = {}
        pending = list(owner.iter("rule"))
        for element in pending:
            rule = self.resolve(element)
            if rule is not None and rule not in found:
                found[rule] = None
                pending.extend(rule.iterchildren("rule"))
        return list(found)

    def resource_sets(self, constraint: _Element) -> list[_Element]:
        """Return a constraint's resource sets, with `id-ref` resolved."""
        return list(self._references.children(constraint, "resource_set"))

    def set_members(self, constraint: _Element) -> list[str]:
        """Return the ids in all resource sets of a constraint."""
        sets = self.resource_sets(constraint)
        return [ref.get("id", "") for each in sets for ref in each.iterchildren("resource_ref")]

    def template(self, resource: _Element) -> _Element | None:
        """Return the resource's template, or None if it uses none or the template is missing."""
        id = resource.get("template")
        return self._references.find("template", id) if id else None

    # -- resources -----------------------------------------------------------------------------------------

    def primitives(self) -> Iterator[_Element]:
        """Yield all primitives in document order, including those in groups, clones and bundles."""
        for section in self._sections("resources"):
            yield from section.iter("primitive")

    def agent(self, resource: _Element) -> Agent:
        """Return the agent of a primitive or template; all its parts are empty for other resources."""
        template = self.template(resource)
        return read_agent(resource if template is None else template)

    def is_fence_device(self, element: _Element) -> bool:
        """Return whether the element is a primitive with a fence agent."""
        return element.tag == "primitive" and self.agent(element).is_fencing

    def attributes(self, owner: _Element, tag: str) -> Attributes:
        """Return one kind of attributes, such as meta attributes, set on an element or its template.

        Values from parent resources and defaults are excluded.
        """
        agent = self.agent(owner) if tag == "meta_attributes" else None
        return Attributes(_SetReader(self._references, tag, self._now, agent=agent).read(self._definitions(owner), {}))

    def node_attributes(self, name: str) -> dict[str, str]:
        """Return a node's permanent attributes and its `#uname`, with which rules are evaluated for that node."""
        entries = (each for each in self.root.iterfind("configuration/nodes/node") if each.get("uname") == name)
        pairs = (pair for each in entries for pair in self.attributes(each, "instance_attributes").items())
        return {"#uname": name, **dict(pairs)}

    def own_names(self, owner: _Element, tag: str) -> list[str]:
        """Return the names of the attributes set on an element itself, even those that are not in effect.

        `tag` is the kind of attribute set, such as `meta_attributes`. `id-ref` references are followed.
        """
        pairs = (pair for block in self.children(owner, tag) for pair in block.iterchildren("nvpair"))
        named = (pair if pair.get("name") else self.resolve(pair) for pair in pairs)
        return [pair.get("name", "") for pair in named if pair is not None]

    def parameters(self, resource: _Element, node: Mapping[str, str] | None = None) -> Attributes:
        """Return a resource's instance attributes: its own and its template's, then its parents'.

        `node` holds the attributes of the node for which rules are evaluated.
        """
        reader = _SetReader(self._references, "instance_attributes", self._now, node=node)
        settings = reader.read(self._definitions(resource), {})
        for parent in _find_parents(resource):
            reader.read([parent], settings)
        return Attributes(settings)

    def meta(self, resource: _Element) -> Attributes:
        """Return a resource's meta attributes: its own and its template's, then its parents', then `rsc_defaults`."""
        return Attributes(self._read_meta(resource))

    def _read_meta(self, resource: _Element) -> Settings:
        definitions = self._definitions(resource)
        reader = _SetReader(self._references, "meta_attributes", self._now, agent=read_agent(definitions[0]))
        settings = reader.read(definitions, _read_xml_attributes(definitions[0]))
        parents = _find_parents(resource)
        inherited: Settings = {}
        for parent in parents:
            _inherit(reader.read([parent], inherited), _read_xml_attributes(parent))
        _inherit(settings, inherited)
        reader.read(self._sections("rsc_defaults"), settings)
        # A name that `#default` has removed falls back to its effective value on the parent.
        return self._read_meta(parents[0]) | settings if parents and reader.has_removed else settings

    def defaults(self, section: str) -> Attributes:
        """Return the values of `rsc_defaults` or `op_defaults` that are not limited to certain agents or operations."""
        return Attributes(_SetReader(self._references, "meta_attributes", self._now).read(self._sections(section), {}))

    def is_stopped(self, resource: _Element) -> bool:
        """Return whether `target-role` stops the resource, or may do so under an unevaluated rule."""
        return any(role.lower() == "stopped" for role in self.meta(resource).possible("target-role"))

    def is_promotable(self, resource: _Element) -> bool:
        """Return whether a resource is a promotable clone.

        If `promotable=true` depends on a rule that this query does not evaluate, the clone counts as promotable.
        """
        if resource.tag != "clone":
            return resource.tag == "master"
        return any(map(is_true, self.meta(resource).possible("promotable")))

    # -- operations ----------------------------------------------------------------------------------------

    def operations(self, resource: _Element) -> list[_Element]:
        """Return a resource's `op` elements, followed by those of its template that they do not override."""
        lists = [each for owner in self._definitions(resource) for each in owner.iterchildren("operations")]
        own = self.resolve(lists[-1]) if lists else None
        if own is None:
            return []
        # As in the scheduler, a list that is given by reference is never merged with another.
        inherited = inherited_operations(own, lists[0]) if len(lists) > 1 and own is lists[-1] else []
        return [*own.iterchildren("op"), *inherited]

    def find_operation(self, resource: _Element, name: str, interval: int = 0) -> _Element | None:
        """Return a resource's first `op` element with this name and interval (in milliseconds), or None.

        If `migrate_to` or `migrate_from` is not configured, the operation named `migrate` is returned instead.
        """
        for op in self.operations(resource):
            if op.get("name") == name and interval_ms(op.get("interval")) == interval:
                return op
        return self.find_operation(resource, "migrate") if name in ("migrate_to", "migrate_from") else None

    def operation_meta(self, resource: _Element | None, name: str, interval: int = 0) -> Attributes:
        """Return the effective options of a resource's operation, such as its timeout.

        The XML attributes of the `<op>` take precedence over its meta attributes, which take precedence over
        `op_defaults`.
        """
        agent = None if resource is None else self.agent(resource)
        op = None if resource is None else self.find_operation(resource, name, interval)
        reader = _SetReader(self._references, "meta_attributes", self._now, agent=agent, operation=(name, interval))
        settings: Settings = {}
        if op is not None:
            settings = _read_xml_attributes(op)
            _inherit(settings, reader.read([op], {}))
        return Attributes(reader.read(self._sections("op_defaults"), settings))

    # -- cluster options -----------------------------------------------------------------------------------

    def options(self, *, newer_names: bool | None = None) -> Attributes:
        """Return the configured cluster options. Look up a renamed option by its older name.

        With `newer_names`, a name such as `fencing-enabled` overrides the older one. That is the default, unless the DC
        runs a Pacemaker release that ignores those names.
        """
        settings = _SetReader(self._references, "cluster_property_set", self._now).read(
            self._sections("crm_config"), {}
        )
        if newer_names is None:
            newer_names = not ignores_newer_names(Attributes(settings).get("dc-version", ""))
        for newer, older in NEWER_NAMES.items():
            if newer_names and newer in settings:
                settings[older] = settings[newer] + settings.get(older, [])
        return Attributes(settings)

    def option(self, name: str) -> str:
        """Return the value in effect for a cluster option: the configured one if valid, else its default or ""."""
        name = NEWER_NAMES.get(name, name)
        value, known = self.options().get(name), PROPERTIES.get(name)
        if known is None:
            return value or ""
        if value is None:
            return known.default or ""
        return value if known.valid(value) else known.instead or known.default or ""

    def is_enabled(self, name: str) -> bool:
        """Return whether a boolean cluster option is in effect."""
        return is_true(self.option(name))

    def _definitions(self, resource: _Element) -> list[_Element]:
        """Return the resource, preceded by its template if it has one."""
        template = self.template(resource)
        return [resource] if template is None else [template, resource]

    def _sections(self, name: str) -> list[_Element]:
        if self.root.tag == name:
            return [self.root]
        parents = self.root.iterchildren("configuration") if self.root.tag == "cib" else [self.root]
        return [section for parent in parents for section in parent.iterchildren(name)]


def _find_parents(resource: _Element) -> list[_Element]:
    """Return the enclosing resources, innermost first. This is faster than `iterancestors` with tags."""
    parent = resource.getparent()
    return [parent, *_find_parents(parent)] if parent is not None and parent.tag in _PARENTS else []


def _read_xml_attributes(element: _Element) -> Settings:
    return {
        str(name): [Setting(str(value), element, element)] for name, value in element.items() if name not in _IDENTITY
    }


def _inherit(settings: Settings, inherited: Settings) -> None:
    for name, values in inherited.items():
        settings.setdefault(name, []).extend(values)
