"""Editing of the whole configuration as crm text: rendering it with secrets masked, and applying the edits."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence

from hashell.authoring.declarative_config.comparison import Key, identify, index_objects
from hashell.authoring.declarative_config.reconciliation import remove_object
from hashell.authoring.declarative_config.runtime_values import carry_over, list_volatile_pairs
from hashell.authoring.declarative_config.secret_masking import build_masked_copy, require_restored_secrets
from hashell.authoring.deletion_checks import refuse_deleting_active_nodes
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.legacy_syntax import preserve_stored
from hashell.grammar.edit.objects import keep_order
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import CONTAINERS, PROPERTY_LIKE, Statement
from hashell.model.cib.merge import are_elements_equal


def render_editable(config: Configuration) -> str:
    """Render the configuration as crm text for editing, with secrets masked."""
    return build_editable_copy(config).show(reveal=True) + "\n"


def build_editable_copy(config: Configuration) -> Configuration:
    """Return a masked copy of the configuration, without values that the cluster updates, such as promotion scores."""
    volatile = {pair.get("id") for pair in list_volatile_pairs(config.root)}
    return build_masked_copy(config, volatile)


def compute_revision(text: str) -> str:
    """Return a short hash that identifies a version of the configuration text.

    Secrets must already be masked, or a reader could test guesses against the hash.
    """
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:16]


def apply_edited(config: Configuration, original: str, statements: Sequence[Statement]) -> None:
    """Update the configuration with the edits that a user made to its text form.

    original: the unedited text, from `render_editable`. Raises HashellError, leaving `config` unchanged.
    """
    shown = {identify(each): each for each in config.parser.parse_text(original).statements}
    named = {identify(each) for each in statements}
    deleted = [key for key in shown if key not in named]
    refuse_deleting_active_nodes(config.root, [key.name for key in deleted if key.is_node])
    with config.attempt() as before:
        current = index_objects(Cib(before))
        for key, element in index_objects(config).items():
            if key in deleted:
                remove_object(config, element)
        replacing: dict[Key, Statement] = {}
        adding: list[Statement] = []
        seen: set[Key] = set()
        for statement in statements:
            key = identify(statement)
            if not key.name or (statement.keyword in PROPERTY_LIKE and key in seen):
                adding.append(statement)  # a further `property` line must not discard the other properties
            elif key not in shown or _needs_applying(statement, shown[key], deleted):
                replacing[key] = preserve_stored(statement, current[key]) if key in current else statement
            seen.add(key)
        apply_statements(config, replacing.values(), Mode.EDIT, previous=before)
        apply_statements(config, adding, Mode.UPDATE)
        require_restored_secrets(config, before)
        target, ids = index_objects(config), config.ids()
        for pair in list_volatile_pairs(before):
            node = next(pair.iterancestors("node"), None)
            owner = config.section("crm_config") if node is None else target.get(Key(object_id(node), True))
            if owner is not None and all(each.get("name") != pair.get("name") for each in owner.iter("nvpair")):
                carry_over(pair, owner, ids)
        keep_order(config, before)


def _needs_applying(statement: Statement, original: Statement, deleted: Sequence[Key]) -> bool:
    """Return whether a statement from the edited configuration text must be applied to the CIB.

    It must if the user changed it. An unchanged group, clone or bundle must also be applied if it lists a deleted
    member, so that the dangling reference is reported.
    """
    element = statement.element
    if element.tag in CONTAINERS and any(Key(child.get("id") or "") in deleted for child in element):
        return True
    return statement.comments != original.comments or not are_elements_equal(element, original.element)
