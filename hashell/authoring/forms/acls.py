"""Forms for ACLs: roles with their permissions, and the users and groups that hold them."""

from __future__ import annotations

import copy
from collections.abc import Iterator

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.forms.bindings import References, find_child
from hashell.authoring.forms.element_form import ElementForm, Slot, description_slot, free_id, id_slot
from hashell.authoring.forms.field import Choice, Field
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import object_id
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.render.statements import permission_text
from hashell.grammar.syntax_tree import keyword_of
from hashell.grammar.tokenizer import logical_lines
from hashell.lightclass import dataclass

_ABOUT = {
    "acl_target": "a user account on the nodes, and its ACL roles",
    "acl_group": "a group of users, and the roles that its members have",
}


@dataclass(frozen=True)
class Permission:
    """Binds a form field to one permission of an ACL role, written in crm syntax.

    ident: the permission's id, or "" to add a new permission.
    """

    parser: CrmParser
    ident: str = ""

    def read(self, element: Element) -> str:
        found = find_child(element, "acl_permission", self.ident)
        return permission_text(found) if found is not None else ""

    def write(self, element: Element, value: str) -> None:
        """Replace an ACL role's permission with the form field's value, or remove it if the value is empty.

        Raises HashellError for invalid syntax.
        """
        found = find_child(element, "acl_permission", self.ident)
        rights = self.parser.parse_line(logical_lines(f"role r {value}")[0]).element if value else ()
        place = element.index(found) if found is not None else len(element)
        if found is not None:
            element.remove(found)
        for number, right in enumerate(copy.deepcopy(one) for one in rights):
            element.insert(place + number, right)


def role_form(config: Configuration, element: Element | None = None) -> ElementForm:
    """Return the form for an existing or new ACL role."""
    made = etree.Element("acl_role", id="") if element is None else element
    choices = tuple(_rights(config))
    idents = [right.get("id", "") for right in made.findall("acl_permission")]
    slots = [id_slot("" if element is not None else free_id(config, "operators"))]
    for number, ident in enumerate([*idents, ""], 1):
        about = (
            "an additional permission"
            if number > 1
            else "read, write or deny, and a target: write meta:web:target-role"
        )
        field = Field(f"right {number}", about, "", kind="right", required=number == 1, choices=choices)
        slots.append(Slot(field, Permission(config.parser, ident)))
    about = "a set of ACL permissions; deny overrides read and write on the same target, in any order"
    return ElementForm(
        config, made, "role", [*slots, description_slot()], title=object_id(made) or "new: role", about=about
    )


def _rights(config: Configuration) -> Iterator[Choice]:
    yield Choice("read cib", "see everything")
    for element in config.resources():
        name = object_id(element)
        if element.tag == "primitive":  # crm syntax has this shortcut only for primitives
            yield Choice(f"write meta:{name}:target-role", f"start and stop {name}")
        yield Choice(f"write location:{name}", f"move {name}")
    yield Choice("write nodeattr", "set node attributes, including standby")
    yield Choice("write cib", "change everything")


def member_form(config: Configuration, element: Element | None = None, keyword: str = "acl_target") -> ElementForm:
    """Return the form for an existing or new ACL user or group."""
    made = etree.Element(keyword, id="") if element is None else element
    keyword = keyword_of(made) or keyword
    roles = tuple(Choice(object_id(e), e.get("description", "")) for e in config.objects() if e.tag == "acl_role")
    name = Field("id", "the user or group name on the nodes", "", required=True)
    slots = [
        Slot(name, id_slot().place),
        Slot(
            Field("roles", "the ACL roles to assign", "", kind="resources", required=True, choices=roles),
            References("role"),
        ),
    ]
    title = object_id(made) or f"new: {'user' if keyword == 'acl_target' else 'group of users'}"
    return ElementForm(config, made, keyword, slots, title=title, about=_ABOUT[keyword])
