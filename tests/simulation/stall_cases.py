"""The sites and roles with which simulated nodes stall."""

from __future__ import annotations

from dataclasses import replace

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.dropout_cases import NOTIFIED, THREE
from tests.simulation.sites import DATABASE, pairs
from tests.simulation.stalls import Stalls
from tests.simulation.starts import shared_start

ROLES = ("dc", "other")
#: `a` runs on another node than `b`, the primary's address, but must restart with it.
DEPENDENT = replace(
    NOTIFIED,
    constraints=NOTIFIED.constraints + '<rsc_order id="client" first="b" then="a"/>'
    '<rsc_colocation id="apart" rsc="a" with-rsc="b" score="-INFINITY"/>',
)


@shared_start
def start(site=DATABASE, layout=THREE, token_ms=300, seed=0, **options):
    stalls = Stalls(ClusterScenario(seed, site=site, layout=layout), token_ms)
    if options:
        text = f'<cluster_property_set id="options">{pairs("options", **options)}</cluster_property_set>'
        stalls.cluster.configure(1, "crm_config", f"<crm_config>{text}</crm_config>")
        stalls.scenario.recover()
    return stalls


def choose(stalls, role):
    dc = stalls.find_dc()
    return next(node for node in stalls.cluster.nodes.values() if (node is dc) == (role == "dc"))


def list_stateful_actions(stalls):
    return [action for action in stalls.actions if action.split()[1] not in ("vip", "web")]
