"""The checks of the fencing wizards, against an emulated controller on the loopback interface."""

from __future__ import annotations

import shutil
import ssl
from contextlib import closing

import pytest

from hashell.client.host import this_host
from hashell.deploy.preparation.fencing import Ipmi
from hashell.deploy.preparation.redfish import Redfish
from hashell.model.diagnostics import HashellError, Severity
from tests.deploy.preparation.sites import StubHost, build_site, inspect, list_reasons
from tests.lab.harness.redfish import PASSWORD, Controller, Power, make_authority

CONTROLLERS = "node1=127.0.0.1 node2=localhost"


@pytest.fixture(scope="module")
def controller(tmp_path_factory):
    power = Power(lambda number: True, pytest.fail, pytest.fail)
    with closing(Controller("127.0.0.1", (1,), power, tmp_path_factory.mktemp("redfish"))) as controller:
        controller.start()
        yield controller


@pytest.fixture
def untrusted_port(controller):
    return str(controller.port)


@pytest.fixture
def port(controller, monkeypatch):
    """Return the port of a controller whose CA is in this host's trust store."""
    monkeypatch.setenv("SSL_CERT_FILE", str(make_authority(controller.folder)))
    return str(controller.port)


def inspect_pair(tmp_path, content, kind=Redfish, site=None, **given):
    if content is not None:
        (tmp_path / "password").write_bytes(content)
    values = {"controllers": CONTROLLERS, "username": "lab", "password_file": str(tmp_path / "password"), **given}
    return inspect(kind, "fencing-redfish", site or build_site(StubHost("node1"), StubHost("node2")), **values)


@pytest.mark.parametrize("content", ["{}", "{}\n", "{}\r\n", "{}\n\n", "\ufeff{}\r\n"])
def test_right_password_passes_without_the_agent(tmp_path, port, content):
    assert list_reasons(inspect_pair(tmp_path, content.format(PASSWORD).encode(), port=port)) == []


def test_untrusted_controller_is_refused_and_gets_no_password(tmp_path, controller, untrusted_port):
    controller.seen.clear()
    (found,) = inspect_pair(tmp_path, PASSWORD.encode(), port=untrusted_port).check()
    assert found.reason == "fencing-failed" and "ca_file=" in found.hint and "ssl_insecure=1" in found.hint
    assert not controller.seen


def test_user_can_decline_the_verification(tmp_path, untrusted_port):
    assert list_reasons(inspect_pair(tmp_path, PASSWORD.encode(), port=untrusted_port, ssl_insecure="1")) == []


@pytest.mark.parametrize("form", ["pem", "der", "utf-16", "with-key"])
def test_ca_file_is_trusted_and_installed_before_the_agent_runs(tmp_path, controller, untrusted_port, form):
    authority = make_authority(controller.folder)
    pem = authority.read_text()
    forms = {
        "pem": pem.encode(),
        "der": ssl.PEM_cert_to_DER_cert(pem),
        "utf-16": pem.replace("\n", "\r\n").encode("utf-16"),
        "with-key": authority.with_suffix(".key").read_bytes() + pem.encode(),
    }
    (tmp_path / "ca").write_bytes(forms[form])
    preparation = inspect_pair(tmp_path, PASSWORD.encode(), port=untrusted_port, ca_file=str(tmp_path / "ca"))
    assert list_reasons(preparation) == []
    assert [tasks[0].text for tasks in preparation.list_stages()[0].values()] == [pem, pem]


@pytest.mark.parametrize("content", [None, b"", b"no certificate", b"\xff" * 64])
def test_unusable_ca_file_is_refused(tmp_path, content):
    if content is not None:
        (tmp_path / "ca").write_bytes(content)
    assert list_reasons(inspect_pair(tmp_path, b"x", ca_file=str(tmp_path / "ca"))) == ["cannot-read"]


@pytest.mark.skipif(not shutil.which("fence_redfish"), reason="needs fence_redfish")
@pytest.mark.parametrize(
    ("given", "is_trusted", "passes"), [({}, False, False), ({}, True, True), ({"ssl_insecure": "1"}, False, True)]
)
def test_real_agent_verifies_the_certificate(tmp_path, monkeypatch, controller, given, is_trusted, passes):
    if is_trusted:
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(make_authority(controller.folder)))
    preparation = inspect_pair(tmp_path, PASSWORD.encode(), port=str(controller.port), **given)
    (test,) = preparation.list_stages()[0]["node2"]
    if passes:
        test.run(this_host())
    else:
        with pytest.raises(HashellError) as refusal:
            test.run(this_host())
        assert "ca_file=" in refusal.value.diagnostics[0].hint


def test_wrong_ca_does_not_replace_the_one_that_the_nodes_trust(tmp_path, controller, port):
    files = {"/usr/local/share/ca-certificates/hashell-power.crt": make_authority(controller.folder).read_bytes()}
    site = build_site(StubHost("node1", files=files), StubHost("node2", files=files))
    other = str(make_authority(tmp_path / "other"))
    assert list_reasons(inspect_pair(tmp_path, PASSWORD.encode(), site=site, port=port, ca_file=other)) == [
        "fencing-failed"
    ]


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


@pytest.mark.parametrize(("version", "package"), [("12", "fence-agents"), ("13", "fence-agents-redfish")])
def test_package_depends_on_the_release(tmp_path, version, package):
    site = build_site(StubHost("node1"), StubHost("node2"), version=version)
    assert package in inspect_pair(tmp_path, b"x", site=site).list_packages(site.nodes[0])


def test_port_can_be_part_of_the_address(tmp_path, port):
    controllers = f"node1=127.0.0.1:{port} node2=localhost:{port}"
    assert list(inspect_pair(tmp_path, PASSWORD.encode(), controllers=controllers).check()) == []


def test_controller_at_an_ipv6_address_is_tested(tmp_path):
    preparation = inspect_pair(tmp_path, b"x", controllers="node1=2001:db8::1 node2=[2001:db8::2]", port="8443")
    assert [preparation._locate(name) for name in ("node1", "node2")] == [("2001:db8::1", 8443), ("2001:db8::2", 8443)]


def test_password_is_tested_with_the_bytes_that_the_agent_sends(tmp_path, monkeypatch, controller, port):
    """This controller expects UTF-8."""
    monkeypatch.setattr(controller, "password", "Grüße1")
    assert list_reasons(inspect_pair(tmp_path, "Grüße1".encode(), port=port)) == ["fencing-failed"]
