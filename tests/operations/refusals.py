"""Checks that a running cluster refuses a hazard in a script and over HTTP."""

from __future__ import annotations

import json
import subprocess

from hashell.model.exit_codes import ExitCode
from hashell.ra.bundled_agents import AGENTS
from tests.server.harness import Site
from tests.support.forkserver import SHELL, command_for

DATABASE = """
primitive db ocf:test:Database op monitor interval=10s role=Promoted op monitor interval=11s role=Unpromoted
clone dbs db meta promotable=true
"""


def install_database(site: Site) -> None:
    """Install `ocf:test:Database`. It is a copy of `Stateful`, but counts as data like any other promotable agent."""
    agent = site.cluster.base / "resource.d/test/Database"
    agent.parent.mkdir(exist_ok=True)
    agent.write_text((AGENTS / "ocf/Stateful").read_text())
    agent.chmod(0o755)


def run_script(site: Site, script: str) -> subprocess.CompletedProcess[str]:
    words = [*command_for(SHELL), "-F", "-y", "--output-as=json", "-f", "-"]
    return subprocess.run(words, env=site.environment, input=script, capture_output=True, text=True)


def show(site: Site) -> str:
    return site.shell("configure", "show")


def assert_script_is_refused(site: Site, script: str, risk: str) -> None:
    before, done = show(site), run_script(site, script)
    assert done.returncode == ExitCode.REFUSED, done.stderr
    errors = [json.loads(line) for line in done.stderr.splitlines() if '"risk-not-accepted"' in line]
    assert risk in [error["fields"]["risk"] for error in errors]
    assert show(site) == before


def assert_request_is_refused(site: Site, path: str, body: dict[str, object], risk: str) -> None:
    server, before = site.serve(), show(site)
    plan = server.request("POST", f"{path}/plan", body, site.admin_token).json
    assert risk in plan["risks"]
    reply = server.request("POST", f"{path}/apply", {**body, "expect": plan["id"]}, site.admin_token)
    assert (reply.status, reply.json["error"]) == (409, "risk-not-accepted")
    (error,) = (each for each in reply.json["diagnostics"] if each["risk"] == risk)
    assert f'"accept_risks": ["{risk}"]' in error["remedy"] and show(site) == before
