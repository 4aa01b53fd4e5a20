"""Drives the web console in a browser page."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path

from playwright.sync_api import Locator, Page, expect

AXE = Path(sys.prefix, "axe/node_modules/axe-core/axe.min.js")
_RUN_AXE = """async () => (await axe.run({resultTypes: ["violations"]})).violations
    .filter(({impact}) => impact !== "minor")
    .map(({id, nodes}) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`)"""
_LAYOUTS = ((390, 844, "dark"), (1440, 900, "light"))
_FURTHER_LAYOUTS = ((390, 844, "light"), (1440, 900, "dark"))


class Console:
    def __init__(self, page: Page) -> None:
        self.page = page
        self.details = page.locator("#details")
        self.plan = page.locator("#plan")
        self.form = page.locator("#form")
        self.editor = page.get_by_role("textbox", name="Configuration")

    def log_in(self, token: str) -> None:
        self.page.get_by_label("Access token").fill(token)
        self.page.keyboard.press("Enter")

    def go_to(self, name: str) -> None:
        self.page.get_by_role("link", name=name).click()

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name, exact=True)

    def press(self, name: str) -> None:
        """Activate a button by keyboard. Unlike a click, a key does not wait until the button is enabled."""
        expect(self.button(name)).to_be_enabled()
        self.button(name).press("Enter")

    def row(self, name: str) -> Locator:
        """Locate a node or resource on the overview."""
        return self.page.locator("#nodes li, #resources tr").filter(has=self.button(name))

    def plan_action(self, name: str, action: str) -> None:
        self.button(name).click()
        button = self.details.get_by_role("button", name=f"{action}…", exact=True)
        if not button.count():
            self.button("More").click()
        button.click()

    def open_form(self, name: str) -> None:
        self.button("Add…").click()
        self.form.get_by_label("Search").fill(name)
        self.form.get_by_role("button", name=name, exact=True).click()

    def field(self, label: str) -> Locator:
        return self.form.get_by_label(re.compile(rf"^{label}( \(required\))?$"))

    def fill(self, values: dict[str, str]) -> None:
        for label, value in values.items():
            field = self.field(label)
            if field.evaluate("(control) => control.tagName") == "SELECT":
                field.select_option(value)
            else:
                field.fill(value)

    def save_form(self) -> None:
        self.form.get_by_role("button", name="draft").click()
        expect(self.form).to_be_hidden()

    def expand(self, name: str) -> None:
        self.button(f"Members of {name}").click()

    def confirm(self) -> None:
        self.plan.get_by_role("button").last.click()
        expect(self.plan).to_be_hidden()

    def audit(self, name: str) -> None:
        """Check accessibility and page width, on a phone and a desktop. Save screenshots to $HASHELL_SCREENSHOTS."""
        page, directory = self.page, os.environ.get("HASHELL_SCREENSHOTS")
        if not page.evaluate("'axe' in window"):
            page.evaluate(AXE.read_text(encoding="utf-8"))
        for width, height, scheme in (*(_FURTHER_LAYOUTS if directory else ()), *_LAYOUTS):
            page.set_viewport_size({"width": width, "height": height})
            page.emulate_media(color_scheme=scheme)
            if directory:
                page.screenshot(path=Path(directory, f"{name}-{width}-{scheme}.png"), caret="initial")
            assert page.evaluate(_RUN_AXE) == []
            assert page.evaluate("document.documentElement.scrollWidth") <= width
