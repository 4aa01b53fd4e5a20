"""Rendering of a CIB's resources, constraints and other objects as crm statements or XML.

See docs/protocols/crm-language.md 3.1 and 4.
"""

from __future__ import annotations

import copy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.agent_metadata import AgentDirectory, NoAgents, resolve_provider
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.id_store import IdStore, assign
from hashell.grammar.parse.fast_path import is_round_trip_safe
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.render.attribute_sets import RenderedStatement, Style
from hashell.grammar.render.statements import render, xml_text
from hashell.grammar.syntax_tree import CHILD_REF, SECTIONS, attributes, detach, keyword_of, keyword_of_xml
from hashell.grammar.tokenizer import logical_lines
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import list_aliased_secrets, redact_tree

MANDATORY_SECTIONS = ("crm_config", "nodes", "resources", "constraints")
#: Order classes of `show`; keywords of one class are sorted together by id.
_SHOW_ORDER: dict[str, int] = {
    name: rank
    for rank, names in enumerate(
        (
            ("node",),
            ("rsc_template",),
            ("primitive",),
            ("bundle",),
            ("group",),
            ("ms",),
            ("clone",),
            ("tag",),
            ("location", "colocation", "order"),
            ("rsc_ticket", "fencing_topology"),
            ("property",),
            ("rsc_defaults",),
            ("op_defaults",),
            ("role",),
            ("acl_target", "acl_group", "user"),
            ("alert",),
        )
    )
    for name in names
}
_DEFAULTS = {
    "node": {"type": "member"},
    "resource_set": {"sequential": "true", "require-all": "true"},
    "rule": {"boolean-op": "and"},
    "expression": {"type": "string"},
}


class Configuration(Cib):
    """A CIB that can render its objects as crm statements and look up their agents."""

    def __init__(self, cib: Element, agents: AgentDirectory | None = None, parser: CrmParser | None = None) -> None:
        super().__init__(cib)
        self.agents: AgentDirectory = agents or NoAgents()
        self.parser = parser or CrmParser()
        self.obscure: tuple[str, ...] = ()  #: globs of names to redact besides the secrets
        self.sort = True
        for name in MANDATORY_SECTIONS:
            self.section(name)

    def resources(self) -> list[Element]:
        """Return all resource elements except templates."""
        return [e for e in self.objects() if SECTIONS[keyword_of(e)][1] == "resources" and e.tag != "template"]

    # -- text ----------------------------------------------------------------------------------------------

    def style(self, reveal: bool = False) -> Style:
        """Return the options for rendering this CIB as crm statements. Secrets are redacted unless `reveal` is set."""
        referenced = frozenset(
            e.get("id-ref", "") for e in self.configuration.iter(etree.Element) if e.get("id-ref") is not None
        )
        if reveal:
            return Style(referenced=referenced, complete=True)
        return Style(self.obscure, list_aliased_secrets(self.configuration), referenced)

    def text_of(self, element: Element, style: Style | None = None, one_line: bool = False) -> str:
        """Render an object as a statement, or as `xml …` if the crm language cannot express it fully."""
        style = style or self.style()
        bare = self.normalised(element)
        keyword = keyword_of(element)
        rendered = render_object(_redact(self.normalised(element), style), element, style, keyword)
        self._qualify_agent_name(rendered, element)
        if not self._survives_round_trip(element, bare, keyword, style):
            whole = self.normalised(element, members=True)
            for comment in [c for c in whole if not one_line and isinstance(c, etree._Comment)]:
                whole.remove(comment)  # printed above the statement instead
            if keyword != keyword_of_xml(whole, keyword):
                section = etree.Element(keyword)  # the set alone does not identify its section
                section.append(whole)
                whole = section
            lines = xml_text(_redact(whole, style))
            return " ".join(lines.split(" \\\n")) if one_line else "\n".join([*rendered.comments, lines])
        return rendered.one_line() if one_line else rendered.pretty()

    def _qualify_agent_name(self, rendered: RenderedStatement, element: Element) -> None:
        """Spell out `ocf:heartbeat:` in a rendered primitive if its bare agent name would select another provider."""
        kind = element.get("type", "")
        if element.get("provider") != "heartbeat" or element.get("class") != "ocf" or element.get("template"):
            return
        if resolve_provider(self.agents, kind) != "heartbeat":
            rendered.head = rendered.head.removesuffix(kind) + f"ocf:heartbeat:{kind}"

    def normalised(self, element: Element, members: bool = False) -> Element:
        """Return a normalized copy of a configuration object: default attributes removed, child resources last.

        Child resources are replaced with references by id unless `members` is true.
        """
        bare = copy.deepcopy(element)
        bare.tail = None
        for inner in bare.iter(etree.Element):
            for name, value in _DEFAULTS.get(inner.tag, {}).items():
                if inner.get(name) == value:
                    del inner.attrib[name]
        for child in list(bare):
            if bare.tag in ("group", "clone", "master", "bundle") and child.tag in ("primitive", "group"):
                bare.remove(child)
                bare.append(child if members else etree.Element(CHILD_REF, id=child.get("id", "")))
        return bare

    def _survives_round_trip(self, element: Element, bare: Element, keyword: str, style: Style) -> bool:
        """Return whether rendering an object and parsing the text reproduces the object."""
        if b"&#13;" in etree.tostring(bare):  # only XML can escape a carriage return
            return False
        if not style.referenced and is_round_trip_safe(bare):
            return True
        plain = Style(referenced=style.referenced)
        try:
            text = render_object(bare, element, plain, keyword).one_line()
            statement = self.parser.parse_line(logical_lines(text)[0])
        except (HashellError, KeyError, IndexError):
            return False
        again = statement.element
        if again.get("provider") == "":
            again.set("provider", "heartbeat")
        if keyword == "fencing_topology" and again.find("fencing-level[@index='']") is not None:
            return True
        assign(again, IdStore(), bare)
        if (
            keyword in ("colocation", "order")
            and bare.find("resource_set") is not None
            and (len(bare.findall("resource_set/resource_ref")) < 2)
        ):
            return False
        if keyword == "alert" and bare.find("recipient[@description]") is not None:
            return False
        if bare.find(".//expression[@value-source='literal']") is not None:
            return False
        return _are_equal(bare, again, keyword in ("fencing_topology",))

    # -- show ----------------------------------------------------------------------------------------------

    def sorted(self, elements: list[Element]) -> list[Element]:
        """Sort configuration objects into the order in which `configure show` prints them."""

        def key(element: Element) -> tuple[int, str]:
            rank = _SHOW_ORDER.get(keyword_of(element), 99)
            name = element.get("id", "") if element.tag == "node" else object_id(element)
            return (rank, name if self.sort else "")

        return sorted(elements, key=key)

    def show(self, elements: list[Element] | None = None, *, reveal: bool = False, one_line: bool = False) -> str:
        """Render configuration objects (all by default) as crm statements, without a trailing newline."""
        chosen = self.objects() if elements is None else elements
        style = self.style(reveal)
        return "\n".join(self.text_of(e, style, one_line) for e in self.sorted(chosen))

    def show_both(self, elements: list[Element] | None = None) -> tuple[str, str]:
        """Render configuration objects (all by default) completely, first with their secrets and then without."""
        chosen = self.sorted(self.objects() if elements is None else elements)
        plain = self.style(reveal=True)
        redacted = Style(self.obscure, list_aliased_secrets(self.configuration), plain.referenced, complete=True)
        with_secrets, without = ("\n".join(self.text_of(e, style) for e in chosen) for style in (plain, redacted))
        return with_secrets, without

    def show_xml(self, elements: list[Element] | None = None, *, reveal: bool = False) -> Element:
        """Return a copy of the CIB without its status section, optionally reduced to the given objects.

        Mandatory sections are kept even if they are empty. Secrets are redacted unless `reveal` is set.
        """
        out = copy.deepcopy(self.root)
        if not reveal:
            redact_tree(out, self.obscure)
        status = out.find("status")
        if status is not None:
            out.remove(status)
        if elements is None:
            return out
        wanted = {(e.tag, e.get("id", "")) for e in map(self.top_of, elements)}
        configuration = out.find("configuration")
        for section in list(configuration if configuration is not None else []):
            if section.tag == "fencing-topology":
                if not any(e.tag == "fencing-topology" for e in elements):
                    detach(section)
                continue
            for child in list(section):
                if (child.tag, child.get("id", "")) not in wanted:
                    section.remove(child)
            if not len(section) and section.tag not in MANDATORY_SECTIONS:
                detach(section)
        return out


def render_object(bare: Element, element: Element, style: Style, keyword: str) -> RenderedStatement:
    """Render a configuration object as a crm statement, omitting default attributes.

    The caller supplies `bare`, a detached copy of `element` without those attributes. Only a fencing topology is
    rendered from `element` itself, because it needs the node list of the enclosing CIB.
    """
    return render(element if keyword == "fencing_topology" else bare, style, keyword)


def _redact(element: Element, style: Style) -> Element:
    if style.obscure is not None:
        redact_tree(element, style.obscure, aliased=style.aliased)
    return element


def _attributes(element: Element, ignore_id: bool) -> dict[str, str]:
    attrs = dict(attributes(element))
    if ignore_id:
        attrs.pop("id", None)
    return attrs


def _are_equal(one: Element, other: Element, ignore_id: bool = False) -> bool:
    """Return whether two trees are equal, ignoring the order of children except in resource sets."""
    if one.tag != other.tag or _attributes(one, ignore_id) != _attributes(other, ignore_id):
        return False
    left = [c for c in one if isinstance(c.tag, str)]
    right = [c for c in other if isinstance(c.tag, str)]
    if len(left) != len(right):
        return False
    if one.tag == "resource_set":
        return all(_are_equal(a, b) for a, b in zip(left, right))
    for child in left:
        match = next((c for c in right if _are_equal(child, c, ignore_id)), None)
        if match is None:
            return False
        right.remove(match)
    return True
