"""Actions and configuration edits, each with its plan."""

import re

from playwright.sync_api import expect

MARKUP = "<img src=x>"


def test_a_move_by_keyboard_applies_only_the_plan_that_was_shown(site, console):
    console.press("Members of web")
    console.press("web")
    console.press("Move…")
    console.plan.get_by_label("Destination").press("ArrowDown")
    steps = console.plan.get_by_role("listitem").filter(has_text="web-")
    expect(steps).to_contain_text(["node3", "node3"])
    console.plan.get_by_label("Keep the move constraint").press("Space")
    console.audit("move")

    site.shell("-w", "resource", "stop", "web-server")
    console.press("Move web to node3")
    expect(console.plan).to_contain_text("Nothing was applied")
    expect(steps).to_have_count(1)
    console.press("Move web to node3")
    expect(console.row("web-ip")).to_contain_text("node3")
    expect(console.button("web")).to_be_focused()

    for remedy in ("Start…", "Clear constraints…"):
        site.wait_until_idle()
        console.button(remedy).click()
        console.confirm()
    expect(console.row("web-server")).to_contain_text(re.compile(r"Started\s*node1"))


def test_a_move_leaves_no_constraint_unless_the_resource_would_move_back(site, console):
    site.shell("-w", "resource", "meta", "queue", "set", "resource-stickiness", "200")
    console.plan_action("queue", "Move")
    console.confirm()
    expect(console.row("queue")).to_contain_text("node1")
    assert "cli-" not in site.shell("configure", "show")
    site.shell("-w", "resource", "meta", "queue", "delete", "resource-stickiness")
    expect(console.row("queue")).to_contain_text("node3")

    console.plan_action("queue", "Move")
    console.press("Move queue to node1")
    expect(console.plan).to_contain_text("cli-prefer-queue stays")
    console.button("OK").click()
    console.plan_action("queue", "Clear constraints")
    console.confirm()
    expect(console.row("queue")).to_contain_text("node3")


def test_each_lasting_action_is_reversed_from_the_same_menu(site, console):
    for name, action, state, reversal in (
        ("queue", "Unmanage", "unmanaged", "Manage"),
        ("mail", "Maintenance", "maintenance", "End maintenance"),
        ("node2", "Maintenance", "Maintenance", "End maintenance"),
        ("mail", "Ban", re.compile(r"Started\s*node[23]"), "Clear constraints"),
        ("db-clone", "Demote", "node1, node2, node3", "Promote"),
    ):
        console.plan_action(name, action)
        console.confirm()
        expect(console.row(name)).to_contain_text(state)
        console.plan_action(name, reversal)
        console.confirm()
        expect(console.row(name)).not_to_contain_text(state)
    expect(console.row("web")).to_contain_text("Started")


def test_a_restart_and_cluster_maintenance_appear_in_the_timeline_with_their_author(site, console):
    site.wait_until_idle()
    console.plan_action("web", "Restart")
    expect(console.plan).to_contain_text("restarts 2 resources")
    console.confirm()
    for label in ("Cluster maintenance…", "End cluster maintenance…"):
        console.button(label).click()
        console.confirm()
    expect(console.row("web")).not_to_contain_text("maintenance")
    console.go_to("Timeline")
    console.page.get_by_label("Filter events").fill("maintenance-mode=true")
    expect(console.page.get_by_role("article").first).to_contain_text("by token admin")


def test_a_plan_shows_all_restarts_before_any_move(console):
    steps = [
        {"action": kind, "disruption": kind, "blocked": False, "text": f"{kind} vm{n}"}
        for kind in ("move", "restart")
        for n in range(20)
    ]
    plan = {"id": "1", "changed": True, "changes": [], "steps": steps, "disruptions": ["move"], "diagnostics": []}
    plan["risks"] = []
    console.page.route("**/actions/plan", lambda route: route.fulfill(json=plan))
    console.plan_action("node2", "Standby")
    expect(console.plan.locator(".steps .badge")).to_have_text(["restart"] * 20)
    console.button("Show 20 more").click()
    expect(console.plan.get_by_role("listitem")).to_have_count(40)


def test_node_is_put_in_standby_and_brought_back_online(site, console):
    site.wait_until_idle()
    console.plan_action("node2", "Standby")
    expect(console.plan.get_by_role("listitem").first).to_contain_text(re.compile("stop.*db"))
    console.confirm()
    expect(console.row("node2")).to_contain_text("0 resources")
    site.wait_until_idle()
    console.plan_action("node2", "Bring online")
    console.confirm()
    expect(console.row("db-clone")).to_contain_text("Started 3")
    site.wait_until_idle()


def test_a_risk_must_be_checked_before_its_plan_is_applied(site, console):
    console.go_to("Configuration")
    expect(console.editor).to_be_editable()
    data = "primitive disk ocf:pacemaker:Dummy meta requires=quorum\nclone risky disk meta promotable=true"
    console.editor.fill(f"{console.editor.input_value()}\n{data} target-role=Stopped")
    console.button("Review changes…").click()
    box = console.plan.get_by_label("Accept the risk unfenced-data")
    expect(box).not_to_be_checked()
    expect(console.plan.get_by_role("button").last).to_be_disabled()
    box.check()
    console.confirm()
    assert "requires=quorum" in site.shell("configure", "show")
    site.shell("-w", "configure", "delete", "risky", "disk")


def test_an_edit_whose_resource_fails_shows_the_agents_text_as_text(site, console):
    page = console.page
    console.go_to("Configuration")
    expect(console.editor).to_be_editable()
    text = console.editor.input_value()
    assert "passwd" in text and "hunter2" not in text
    console.editor.fill(f"{text}\nprimitiv backup")
    console.button("Review changes…").click()
    page.get_by_role("button", name="Go to line").click()
    expect(console.editor).to_be_focused()
    page.keyboard.insert_text(f'primitive backup ocf:pacemaker:Dummy params state="/{MARKUP}/state"')
    console.audit("editor")
    console.button("Review changes…").click()
    expect(console.plan.locator(".diff")).to_contain_text(MARKUP)
    expect(console.plan).not_to_contain_text("passwd")
    console.confirm()

    console.go_to("Overview")
    expect(page.locator("#problems")).to_contain_text(MARKUP)
    expect(page.locator("#problems")).to_contain_text(re.compile(r"backup is not running.*(node\d.*){3}"))
    console.audit("failure")
    console.button("backup").click()
    expect(console.details).to_contain_text(MARKUP)
    console.audit("details")
    console.details.get_by_role("button", name="Clean up").click()
    expect(console.plan).to_contain_text("start of backup failed")
    expect(page.locator("img[src=x]")).to_have_count(0)
    console.button("Cancel").click()
    site.shell("-F", "configure", "delete", "backup")
    expect(console.details).to_contain_text("no longer exists")


def test_edits_survive_a_new_login_and_never_overwrite_another_change(site, console):
    page = console.page
    console.go_to("Configuration")
    console.editor.fill("# draft")
    page.context.clear_cookies()
    console.log_in(site.admin_token)
    console.editor.press("End")
    site.shell("configure", "property", "batch-limit=29")
    expect(page.locator("#editor-state")).to_contain_text("changed elsewhere")
    page.keyboard.type("!")
    expect(console.editor).to_have_value("# draft!")
    expect(console.button("Review changes…")).to_be_disabled()
    console.button("Discard edits").click()
    expect(console.editor).to_have_value(re.compile("batch-limit=29"))
