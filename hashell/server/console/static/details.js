// The dialog for one resource or node: its state, the reasons for it, and its actions.

import { actionButton } from "./actions.js";
import { byId, h, render } from "./dom.js";
import { answerSection, queryExplanation } from "./explanation.js";
import { callout, dialogFrame, muted, stateBadge } from "./widgets.js";

export class DetailsDialog {
  #dialog = byId("details");
  #subject = null;

  constructor(app) {
    this.app = app;
  }

  /** Return the overview's entry for a node or resource, if it has one. */
  find(kind, id) {
    const { nodes, resources } = this.app.feed.overview;
    return { node: nodes, resource: resources }[kind]?.find((entry) => entry.id === id);
  }

  /** Describe a name that opens this dialog. */
  link(kind, id, text = id) {
    return h("button", { class: "link", "aria-haspopup": "dialog", onclick: () => this.open(kind, id) }, text);
  }

  open(kind, id) {
    const name = this.find(kind, id).target;
    this.#subject = { kind, name, why: queryExplanation(this.app.client, name, () => this.draw()) };
    this.#render();
    this.#dialog.showModal();
    this.refresh();
  }

  close() {
    this.#dialog.close();
  }

  refresh() {
    if (this.#dialog.open) this.#subject.why.refresh(this.app.feed.overview);
  }

  draw() {
    if (this.#dialog.open) this.#render();
  }

  #render() {
    const { kind, name, why } = this.#subject;
    const entry = this.find(kind, name);
    const content = entry && [
      callout("warn", this.app.feed.warning),
      h("div", { class: "live" },
        stateBadge(entry), entry.nodes?.length > 0 && ` on ${entry.nodes.join(", ")}`,
        entry.type && h("span", { class: "muted" }, ` · ${entry.type}`)),
      callout("warn", why.error && `Cannot explain this state: ${why.error}`)
        || (why.data?.answers.map(answerSection) ?? muted("Finding the reasons…")),
    ];
    const buttons = entry?.actions.map((action) => actionButton(this.app, { action, target: name }));
    render(this.#dialog, dialogFrame(this.#dialog, name, content ?? muted(`This ${kind} no longer exists.`), buttons));
  }
}
