"""Where `crm_attribute` finds and creates name/value pairs in the CIB."""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.agenttools.node_lookup import Node
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import sanitize_nvpair_id

NODE_SECTIONS = ("nodes", "status")
SECTIONS = (*NODE_SECTIONS, "crm_config", "rsc_defaults", "op_defaults")


class Scope(NamedTuple):
    """The part of the CIB in which `crm_attribute` works: a section, and optionally a node and attribute set."""

    section: str
    node: Node | None
    set_id: str | None
    utilization: bool

    @property
    def set_tag(self) -> str:
        if self.node:
            return "utilization" if self.utilization else "instance_attributes"
        return "cluster_property_set" if self.section == "crm_config" else "meta_attributes"

    def build_xpath(self, name: str | None, pair_id: str | None) -> str:
        """Return the XPath that finds an attribute's nvpairs in the selected CIB section, node and attribute set.

        If `name` or `pair_id` is None, any name or id matches.
        """
        owner = f"/cib/configuration/{self.section}"
        if self.node and self.section == "status":
            owner = f"/cib/status/node_state{_predicate('id', self.node.id)}/transient_attributes"
        elif self.node:
            owner += f"/node{_predicate('id', self.node.id)}"
        pair = f"nvpair{_predicate('name', name)}{_predicate('id', pair_id)}"
        return f"{owner}/{self.set_tag}{_predicate('id', self.set_id)}/{pair}"

    def build_addition(self, name: str, value: str, pair_id: str | None) -> etree._Element:
        """Build the XML fragment that adds an nvpair and its missing parent elements when merged into the CIB."""
        section = owner = etree.Element(self.section)
        if self.node and self.section == "status":
            state = etree.SubElement(section, "node_state", id=self.node.id)
            owner = etree.SubElement(state, "transient_attributes", id=self.node.id)
        elif self.node and self.node.remote:
            owner = etree.SubElement(section, "node", type="remote", id=self.node.id, uname=self.node.name)
        elif self.node:
            owner = etree.SubElement(section, "node", id=self.node.id)
        set_id = self.set_id or self._default_set_id()
        pair_id = pair_id or f"{set_id}-{sanitize_nvpair_id(name)}"
        etree.SubElement(etree.SubElement(owner, self.set_tag, id=set_id), "nvpair", id=pair_id, name=name, value=value)
        return section

    def _default_set_id(self) -> str:
        if self.node:
            return f"{self.section}-{self.node.id}{'-utilization' if self.utilization else ''}"
        return "cib-bootstrap-options" if self.section == "crm_config" else f"{self.section}-options"


def _predicate(attribute: str, value: str | None) -> str:
    return "" if value is None else f"[@{attribute}={xpath_literal(value)}]"
