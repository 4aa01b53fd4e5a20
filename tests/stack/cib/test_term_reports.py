"""Which partitions may take writes that an absent node misses."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.quorum.witness import WitnessState
from hashell.model.replica_list import DC_VERSION, PREFIX, SET_ID
from hashell.stack.cib.term_reports import TermReports, may_write_alone


def build_pairs(tag, **values):
    pairs = "".join(f'<nvpair id="{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    return f'<{tag} id="{tag}">{pairs}</{tag}>'


def build_primitive(agent, content=""):
    return f'<primitive id="db" class="ocf" provider="heartbeat" type="{agent}">{content}</primitive>'


def build_clone(**meta):
    return (
        f'<clone id="dbs">{build_pairs("meta_attributes", promotable="true", **meta)}{build_primitive("redis")}</clone>'
    )


_DRBD_MOUNT = (
    '<primitive id="fs" class="ocf" provider="heartbeat" type="Filesystem">'
    f"{build_pairs('instance_attributes', device='/dev/drbd0')}</primitive>"
)


def build_cib(resources, last_operation="start", **options):
    properties = build_pairs("cluster_property_set", **{"dc-version": DC_VERSION}, **options)
    listed = (
        f'<cluster_property_set id="{SET_ID}"><nvpair id="l" name="{PREFIX}db" value="n1 n2"/></cluster_property_set>'
    )
    history = f'<lrm_resource id="db"><lrm_rsc_op id="o" operation="{last_operation}" rc-code="0"/></lrm_resource>'
    return etree.fromstring(
        f"<cib><configuration><crm_config>{properties}{listed}</crm_config><resources>{resources}</resources>"
        f'</configuration><status><node_state uname="n1">{history}</node_state></status></cib>'
    )


@pytest.mark.parametrize(
    "cib",
    [
        build_cib(build_clone(), "promote"),
        build_cib(build_clone(**{"promoted-max": "2"})),
        build_cib(build_clone(**{"is-managed": "false"})),
        build_cib(build_clone(), **{"maintenance-mode": "true"}),
        build_cib(f'<bundle id="b"><podman image="i" promoted-max="1"/>{build_primitive("redis")}</bundle>'),
        build_cib(build_primitive("galera")),
        build_cib(_DRBD_MOUNT),
        build_cib(build_clone() + _DRBD_MOUNT),
    ],
    ids=["primary", "two primaries", "unmanaged", "maintenance", "bundle", "known agent", "DRBD", "DRBD and a standby"],
)
def test_a_replica_may_write_without_a_commit(cib):
    assert may_write_alone(cib, ["n1"])


def test_a_listed_standby_and_other_resources_may_not():
    assert not may_write_alone(build_cib(build_clone()), ["n1"])
    assert not may_write_alone(build_cib(build_clone(), "promote"), ["n2"])
    assert not may_write_alone(build_cib(build_primitive("IPaddr2")), ["n1"])


def report_unwritten(*terms, is_writing_alone):
    """Return the reports of a node whose disk stays at term 4, after these terms have reached its run directory."""
    reports = TermReports(etree.Element("cib", admin_epoch="4"))
    reports.handle_witness(WitnessState(3, 1, None, None))
    reports.handle_writing_alone(is_writing_alone=is_writing_alone)
    for serial, term in enumerate(terms):
        reports.start_write(serial, etree.Element("cib", admin_epoch=str(term)))
        reports.handle_snapshot(term)
    return reports


@pytest.mark.parametrize(("is_writing_alone", "term"), [(False, 5), (True, 6)])
def test_only_a_primary_that_runs_alone_gives_the_voter_its_unwritten_term(is_writing_alone, term):
    (report,) = report_unwritten(5, 6, is_writing_alone=is_writing_alone).handle_changing(is_changing=True)
    assert (report.term, report.kept_term) == (term, 6)


def test_that_term_outlasts_the_return_of_the_peer():
    (report,) = report_unwritten(5, 6, is_writing_alone=True).handle_writing_alone(is_writing_alone=False)
    assert report.term == 6
