"""Validates a working copy of the CIB, so that only the errors which its changes introduce block a commit."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from lxml import etree

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import (
    CheckError,
    CheckWarning,
    ImpossibleValue,
    OneNodeOnly,
    OrderCycle,
    UnknownNode,
    UnusableValue,
)
from hashell.grammar.editable_cib import Cib, object_id
from hashell.lightclass import dataclass
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.secrets import HIDDEN, SHORTEST_MASK, has_masks

_LATER = "`node show` lists the nodes; `configure commit force` accepts one that joins later"


@dataclass(frozen=True)
class Validation:
    """A comparison of the problems in the working copy `config` with those in the committed `original`."""

    original: Configuration
    config: Configuration
    agents: ClusterAgents
    history: Sequence[etree._Element]  #: earlier working copies, the oldest first
    loaded: Collection[str]  #: ids loaded from a file, which may name nodes that have not joined yet
    keeps_values: bool = False  #: `config` has been in use before, so its values count as stored

    def run(self, everything: bool) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """Return (errors that nothing overrides, other problems), for the changed objects or for `everything`."""
        from hashell.authoring.duplicate_addresses import check_duplicate_addresses
        from hashell.authoring.fencing_warnings import check_fencing_loss
        from hashell.grammar.checks.host_files import check_files_exist, check_interfaces_exist
        from hashell.grammar.checks.objects import check
        from hashell.grammar.checks.schema_rules import find_schema_errors
        from hashell.grammar.selectors import find_changed_objects

        masks = self.find_new_masks()
        misread, stored = self.find_misread_values(everything)
        elements = self.config.objects() if everything else find_changed_objects(self.config, self.original)
        found = self._downgrade_existing_errors(check(self.config, elements))
        if not everything:
            found = self._reject_unknown_nodes([*found, *self._new_findings_in_unchanged(found)])
            found = self._reject_impossible_values(self._downgrade_cycles(found))
        found += check_files_exist(self.config, elements, self.agents.has_file)
        found += check_interfaces_exist(self.config, elements, self.agents.has_file)
        found += [
            *check_duplicate_addresses(self.original, self.config),
            *check_fencing_loss(self.original, self.config),
        ]
        if everything:  # a commit judges its hazards itself
            found += self._list_hazards()
        errors, warnings = find_schema_errors(self.config)
        known = find_schema_errors(self.original)[1] if warnings and not everything else []
        found += [warning for warning in warnings if warning not in known]
        return [*errors, *misread, *masks], [*stored, *(each for each in found if each not in masks)]

    def find_misread_values(self, everything: bool = False) -> tuple[list[Diagnostic], list[Diagnostic]]:
        """Return errors for the misread settings that the changes introduce, and warnings for stored ones."""
        from hashell.grammar.checks.exact_values import MisreadValue, judge_values, list_misread_values

        found = [] if self.keeps_values else judge_values(self.original.root, self.config.root)
        new = {each.text() for each in found if isinstance(each, MisreadValue)}
        stored = list_misread_values(self.config.root) if everything or self.keeps_values else found
        return [each for each in found if isinstance(each, MisreadValue)], [e for e in stored if e.text() not in new]

    def _list_hazards(self) -> list[Diagnostic]:
        """Return all hazards of the working copy. Those that the cluster already has are never errors."""
        from hashell.authoring.hazard_checks import find_hazards

        new = list(find_hazards(self.original, self.config, self.agents))
        every = find_hazards(None, self.config, self.agents)
        return [each if each in new or not isinstance(each, OneNodeOnly) else each.as_warning() for each in every]

    def find_new_masks(self) -> list[Diagnostic]:
        """Return an error for each placeholder from redacted output that a commit would store in place of a secret."""
        from hashell.authoring.declarative_config.comparison import index_objects
        from hashell.authoring.declarative_config.secret_masking import find_overwriting_masks
        from hashell.grammar.checks.objects import check_redacted_values

        def find(config: Configuration) -> list[Diagnostic]:
            return [error for element in config.objects() for error in check_redacted_values(config, element)]

        if not has_masks(self.config.configuration, SHORTEST_MASK):
            return []
        stored, previous = find(self.original), index_objects(self.original)
        retyped = [
            CheckError(
                owner=key.name,
                message=f"{pair.get('name')} is only asterisks, which would overwrite the stored secret",
                hint=f"enter the real value of {pair.get('name')}",
            )
            for key, element in index_objects(self.config).items()
            for pair in find_overwriting_masks(element, previous.get(key))
            if pair.get("value") != HIDDEN
        ]
        return [*(error for error in find(self.config) if error not in stored), *retyped]

    def _new_findings_in_unchanged(self, found: Collection[Diagnostic]) -> list[Diagnostic]:
        """Return the validation problems that the pending changes cause in resources that were not edited.

        These are resources whose parent or constraints were changed or deleted.
        """
        from hashell.grammar.checks.objects import check_objects
        from hashell.grammar.selectors import find_indirectly_affected

        beside = find_indirectly_affected(self.config, self.original)
        if not beside:
            return []
        before = [self.original.find(object_id(element)) for element in beside]
        old = check_objects(self.original, [element for element in before if element is not None])
        return [each for each in check_objects(self.config, beside) if each not in old and each not in found]

    def _downgrade_existing_errors(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """Downgrade errors that the cluster already has to warnings, so that they do not block other changes."""
        from hashell.grammar.checks.objects import check_value_types

        if not any(isinstance(f, UnusableValue) for f in found):
            return found
        objects = list(self.original.objects())
        old = [f for element in objects for f in check_value_types(self.original, element)]
        return [downgrade_to_warning(f) if f in old else f for f in found]

    def _downgrade_cycles(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """Downgrade validation errors about ordering cycles to warnings if the cycles are already committed.

        Such errors would otherwise block unrelated repairs. For compatibility with crmsh, a new cycle is downgraded too
        if the user wrote it explicitly and the CIB has no node states, as in an offline file.
        """
        from hashell.grammar.checks.order_cycles import list_order_cycles

        cycles = [f for f in found if isinstance(f, OrderCycle)]
        allowed = list_order_cycles(self.original) if cycles else []
        if self.original.root.find("status/node_state") is None:
            allowed += [cycle for cycle in cycles if not cycle.fatal and self._is_explicit(cycle)]
        return [
            CheckWarning(owner=f.owner, message=f.message, hint=f.hint)
            if isinstance(f, OrderCycle) and f in allowed
            else f
            for f in found
        ]

    def _is_explicit(self, cycle: OrderCycle) -> bool:
        """Return whether an ordering cycle already existed when the last of its constraints was defined.

        False means that a later edit closed the cycle, for example by grouping the resources. Earlier configurations
        are taken from the undo history.
        """
        from hashell.grammar.checks.order_cycles import list_order_cycles

        for cib in (self.original, *(Cib(root) for root in self.history)):
            if all(cib.find(name) is not None for name in cycle.constraints):
                return any(each.constraints == cycle.constraints for each in list_order_cycles(cib))
        return True

    def _reject_impossible_values(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """Return the diagnostics with each new warning about an impossible value as an error."""
        from hashell.grammar.checks.objects import find_impossible_values

        if not any(isinstance(f, ImpossibleValue) for f in found):
            return found
        old = [f for element in self.original.objects() for f in find_impossible_values(self.original, element)]
        return [f.as_error() if isinstance(f, ImpossibleValue) and f not in old else f for f in found]

    def _reject_unknown_nodes(self, found: list[Diagnostic]) -> list[Diagnostic]:
        """Return the diagnostics with each new warning about an unknown node turned into an error.

        A warning stays a warning if the committed configuration already causes it, or if its object was loaded from a
        file.
        """
        from hashell.grammar.checks.objects import check_constraint_nodes

        if not any(isinstance(f, UnknownNode) for f in found):
            return found
        old = [f.message for element in self.original.objects() for f in check_constraint_nodes(self.original, element)]
        return [
            CheckError(owner=f.owner, message=f.message, hint=f"{f.hint} {_LATER}".lstrip())
            if isinstance(f, UnknownNode) and f.message not in old and f.owner not in self.loaded
            else f
            for f in found
        ]


def is_fatal(finding: Diagnostic) -> bool:
    """Return whether a validation error is severe enough to block even a forced commit."""
    return isinstance(finding, CheckError) and finding.fatal


def downgrade_to_warning(finding: Diagnostic) -> Diagnostic:
    """Convert a non-fatal validation error to a warning, and return any other diagnostic unchanged."""
    if finding.severity is not Severity.ERROR or is_fatal(finding):
        return finding
    return CheckWarning(message=finding.text(), hint=finding.remedy(), place=finding.place)
