"""A script and an HTTP request are refused for a hazard on the hosts, whose programs are stand-ins."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator

import pytest

from tests.operations import refusals
from tests.operations.refusals import assert_request_is_refused, assert_script_is_refused, run_script, show
from tests.operations.samba import DEFAULTS
from tests.server.harness import Site, served_cluster

#: `hashell`, changed to inspect embedded nodes too, each through a local shell.
PROGRAM = """
import sys
from hashell.cli import main
from hashell.client.host import Host
from hashell.client.sources import LiveSource
from hashell.health import readiness
from hashell.lightclass import replace
from hashell.operations import risks

find_real_risks = risks.find_host_risks

def find_host_risks(before, after, source, **options):
    return find_real_risks(before, after, LiveSource(replace(source.settings, embedded=False)), **options)

risks.find_host_risks = find_host_risks
readiness._locate = lambda cib, settings, name: Host(name, settings, local=True)
readiness._SECONDS = 60
sys.exit(main(sys.argv[1:]))
"""
HASHELL = (sys.executable, "-c", PROGRAM)
AGENT = """test "$1" = meta-data || exit 7
echo '<resource-agent name="test"><parameters><parameter name="directory"/></parameters><actions/></resource-agent>'
"""
STOPPED = "meta target-role=Stopped"
MOUNT = f"primitive {{0}} ocf:test:Filesystem params directory=/srv/{{0}} {STOPPED}"
SHARE = f"{DEFAULTS}\tsync always = No\n\n[share]\n\tpath = /srv/share\n\tread only = No"
SAFE = {"systemctl": "echo disabled", "findmnt": "exit 1", "sysctl": "echo 0", "testparm": f"echo '{DEFAULTS}'"}


def install(site: Site, name: str, script: str) -> None:
    path = site.directory / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with served_cluster(tmp_path_factory.mktemp("site"), 2, f"primitive files systemd:smbd {STOPPED}") as running:
        for agent in ("Filesystem", "nfsserver"):
            install(running, f"cluster/resource.d/test/{agent}", AGENT)
        running.environment["PATH"] = f"{running.directory / 'bin'}{os.pathsep}{os.environ['PATH']}"
        running.serve(program=(*HASHELL, "serve"))
        yield running


@pytest.mark.parametrize(
    ("risk", "text", "program", "script"),
    [
        ("starts-at-boot", MOUNT.format("disk"), "findmnt", "echo defaults"),
        ("nfs-delegations", f"primitive nfs ocf:test:nfsserver {STOPPED}", "sysctl", "echo 1"),
        ("samba-sync", MOUNT.format("share"), "testparm", f"echo '{SHARE}'"),
    ],
    ids=["boot", "nfs", "samba"],
)
def test_script_and_http_are_refused_until_the_risk_is_accepted(
    site: Site, monkeypatch: pytest.MonkeyPatch, risk: str, text: str, program: str, script: str
) -> None:
    monkeypatch.setattr(refusals, "command_for", lambda _: HASHELL)
    for name, answer in (SAFE | {program: script}).items():
        install(site, f"bin/{name}", answer)
    assert_script_is_refused(site, f"configure\n{text}\ncommit force\n", risk)
    assert_request_is_refused(site, "/v1", {"text": text}, risk)
    assert run_script(site, f"configure\n{text}\ncommit --accept-risk {risk}\n").returncode == 0
    assert f"primitive {text.split()[1]} " in show(site)
