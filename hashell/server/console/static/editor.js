// The configuration page. The text follows the cluster until the user edits it.

import { byId, render } from "./dom.js";
import { Query } from "./feed.js";

const CONFLICT = "The configuration was changed elsewhere, so your edits cannot be applied. "
  + "Copy them, then discard them to load the current text.";

export class EditorPage {
  #field = byId("editor");
  /** The text and revision that the edits are based on. */
  #base = null;

  constructor(app) {
    this.app = app;
    this.latest = this.#createQuery();
    this.#field.oninput = () => this.draw();
    this.#field.onscroll = () => byId("line-numbers").scrollTo(0, this.#field.scrollTop);
    byId("properties").onclick = () => app.form.create("property");
    byId("review").onclick = () => this.#review();
    byId("discard").onclick = () => {
      if (this.confirmDiscard()) this.discard();
    };
    addEventListener("beforeunload", (event) => this.#isEdited && event.preventDefault());
  }

  get #isEdited() {
    return this.#base !== null && this.#field.value !== this.#base.text;
  }

  /** Return whether the edits may be dropped, asking the user if there are any. */
  confirmDiscard() {
    return !this.#isEdited || confirm("Discard your edits to the configuration?");
  }

  discard() {
    this.#base = null;
    this.draw();
  }

  refresh() {
    this.latest.refresh(this.app.feed.overview.version);
  }

  draw() {
    const { data, error } = this.latest;
    if (data && !this.#isEdited) this.#load(data);
    // Only the server can tell whether a secret has changed, which it does when the edits are reviewed.
    const hasConflict = this.#isEdited && data.text !== this.#base.stored;
    const warning = error ? `Cannot read the configuration: ${error}` : hasConflict && CONFLICT;
    this.#field.readOnly = !this.app.mayEdit || !this.#base;
    byId("editor-buttons").hidden = !this.app.mayEdit;
    byId("properties").disabled = !this.app.mayConfigure || this.app.isStale;
    byId("discard").disabled = !this.#isEdited;
    byId("review").disabled = !this.#isEdited || hasConflict || this.app.isStale;
    byId("editor-state").className = warning ? "callout warn" : "muted";
    render(byId("editor-state"), warning || this.#describeState());
    render(byId("line-numbers"), this.#field.value.split("\n").map((_, index) => index + 1).join("\n"));
  }

  #createQuery() {
    return new Query(() => this.app.client.call("GET", "configuration"), () => this.draw());
  }

  #describeState() {
    if (!this.#base) return "Loading…";
    if (!this.app.mayEdit) return "Your access to the configuration is read-only.";
    if (this.#isEdited) return "Edited. Nothing changes until you confirm the plan.";
    return "Secrets shown as ****** keep their values.";
  }

  #load({ text, revision }) {
    const field = this.#field;
    if (field.value !== text) {
      const { selectionStart, selectionEnd } = field;
      field.value = text;
      field.setSelectionRange(selectionStart, selectionEnd);
    }
    this.#base = { text: field.value, stored: text, revision };
  }

  #review() {
    const text = this.#field.value;
    this.app.plan.open({
      title: "Apply the configuration",
      path: "configuration",
      body: { text, revision: this.#base.revision },
      extraFields: (plan) => ({ allow: plan.disruptions }),
      onLocate: (line) => this.#goToLine(line),
      onApplied: () => {
        if (this.#field.value !== text) return;
        this.latest = this.#createQuery();
        this.discard();
      },
    });
  }

  #goToLine(number) {
    const field = this.#field;
    const lines = field.value.split("\n");
    const start = lines.slice(0, number - 1).reduce((length, line) => length + line.length + 1, 0);
    field.focus();
    field.setSelectionRange(start, start + (lines[number - 1]?.length ?? 0));
    field.scrollTo(0, number * parseFloat(getComputedStyle(field).lineHeight) - field.clientHeight / 2);
  }
}
