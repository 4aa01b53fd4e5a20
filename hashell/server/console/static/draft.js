// The draft: edits from forms, which get one plan and one commit. It exists only in this tab.

import { byId, h, render } from "./dom.js";
import { formatCount } from "./text.js";
import { muted } from "./widgets.js";

export class Draft {
  /** Each entry has the `edit` for the server, its `title`, and the `form` that it was made in. */
  entries = [];

  constructor(app) {
    this.app = app;
    addEventListener("beforeunload", (event) => this.entries.length && event.preventDefault());
  }

  /** Return the edits that precede an entry, or all edits. */
  listEdits(before) {
    const index = this.entries.indexOf(before);
    return this.entries.slice(0, index < 0 ? undefined : index).map(({ edit }) => edit);
  }

  /** Add an entry, in place of `old` if the draft has that one. */
  put(entry, old) {
    const index = this.entries.indexOf(old);
    this.entries[index < 0 ? this.entries.length : index] = entry;
    this.draw();
    scrollTo(0, 0);
  }

  confirmDiscard() {
    return !this.entries.length || confirm("Discard the draft?");
  }

  discard(entries = this.entries) {
    this.entries = this.entries.filter((entry) => !entries.includes(entry));
    this.draw();
  }

  review() {
    const reviewed = [...this.entries];
    this.app.plan.open({
      title: "Apply the draft",
      path: "console/draft",
      body: { edits: this.listEdits() },
      extraFields: (plan) => ({ allow: plan.disruptions }),
      onApplied: () => this.discard(reviewed),
    });
  }

  draw() {
    const disabled = this.app.isStale;
    render(byId("draft"), this.entries.length > 0 && h("div", { class: "card" },
      h("div", { class: "toolbar panel" },
        h("div", {},
          h("h2", {}, `Draft with ${formatCount(this.entries.length, "edit")}`),
          muted("Nothing changes until you confirm the plan.")),
        h("div", { class: "buttons" },
          h("button", { onclick: () => this.confirmDiscard() && this.discard() }, "Discard"),
          h("button", { disabled, onclick: () => this.app.form.add() }, "Add more…"),
          h("button", { class: "primary", disabled, onclick: () => this.review() }, "Review draft…"))),
      h("ol", { class: "rows" }, this.entries.map((entry) => this.#row(entry)))));
  }

  #row(entry) {
    const { title, form } = entry;
    const remove = { class: "quiet", "aria-label": `Remove from the draft: ${title}`, onclick: () => this.discard([entry]) };
    return h("li", {},
      h("div", { class: "text" },
        h("button", { class: "link", onclick: () => this.app.form.reopen(entry) }, title), muted(form.about)),
      h("button", remove, "✕"));
  }
}
