"""A site's copy of an agent is treated like the original, also through a template. A service of that name is not."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.authoring.declarative_config.runtime_values import list_agent_utilization
from hashell.health.requirements import Requirements
from hashell.model.query import CibQuery
from hashell.model.quorum.start_alone import list_replicated
from hashell.ra.agent_types import AgentId
from hashell.ra.replication_links import has_links
from hashell.settings import NodeSettings
from hashell.workloads.drbd_constraint import find_constraint
from hashell.workloads.needs import find_primaries
from hashell.workloads.paf.instance import find_instances


def build_query(spec: str, tag: str = "master") -> CibQuery:
    agent = AgentId.parse(spec)
    cib = f"""<cib><configuration><resources>
      <template id="t" class="{agent.klass}" provider="{agent.provider}" type="{agent.type}"/>
      <{tag} id="top"><primitive id="r" template="t"><instance_attributes id="i">
        <nvpair id="a" name="drbd_resource" value="r0"/><nvpair id="b" name="rep_mode" value="sync"/>
      </instance_attributes></primitive></{tag}>
    </resources></configuration></cib>"""
    return CibQuery(etree.XML(cib))


@pytest.mark.parametrize(("name", "workload"), [("drbd", "drbd"), ("pgsql", "postgresql"), ("mariadb", "mariadb")])
def test_copy_has_a_write_timeout(name: str, workload: str) -> None:
    assert [each.workload for each in find_primaries(build_query(f"ocf:site:{name}"))] == [workload]
    assert not find_primaries(build_query(f"systemd:{name}"))


@pytest.mark.parametrize("name", ["drbd", "pgsql", "pgsqlms"])
def test_copy_has_replication_links(name: str) -> None:
    assert has_links(AgentId.parse(f"ocf:site:{name}"), {"rep_mode": "sync"})
    assert not has_links(AgentId.parse(f"lsb:{name}"), {"rep_mode": "sync"})


def test_fence_peer_handler_finds_a_copy() -> None:
    assert find_constraint(build_query("ocf:site:drbd").root, "r0", "node1").clone == "top"
    assert find_constraint(build_query("lsb:drbd").root, "r0", "node1") is None


def test_guard_finds_a_copy() -> None:
    assert [each.id for each in find_instances(build_query("ocf:site:pgsqlms").root, "node1")] == ["r"]


def test_copy_needs_the_same_tools() -> None:
    def list_tests(spec: str) -> list[str]:
        query = build_query(spec)
        required = Requirements(query, NodeSettings(), "node1", {}).list_for(next(query.primitives()))
        return [each.test for each in required if each.failure.id == "tools"]

    assert list_tests("ocf:site:drbd") == list_tests("ocf:linbit:drbd") != []
    assert list_tests("lsb:drbd") == []


def test_copy_sets_its_own_utilization() -> None:
    query = build_query("ocf:site:VirtualDomain", "group")
    assert list_agent_utilization(query, next(query.primitives())) == ["cpu", "host_memory", "hv_memory"]


def test_drbd_as_a_service_still_counts_as_replicated() -> None:
    assert list(list_replicated(build_query("lsb:drbd", "clone")))
