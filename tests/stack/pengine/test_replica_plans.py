"""The scheduler gives MariaDB's promotion score to a current replica."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.replica_list import DC_VERSION, PREFIX, SET_ID
from hashell.model.values.dates import from_epoch
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.stack.pengine import schedule
from tests.operations.site import FENCING, Site, prop
from tests.shell.runningcib import let_run


@pytest.mark.parametrize(
    ("agent", "listed", "elected", "moved"),
    [
        ("mariadb", "node1", "", ("", "node1")),
        ("mariadb", "node1", "node2", ("node2", "node1")),
        ("mariadb", "node1 node2", "", ()),
        ("mariadb", "node1 node2", "node2", ()),
        ("mariadb", "node3", "", ()),
        ("redis", "node1", "", ()),
    ],
)
def test_only_a_running_current_replica_gets_the_score(hashell, cib_file, agent, listed, elected, moved):
    site = Site(hashell, cib_file)
    site.run("-F", "configure", "primitive", "db", f"ocf:heartbeat:{agent}")
    site.load(f"{FENCING}clone dbs db meta promotable=true\nproperty dc-version={DC_VERSION}\n")
    site.write(prop(SET_ID, f"{PREFIX}db", listed))
    site.run("node", "standby", "node3")
    let_run(cib_file, db="node1 node2")
    cib_file.write_bytes(etree.tostring(cib_after_transition(site.cib())))
    if elected:
        site.run("node", "attribute", elected, "set", "master-db", "100")

    (plan,) = schedule(site.cib(), now=from_epoch(1700000000, 0)).working_set.replica_plans

    assert plan.misplaced_score == (("master-db", "100", *moved) if moved else ())


def test_the_start_of_a_server_is_followed_by_another_transition(hashell, cib_file):
    site = Site(hashell, cib_file)
    site.run("-F", "configure", "primitive", "db", "ocf:heartbeat:mariadb")
    site.load(f"{FENCING}clone dbs db meta promotable=true\nproperty dc-version={DC_VERSION}\n")
    site.write(prop(SET_ID, f"{PREFIX}db", "node1"))
    let_run(cib_file, db="")

    (plan,) = schedule(site.cib(), now=from_epoch(1700000000, 0)).working_set.replica_plans

    assert plan.needs_review and not plan.misplaced_score
