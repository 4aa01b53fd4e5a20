"""The checks of the fencing wizards, against an emulated controller on the loopback interface."""

from __future__ import annotations

from contextlib import closing

import pytest

from hashell.deploy.preparation.fencing import Ipmi, Redfish
from hashell.deploy.sbd.setup import describe_name_mismatch
from hashell.model.diagnostics import Severity
from tests.deploy.preparation.sites import StubHost, build_site, inspect, list_reasons
from tests.lab.harness.redfish import PASSWORD, Controller, Power

CONTROLLERS = "node1=127.0.0.1 node2=localhost"


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    power = Power(lambda number: True, pytest.fail, pytest.fail)
    with closing(Controller("127.0.0.1", (1,), power, tmp_path_factory.mktemp("redfish"))) as controller:
        controller.start()
        yield str(controller.port)


def inspect_pair(tmp_path, content, kind=Redfish, site=None, **given):
    if content is not None:
        (tmp_path / "password").write_bytes(content)
    values = {"controllers": CONTROLLERS, "username": "lab", "password_file": str(tmp_path / "password"), **given}
    return inspect(kind, "fencing-redfish", site or build_site(StubHost("node1"), StubHost("node2")), **values)


@pytest.mark.parametrize("content", ["{}", "{}\n", "{}\r\n", "{}\n\n", "\ufeff{}\r\n"])
def test_right_password_passes_without_the_agent(tmp_path, port, content):
    assert list_reasons(inspect_pair(tmp_path, content.format(PASSWORD).encode(), port=port)) == []


def test_wrong_password_is_one_problem_that_does_not_show_it(tmp_path, port):
    (problem,) = inspect_pair(tmp_path, b"hunter2\n", port=port).check()
    assert problem.reason == "fencing-failed"
    assert "hunter2" not in str(problem)


@pytest.mark.parametrize("content", [None, b"", b"one\ntwo\n", "Grüße1".encode("latin-1"), b"abc\0"])
def test_unusable_password_file_is_refused(tmp_path, content):
    assert list_reasons(inspect_pair(tmp_path, content)) == ["cannot-read"]


def test_endless_password_file_is_refused_with_the_limit(tmp_path):
    (found,) = inspect_pair(tmp_path, None, password_file="/dev/zero").check()
    assert "/dev/zero" in found.message and "64 KiB" in found.message


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
def test_password_file_is_found_in_the_home_directory(tmp_path, monkeypatch, encoding):
    monkeypatch.setenv("HOME", str(tmp_path))
    assert inspect_pair(tmp_path, "Grüße1\r\n".encode(encoding), password_file="~/password").password == "Grüße1"


@pytest.mark.parametrize(
    ("controllers", "culprit"), [("node1=a", "node2"), ("node1=a node3=b", "node3"), ("node1=bmc node2=bmc", "bmc")]
)
def test_every_node_needs_its_own_controller(tmp_path, controllers, culprit):
    (found,) = inspect_pair(tmp_path, b"x", controllers=controllers).check()
    assert found.reason == "invalid-value" and culprit in found.message and "node1" not in found.message


def test_password_is_checked_although_a_host_cannot_be_reached(tmp_path, port):
    site = build_site(StubHost("node1"), is_complete=False)
    assert list_reasons(inspect_pair(tmp_path, b"wrong", site=site, port=port)) == ["fencing-failed"]


def test_login_that_cannot_be_checked_yet_is_reported(tmp_path, port):
    assert [each.severity for each in inspect_pair(tmp_path, b"x", Ipmi, port=port).check()] == [Severity.WARNING]


@pytest.mark.parametrize(("has_third_vote", "delay"), [(False, "10s"), (True, "")])
def test_only_two_votes_need_a_delay(tmp_path, has_third_vote, delay):
    site = build_site(StubHost("node1"), StubHost("node2"), has_third_vote=has_third_vote)
    assert inspect_pair(tmp_path, b"x", site=site).derive_values()["delay"] == delay


def test_other_distribution_is_told_what_to_install(tmp_path):
    site = build_site(StubHost("node1"), StubHost("node2"), distribution="rocky")
    problems = list(inspect_pair(tmp_path, b"x", site=site).check_distribution())
    assert len(problems) == 2
    assert "fence-agents-redfish" in problems[0].remedy()


@pytest.mark.parametrize(
    ("uname", "node", "is_usable"),
    [("a", "a", True), ("a.example.com", "a.example.com", True), ("a.example.com", "a", False)],
)
def test_sbd_needs_the_node_name_as_host_name(uname, node, is_usable):
    assert (describe_name_mismatch(uname, [node]) is None) == is_usable
