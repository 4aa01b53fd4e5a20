"""A CIB that is looked at or changed: its sections, and its objects by name."""

from __future__ import annotations

import contextlib
import copy
import re
from collections.abc import Collection, Iterator

from lxml import etree

from hashell.grammar.diagnostics import ChangeNote, NoNode, NoResource, NoSuchObject, ObjectFault
from hashell.grammar.ids import IdStore
from hashell.grammar.tree import CONTAINERS, RESOURCES, keyword_of
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.misspelt import nearest
from hashell.model.nodekinds import NodeKind, RemoteNode, remote_nodes
from hashell.model.nodenames import hint
from hashell.model.query import CibQuery

Element = etree._Element


def fault(message: str, hint: str = "") -> HashellError:
    """The error of a change that does not fit the configuration."""
    return HashellError(ObjectFault(message=message, hint=hint))


def no_node(name: str, helps: str) -> HashellError:
    """The error of whoever names a node that the CIB does not have."""
    return HashellError(NoNode(node=name, message=f"node {name} does not exist", hint=helps))


def object_id(element: Element) -> str:
    """The name an object is addressed by: uname of a node, `fencing_topology`, otherwise its id."""
    if element.tag == "node":
        return element.get("uname") or element.get("id") or ""
    if element.tag == "fencing-topology":
        return "fencing_topology"
    return element.get("id", "")


class Cib:
    """`root` is the whole `<cib>` element, status included. `notes` is what a change has to tell the user."""

    def __init__(self, root: Element) -> None:
        self.root = root
        self._query = CibQuery(root)
        self.notes: list[Diagnostic] = []
        self._before: Element | None = None  #: the document before the present attempt
        self._seen: dict[str, Element] = {}  # found before; checked on use, because objects come and go

    @property
    def query(self) -> CibQuery:
        """Return the query for effective values in the current document."""
        if self._query.root is not self.root:
            self._query = CibQuery(self.root)
        return self._query

    def note(self, message: str) -> None:
        self.notes.append(ChangeNote(message=message))

    @contextlib.contextmanager
    def attempt(self) -> Iterator[Element]:
        """Changes that are made as a whole: when one of them fails, all is as before. Gives the document before them.

        That document stays as it is, because the changes are made to a copy. An attempt inside another is a part of it.
        """
        if self._before is not None:
            yield self._before
            return
        before, told = self.root, len(self.notes)
        self.root, self._before = copy.deepcopy(before), before
        try:
            yield before
        except BaseException:
            self.root = before
            del self.notes[told:]
            raise
        finally:
            self._before = None

    # -- sections ------------------------------------------------------------------------------------------

    @property
    def configuration(self) -> Element:
        found = self.root.find("configuration")
        return found if found is not None else etree.SubElement(self.root, "configuration")

    def section(self, name: str) -> Element:
        """The section element, made at the end of `configuration` if missing."""
        if name == "configuration":
            return self.configuration
        found = self.configuration.find(name)
        return found if found is not None else etree.SubElement(self.configuration, name)

    @property
    def schema(self) -> str:
        return self.root.get("validate-with", "")

    @property
    def schema_version(self) -> tuple[int, int]:
        """(major, minor) of validate-with; an unknown one counts as the newest."""
        match = re.match(r"pacemaker-(\d+)\.(\d+)", self.schema)
        return (int(match[1]), int(match[2])) if match else (4, 0)

    @property
    def has_legacy_roles(self) -> bool:
        """Schemas before 3.7 have the roles Master and Slave only."""
        return self.schema_version < (3, 7)

    def ids(self) -> IdStore:
        """Every id in use outside the node list and the status."""
        store = IdStore()
        for section in self.configuration:
            for element in section.iter(etree.Element):
                if element.tag not in ("node", "resource_ref", "obj_ref", "role") and element.get("id"):
                    store.add(element.get("id", ""))
        return store

    # -- objects -------------------------------------------------------------------------------------------

    def objects(self) -> list[Element]:
        """Every object in document order, members of containers after their container."""
        out: list[Element] = []
        for section in self.configuration:
            if not isinstance(section.tag, str):
                continue
            if section.tag == "fencing-topology":
                out.append(section)
                continue
            for element in section:
                if isinstance(element.tag, str) and keyword_of(element):
                    out += self._with_children(element)
        return out

    def _with_children(self, element: Element) -> list[Element]:
        out = [element]
        if element.tag in CONTAINERS:
            for child in element:
                if child.tag in ("primitive", "group"):
                    out += self._with_children(child)
        return out

    def find(self, name: str) -> Element | None:
        """The object of that id; objects other than nodes come first."""
        if name == "fencing_topology":
            return self.configuration.find("fencing-topology")
        known = self._seen.get(name)
        if known is not None and known.tag != "node" and known.get("id") == name and self._holds(known):
            return known
        self._seen = self.by_name()
        return self._seen.get(name)

    def by_name(self) -> dict[str, Element]:
        """What `find` would give for each name, in one search: for who asks for many that may be missing."""
        objects = sorted(self.objects(), key=lambda element: element.tag == "node")
        return {object_id(element): element for element in reversed(objects)}

    def _holds(self, element: Element) -> bool:
        """Whether the element is still in the tree."""
        above: Element | None = element
        while above is not None and above is not self.root:
            above = above.getparent()
        return above is not None

    def remember(self, element: Element) -> None:
        """Let `find` know a new object, so that it does not have to look for it."""
        self._seen[object_id(element)] = element

    def get(self, name: str) -> Element:
        """The object of that id. Raises HashellError(NoSuchObject)."""
        element = self.find(name)
        if element is None:
            near = nearest(name, map(object_id, self.objects()))
            raise HashellError(NoSuchObject(name=name, near=near))
        return element

    # -- nodes ---------------------------------------------------------------------------------------------

    def find_node(self, uname: str, ident: str = "") -> Element | None:
        for element in self.section("nodes"):
            if element.tag == "node" and (
                (uname and element.get("uname") == uname) or (ident and element.get("id") == ident)
            ):
                return element
        return None

    def node(self, name: str) -> Element:
        """The entry of the node of that name or id. Raises HashellError.

        One that came with a resource may have no entry yet: then it is an empty one, which is not in the configuration.
        """
        found = self.find_node(name, name)
        if found is not None:
            return found
        if name not in self.node_names():
            raise no_node(name, hint(name, self.node_names()))
        return etree.Element("node", id=name, type="remote", uname=name)

    def remote_node(self, name: str) -> RemoteNode | None:
        """What the configuration says of a node that comes with a resource; None for a member and what is no node."""
        return next((node for node in remote_nodes(self.configuration) if node.name == name), None)

    def node_kind(self, name: str) -> NodeKind:
        """Raises HashellError when there is no such node."""
        remote = self.remote_node(name)
        if remote is not None:
            return remote.kind
        return NodeKind.REMOTE if self.node(name).get("type") == "remote" else NodeKind.MEMBER

    def node_names(self) -> list[str]:
        """Every node: the members, then those that come with a resource. A remote one may have an entry as well."""
        listed = [n.get("uname", "") for n in self.section("nodes") if n.tag == "node"]
        remote = [node.name for node in remote_nodes(self.configuration)]
        return list(dict.fromkeys([*(name for name in listed if name not in remote), *remote]))

    def member_names(self) -> list[str]:
        """The nodes that are in the ring."""
        return [n.get("uname", "") for n in self.section("nodes") if n.tag == "node" and n.get("type") != "remote"]

    # -- resources -----------------------------------------------------------------------------------------

    def resource(self, name: str) -> Element:
        """The resource of that id. Raises HashellError."""
        known: list[str] = []
        for element in self.section("resources").iter(*RESOURCES):
            if element.get("id") == name:
                return element
            known.append(element.get("id", ""))
        near = nearest(name, known)
        hint = f"did you mean '{near}'?" if near else "`resource status` lists all"
        raise HashellError(NoResource(message=f"resource {name} does not exist", hint=hint))

    def untagged(self, names: list[str]) -> list[str]:
        """The names with those of tags replaced by the resources that have the tag, each once."""
        found: list[str] = []
        for name in names:
            tag = next((t for t in self.root.iterfind("configuration/tags/tag") if t.get("id") == name), None)
            found += [name] if tag is None else [ref.get("id", "") for ref in tag.findall("obj_ref")]
        return list(dict.fromkeys(found))

    def acted_on(self, name: str) -> Element:
        """What a command for a resource changes: the clone or bundle that is made of it, else the resource itself.

        A member of a group is itself, cloned or not: the rest of its group is not meant. Raises HashellError.
        """
        element = self.resource(name)
        parent = element.getparent()
        return parent if parent is not None and parent.tag in ("clone", "master", "bundle") else element

    @staticmethod
    def container_of(element: Element) -> Element | None:
        """The group, clone or bundle that a resource is a member of."""
        parent = element.getparent()
        return parent if parent is not None and parent.tag in CONTAINERS else None

    @staticmethod
    def top_of(element: Element, kinds: Collection[str] = CONTAINERS) -> Element:
        """The outermost container of a resource, or the resource itself."""
        return [element, *element.iterancestors(*kinds)][-1]
