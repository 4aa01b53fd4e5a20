"""The commands and messages for ocf:hashell:postgresql, with real servers."""

from __future__ import annotations

import json
import re

import pytest

from tests.ra.postgresql.conftest import Site
from tests.support.patience import wait_until


def wait_for_advice(site: Site, command: str) -> list[str]:
    """Wait until the status suggests a command, and return its words."""
    return wait_until(lambda: re.search(f"`hashell ({command}[^`]*)`", site.run("status")), command, 0.5)[1].split()


def list_pending(site: Site) -> list[list[str]]:
    return [each["pending"] for each in json.loads(site.run("status", "--output-as=json"))["replicas"]]


def restart_in_turn(site: Site) -> list[str]:
    """Follow the advice for pending settings, and return the restarted nodes in their order."""
    result = site.attempt(*wait_for_advice(site, "resource restart"))
    assert result.returncode == 0, result.stderr
    wait_until(lambda: list_pending(site) == [[], [], []], "no pending settings", 0.5)
    return re.findall(r"restarted .* on (\w+)", result.stdout + result.stderr)


def ask_all(site: Site, sql: str) -> set[str]:
    return {site.query(node, sql) for node in site.nodes}


def test_a_pending_setting_is_applied_by_a_rolling_restart(site: Site) -> None:
    started = ask_all(site, "SELECT pg_postmaster_start_time()")
    preview = site.attempt("--dry-run", "resource", "param", "db", "set", "conf.work_mem", "9MB")
    assert "restarts 0" in preview.stdout + preview.stderr and "reload " in preview.stdout + preview.stderr, preview
    site.run("-w", "resource", "param", "db", "set", "conf.work_mem", "9MB")
    wait_until(lambda: ask_all(site, "SHOW work_mem") == {"9MB"}, "the reload", 0.2)
    assert ask_all(site, "SELECT pg_postmaster_start_time()") == started

    site.run("resource", "param", "db", "set", "conf.max_connections", "120")
    assert restart_in_turn(site) == ["node2", "node3", "node1"]
    assert ask_all(site, "SHOW max_connections") == {"120"}
    site.run("resource", "param", "db", "set", "conf.max_connections", "50")
    assert restart_in_turn(site) == ["node1", "node2", "node3"]
    assert ask_all(site, "SHOW max_connections") == {"50"} and site.find_primary() == "node1"
    assert json.loads(site.run("status", "--output-as=json"))["problems"] == []
    health = json.loads(site.attempt("cluster", "health", "--output-as=json").stdout)
    assert [each for each in health["checks"] if each["state"] == "problem"] == []

    started = {node: site.query(node, "SELECT pg_postmaster_start_time()") for node in ("node1", "node3")}
    site.run("resource", "param", "db", "set", "conf.shared_preload_libraries", "missing")
    result = site.attempt("resource", "restart", "db", "--rolling")
    assert result.returncode and "node2" in result.stderr and "missing" in result.stderr, result
    assert started == {node: site.query(node, "SELECT pg_postmaster_start_time()") for node in started}


@pytest.mark.full
def test_a_lost_lone_primary_is_replaced_and_rebuilt(site: Site) -> None:
    assert site.attempt("resource", "rebuild", "db", "node1").returncode
    assert site.attempt("-y", "resource", "force-promote", "db", "node2").returncode
    site.run("-y", "-w", "node", "standby", "node2", "node3")
    site.wait_until_redundant("node1")
    assert "writes alone" in site.run("status") and "writes alone" in site.run("why", "db")
    assert site.attempt("resource", "restart", "db", "--rolling").returncode
    site.query("node1", "INSERT INTO rows VALUES (1)")
    site.run("-y", "-w", "node", "standby", "node1")
    site.attempt("-w", "node", "online", "node2", "node3")
    why = site.run("why", "db")
    assert "was writing alone" in why and "node online node1" in why and "force-promote db node2" in why, why
    assert site.attempt("resource", "rebuild", "db", "node3").returncode
    site.run("-y", "resource", "force-promote", "db", "node2")
    site.run("node", "online", "node1")
    site.run(*wait_for_advice(site, "resource rebuild db node1"))
    assert "node1" in site.read_record().standbys
    assert len(list(site.files.glob("node1.old-*"))) == 1 and site.query("node1", "TABLE rows") == ""

    site.wait_until_redundant()
    site.run("-w", "resource", "stop", "db")
    assert site.attempt("-y", "resource", "force-promote", "db", "node3").returncode == 0
    site.run("resource", "start", "db")
    wait_until(lambda: site.find_primary() == "node3", "the promotion of the named node", 0.2)
