"""The output and exit code of `cluster health`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from lxml import etree

from hashell.prediction.recorder import Recorder, as_if_up
from hashell.status.membership.lease_view import LeaseView
from tests.support.hashellcommand import Hashell


def test_documents_have_the_lines_and_the_fields(hashell: Hashell) -> None:
    text = hashell("cluster", "health")
    document = json.loads(hashell("--output-as=json", "cluster", "health").out)
    assert (document["command"], document["code"], document["state"]) == ("cluster health", text.code, "problem")
    assert document["lines"] == text.out.splitlines()
    assert ("fencing", "problem", "help Fencing") in [(c["id"], c["state"], c["command"]) for c in document["checks"]]
    root = etree.XML(hashell("--output-as=xml", "cluster", "health").out)
    assert [line.text for line in root.iter("line")] == document["lines"]
    assert [dict(check.attrib) for check in root.iter("check")] == document["checks"]


@pytest.mark.parametrize(
    ("lease", "cause"),
    [
        (LeaseView("held", "silent until there is a majority"), "a majority"),
        (LeaseView("none", "maintenance-mode=true"), "maintenance-mode=true"),
    ],
)
def test_lease_text_does_not_mention_fencing_where_nothing_waits_for_it(lease: LeaseView, cause: str) -> None:
    assert lease.text().endswith(cause) and "fenc" not in lease.text()


def test_a_node_without_a_device_is_a_problem_though_others_have_one(hashell: Hashell) -> None:
    """For example, a replacement host has joined without its own fence device."""
    device = 'property stonith-enabled=true\nprimitive power stonith:fence_embedded params pcmk_host_list="{}"\n'
    for listed, good in (("node1 node2", False), ("node1 node2 node3", True)):
        assert hashell("-F", "configure", "load", "update", "-", stdin=device.format(listed)).code == 0
        told = hashell("cluster", "health").out
        assert ("no fencing device covers it" in told) != good, told
        assert ("ok      each node has a fencing device" in told) == good, told


@pytest.mark.parametrize(
    ("timeout", "missing", "healthy"), [("30s", "", True), ("30s", "node2", False), ("0", "", False)]
)
def test_watchdog_fencing_needs_no_device(
    hashell: Hashell, cib_file: Path, timeout: str, missing: str, healthy: bool
) -> None:
    options = ("stonith-enabled=true", "have-watchdog=true", f"stonith-watchdog-timeout={timeout}")
    assert hashell("-F", "configure", "property", *options).code == 0
    cib, _ = as_if_up(etree.fromstring(cib_file.read_bytes()))
    cib.set("dc-uuid", "1")
    if missing:
        Recorder(cib, 0).set_attribute(missing, "#watchdog", "none")
    cib_file.write_bytes(etree.tostring(cib))
    result = hashell("cluster", "health")
    assert (result.code == 0) is healthy, result.out
    assert ("no fencing device is defined" in result.out) is (timeout == "0")
