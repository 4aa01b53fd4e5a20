"""A configuration and its template, id-ref and boolean-spelling equivalents give the same results."""

from __future__ import annotations

import json
from contextlib import closing
from copy import deepcopy
from pathlib import Path
from random import Random

import pytest
from lxml import etree

from hashell.client.fencing.devices import fencing_of_nodes
from hashell.deploy.remote_nodes.fencing import check_coverage
from hashell.grammar.edit.node_references import find_exclusive_references
from hashell.grammar.editable_cib import Cib
from hashell.model.fencing_lease_policy.early_failover import find_early_failover_candidates
from hashell.model.fencing_lease_policy.eligibility import coverage_of
from hashell.model.fencing_lease_policy.ordering import ResourceOrdering
from hashell.prediction.plan import plan_of
from hashell.prediction.resulting_cib import as_if_started
from hashell.shell.session import Session
from hashell.status.failover_summary import takeovers
from tests.model.query.equivalents import ADDED, generate_configuration, respell_booleans, use_references, use_templates
from tests.support.hashellcommand import Hashell


def observe(hashell: Hashell, cib_file: Path, configuration: etree._Element) -> dict[str, object]:
    cib, _ = as_if_started(configuration)
    cib_file.write_bytes(etree.tostring(cib))
    with closing(Session()) as session:
        refused, found = session.workspace.findings(everything=True)
    assert not refused
    # The warnings also cover the templates that a rewrite adds. "checks" compares those of the other objects.
    report = json.loads(hashell("--output-as=json", "cluster", "health").out)
    health = [check for check in report["checks"] if check["id"] != "configuration-warning"]
    assert health
    lost = deepcopy(cib)
    lost.find("status/node_state[@uname='node1']").attrib.update({"in_ccm": "false", "crmd": "offline"})
    return {
        "checks": sorted(each.text() for each in found if not each.text().startswith(ADDED)),
        "health": health,
        "plans": [plan_of(lost), plan_of(lost, silent=[1])],
        "lease": [
            coverage_of(cib),
            list(find_early_failover_candidates(cib)),
            ResourceOrdering.of(cib),
            takeovers(cib),
        ],
        "fencing": [fencing_of_nodes(cib), check_coverage(Cib(cib), "node2")],
        "removed with node3": find_exclusive_references(Cib(cib), "node3"),
    }


@pytest.mark.parametrize("seed", range(12))
def test_equivalent_configurations_give_the_same_results(hashell: Hashell, cib_file: Path, seed: int) -> None:
    random = Random(seed)
    Path("generated.crm").write_text(generate_configuration(random))
    loaded = hashell(
        "-F", "--accept-risk=unfenced-data,duplicate-resource", "configure", "load", "update", "generated.crm"
    )
    assert loaded.code == 0, loaded.err
    plain = etree.fromstring(cib_file.read_bytes())
    expected = observe(hashell, cib_file, plain)
    for rewrite in (use_templates, use_references, respell_booleans):
        variant = deepcopy(plain)
        rewrite(variant, random)
        for subject, result in observe(hashell, cib_file, variant).items():
            assert result == expected[subject], f"{rewrite.__name__} changes: {subject}"
