"""Building a cluster with forms alone in the demo's console, and losing its active node."""

import re
import socket

import pytest
from playwright.sync_api import expect

from hashell.system.launcher import python_command
from tests.browser.console import Console
from tests.server.harness import served_cluster

WEB_ADDRESS, DATABASE_ADDRESS = "127.0.85.1", "127.0.85.2"


@pytest.fixture
def empty_site(tmp_path):
    with served_cluster(tmp_path, configuration="") as site:
        yield site


def test_forms_build_a_web_cluster_and_a_database_that_survive_their_node(empty_site, page):
    def add(name, values, audit=""):
        console.open_form(name)
        console.fill(values)
        if audit:
            console.audit(audit)
        console.save_form()

    with socket.create_server((WEB_ADDRESS, 0)) as probe:
        port = str(probe.getsockname()[1])
    site, console, demo = empty_site, Console(page), page.locator("#demo")
    server = site.serve("node1", program=[*python_command("hashell.demo"), f"http://{WEB_ADDRESS}:{port}/"])
    page.goto(server.url)
    console.log_in(site.fence_token)

    add("ocf:heartbeat:IPaddr2", {"id": "web-ip", "ip": WEB_ADDRESS})
    add("ocf:hashell:webserver", {"id": "web-server", "port": port})
    console.open_form("group")
    console.fill({"id": "web", "members": "web-server"})
    console.fill({"members": "web-ip"})
    console.button("Move web-ip up").click()
    console.audit("group")
    console.save_form()
    add("location", {"resource": "web", "node": "node1", "score": "50"})
    add("ocf:pacemaker:Stateful", {"id": "db"})
    add("clone", {"id": "db-clone", "resource": "db", "promotable": "true"})
    add("ocf:heartbeat:IPaddr2", {"id": "db-ip", "ip": DATABASE_ADDRESS})
    add("colocation", {"resource": "db-ip", "with resource": "db-clone", "with role": "Promoted"}, "colocation")
    add("order", {"then resource": "db-ip", "first resource": "db-clone", "first action": "promote"})
    add("location", {"resource": "db-ip", "node": "node1"})
    add("cluster options", {"stonith-timeout": "45s"}, "properties")
    console.audit("draft")
    assert "web" not in site.shell("configure", "show")

    console.button("Review draft…").click()
    for statement in ("group web web-ip web-server", "db-ip db-clone:Promoted", "db-clone:promote db-ip:start"):
        expect(console.plan.locator(".diff")).to_contain_text(statement)
    console.confirm()
    expect(page.locator("#draft")).to_be_hidden()
    expect(demo).to_contain_text("Served by node1")
    expect(console.row("db-ip")).to_contain_text(re.compile(r"Started\s*node1"))
    expect(console.row("db-clone")).to_contain_text("node1 (promoted)")

    assert (
        server.request("POST", "/v1/console/demo/power", {"node": "node1", "on": False}, site.admin_token).status == 403
    )
    console.button("Power off node1").click()
    expect(demo).to_contain_text(re.compile("Served by node[23]"))
    expect(console.row("node1")).to_contain_text("Offline")
    expect(console.row("db-ip")).to_contain_text(re.compile(r"Started\s*node[23]"))
    primary = re.search(r"node\d", console.row("db-ip").inner_text())[0]
    expect(console.row("db-clone")).to_contain_text(f"{primary} (promoted)")
    expect(page.locator("#connection")).to_have_text("Live")
    assert {server.get(path).status for path in ("/health", "/resources/db/active", "/resources/web/active")} == {503}
    console.audit("demo")
    console.button("Power on node1").click()
    expect(console.row("node1")).to_contain_text("Online")
