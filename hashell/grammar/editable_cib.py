"""Access to the sections and objects of a CIB, with atomic changes."""

from __future__ import annotations

import contextlib
import copy
from collections.abc import Collection, Iterator

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.diagnostics import ChangeNote, NoNode, NoResource, NoSuchObject, ObjectFault
from hashell.grammar.id_store import IdStore
from hashell.grammar.syntax_tree import CONTAINERS, RESOURCES, keyword_of
from hashell.model.cib.hidden_parts import Hidden, describe_absence, require_visible
from hashell.model.cib.node_kinds import NodeKind, RemoteNode, remote_nodes
from hashell.model.cib.sections import parse_schema_version
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.query import CibQuery
from hashell.model.text.node_names import unknown_node_hint
from hashell.model.text.spelling import closest_match


def object_error(message: str, hint: str = "") -> HashellError:
    """Return the error for a change that cannot be applied to the configuration."""
    return HashellError(ObjectFault(message=message, hint=hint))


def unknown_node_error(name: str, helps: str, absence: str = "does not exist") -> HashellError:
    """Return a "node does not exist" error with the given hint."""
    return HashellError(NoNode(node=name, message=f"node {name} {absence}", hint=helps))


def object_id(element: Element) -> str:
    """Return the name by which commands refer to an object: a node's uname, `fencing_topology`, or the id."""
    if element.tag == "node":
        return element.get("uname") or element.get("id") or ""
    if element.tag == "fencing-topology":
        return "fencing_topology"
    return element.get("id", "")


class Cib:
    """An editable CIB. `root` is the whole `<cib>` element; `notes` collects messages about changes for the user."""

    def __init__(self, root: Element) -> None:
        self.root = root
        self._query = CibQuery(root)
        self.notes: list[Diagnostic] = []
        self._before: Element | None = None  # the document before the current attempt
        self._seen: dict[str, Element] = {}  # lookup cache; validated on use, because objects can be removed

    @property
    def query(self) -> CibQuery:
        """Return a `CibQuery` for this CIB, which resolves templates, inheritance and defaults."""
        if self._query.root is not self.root:
            self._query = CibQuery(self.root)
        return self._query

    def note(self, message: str) -> None:
        self.notes.append(ChangeNote(message=message))

    @contextlib.contextmanager
    def attempt(self) -> Iterator[Element]:
        """Make the CIB edits in a `with` block atomic: roll them back if the block raises.

        Yields the original document, which stays intact because the edits go to a copy. A nested block is part of the
        outer one.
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
        """Return a configuration section, appending it if it is missing."""
        if name == "configuration":
            return self.configuration
        found = self.configuration.find(name)
        return found if found is not None else etree.SubElement(self.configuration, name)

    @property
    def schema(self) -> str:
        return self.root.get("validate-with", "")

    @property
    def schema_version(self) -> tuple[int, int]:
        """The CIB's schema version as (major, minor). An unrecognized schema counts as the newest."""
        return parse_schema_version(self.schema) or (4, 0)

    @property
    def has_legacy_roles(self) -> bool:
        """Whether the schema is older than 3.7, and so uses Master and Slave for promotable roles."""
        return self.schema_version < (3, 7)

    def ids(self) -> IdStore:
        """Return the ids in use in the configuration, except node ids."""
        store = IdStore()
        for section in self.configuration:
            for element in section.iter(etree.Element):
                if element.tag not in ("node", "resource_ref", "obj_ref", "role") and element.get("id"):
                    store.add(element.get("id", ""))
        return store

    # -- objects -------------------------------------------------------------------------------------------

    def objects(self) -> list[Element]:
        """Return all configuration objects in document order, each group, clone or bundle before its members."""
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
        """Return the object with this name, or None. Other objects take precedence over a node of the same name."""
        if name == "fencing_topology":
            return self.configuration.find("fencing-topology")
        known = self._seen.get(name)
        if known is not None and known.tag != "node" and known.get("id") == name and self._is_attached(known):
            return known
        self._seen = self.by_name()
        return self._seen.get(name)

    def by_name(self) -> dict[str, Element]:
        """Return all configuration objects keyed by name.

        This is faster than calling `find` for many names that may be missing.
        """
        objects = sorted(self.objects(), key=lambda element: element.tag == "node")
        return {object_id(element): element for element in reversed(objects)}

    def _is_attached(self, element: Element) -> bool:
        """Return whether the element is still in the document."""
        return self.root in element.iterancestors()

    def cache_object(self, element: Element) -> None:
        """Add a new configuration object to the cache for lookups by name."""
        self._seen[object_id(element)] = element

    def get(self, name: str) -> Element:
        """Return the object with this name. Raises HashellError(NoSuchObject)."""
        element = self.find(name)
        if element is None:
            require_visible(self.root, f"object {name}", Hidden.SETTINGS)
            near = closest_match(name, map(object_id, self.objects()))
            raise HashellError(NoSuchObject(name=name, near=near))
        return element

    # -- nodes ---------------------------------------------------------------------------------------------

    def list_host_nodes(self) -> list[str]:
        """Return the names of the cluster and remote nodes. Guest and bundle nodes are not separate hosts."""
        return [name for name in self.node_names() if self.node_kind(name) in (NodeKind.MEMBER, NodeKind.REMOTE)]

    def find_node(self, uname: str, ident: str = "") -> Element | None:
        for element in self.section("nodes"):
            if element.tag == "node" and (
                (uname and element.get("uname") == uname) or (ident and element.get("id") == ident)
            ):
                return element
        return None

    def node(self, name: str) -> Element:
        """Return the `<node>` element with this name or id. Raises HashellError.

        For a remote or guest node that has no entry yet, return an empty element that is not attached to the CIB.
        """
        found = self.find_node(name, name)
        if found is not None:
            return found
        if name not in self.node_names():
            raise unknown_node_error(name, unknown_node_hint(name, self.node_names()), describe_absence(self.root))
        return etree.Element("node", id=name, type="remote", uname=name)

    def remote_node(self, name: str) -> RemoteNode | None:
        """Return the definition of a remote, guest or bundle node, or None for any other name."""
        return next((node for node in remote_nodes(self.configuration) if node.name == name), None)

    def node_kind(self, name: str) -> NodeKind:
        """Return the type of a node. Raises HashellError if the node does not exist."""
        remote = self.remote_node(name)
        if remote is not None:
            return remote.kind
        return NodeKind.REMOTE if self.node(name).get("type") == "remote" else NodeKind.MEMBER

    def node_names(self) -> list[str]:
        """Return all node names without duplicates: cluster nodes first, then nodes defined by resources."""
        listed = [n.get("uname", "") for n in self.section("nodes") if n.tag == "node"]
        remote = [node.name for node in remote_nodes(self.configuration)]
        return list(dict.fromkeys([*(name for name in listed if name not in remote), *remote]))

    def member_names(self) -> list[str]:
        """Return the names of the cluster nodes, excluding remote nodes."""
        return [n.get("uname", "") for n in self.section("nodes") if n.tag == "node" and n.get("type") != "remote"]

    # -- resources -----------------------------------------------------------------------------------------

    def resource(self, name: str) -> Element:
        """Return the resource with this id. Raises HashellError."""
        known: list[str] = []
        for element in self.section("resources").iter(*RESOURCES):
            if element.get("id") == name:
                return element
            known.append(element.get("id", ""))
        near = closest_match(name, known)
        hint = f"did you mean '{near}'?" if near else "`resource status` lists all resources"
        message = f"resource {name} {describe_absence(self.root)}" if name.strip() else "the resource name is empty"
        raise HashellError(NoResource(message=message, hint=hint))

    def expand_tags(self, names: list[str]) -> list[str]:
        """Replace tag names with the ids of the tagged resources, and remove duplicates."""
        found: list[str] = []
        for name in names:
            tag = next((t for t in self.root.iterfind("configuration/tags/tag") if t.get("id") == name), None)
            found += [name] if tag is None else [ref.get("id", "") for ref in tag.findall("obj_ref")]
        return list(dict.fromkeys(found))

    def command_target(self, name: str) -> Element:
        """Return the XML element that a command such as `resource stop` should change for the named resource.

        If the resource's direct parent is a clone or bundle, that is the parent. Otherwise it is the resource itself. A
        command on one member of a cloned group therefore does not apply to the other members. Raises HashellError.
        """
        element = self.resource(name)
        parent = element.getparent()
        return parent if parent is not None and parent.tag in ("clone", "master", "bundle") else element

    @staticmethod
    def container_of(element: Element) -> Element | None:
        """Return the group, clone or bundle that directly contains a resource, or None."""
        parent = element.getparent()
        return parent if parent is not None and parent.tag in CONTAINERS else None

    @staticmethod
    def top_of(element: Element, kinds: Collection[str] = CONTAINERS) -> Element:
        """Return the outermost container of a resource, or the resource itself."""
        return [element, *element.iterancestors(*kinds)][-1]
