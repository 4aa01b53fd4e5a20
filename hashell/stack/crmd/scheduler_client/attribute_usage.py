"""Determines which transient node attributes can affect scheduling. Changes to the others need no new transition."""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.replica_state import VERDICT_PREFIX

# Attributes that the scheduler or the controller reads whatever the configuration is.
_BUILT_IN = frozenset(
    {"is-managed", "maintenance", "resource-discovery-enabled", "shutdown", "site-name", "standby", "terminate"}
)
_BUILT_IN_PREFIXES = ("#", "fail-count-", "hashell", "last-failure-", "master-")
# The XML attribute with which each kind of element names a node attribute.
_REFERENCES = {"expression": "attribute", "rule": "score-attribute", "rsc_colocation": "node-attribute"}


@dataclass(frozen=True, slots=True)
class AttributeUsage:
    """The lower-case names of the node attributes that a CIB refers to. None means that any may be in use."""

    names: frozenset[str] | None = None

    @classmethod
    def of(cls, cib: etree._Element) -> AttributeUsage:
        """Collect the attributes that rules and colocations name.

        The names are unknown if one is built from a pattern match (`%1`), or if an `id-ref` leaves the configuration.
        """
        names = frozenset(element.get(_REFERENCES[element.tag], "").lower() for element in cib.iter(*_REFERENCES))
        return cls(None if any("%" in name for name in names) or _refers_to_status(cib) else names)

    def is_irrelevant(self, diff: etree._Element) -> bool:
        """Return whether a CIB patchset does nothing but set transient attributes that are not in use."""
        return all(map(self._is_irrelevant_change, diff.iterchildren("change")))

    def _is_irrelevant_change(self, change: etree._Element) -> bool:
        path = change.get("path", "")
        modified = [each.get("name") for each in change.iterfind("change-list/change-attr")]
        if path == "/cib":
            return modified == ["num_updates"]
        if "/instance_attributes[" not in path.partition("/transient_attributes[")[2]:
            return False
        pair = change.find("change-result/nvpair" if modified == ["value"] else "nvpair")
        return pair is not None and not self.may_read(pair.get("name", ""))

    def may_read(self, name: str) -> bool:
        """Return whether the value of the named node attribute can affect a transition."""
        name = name.lower()
        if name.startswith(VERDICT_PREFIX):  # `ReplicaKeeper` decides; PAF checks only an unbroken switchover
            return False
        if self.names is None or not name:
            return True
        return name in self.names or name in _BUILT_IN or name.startswith(_BUILT_IN_PREFIXES)


def _refers_to_status(cib: etree._Element) -> bool:
    """Return whether the configuration has an `id-ref` to a transient attribute or attribute set."""
    references = {element.get("id-ref") for element in cib.iterfind("configuration//*[@id-ref]")}
    return any(each.get("id") in references for each in cib.iterfind("status/node_state/transient_attributes//*"))
