"""Resource details, and the forms that add or edit an object."""

from playwright.sync_api import expect

from tests.browser.console import Console

MARKUP = "<img src=x>"


def test_an_edit_keeps_the_masked_secret(site, console):
    console.button("mail").click()
    expect(console.details).to_contain_text("interval=60s")
    console.button("Edit mail").click()
    console.form.get_by_text("more", exact=True).click()
    console.fill({"description": MARKUP})
    console.button("Review…").click()
    expect(console.plan.locator(".diff")).to_contain_text(MARKUP)
    assert "hunter2" not in console.page.content()
    console.confirm()
    console.button("mail").click()
    expect(console.details).to_contain_text(MARKUP)
    expect(console.page.locator("img[src=x]")).to_have_count(0)
    console.button("More").click()
    console.audit("resource")
    assert "hunter2" in site.shell("configure", "save", "xml", "mail", "-")


def test_the_plan_names_a_changed_password(console):
    console.button("mail").click()
    console.button("Edit mail").click()
    console.form.locator("input[type=password]").fill("hunter3")
    console.button("Review…").click()
    expect(console.plan.locator(".diff")).to_contain_text("passwd")
    expect(console.plan).not_to_contain_text("hunter3")


def test_a_conflicting_edit_from_a_second_browser_is_refused_and_keeps_its_input(site, console):
    with console.page.context.browser.new_context() as context:
        context.set_default_timeout(90_000)
        other = Console(context.new_page())
        other.page.goto(console.page.url)
        other.log_in(site.fence_token)
        for each, score in ((console, "200"), (other, "300")):
            each.button("mail").click()
            each.button("Edit mail-on-node1").click()
            each.fill({"score": score})
            each.button("Review…").click()
            expect(each.plan.locator(".diff")).to_contain_text(score)
        console.confirm()
        other.press("Apply the draft")
        expect(other.plan).to_contain_text("changed elsewhere")
        assert "200:" in site.shell("configure", "show", "mail-on-node1")

        other.plan.get_by_role("button", name="Cancel").click()
        other.button("Change mail-on-node1").click()
        expect(other.form.locator("pre")).to_contain_text("200:")
        expect(other.field("score")).to_have_value("300")
        other.audit("conflict")
        other.button("Review…").click()
        other.confirm()
    assert "300:" in site.shell("configure", "show", "mail-on-node1")


def test_a_pause_does_not_rewrite_a_partly_typed_score(console):
    console.button("mail").click()
    console.button("Edit mail-on-node1").click()
    expect(console.form).to_contain_text("00 points")
    console.field("score").fill("INF")
    expect(console.form).not_to_contain_text("00 points")
    expect(console.field("score")).to_have_value("INF")
    console.form.get_by_role("button", name="Cancel").click()


def test_a_new_resource_is_validated_planned_and_started(site, console):
    console.button("Add…").click()
    expect(console.button("website")).to_be_visible()
    console.audit("additions")
    console.fill({"Search": "dummy"})
    console.button("ocf:pacemaker:Dummy").click()
    name = console.form.get_by_label("id", exact=True)
    name.fill("mail")
    name.press("Enter")
    expect(console.form).to_contain_text("already exists")
    name.fill("cache")
    console.form.get_by_label("passwd", exact=True).fill("swordfish")
    console.audit("form")
    console.button("Review…").click()
    expect(console.plan.get_by_role("listitem")).to_contain_text(["cache"])
    expect(console.plan).not_to_contain_text("swordfish")
    console.confirm()
    expect(console.row("cache")).to_contain_text("Started")
    assert "swordfish" in site.shell("configure", "save", "xml", "cache", "-")


def test_a_ticket_is_granted_and_revoked_and_a_deletion_is_rolled_back(site, console):
    site.load("primitive report ocf:pacemaker:Dummy\nrsc_ticket report-at-a site-a: report", wait=False)
    expect(console.row("report")).to_contain_text("Stopped")
    expect(console.button("Grant…")).to_have_count(2)  # as the problem's remedy, and in the ticket's row
    console.button("Grant…").first.click()
    expect(console.plan).to_contain_text("both sites")
    console.confirm()
    expect(console.row("report")).to_contain_text("Started")
    console.audit("tickets")
    console.button("Revoke…").click()
    console.confirm()
    expect(console.row("report")).to_contain_text("Stopped")
    console.plan_action("report", "Delete")
    expect(console.plan.locator(".diff")).to_contain_text("report-at-a")
    console.confirm()
    expect(console.row("report")).to_have_count(0)
    console.go_to("Timeline")
    console.page.get_by_label("Filter events").fill("report deleted")
    expect(console.button("Roll back…")).to_have_count(1)
    console.audit("rollback")
    console.button("Roll back…").click()
    console.confirm()
    assert "report-at-a" in site.shell("configure", "show")
