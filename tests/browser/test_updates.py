"""Live updates: large clusters, stale data and the loss of a node."""

import re
import signal
from concurrent.futures import ThreadPoolExecutor

from playwright.sync_api import expect


def test_300_resources_keep_focus_and_filter_while_they_change(site, console):
    page = console.page
    overview = site.serve("node1").request("GET", "/v1/console/overview", token=site.admin_token).json
    model = next(resource for resource in overview["resources"] if resource["id"] == "mail")
    resources = overview["resources"] = [{**model, "id": f"vm{n}", "key": f"vm{n}", "tone": "ok"} for n in range(300)]
    page.route("**/console/overview", lambda route: route.fulfill(json=overview))
    page.get_by_label("Filter resources").fill("vm")
    rows = page.locator("#resources tbody tr")
    expect(rows).to_have_count(300)
    console.button("vm250").focus()
    resources[250].update(state="Failed", tone="bad")
    resources.reverse()
    expect(rows.nth(49)).to_contain_text("Failed")
    expect(console.button("vm250")).to_be_focused()
    page.keyboard.press("Tab")
    expect(console.button("vm249")).to_be_focused()
    page.get_by_label("Filter resources").fill("VM25 dummy")
    expect(rows).to_have_count(11)
    page.get_by_label("Problems only").check()
    expect(rows).to_have_count(1)


def test_a_frozen_server_makes_the_data_stale_and_disables_actions(site, console):
    page, server = console.page, site.serve("node1").process
    server.send_signal(signal.SIGSTOP)
    try:
        page.evaluate("() => { const now = Date.now; Date.now = () => now() + 10000; }")  # as after a suspend
        expect(page.get_by_role("alert")).to_contain_text("Stale")
        expect(page.get_by_role("heading", level=1)).to_contain_text("Last known")
        console.audit("stale")
        console.button("mail").click()
        expect(console.button("Stop…")).to_be_disabled()
    finally:
        server.send_signal(signal.SIGCONT)
    expect(console.button("Stop…")).to_be_enabled()


def test_a_node_loss_appears_as_a_problem_and_in_the_timeline(site, console):
    """This test comes last, because it leaves node3 down."""
    page = console.page
    expect(console.row("queue")).to_contain_text("node3")
    with ThreadPoolExecutor() as pool:  # Playwright occupies this thread's event loop
        pool.submit(site.kill_node, "node3").result()
    expect(console.row("node3")).to_contain_text("Offline")
    expect(console.row("queue")).to_contain_text(re.compile(r"Started\s*node[12]"))
    expect(page.locator("#problems")).to_contain_text("node3")
    console.audit("node-loss")
    console.go_to("Timeline")
    episode = page.get_by_role("article").first
    expect(episode).to_contain_text("node3")
    console.audit("timeline")
    page.get_by_label("Filter events").fill("fencing node3")
    expect(episode).to_contain_text("succeeded")
    page.get_by_label("Filter events").fill("queue started")
    expect(episode).to_contain_text(re.compile("Started on node[12]"))
