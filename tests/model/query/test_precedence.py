"""The query layer and the scheduler read the same values from configurations full of conflicting sets."""

from __future__ import annotations

import copy
import itertools
import random

import pytest
from lxml import etree

from hashell.model.options.cluster import option_value
from hashell.model.query import CibQuery
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import new_working_set
from hashell.stack.pengine.operations.op_config import configured_ops, find_op, op_meta
from hashell.stack.pengine.operations.parameters import parameters
from hashell.stack.pengine.unpack import unpack_cluster

NOW = from_epoch(1_700_000_000)
NAMES = ("a", "b", "c")
OPTIONS = ("stonith-enabled", "maintenance-mode")
AGENTS = ('class="ocf" provider="pacemaker" type="Dummy"', 'class="stonith" type="fence_ipmilan"')
CONDITIONS = (
    'date_expression operation="gt" start="2001-01-01"',
    'date_expression operation="lt" end="2001-01-01"',
    'expression attribute="#uname" operation="eq" value="n1"',
    'rsc_expression class="stonith"',
    'op_expression name="monitor"',
)


class Generator:
    """Writes a random CIB."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.numbers = itertools.count()
        self.ids: dict[str, list[str]] = {}
        self.use_references = False

    def element(self, tag: str, attributes: str = "", body: str = "") -> str:
        id = f"{tag}{next(self.numbers)}"
        self.ids.setdefault(tag, []).append(id)
        return f'<{tag} id="{id}" {attributes}>{body}</{tag}>'

    def reference(self, tag: str) -> str:
        wanted = self.use_references and tag in self.ids and self.random.random() < 0.3
        return f'<{tag} id-ref="{self.random.choice(self.ids[tag])}"/>' if wanted else ""

    def pair(self, name: str) -> str:
        values = ["#default", *map(str, range(9))] if name in NAMES else ["Yes", "off", "0", "true", "invalid"]
        return self.reference("nvpair") or self.element("nvpair", f'name="{name}" value="{self.random.choice(values)}"')

    def block(self, tag: str, names: tuple[str, ...]) -> str:
        rule = ""
        if self.random.random() < 0.3:
            condition = self.element(*self.random.choice(CONDITIONS).split(" ", 1))
            rule = self.reference("rule") or self.element("rule", "", condition)
        score = self.random.choice(["", "", 'score="5"', 'score="-1"', 'score="INFINITY"'])
        return self.element(tag, score, rule + "".join(map(self.pair, self.random.choices(names, k=2))))

    def sets(self, *tags: str, names: tuple[str, ...] = NAMES) -> str:
        chosen = [tag for tag in tags for _ in range(self.random.randrange(3))]
        return "".join(self.reference(tag) or self.block(tag, names) for tag in chosen)

    def resource(self, tag: str, attributes: str = "", children: str = "") -> str:
        body = self.sets("meta_attributes", "instance_attributes", "utilization")
        if not children and self.random.random() < 0.7:
            kinds = ['name="monitor" interval="10s"', 'name="monitor" interval="20"', 'name="start" interval="0"']
            ops = (self.element("op", kind, self.sets("meta_attributes")) for kind in self.random.sample(kinds, 2))
            body += self.reference("operations") or self.element("operations", "", "".join(ops))
        return self.element(tag, attributes, body + children)

    def cib(self) -> etree._Element:
        resources = "".join(self.resource("template", agent) for agent in AGENTS)
        derived = [self.resource("primitive", f'template="{id}"') for id in self.ids["template"] * 2]
        resources += derived[0] + self.resource("group", "", derived[1])
        resources += self.resource("clone", "", self.resource("group", "", derived[2] + derived[3]))
        self.use_references = True
        resources += self.resource("group", "", "".join(self.resource("primitive", agent) for agent in AGENTS))
        defaults = "".join(f"<{tag}>{self.sets('meta_attributes')}</{tag}>" for tag in ("rsc_defaults", "op_defaults"))
        options = "".join(self.block("cluster_property_set", (*OPTIONS, "fencing-enabled")) for _ in range(3))
        options = options.replace(self.random.choice(self.ids["cluster_property_set"]), "cib-bootstrap-options")
        return etree.fromstring(
            f'<cib validate-with="pacemaker-4.0"><configuration><crm_config>{options}</crm_config>'
            f'<nodes><node id="1" uname="n1"/></nodes><resources>{resources}</resources><constraints/>{defaults}'
            "</configuration><status/></cib>"
        )


def select(values):
    return {name: values.get(name) for name in NAMES}


@pytest.mark.parametrize("seed", range(60))
def test_effective_values_equal_the_schedulers(seed: int) -> None:
    cib = Generator(seed).cib()
    ws = new_working_set(copy.deepcopy(cib), now=NOW)
    unpack_cluster(ws)
    query, node = CibQuery(cib, NOW), ws.find_node("n1")
    assert [query.option(name) for name in OPTIONS] == [option_value(ws.options, name) for name in OPTIONS]
    scheduled = {leaf.xml_id(): leaf for top in ws.resources for leaf in top.leaves()}
    assert scheduled.keys() == {each.get("id") for each in query.primitives()}
    for primitive in query.primitives():
        rsc = scheduled[primitive.get("id")]
        assert query.is_fence_device(primitive) == rsc.fence_device
        assert select(query.meta(primitive)) == select(rsc.meta)
        assert query.parameters(primitive) == parameters(ws, rsc, None)
        assert query.parameters(primitive, node.attrs) == parameters(ws, rsc, node)
        assert query.attributes(primitive, "utilization") == rsc.utilization
        assert [op.get("id") for op in query.operations(primitive)] == [op.get("id") for *_, op in configured_ops(rsc)]
        for operation in (("start", 0), ("monitor", 10_000)):
            expected = op_meta(ws, rsc, None, *operation, find_op(rsc, *operation))
            assert select(query.operation_meta(primitive, *operation)) == select(expected)
