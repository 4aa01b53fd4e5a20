"""A parameter that lists nodes is compared with the cluster's nodes."""

from __future__ import annotations

import pytest

from hashell.grammar.checks.objects import check_objects
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.model.diagnostics import Severity
from hashell.model.text.xml_format import parse
from tests.stack.pengine import cibs


@pytest.mark.parametrize(
    ("resource", "nodes", "unknown"),
    [
        ('pgsql node_list="node1 node2"', 2, "node1 and node2"),
        ('mariadb node_list="n1 n3"', 2, "n3"),
        ("galera wsrep_cluster_address=gcomm://n1,db2", 2, "db2"),
        ('pgsql node_list="N1 n2"', 2, ""),
        ('pgsql node_list="node1 node2"', 0, ""),
        ('galera wsrep_cluster_address=gcomm://a,b cluster_host_map="n1:a;n2:b"', 2, ""),
    ],
)
def test_unknown_nodes_cause_a_warning(resource: str, nodes: int, unknown: str) -> None:
    config = Configuration(parse(cibs.cib("", nodes=nodes)))
    apply_statements(config, CrmParser().parse_text(f"primitive db ocf:heartbeat:{resource}").check(), Mode.CREATE)
    found = [each for each in check_objects(config, [config.get("db")]) if "of the cluster" in each.text()]
    assert [(each.text().partition(" in parameter")[0], each.severity) for each in found] == (
        [(f"db: {unknown}", Severity.WARNING)] if unknown else []
    )
