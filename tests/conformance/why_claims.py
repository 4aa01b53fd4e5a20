"""Check the claims of explanations against the scheduler, on the scheduler cases.

python -m tests.conformance.why_claims [REGEX]

"The only node that can run it" means that the resource runs nowhere with that node in standby. "Cannot run on" means
that it does not move there even if a constraint prefers that node.
"""

from __future__ import annotations

import copy
import re
import sys
from collections.abc import Iterator
from multiprocessing import Pool

from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import schedule
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import Variant
from hashell.stack.pengine.unpack.schema_upgrade import upgrade
from hashell.why.explanation import Answer
from hashell.why.resources import CauseTracer, answers_about
from tests.conformance.scheduler_runner import cases_dir, load

_NOW = from_epoch(1_750_000_000, 0)
#: Of each case so many resources are asked about, each on so many nodes.
_RESOURCES, _NODES = 10, 4
#: What one would lift by wanting the resource there, or by others that go away, though it is a reason today.
_LIFTED = ("opt-in", Kind.CAPACITY)


def lies(cib: etree._Element) -> Iterator[str]:
    """Yield the claims that the scheduler contradicts. The CIB must have the newest schema."""
    case = CauseTracer(cib, _NOW)
    nodes = [node for node in case.ws.nodes if not node.is_pacemaker_remote()][:_NODES]
    tops = [top for top in case.ws.resources if top.variant in (Variant.PRIMITIVE, Variant.GROUP)]
    for leaf in [leaf for top in tops for leaf in top.leaves()][:_RESOURCES]:
        for answer in answers_about(case, leaf, None):
            yield from _of_the_only_node(cib, leaf.id, answer)
        for node in nodes:
            for answer in answers_about(case, leaf, node):
                forbidden = "cannot run on" in answer.text and answer.causes[0].kind not in _LIFTED
                if forbidden and _place(_wanted(cib, leaf.top().id, node.name), leaf.id) == node.name:
                    yield f"{answer.text}: {answer.causes[0].text}"


def _of_the_only_node(cib: etree._Element, name: str, answer: Answer) -> Iterator[str]:
    for cause in answer.causes:
        kinds = {deeper.kind for deeper in cause.because}
        is_certain = cause.kind == "only-node" and kinds and not kinds & {Kind.CAPACITY, Kind.DEPENDENT}
        if is_certain and (place := _place(_without(cib, cause.node), name)) not in ("", cause.node):
            yield f"{answer.text}: {cause.text}, and without it {place} does"


def _place(cib: etree._Element, name: str) -> str:
    """Return the node on which the scheduler places a resource, or "" if it does not start it."""
    for top in schedule(cib, now=_NOW).working_set.resources:
        for leaf in top.leaves():
            starts = leaf.actions_by_task.get("start", ())
            if leaf.id == name and leaf.assigned_node is not None and all(s.optional or s.runnable for s in starts):
                return leaf.assigned_node.node.name
    return ""


def _without(cib: etree._Element, node: str) -> etree._Element:
    changed = copy.deepcopy(cib)
    for element in changed.iterfind("configuration/nodes/node"):
        if element.get("uname") == node:
            block = etree.SubElement(element, "instance_attributes", id="off")
            etree.SubElement(block, "nvpair", id="off-standby", name="standby", value="on")
    return changed


def _wanted(cib: etree._Element, name: str, node: str) -> etree._Element:
    changed = copy.deepcopy(cib)
    for constraints in changed.iterfind("configuration/constraints"):
        etree.SubElement(constraints, "rsc_location", id="wanted", rsc=name, node=node, score="INFINITY")
    return changed


def check(name: str) -> list[str]:
    """Return the false claims in one case."""
    cib = etree.parse(str(cases_dir() / "xml" / f"{name}.xml")).getroot()
    upgrade(cib)
    try:
        return list(lies(cib))
    except HashellError:  # some cases are configurations that the engine refuses
        return []


def main(argv: list[str]) -> int:
    names = [name for name in load() if re.search(argv[0] if argv else "", name)]
    found = 0
    with Pool() as pool:
        for name, said in zip(names, pool.imap(check, names, chunksize=8)):
            found += len(said)
            for line in said:
                print(f"{name}: {line}", flush=True)
    print(f"{len(names)} cases, {found} untrue sentences")
    return min(found, 1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
