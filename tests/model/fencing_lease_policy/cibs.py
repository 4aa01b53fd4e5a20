"""CIBs with services that the fencing lease may cover."""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy

from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import new_working_set
from hashell.stack.pengine.unpack import unpack_cluster

NODE = '<node_state id="{}" uname="n{}" {}><lrm><lrm_resources>{}</lrm_resources></lrm></node_state>'
HERE = 'in_ccm="1700000000" crmd="1700000001" join="member" expected="member"'
LOST = 'in_ccm="0" crmd="0" join="down" expected="member"'
LEFT = 'in_ccm="0" crmd="0" join="down" expected="down"'
IP, WEB, DB, DISK, OWN = (
    "primitive ip IPaddr2 params ip=192.0.2.1",
    "primitive web systemd:nginx",
    "primitive db pgsql",
    "primitive disk Filesystem params device=/dev/sdb directory=/srv fstype=ext4",
    "primitive own systemd:own",
)
SITE = f"{IP}\n{WEB}\ngroup site ip web\n"


def history(id: str, operation: str = "start", rc: int = 0, status: int = 0) -> str:
    record = f'<lrm_rsc_op id="{id}_last_0" operation="{operation}" rc-code="{rc}" op-status="{status}"/>'
    return f'<lrm_resource id="{id}">{record}</lrm_resource>'


def cib(text: str, first: str = LOST, on_first: str = "", on_second: str = "") -> etree._Element:
    """Return the CIB of a two-node cluster whose first node is lost by default."""
    states = NODE.format(1, 1, first, on_first) + NODE.format(2, 2, HERE, on_second)
    root = etree.fromstring(
        '<cib validate-with="pacemaker-4.0" have-quorum="true"><configuration><crm_config/><nodes>'
        '<node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources/><constraints/></configuration>'
        f"<status>{states}</status></cib>"
    )
    parser = CrmParser()
    made = Configuration(root, parser=parser)
    apply_statements(made, parser.parse_text(text).check(), Mode.UPDATE)
    return made.root


def said(root: etree._Element, silent: Collection[int]) -> dict[str, bool]:
    """Return whether each resource needs fencing in the scheduler, given the nodes whose lease has expired."""
    question = deepcopy(root)
    SchedulerInputPreparer().ease(question, silent)
    model = new_working_set(question, now=from_epoch(1_795_431_600, 0))
    unpack_cluster(model)
    found = [each for top in model.resources for each in (top, *top.children)]
    found += [inner for each in found for inner in each.children]
    waits = {each.id.partition(":")[0]: each.needs_fencing for each in found}
    return {id: waits[id] for id in ("ip", "web", "disk") if id in waits}


NODES = "primitive far ocf:pacemaker:remote\nprimitive vm Dummy meta remote-node=guest\n"
BAN = "location l ip rule -inf: '#kind' ne cluster\n"
