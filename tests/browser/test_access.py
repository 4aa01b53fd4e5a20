"""Logging in and out, and what restricted users see."""

from playwright.sync_api import expect

from tests.server.harness import temporary_console


def test_login_needs_a_valid_token_and_logout_ends_access(site, anonymous):
    page = anonymous.page
    anonymous.log_in("wrong")
    expect(page.get_by_role("alert")).to_contain_text("Cannot log in")
    anonymous.audit("login")
    anonymous.log_in(site.admin_token)
    expect(anonymous.row("mail")).to_contain_text("Started")
    anonymous.audit("overview")
    anonymous.go_to("Health")
    expect(page.locator("#checks").get_by_role("img", name="Passed").first).to_be_visible()
    anonymous.audit("health")
    anonymous.go_to("Dependencies")
    expect(page.locator(".edge")).to_have_count(2)
    anonymous.audit("dependencies")
    page.route("**/plan.js", lambda route: route.abort(), times=1)  # the page must recover from an interrupted load
    page.reload()
    expect(anonymous.button("Log out")).to_be_visible()  # the recovery causes a load event too
    with page.expect_event("load"):
        anonymous.button("Log out").click()
    expect(page.get_by_label("Access token")).to_be_focused()
    assert "web-server" not in page.content()
    assert page.evaluate("async () => (await fetch('v1/console/overview')).status") == 401


def test_a_restricted_reader_gets_no_hidden_resource_and_no_action(site, anonymous):
    token = site.tokens.create("webmaster", user="webmaster")
    server = site.serve("node1")
    for document in ("overview", "graph", "timeline"):
        answers = [server.request("GET", f"/v1/console/{document}", token=each) for each in (site.admin_token, token)]
        assert [(answer.status, "mail" in answer.text) for answer in answers] == [(200, True), (200, False)]
    anonymous.log_in(token)
    expect(anonymous.page.get_by_role("heading", level=1)).to_have_text("Health unknown")
    anonymous.expand("web")
    expect(anonymous.row("web-ip")).to_contain_text("Unknown")
    anonymous.button("web").click()
    expect(anonymous.details.get_by_role("button")).to_have_accessible_name("Close")
    site.tokens.revoke("webmaster")
    expect(anonymous.page.get_by_label("Access token")).to_be_focused()


def test_a_console_for_actions_offers_no_editing(site, anonymous, tmp_path):
    words = ["-N", "node1", "monitor", "--web", "--actions"]
    with temporary_console(tmp_path, words, site.environment) as (server, token):
        anonymous.page.goto(server.url)
        anonymous.log_in(token)
        expect(anonymous.row("mail")).to_contain_text("Started")
        expect(anonymous.button("Add…")).to_be_hidden()
        anonymous.plan_action("mail", "Stop")
        expect(anonymous.plan).to_be_visible()
        anonymous.page.goto(f"{server.url}#configuration")
        anonymous.page.reload()
        expect(anonymous.editor).not_to_have_value("")
        expect(anonymous.editor).not_to_be_editable()
