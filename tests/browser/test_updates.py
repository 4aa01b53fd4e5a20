"""Live updates: large clusters, stale data and the loss of a node."""

import re
import signal

from playwright.sync_api import expect

from hashell.stack.embedded.plan import own_agents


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


def test_remedy_is_a_button_or_a_complete_command(site, console):
    site.shell("-w", "resource", "maintenance", "queue", "on")
    site.shell("-w", "configure", "primitive", "bare", "ocf:pacemaker:Dummy")
    problems = console.page.locator("#problems")
    expect(problems.locator("code", has_text="configure monitor")).to_have_text("hashell configure monitor bare 10s")
    expect(problems.locator("code", has_text="maintenance")).to_have_text("hashell resource maintenance queue off")
    console.audit("remedies")
    problems.get_by_role("button", name="End maintenance…").click()
    console.confirm()
    expect(problems).not_to_contain_text("in maintenance")
    site.shell("-w", "resource", "stop", "bare")
    site.shell("-w", "configure", "delete", "bare")


def test_150_resources_in_groups_fit_in_two_screens_and_problems_stay_visible(site, console):
    page = console.page
    overview = site.serve("node1").request("GET", "/v1/console/overview", token=site.admin_token).json
    group, member = (next(each for each in overview["resources"] if each["id"] == name) for name in ("web", "web-ip"))
    resources = []
    for name in (f"shop{n}" for n in range(50)):
        resources.append({**group, "id": name, "key": name})
        resources += [{**member, "id": f"{name}-{n}", "key": f"{name}-{n}", "ancestors": [name]} for n in range(3)]
    overview.update(resources=resources, problems=[])
    page.route("**/console/overview", lambda route: route.fulfill(json=overview))
    for width, height, more in ((390, 844, 35), (1440, 900, 20)):
        page.set_viewport_size({"width": width, "height": height})
        expect(console.button(f"Show {more} more")).to_be_visible()
        assert page.evaluate("document.documentElement.scrollHeight") <= 2 * height
    console.audit("groups")
    resources[2].update(state="Failed", tone="bad")
    expect(console.row("shop0-1")).to_contain_text("Failed")
    expect(console.row("shop1-1")).to_have_count(0)


def test_problems_are_never_folded_and_do_not_repeat_themselves(site, console):
    page = console.page
    overview = site.serve("node1").get("/v1/console/overview", site.admin_token).json
    tones = ["warn"] * 6 + ["info"] * 2
    problems = [{"key": n, "tone": tone, "text": f"stop {n} failed", "advice": ""} for n, tone in enumerate(tones)]
    problems[0]["explain"] = "mail"
    answer = {"text": "stop 0 failed", "causes": [{"text": "the disk is full", "because": []}]}
    overview.update(problems=problems, problem_count=6)
    page.route("**/why/mail", lambda route: route.fulfill(json={"answers": [answer]}))
    page.route("**/console/overview", lambda route: route.fulfill(json=overview))
    expect(page.locator("#problems li")).to_have_count(6)
    expect(page.locator("#problems li p").first).to_have_text("the disk is full")


STUCK_AGENT = """#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="stuck"><version>1.0</version><parameters/>
    <actions><action name="stop" timeout="20s"/></actions></resource-agent>' ;;
start) touch "$HA_RSCTMP/stuck" ;;
monitor) test -e "$HA_RSCTMP/stuck" || exit 7 ;;
stop)
    rm "$HA_RSCTMP/stuck"
    printf 'ERROR: journal aborted\\nERROR: device sdb is offline\\nERROR: remounting read-only\\n' >&2
    printf 'ERROR: cannot flush /srv: Input/output error\\numount: /srv: target is busy\\n' >&2
    echo 'ocf-exit-reason:cannot unmount' >&2
    exit 1 ;;
esac
"""


def test_a_failed_stop_shows_its_evidence_and_prevents_the_deletion(site, console):
    agent = own_agents(site.cluster.base) / "example/stuck"
    agent.parent.mkdir()
    agent.write_text(STUCK_AGENT)
    agent.chmod(0o755)
    site.load("primitive stuck ocf:example:stuck op stop on-fail=block")
    console.plan_action("stuck", "Delete")
    console.press("Delete stuck")
    expect(console.plan).to_contain_text("nothing was deleted")
    console.plan.get_by_role("button", name="Cancel").click()
    expect(console.details.locator("pre")).to_contain_text(re.compile(r"node\d output: "))
    expect(console.details).to_contain_text("target is busy")
    console.audit("evidence")
    site.shell("-w", "resource", "cleanup", "stuck")
    site.shell("resource", "delete", "stuck")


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
    """This test and the next come last, because they leave nodes down."""
    page = console.page
    expect(console.row("queue")).to_contain_text("node3")
    site.kill_node("node3")
    expect(console.row("node3")).to_contain_text("Offline")
    expect(console.row("queue")).to_contain_text(re.compile(r"Started\s*node[12]"))
    expect(page.locator("#problems")).to_contain_text("node3")
    expect(page.locator("#problems code").filter(has_text="history failover")).to_be_visible()
    expect(page.locator("#problems")).not_to_contain_text("`")
    console.audit("node-loss")
    console.go_to("Timeline")
    # The list of current replicas can change before the fencing, which is then a later episode of its own.
    episode = page.get_by_role("article").filter(has=page.get_by_role("img", name="Incident")).first
    expect(episode).to_contain_text("node3")
    console.audit("timeline")
    # The filter finds an event even if the episode is long enough to be folded.
    page.get_by_label("Filter events").fill("fencing node3")
    expect(episode).to_contain_text("succeeded")
    page.get_by_label("Filter events").fill("queue started")
    expect(episode).to_contain_text(re.compile("Started on node[12]"))


def test_fencing_and_confirming_need_fence_access_and_the_typed_name(site, console):
    def confirm_by_name(name):
        field, button = console.plan.get_by_label(f"Type {name}"), console.plan.get_by_role("button").last
        expect(console.plan.locator(".diff")).to_be_visible()
        field.fill("node1")
        expect(button).to_be_disabled()
        field.fill(name)
        console.confirm()

    console.button("node2").click()
    expect(console.button("Standby…")).to_be_visible()
    expect(console.button("Fence…")).to_have_count(0)
    console.page.context.clear_cookies()
    console.page.reload()
    console.log_in(site.fence_token)
    site.shell("-w", "resource", "param", "fencing", "set", "pcmk_reboot_action", "off")
    console.plan_action("node3", "Fence")
    confirm_by_name("node3")
    expect(console.page.get_by_role("status").filter(has_text="Fence node3: done")).to_be_visible()

    site.kill_node("node2")  # without quorum, node1 cannot fence it
    expect(console.row("node2")).to_contain_text("Unclean")
    expect(console.row("node1")).to_contain_text("0 resources")  # a stop under way would change the plan
    console.plan_action("node2", "Confirm down")
    expect(console.plan).to_contain_text("may run twice")
    console.audit("confirm-down")
    confirm_by_name("node2")
    expect(console.row("node2")).to_contain_text("Offline")
