"""Extreme configurations: every reader must handle what the CIB managers accept, and later changes must complete.

Each case makes one value, or the structure, of a CIB with every schema element extreme, and submits it to two CIB
managers. If they refuse it, they must be unchanged. If they accept it, they must agree, every reader must read it, and
the administrator must be able to make another change and restore the valid configuration.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache, partial

from lxml import etree

from hashell.grammar.checks.objects import META_ATTRIBUTES
from hashell.grammar.configuration import Configuration
from hashell.grammar.parse.parser import CrmParser
from hashell.model.cib import acl
from hashell.model.cib.alerts import read_alerts
from hashell.model.cib.document import copy_tree
from hashell.model.cib.version import CibVersion
from hashell.model.options.cluster import PROPERTIES
from hashell.model.schema.shapes import NEWEST, load_shapes
from hashell.model.text.xml_format import compact, parse, pretty
from hashell.model.values.dates import local_now
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import status_report
from hashell.stack.crmd import options
from hashell.stack.crmd.graph import transition as graph
from hashell.stack.schedulerd import daemon as schedulerd
from hashell.stack.stonithd.configuration import read_configuration
from hashell.status.listing.display import Display
from tests.adversary.limits import processor_seconds
from tests.adversary.richcib import rich_cib
from tests.adversary.texts import EVERY
from tests.stack.cib.network import Network

NOW = 1_795_431_600
#: Seconds of processor time that all readers together may take for a small CIB.
PATIENCE = 60.0
_STATUS = ("node_state", "lrm_resource", "lrm_rsc_op", "ticket_state")


@dataclass(frozen=True)
class Case:
    """A case whose `change` makes a valid CIB extreme, in place."""

    name: str
    change: Callable[[etree._Element], None]


# -- the cases ---------------------------------------------------------------------------------------------------


def every() -> Iterator[Case]:
    """Yield all cases. Attribute cases come from the schema table, so that new attributes are covered."""
    yield from _attributes()
    yield from _options()
    yield from _structures()


def _attributes() -> Iterator[Case]:
    known = load_shapes()
    root, seen = rich_cib(), set()
    for number, element in enumerate(root.iter()):
        shape = known.get(element.tag)
        attributes = shape.attributes.items() if shape else ()
        names = dict.fromkeys([*map(str, element.attrib), *(name for name, entry in attributes if entry.is_in(NEWEST))])
        for name in names:
            where = f"{element.tag} {name}" if element.tag != "nvpair" else f"nvpair {element.get('id')} {name}"
            if where in seen:
                continue
            seen.add(where)
            yield Case(f"{where}: missing", partial(_set, number, name, None))
            parent = element.getparent()
            references = {"itself": element.get("id"), "its parent": parent.get("id") if parent is not None else None}
            for word, value in {**EVERY, **references}.items():
                if value is not None:
                    yield Case(f"{where}: {word}", partial(_set, number, name, value))


def _set(number: int, name: str, value: str | None, cib: etree._Element) -> None:
    element = next(e for n, e in enumerate(cib.iter()) if n == number)
    if value is not None:
        element.set(name, value)
    elif name in element.attrib:
        del element.attrib[name]


def _options() -> Iterator[Case]:
    """Yield cases for the cluster options, and for the meta attributes of a primitive and a clone."""
    for name in PROPERTIES:
        for word, value in EVERY.items():
            yield Case(f"option {name}: {word}", partial(_pair, "cib-bootstrap-options", name, value))
    for name in sorted(META_ATTRIBUTES):
        for word, value in EVERY.items():
            yield Case(f"meta {name}: {word}", partial(_pairs, ("a-m", "c-m"), name, value))


def _pairs(sets: tuple[str, ...], name: str, value: str, cib: etree._Element) -> None:
    for ident in sets:
        _pair(ident, name, value, cib)


def _pair(ident: str, name: str, value: str, cib: etree._Element) -> None:
    holder = next(e for e in cib.iter() if e.get("id") == ident)
    for pair in holder.findall("nvpair"):
        if pair.get("name") == name:
            holder.remove(pair)
    etree.SubElement(holder, "nvpair", id=f"{ident}-absurd", name=name, value=value)


def _structures() -> Iterator[Case]:
    """Yield cases with deep, wide and circular structures."""
    for levels in (100, 240, 300, 2000):
        yield Case(f"rules nested {levels} times", partial(_nested, levels))
    for count in (100, 300):
        yield Case(f"a chain of {count} colocations", partial(_chain, count, "rsc_colocation", "rsc", "with-rsc"))
        yield Case(f"a chain of {count} orderings", partial(_chain, count, "rsc_order", "first", "then"))
        yield Case(f"a rule with {count} conditions", partial(_wide, count))
    for tag, names in {"rsc_colocation": ("rsc", "with-rsc"), "rsc_order": ("first", "then")}.items():
        for length in (1, 2, 3):
            yield Case(f"a circle of {length} {tag}", partial(_circle, length, tag, *names))
    for number, element in enumerate(rich_cib().iter()):
        if element.getparent() is not None:
            name = f"{element.tag} {element.get('id', '')}"
            yield Case(f"{name}: gone", partial(_gone, number))
            yield Case(f"{name}: twice", partial(_twice, number))
            yield Case(f"{name}: inside of itself", partial(_inside, number))


def _nested(levels: int, cib: etree._Element) -> None:
    holder = next(e for e in cib.iter("rule"))
    for level in range(levels):
        holder = etree.SubElement(holder, "rule", id=f"deep-{level}")
    etree.SubElement(holder, "expression", id="deepest", attribute="a", operation="defined")


def _wide(count: int, cib: etree._Element) -> None:
    holder = next(e for e in cib.iter("rule"))
    for number in range(count):
        etree.SubElement(holder, "expression", id=f"wide-{number}", attribute="a", operation="defined")


def _chain(count: int, tag: str, first: str, second: str, cib: etree._Element) -> None:
    resources, constraints = cib.find("configuration/resources"), cib.find("configuration/constraints")
    for number in range(count):
        link = etree.SubElement(resources, "primitive", id=f"link{number}", type="Dummy", provider="pacemaker")
        link.set("class", "ocf")
        if number:
            etree.SubElement(
                constraints,
                tag,
                {"id": f"chain{number}", first: f"link{number - 1}", second: f"link{number}", "score": "INFINITY"},
            )


def _circle(length: int, tag: str, first: str, second: str, cib: etree._Element) -> None:
    members = ["a", "b", "g"][:length]
    for number, member in enumerate(members):
        etree.SubElement(
            cib.find("configuration/constraints"),
            tag,
            {"id": f"circle{number}", first: member, second: members[(number + 1) % length], "score": "INFINITY"},
        )


def _gone(number: int, cib: etree._Element) -> None:
    element = next(e for n, e in enumerate(cib.iter()) if n == number)
    element.getparent().remove(element)


def _twice(number: int, cib: etree._Element) -> None:
    element = next(e for n, e in enumerate(cib.iter()) if n == number)
    element.addnext(copy_tree(element))


def _inside(number: int, cib: etree._Element) -> None:
    element = next(e for n, e in enumerate(cib.iter()) if n == number)
    element.append(copy_tree(element))


# -- what must hold ----------------------------------------------------------------------------------------------


@cache
def _sound() -> str:
    return compact(rich_cib())


def play(case: Case, seed: int = 1) -> None:
    """Run a case, and raise an AssertionError with its name if an invariant fails."""
    try:
        with processor_seconds(PATIENCE):
            _play(case)
    except Exception as error:
        raise AssertionError(f"{case.name}: {type(error).__name__}: {str(error)[:600]}") from error


def _play(case: Case) -> None:
    network = Network("n1", "n2", documents={name: parse(_sound()) for name in ("n1", "n2")})
    absurd = parse(_sound())
    absurd.set("epoch", "6")
    case.change(absurd)
    client = network["n1"].client()
    before = compact(network["n1"].core.document)
    accepted = True
    if absurd.tag == "cib":
        rc, _ = network["n1"].call(client, "cib_replace", compact(absurd))
        accepted = rc == 0
    assert len(network.digests()) == 1, "the managers differ"
    document = network["n1"].core.document
    if not accepted:
        assert compact(document) == before, "refused, and yet changed"
        return
    _go_on(network, client)
    _read(document)


def _go_on(network: Network, client: str) -> None:
    """Assert that a change completes, the DC can record a lost node, and the valid configuration can be restored."""
    old = CibVersion.of(network["n1"].core.document)
    assert old >= CibVersion.of(parse(_sound())), f"the version went back to {old}"
    lost = '<node_state id="2" uname="n2" in_ccm="0" crmd="0" join="down"/>'
    assert network["n1"].call(client, "cib_modify", lost, cib_section="status", options=4096 | 8)[0] == 0
    assert network["n1"].core.document.find("status/node_state[@uname='n2']").get("in_ccm") == "0"
    sound = compact(parse(_sound()).find("configuration"))
    assert network["n1"].call(client, "cib_replace", sound, cib_section="configuration")[0] == 0, "no way back"
    assert len(network.digests()) == 1, "the managers differ after the next changes"
    new = CibVersion.of(network["n1"].core.document)
    assert new > old, f"the version went back from {old} to {new}"


@cache
def _parser() -> CrmParser:
    return CrmParser()


def _read(cib: etree._Element) -> None:
    """Run every reader of a CIB on this one."""
    etree.fromstring(f"<cib-reply><cib_calldata>{compact(cib)}</cib_calldata></cib-reply>")  # as libxml2's clients do
    assert compact(parse(pretty(cib))) == compact(cib), "another one comes back from disk"
    now = local_now(NOW, 0)
    _result, made = schedulerd._schedule(copy_tree(cib), float(NOW), 1)
    if made is not None:
        graph.unpack(parse(compact(made)))
    options.Options.read(cib.find("configuration/crm_config"))
    read_configuration(cib, "n1", float(NOW))
    read_alerts(cib.find("configuration/alerts"), now)
    acl.filter_readable(cib, "alice", ("staff",))
    Configuration(cib, parser=_parser()).show()
    everything = Display(
        detail=True,
        failcounts=True,
        operations=True,
        timing=True,
        attributes=True,
        tickets=True,
        bans=True,
        fencing_level=3,
        description=True,
    )
    for form in ("text", "xml"):
        status_report(facts_of(copy_tree(cib), everything, NOW), form)
