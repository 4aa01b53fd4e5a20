"""Merges the statements of configuration files into a CIB, preserving the settings made at run time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from copy import deepcopy
from dataclasses import dataclass, field

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import Key, compute_signature, identify, index_objects
from hashell.authoring.declarative_config.runtime_values import (
    DAEMON_PROPERTIES,
    is_runtime_option,
    list_runtime_constraints,
)
from hashell.authoring.declarative_config.secret_masking import restore_secrets
from hashell.authoring.declarative_config.state_keeping import keep_state, warn_of_overrides
from hashell.grammar.checks.exact_values import rewrite_values
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.legacy_syntax import convert_legacy, preserve_stored
from hashell.grammar.edit.normalization import statement_error
from hashell.grammar.edit.objects import keep_order
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib
from hashell.grammar.syntax_tree import (
    CONTAINERS,
    DEFAULT_SET_IDS,
    PROPERTY_LIKE,
    RESOURCES,
    Statement,
    attributes,
    detach,
    keyword_of,
)
from hashell.lightclass import replace
from hashell.model.cib.merge import owner_of
from hashell.model.data_records import Record
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE
from hashell.model.options.cluster import newer_name


@dataclass
class Leftovers:
    """The objects and settings that stay in the CIB although the applied configuration files omit them."""

    kept: list[tuple[str, Element | None]] = field(default_factory=list)  #: an object with one nvpair, or as a whole
    extra: list[str] = field(default_factory=list)  #: ids, and SET.NAME for properties and defaults

    def add_records(self, records: Iterable[Record]) -> None:
        """List data records as kept, although the files give them other values."""
        for record in records:
            pair = None if record.key.kind == "ban" else record.element
            entry = (record.key.name if pair is None else owner_of(pair), pair)
            if entry not in self.kept:
                self.kept.append(entry)


def reconcile(
    config: Configuration, statements: Sequence[Statement], *, prune: bool = False, keeps_values: bool = False
) -> Leftovers:
    """Update a configuration to match crm statements, preserving run-time settings. Raises HashellError.

    `config.root` is replaced with a new document. Objects that already match stay exactly as they are. prune: delete
    the objects that the statements omit. keeps_values: rewrite no setting that the cluster would misread.
    """
    leftovers = Leftovers()
    with config.attempt() as before:
        current = index_objects(Cib(before))
        statements = [_without_proof(each) for each in statements]
        statements = [preserve_stored(s, current[key]) if (key := identify(s)) in current else s for s in statements]
        statements = convert_legacy(config, [replace(each, comments=[]) for each in statements])
        unchanged = _find_unchanged_sets(config, statements, current)
        statements = [each for each in statements if identify(each) not in unchanged]
        _resolve_sets(config, statements)
        options = _collect_options(config, statements)
        named = {*map(identify, statements), *unchanged}
        for statement in statements:
            if (
                statement.keyword == "monitor"
                and Key(statement.element.get("target", "").partition(":")[0]) not in named
            ):
                raise statement_error(
                    statement,
                    "cannot add the monitor operation: the input files do not define this resource",
                    "add the resource's primitive statement",
                )
        runtime = list_runtime_constraints(config.root)
        for key, element in index_objects(config).items():
            if key in unchanged:
                continue
            if keyword_of(element) in PROPERTY_LIKE:
                _reconcile_omitted_options(element, options.get(key.name, {}), leftovers, prune=prune)
                if prune and key not in named and element.find("nvpair") is None:
                    detach(element)
            elif key not in named and not key.is_node and element not in runtime:
                if prune:
                    remove_object(config, element)
                else:
                    leftovers.extra.append(key.name)
        apply_statements(config, statements, Mode.UPDATE, previous=before)
        if not keeps_values:
            rewrite_values(before, config)  # first, so that the comparisons below see what will be stored
        restore_secrets(config, before)  # validation rejects the masks that remain
        target = index_objects(config)
        for constraint in list_runtime_constraints(config.root):
            if (resource := constraint.get("rsc")) and Key(resource) not in target:
                detach(constraint)
            elif Key(constraint.get("id", "")) not in named:
                leftovers.kept.append((constraint.get("id", ""), None))
        kept = keep_state(before, config)
        config.notes += warn_of_overrides(config, kept)
        leftovers.kept += kept
        for key, old in current.items():
            if key.is_node and key in named and key in target:
                target[key].attrib.update([pair for pair in attributes(old) if pair[0] not in target[key].attrib])
            elif key.is_node:
                leftovers.kept += [(key.name, pair) for pair in old.iter("nvpair")]
        _restore_equivalent(config, current)
        keep_order(config, before)
    return leftovers


def remove_object(config: Cib, element: Element) -> None:
    """Delete a configuration object, moving any member resources to the top level.

    References to it are left in place, so that validation reports them.
    """
    if element.tag in CONTAINERS:
        config.section("resources").extend(list(element.iterchildren(*RESOURCES)))
    detach(element)


def _without_proof(statement: Statement) -> Statement:
    """Return a node statement without the time of the last drill, which is outdated in an exported configuration."""
    path = f"instance_attributes/nvpair[@name='{PROOF_ATTRIBUTE}']"
    if statement.element.tag != "node" or statement.element.find(path) is None:
        return statement
    element = deepcopy(statement.element)
    for pair in element.findall(path):
        block = next(pair.iterancestors())
        detach(pair if len(block) > 1 else block)
    return replace(statement, element=element)


def _find_unchanged_sets(config: Configuration, statements: list[Statement], current: dict[Key, Element]) -> set[Key]:
    """Return the sets of properties or defaults that the statements repeat exactly.

    Merging them could still change the CIB, or fail, if they have older property names or the same name twice.
    """
    sets = [each for each in statements if each.keyword in PROPERTY_LIKE]
    if not all(identify(each).name for each in sets):
        return set()  # a statement without a set id may add to any of them
    counts, referenced = Counter(map(identify, sets)), config.style().referenced
    return {
        key
        for each in sets
        if counts[key := identify(each)] == 1
        and key in current
        and keyword_of(current[key]) == each.keyword
        and len({compute_signature(config.normalised(one), referenced) for one in (each.element, current[key])}) == 1
    }


def _resolve_sets(config: Configuration, statements: Sequence[Statement]) -> None:
    """Choose the attribute set that each `property`, `rsc_defaults` or `op_defaults` statement updates.

    A statement without a set id is given one, so that applying the same file again updates the same set. The existing
    set's old rule and score are removed here, because applying a statement never removes anything from a set.
    """
    named = {identify(each).name for each in statements}
    for statement in statements:
        element = statement.element
        if statement.keyword not in PROPERTY_LIKE or element.get("id-ref"):
            continue
        if not element.get("id"):
            ident = DEFAULT_SET_IDS[statement.keyword]
            if config.find(ident) is None and element.find("rule") is None:
                plain = (
                    each
                    for each in config.configuration.iterfind(f"{statement.keyword}/*[@id]")
                    if each.find("rule") is None
                )
                ident = next((each.get("id", "") for each in plain if each.get("id") not in named), ident)
            element.set("id", ident)
        old = config.find(element.get("id", ""))
        if old is not None and keyword_of(old) == statement.keyword:
            etree.strip_elements(old, "rule")
            old.attrib.clear()
            old.attrib.update(attributes(element))


def _collect_options(config: Configuration, statements: Sequence[Statement]) -> dict[str, dict[str, str]]:
    """Collect the cluster properties and defaults that crm statements set, grouped by attribute set id.

    Properties that the daemons maintain, which an exported configuration contains, are dropped from the statements.
    Raises HashellError if two statements disagree.
    """
    sets: dict[str, dict[str, str]] = {}
    for statement in (each for each in statements if each.keyword in PROPERTY_LIKE):
        values = sets.setdefault(identify(statement).name, {})
        for pair in statement.element.findall("nvpair"):
            name, value = pair.get("name", ""), pair.get("value", "")
            if name in DAEMON_PROPERTIES and (stored := config.query.options().get(name)) is not None:
                if stored != value:
                    config.note(
                        f"property {name} stays {stored}, because the cluster sets it automatically; "
                        "the value in the input is ignored"
                    )
                detach(pair)
            elif values.setdefault(newer_name(name), value) != value:
                raise statement_error(statement, f"{name} is set twice, to different values", "remove one of them")
    return sets


def _reconcile_omitted_options(block: Element, specified: dict[str, str], leftovers: Leftovers, *, prune: bool) -> None:
    """Handle cluster properties or defaults that are in the CIB but not in the files given to `hashell apply`.

    With `prune` they are deleted. Otherwise they are added to `leftovers.extra` for reporting. Options that operators,
    daemons or agents set at run time are never deleted.
    """
    for pair in block.findall("nvpair"):
        name = pair.get("name", "")
        if newer_name(name) in specified or name.replace("-", "_") in specified:
            continue
        if is_runtime_option(block, name):
            leftovers.kept.append((block.get("id", ""), pair))
        elif prune:
            detach(pair)
        else:
            leftovers.extra.append(f"{block.get('id')}.{name}")


def _restore_equivalent(config: Configuration, current: dict[Key, Element]) -> None:
    """Restore the original XML of each object whose new definition is equivalent, so that the commit skips it."""
    referenced = config.style().referenced
    for key, new in index_objects(config).items():
        old = current.get(key)
        if (
            old is not None
            and len({compute_signature(config.normalised(each), referenced) for each in (old, new)}) == 1
        ):
            members = {member.get("id"): member for member in new.iterchildren(*RESOURCES)}
            new[:] = [members[child.get("id")] if child.tag in RESOURCES else deepcopy(child) for child in old]
            new.text = old.text
            new.attrib.clear()
            new.attrib.update(attributes(old))
