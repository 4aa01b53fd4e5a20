"""A commit finds a cluster that cannot fail over: nginx is installed only on node1, and enabled there."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest

from hashell.model.exit_codes import ExitCode
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import Website, run

FIRST, SECOND = Host(1), Host(2)
FILE = "/root/web.crm"
CONFIGURATION = "primitive web-server systemd:nginx op monitor interval=30s\nop_defaults timeout=100s\n"
MISSING, ENABLED = "node2 cannot run web-server", "node1 starts web-server at boot"
_FILES = "usr/lib/systemd/system/nginx.service usr/sbin/nginx etc/init.d/nginx"
_UNINSTALL = f"tar -C / -cf /root/nginx.tar --remove-files {_FILES}; systemctl daemon-reload"
_INSTALL = "tar -C / -xf /root/nginx.tar; systemctl daemon-reload"
ACCEPT = "--accept-risk=starts-at-boot"
LOAD = (ACCEPT, "configure", "load", "update", FILE)


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[Website]:
    with Website.up(2) as made:
        FIRST.write(FILE, CONFIGURATION)
        FIRST.run("systemctl", "enable", "nginx", check=True)
        SECOND.run("sh", "-ec", _UNINSTALL, check=True)
        yield made


@pytest.fixture(autouse=True)
def _delete_resource(cluster: Website) -> Iterator[None]:
    yield
    run(FIRST, "-F", "-w", "configure", "delete", "web-server")


def is_configured() -> bool:
    return "web-server" in run(FIRST, "configure", "show")


@pytest.mark.parametrize("words", [LOAD, (ACCEPT, "apply", FILE)], ids=" ".join)
def test_commit_needs_the_risk_accepted_and_then_warns_once(words: tuple[str, ...]) -> None:
    refused = FIRST.run("hashell", "-F", *words[1:])
    assert refused.returncode == ExitCode.REFUSED and ENABLED in refused.stderr and not is_configured()
    output = run(FIRST, *words)
    assert (output.count(MISSING), output.count(ENABLED)) == (1, 1), output
    assert is_configured()
    assert MISSING not in run(FIRST, "resource", "meta", "web-server", "set", "priority", "1")


@pytest.mark.parametrize(
    "words", [("--dry-run", *LOAD), (ACCEPT, "apply", "--check", FILE), ("-f", "/root/plan")], ids=" ".join
)
def test_preview_warns(words: tuple[str, ...]) -> None:
    FIRST.write("/root/plan", f"configure\nload update {FILE}\ncommit --plan\n")
    result = FIRST.run("hashell", *words)
    assert MISSING in result.stderr and ENABLED in result.stderr, result
    assert not is_configured()


def test_shadow_is_checked_only_when_it_is_committed() -> None:
    run(FIRST, "cib", "new", "draft")
    assert MISSING not in run(FIRST, "-c", "draft", *LOAD)
    assert MISSING in run(FIRST, ACCEPT, "cib", "commit", "draft")


def test_user_without_root_is_judged_by_the_local_host() -> None:
    FIRST.write("/tmp/web.crm", CONFIGURATION)
    user = ("setpriv", "--reuid", "hacluster", "--regid", "haclient", "--init-groups", "env", "HOME=/tmp")
    result = FIRST.run(*user, "hashell", *LOAD[:-1], "/tmp/web.crm", check=True)
    assert ENABLED in result.stderr and "node2 was not inspected" in result.stderr and is_configured()
    summary = FIRST.run(*user, "hashell", "simulate", "-L", "--survive", "1", check=True).stdout
    assert "provided that the resources can start on node1, node2" in summary


def test_host_that_hangs_is_reported_in_time() -> None:
    SECOND.run("systemctl", "kill", "-s", "STOP", "ssh", check=True)
    try:
        began = time.monotonic()
        output = run(FIRST, *LOAD)
        seconds = time.monotonic() - began
    finally:
        SECOND.run("systemctl", "kill", "-s", "CONT", "ssh", check=True)
    print(f"{seconds:.1f} s: {output}")
    assert output.count("node2 was not inspected") == 1 and ENABLED in output
    assert seconds < 15  # 5 s before and after the commit, while SSH gives up after 10 s each time


def test_summaries_agree_with_the_warnings() -> None:
    run(FIRST, "-w", *LOAD)
    output = run(FIRST, "simulate", "-L", "--survive", "1")
    assert MISSING in output and "loss of node1: web-server would be down" in output
    assert "nothing is down" not in output
    lines = FIRST.run("hashell", "cluster", "health", timeout=200).stdout.splitlines()
    passed = "\n".join(line for line in lines if line.startswith("ok"))
    assert "exist on node1\n" in passed and "no difference" not in passed


def test_remedies_end_the_warnings() -> None:
    FIRST.run("systemctl", "disable", "nginx.service", check=True)
    SECOND.run("sh", "-ec", _INSTALL, check=True)
    try:
        assert "warning" not in run(FIRST, "-w", *LOAD[1:])
        assert "nothing is down in any of them." in run(FIRST, "simulate", "-L", "--survive", "1")
    finally:
        FIRST.run("systemctl", "enable", "nginx", check=True)
        SECOND.run("sh", "-ec", _UNINSTALL, check=True)
