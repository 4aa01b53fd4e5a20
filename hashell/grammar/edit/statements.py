"""Application of parsed statements to a working copy of the configuration.

Statements from a file (text mode) update existing objects. Statements typed as commands (token mode) create objects
and receive interactive defaults. See docs/protocols/crm-language.md 0 (fact 1), 3.1 and 5.1.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import StrEnum
from functools import cached_property

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import BrokenReference, CheckWarning, DuplicateObject, UnusableMember
from hashell.grammar.edit.constraint_references import list_references, merge_references, replace_references
from hashell.grammar.edit.group_warnings import check_group_conflict, warn_of_lost_settings
from hashell.grammar.edit.legacy_syntax import convert_legacy
from hashell.grammar.edit.nodes import renumber_node
from hashell.grammar.edit.normalization import (
    add_clone_defaults,
    fill_defaults,
    normalize_parameter_names,
    statement_error,
)
from hashell.grammar.edit.operations import add_monitor
from hashell.grammar.edit.renamed_options import adapt_names
from hashell.grammar.editable_cib import object_id
from hashell.grammar.id_store import assign
from hashell.grammar.syntax_tree import (
    CHILD_REF,
    CONSTRAINTS,
    CONTAINERS,
    DEFAULT_SET_IDS,
    KEYWORDS,
    PROPERTY_LIKE,
    RESOURCES,
    SECTIONS,
    Statement,
    detach,
    keyword_of,
    substitute,
    xml_safe,
)
from hashell.model.data_records import RecordKey, RecordReader
from hashell.model.diagnostics import HashellError
from hashell.model.options.cluster import PROPERTIES
from hashell.model.text.decoding import encode_text

_CREATION = ("node", "rsc_template", "primitive", "bundle", "group", "ms", "clone", "monitor", "tag", "location",
             "rsc_ticket", "property", "rsc_defaults", "op_defaults", "role", "acl_target", "alert")  # fmt: skip
_SAME_RANK = {
    "colocation": "location",
    "order": "location",
    "fencing_topology": "rsc_ticket",
    "acl_group": "acl_target",
    "user": "acl_target",
}


class Mode(StrEnum):
    """How a statement is applied when its object already exists."""

    CREATE = "create"  #: token mode: an error, except for nodes and property-like sets, which merge
    UPDATE = "update"  #: replaced whole; property-like sets merge
    EDIT = "edit"  #: replaced whole, property-like sets too


def creation_rank(statement: Statement) -> int:
    return _CREATION.index(_SAME_RANK.get(statement.keyword, statement.keyword))


def apply_statements(
    config: Configuration, statements: Iterable[Statement], mode: Mode, previous: Element | None = None
) -> None:
    """Apply parsed crm statements to a configuration atomically. Raises HashellError.

    Messages about side effects are added to `config.notes`. If the statements replace an earlier configuration, pass
    that CIB as `previous`. It is used to resolve references to attribute set ids that the statements do not spell out.
    """
    with config.attempt():
        _Applier(config, mode, previous).apply(statements)


def create_in_order(config: Configuration, statements: Iterable[Statement]) -> Iterator[Statement]:
    """Apply statements one at a time, as at the interactive prompt, and yield each once it is applied.

    Call it inside `config.attempt()`. Raises HashellError.
    """
    applier = _Applier(config, Mode.CREATE, None)
    for statement in statements:
        applier.apply([statement])
        yield statement


class _Applier:
    def __init__(self, config: Configuration, mode: Mode, previous: Element | None) -> None:
        self.config = config
        self.previous = previous
        self.mode = mode
        self.store = config.ids()
        self._resolved: set[tuple[str, str]] = set()
        self._named_nodes: set[str] = set()

    @cached_property
    def _constrained(self) -> set[str]:
        """The ids of all resources that appear in a constraint.

        Creating a group or clone redirects its members' constraints to it. This cache avoids searching for the
        constraints of members that have none.
        """
        constraints = self.config.section("constraints").iterchildren(*CONSTRAINTS)
        return {name for constraint in constraints for name in list_references(constraint)}

    def apply(self, statements: Iterable[Statement]) -> None:
        ordered = sorted(convert_legacy(self.config, statements), key=creation_rank)
        self._named_nodes |= {statement.id for statement in ordered if statement.is_node and statement.id}
        for statement in ordered:
            self.config.notes += statement.warnings
            if not statement.is_node:
                self.store.reserve(statement.id)
        redefined = [] if self.mode is Mode.CREATE else list(self._find_redefined_containers(ordered))
        with warn_of_lost_settings(self.config, redefined):
            for container in redefined:
                self.config.section("resources").extend(list(container.iterchildren("primitive", "group")))
            self._resolve_references([self._apply_statement(statement) for statement in ordered])

    def _member_error(self, statement: Statement, message: str, hint: str) -> HashellError:
        word = next((w for w in statement.words[2:] if w.text in message.split()), None)
        return HashellError(
            UnusableMember(
                place=word.place if word else statement.place,
                source=word.source if word else statement.source,
                width=word.width if word else 1,
                statement=statement.keyword,
                message=message,
                hint=hint,
            )
        )

    def _apply_statement(self, statement: Statement) -> Element:
        if statement.keyword == "monitor":
            return self._monitor(statement)
        element = statement.element  # convert_legacy made a copy
        for number, comment in enumerate(statement.comments if self.mode is not Mode.CREATE else []):
            if statement.keyword not in PROPERTY_LIKE:
                element.insert(number, etree.Comment(comment_text(comment)))
        fill_defaults(self.config, statement, element, typed=self.mode is Mode.CREATE)
        if statement.keyword == "node":
            return self._node(statement, element)
        if statement.keyword in PROPERTY_LIKE:
            return self._property(statement, element)
        if statement.keyword == "fencing_topology":
            return self._topology(statement, element)
        return self._object(statement, element)

    def _monitor(self, statement: Statement) -> Element:
        wanted = statement.element
        target = wanted.get("target", "")
        try:
            add_monitor(self.config, target, wanted.get("interval", ""), wanted.get("timeout", ""), self.store)
        except HashellError as error:
            raise statement_error(statement, error.diagnostics[0].text(), error.diagnostics[0].remedy()) from None
        return self.config.get(target.partition(":")[0])

    # -- nodes and sets ------------------------------------------------------------------------------------

    def _node(self, statement: Statement, element: Element) -> Element:
        name, ident = element.get("uname", ""), element.get("id", "")
        old = self.config.find_node(name)
        if old is None:
            if (owner := self._find_id_owner(name, ident)) in self._named_nodes:
                # A backup from before a rebuild. An entry under a free id would be fenced as an unseen node.
                message = f"node {name} is left out: it is not in the cluster, and its id {ident} belongs to {owner}"
                self.config.notes.append(CheckWarning(message=message, hint="load the file again after it has joined"))
                return element
            self._refuse_renaming(statement, name, ident or name)  # the id defaults to the name
            old = self.config.find_node("", ident)
        elif ident and old.get("id") != ident:
            if self.mode is Mode.EDIT:
                raise statement_error(
                    statement,
                    f"node {name} already exists with the id {old.get('id')}",
                    f"write node {old.get('id')}: {name}",
                )
            self.config.note(f"node {name} keeps its id {old.get('id')}; the id {ident} in the input is ignored")
            renumber_node(element, old.get("id", ""))
        if old is None:
            assign(element, self.store)
            self.config.section("nodes").append(element)
            return element
        if self.mode is Mode.CREATE:
            element.set("id", old.get("id", ""))
            assign(element, self.store)
            for child in list(element):
                self._merge_set(old, child)
            if element.get("description") is not None:
                old.set("description", element.get("description", ""))
            return old
        if not element.get("id"):
            element.set("id", old.get("id", ""))
        assign(element, self.store, old)
        substitute(old, element)
        return element

    def _find_id_owner(self, name: str, ident: str) -> str:
        """Return the name of another node that has the id `ident`, or "". An editor may reuse an id without status."""
        holders = self.config.root.findall("status/node_state")
        if self.mode is not Mode.EDIT:
            holders += self.config.section("nodes").findall("node")
        owners = (holder.get("uname", "") for holder in holders if holder.get("id") == ident)
        return next((owner for owner in owners if owner not in ("", name)), "")

    def _refuse_renaming(self, statement: Statement, name: str, ident: str) -> None:
        """Raise HashellError if a `node` statement would rename a node, or repeat its name in another case.

        The daemons address a node by the name that Corosync gives it, so no action would reach a renamed node. Only an
        editor may change a name, and only if the CIB has no status for that node.
        """
        if owner := self._find_id_owner(name, ident):
            raise statement_error(
                statement,
                f"cannot give the id {ident} to node {name}: it belongs to node {owner}",
                f"write node {ident}: {owner} if you mean that node; remove the statement if it comes from "
                "another cluster",
            )
        for node in self.config.section("nodes").iterchildren("node"):
            if (known := node.get("uname", "")).lower() == name.lower() and node.get("id") != ident:
                message = f"node {name} already exists as {known}: the cluster ignores the case of node names"
                raise statement_error(statement, message, f"write node {known}")

    def _merge_set(self, owner: Element, incoming: Element) -> None:
        target = next((s for s in owner.findall(incoming.tag) if s.get("id-ref") is None), None)
        if target is None or incoming.get("id-ref") or incoming.find("rule") is not None:
            owner.append(incoming)
        else:
            self._merge_pairs(target, incoming)

    def _merge_pairs(self, target: Element, incoming: Element) -> None:
        rules = incoming.findall("rule")
        if rules:
            for old in target.findall("rule"):
                self.store.discard_tree(old)
                target.remove(old)
            for number, rule in enumerate(rules):
                target.insert(number, rule)
        for pair in incoming.findall("nvpair"):
            named = target.iterfind("nvpair[@name]")
            found = next((each for each in named if each.get("name") == pair.get("name")), None)
            if found is None:
                target.append(pair)
            elif pair.get("value") is not None:
                found.set("value", pair.get("value", ""))

    def _property(self, statement: Statement, element: Element) -> Element:
        section = self.config.section(SECTIONS[statement.keyword][1])
        existing = [e for e in section if e.tag == element.tag]
        ident = element.get("id")
        if ident is None and element.get("id-ref") is None:
            if statement.keyword == "property" and self.mode is not Mode.EDIT:
                self._update_records(element)
            ident = DEFAULT_SET_IDS[statement.keyword]
            if existing and all(e.get("id") != ident for e in existing):
                ident = existing[-1].get("id", ident)
            element.set("id", ident)
        old = next((e for e in existing if ident is not None and e.get("id") == ident), None)
        if statement.keyword == "property":
            adapt_names(self.config.root, element, old, replaces=self.mode is Mode.EDIT)
        if old is None:
            self._claim(statement, ident)
            assign(element, self.store)
            section.append(element)
            for number, comment in enumerate(statement.comments if self.mode is not Mode.CREATE else []):
                element.insert(number, etree.Comment(comment_text(comment)))
            return element
        if self.mode is Mode.EDIT:
            assign(element, self.store, old)
            section.replace(old, element)
            return element
        self._merge_pairs(old, element)
        assign(old, self.store)
        return old

    def _update_records(self, properties: Element) -> None:
        """Move the values of existing data records out of a new property set, because each is read in its own set."""
        pairs = [pair for pair in properties.findall("nvpair") if pair.get("name") not in PROPERTIES]
        records = RecordReader(self.config.root).read(self.config.root) if pairs else {}
        for pair in pairs:
            if record := records.get(RecordKey("property", pair.get("name", ""))):
                record.element.set("value", pair.get("value", record.value))
                properties.remove(pair)

    def _claim(self, statement: Statement, ident: str | None) -> None:
        if ident and ident in self.store:
            raise _duplicate_error(statement, ident)

    def _topology(self, statement: Statement, element: Element) -> Element:
        levels = element.findall("fencing-level")
        if any(level.get("index") == "" for level in levels):
            for level in levels:
                element.remove(level)
            for node in self.config.list_host_nodes():
                for index, level in enumerate(levels, 1):
                    etree.SubElement(
                        element, "fencing-level", target=node, index=str(index), devices=level.get("devices", "")
                    )
        old = self.config.configuration.find("fencing-topology")
        if old is not None and self.mode is Mode.CREATE and len(old):
            raise _duplicate_error(statement, "fencing_topology")
        assign(element, self.store, old)
        if old is not None:
            substitute(old, element)
        else:
            self.config.configuration.append(element)
        return element

    # -- objects -------------------------------------------------------------------------------------------

    def _object(self, statement: Statement, element: Element) -> Element:
        ident = element.get("id", "")
        old = self.config.find(ident) if ident in self.store else None
        if old is not None and (old.tag == "node" or not self._is_replaceable(old, statement.keyword)):
            old = None
        if old is None or self.mode is Mode.CREATE:
            self._claim(statement, ident)
        self._check_targets(statement, element)
        assign(element, self.store, old)
        normalize_parameter_names(self.config, statement, element)
        if statement.keyword in ("group", "clone", "ms", "bundle"):
            self._take_members(statement, element, old)
        if old is not None:
            substitute(old, element)
        else:
            self.config.section(SECTIONS[statement.keyword][1]).append(element)
            if element.tag in CONTAINERS:
                self._redirect(element)
        self.config.cache_object(element)
        was_master = bool(statement.words) and KEYWORDS.get(statement.words[0].text.lower()) == "ms"
        if element.tag == "clone" and self.mode is Mode.CREATE and not was_master:
            add_clone_defaults(self.config, element, self.store)
        return element

    def _is_replaceable(self, old: Element, keyword: str) -> bool:
        """Return whether a crm statement of the type `keyword` may replace the existing object `old`.

        The same type always may. Another type must belong to the same CIB section. A member of a group, clone or bundle
        cannot change its type, and those containers can only become other containers.
        """
        if keyword_of(old) == keyword:
            return True
        if (
            self.config.container_of(old) is not None
            or old.tag in CONTAINERS
            and keyword not in ("group", "clone", "ms", "bundle")
        ):
            return False
        return SECTIONS[keyword_of(old)][1] == SECTIONS[keyword][1]

    def _find_redefined_containers(self, statements: list[Statement]) -> Iterator[Element]:
        """Yield the existing groups, clones and bundles whose members the given crm statements would change."""
        containers = [each for each in statements if each.keyword in ("group", "clone", "ms", "bundle")]
        there = self.config.by_name() if containers else {}
        for statement in containers:
            old = there.get(statement.id)
            if old is None or old.tag not in CONTAINERS:
                continue
            wanted = [r.get("id") for r in statement.element.iter(CHILD_REF)]
            held = [c for c in old if c.tag in ("primitive", "group")]
            if [c.get("id") for c in held] != wanted:
                yield old

    def _take_members(self, statement: Statement, element: Element, old: Element | None) -> None:
        for ref in list(element.iter(CHILD_REF)):
            name = ref.get("id", "")
            child = self.config.find(name)
            if child is None or child.tag == "node":
                raise self._member_error(
                    statement,
                    f"{element.get('id')} refers to missing object {name}",
                    "define the resource first, or in the same file",
                )
            allowed = ("primitive",) if element.tag in ("group", "bundle") else ("primitive", "group")
            if child.tag not in allowed:
                raise self._member_error(
                    statement,
                    f"a {element.tag} may contain only {' and '.join(allowed)} resources; "
                    f"{name} is a {keyword_of(child)}",
                    f"name the members of {name} instead",
                )
            holder = self.config.container_of(child)
            if holder is not None and holder is not old:
                raise statement_error(
                    statement,
                    f"cannot create {element.tag}:{element.get('id')}: child "
                    f"{child.tag}:{name} is already in {holder.tag}:{holder.get('id')}",
                    f"take {name} out first, with `delete {holder.get('id')}` or, for a group, with modgroup",
                )
            substitute(ref, child)

    def _redirect(self, container: Element) -> None:
        """Make constraints on the members of a new group, clone or bundle refer to that parent instead.

        A constraint that would then relate the parent only to itself is deleted.
        """
        name = container.get("id", "")
        members = [c.get("id", "") for c in container if c.tag in ("primitive", "group")]
        if self._constrained.isdisjoint(members):
            return
        self._constrained.add(name)
        for constraint in list(self.config.section("constraints")):
            if not isinstance(constraint.tag, str) or set(list_references(constraint)).isdisjoint(members):
                continue
            if conflict := check_group_conflict(constraint, name, members):
                self.config.notes.append(conflict)
            what = f"{keyword_of(constraint)} {constraint.get('id')}"
            redirected = [member for member in members if replace_references(constraint, member, name)]
            for member in redirected:
                self.config.note(f"{what} now refers to {name} instead of {member}")
            if not merge_references(constraint, name):
                self.config.note(f"deleted {what}, which refers only to members of {name}")
                self.store.discard_tree(constraint)
                detach(constraint)

    def _check_targets(self, statement: Statement, element: Element) -> None:
        if statement.keyword not in ("location", "colocation", "order", "rsc_ticket"):
            return
        names = list_references(element)
        self._constrained.update(names)
        for name in dict.fromkeys(names):
            target = self.config.find(name)
            if target is None or target.tag not in (*RESOURCES, "template", "tag"):
                if self.mode is Mode.CREATE:
                    self.config.notes.append(
                        CheckWarning(
                            owner=element.get("id", ""),
                            message=f"resource {name} does not exist",
                            hint="define it before the commit",
                        )
                    )
                    continue
                raise statement_error(
                    statement,
                    f"constraint {element.get('id')} references a resource {name} which doesn't exist",
                    "define the resource first, or in the same file",
                )

    # -- references ----------------------------------------------------------------------------------------

    def _resolve_references(self, made: list[Element]) -> None:
        """Resolve each `id-ref` that names a configuration object to the id of that object's attribute set.

        Raises HashellError if the target does not exist.
        """
        for top in made:
            for element in top.iter(etree.Element):
                ref = element.get("id-ref")
                if ref is None:
                    continue
                tag = element.tag
                if (tag, ref) not in self._resolved:
                    self._resolved.update((tag, each.get("id", "")) for each in self.config.configuration.iter(tag))
                if (tag, ref) in self._resolved:
                    continue
                owner = self.config.find(ref)
                inner = [e for e in owner.iter(tag) if e.get("id")] if owner is not None else []
                if not inner and self._restore_set_id(tag, ref):
                    continue
                if not inner:
                    raise HashellError(BrokenReference(owner=object_id(top), name=ref))
                if len(inner) > 1:
                    self.config.note(f"{ref} contains more than one {tag}, using the first")
                element.set("id-ref", inner[0].get("id", ""))

    def _restore_set_id(self, tag: str, ref: str) -> bool:
        """Repair a dangling id-ref by giving an attribute set the id that it had in the previous CIB.

        Return whether the repair succeeded. The id can get lost when a configuration is edited as text, because
        `configure show` omits the ids of parameter sets.
        """
        earlier = () if self.previous is None else self.previous.iterfind(f"configuration//{tag}")
        found = next((each for each in earlier if each.get("id") == ref), None)
        above = None if found is None else next(filter(keyword_of, found.iterancestors()), None)
        heir = self.config.find(object_id(above)) if above is not None else None
        if above is None or heir is None or found is None:
            return False
        place = list(above.iter(tag)).index(found)
        alike = list(heir.iter(tag))
        if place >= len(alike) or alike[place].get("id-ref"):
            return False
        alike[place].set("id", ref)
        return True


def _duplicate_error(statement: Statement, name: str) -> HashellError:
    return HashellError(
        DuplicateObject(
            place=statement.place, source=statement.source, kind=statement.keyword, name=name, existing=True
        )
    )


def comment_text(text: str) -> str:
    """Escape a `#` line for an XML comment, which cannot contain `--` or end in `-`. `show` restores the `--`."""
    text = xml_safe(encode_text(text).decode("utf-8", "replace"))
    while "--" in text:
        text = text.replace("--", "- -")
    return f"{text} " if text.endswith("-") else text
