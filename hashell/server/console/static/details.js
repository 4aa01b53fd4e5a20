// The dialog for one resource or node: its state, the reasons for it, its configuration and its actions.

import { actionButton, permittedActions } from "./actions.js";
import { byId, h, render } from "./dom.js";
import { explanationSections, queryExplanation } from "./explanation.js";
import { Query } from "./feed.js";
import { callout, dialogFrame, muted, stateBadge } from "./widgets.js";

const SHOWN_ACTIONS = 4;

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
    const { client } = this.app;
    const name = this.find(kind, id).target;
    const draw = () => this.draw();
    const configuration = kind === "resource"
      ? new Query(() => client.call("GET", `console/resources/${encodeURIComponent(name)}`), draw) : null;
    this.#subject = { kind, name, configuration, why: queryExplanation(client, name, draw), showsAllActions: false };
    this.#render();
    this.#dialog.showModal();
    this.refresh();
  }

  close() {
    this.#dialog.close();
  }

  refresh() {
    if (!this.#dialog.open) return;
    const { overview } = this.app.feed;
    this.#subject.why.refresh(overview);
    this.#subject.configuration?.refresh(overview.version);
  }

  draw() {
    if (this.#dialog.open) this.#render();
  }

  #render() {
    const { kind, name, why, configuration } = this.#subject;
    const entry = this.find(kind, name);
    const content = entry && [
      callout("warn", this.app.feed.warning),
      h("div", { class: "live" },
        stateBadge(entry), entry.nodes?.length > 0 && ` on ${entry.nodes.join(", ")}`,
        entry.type && h("span", { class: "muted" }, ` · ${entry.type}`)),
      callout("warn", why.error && `Cannot explain this state: ${why.error}`)
        || (why.data ? explanationSections(name, why.data) : muted("Finding the reasons…")),
      callout("warn", configuration?.error && `Cannot read the configuration: ${configuration.error}`)
        || configuration?.data?.definitions.map((definition) => this.#definition(definition)),
      configuration?.data?.definitions.length > 0 && this.#constraints(configuration.data.constraints),
    ];
    const body = content ?? muted(`This ${kind} no longer exists.`);
    render(this.#dialog, dialogFrame(this.#dialog, name, body, entry && this.#buttons(entry)));
  }

  #buttons({ actions }) {
    const subject = this.#subject;
    const permitted = permittedActions(this.app, actions);
    const buttons = permitted.map((action) => actionButton(this.app, { action, target: subject.name }));
    if (buttons.length <= SHOWN_ACTIONS + 1) return buttons;
    const onclick = () => {
      subject.showsAllActions = !subject.showsAllActions;
      this.draw();
    };
    const toggle = { key: "more", class: "quiet", "aria-expanded": String(subject.showsAllActions), onclick };
    return [
      subject.showsAllActions ? buttons : buttons.slice(0, SHOWN_ACTIONS),
      h("button", toggle, subject.showsAllActions ? "Fewer" : "More"),
    ];
  }

  #definition({ id, agent, description, parameters, operations, meta }) {
    const { app } = this;
    const lists = { Parameters: parameters, Operations: operations, "Meta attributes": meta };
    const parts = [description && h("p", {}, description), Object.entries(lists).map(valueList)];
    return (agent || app.mayConfigure || parts.flat().some(Boolean)) && h("section", { key: id, class: "definition stack" },
      h("div", { class: "toolbar" },
        h("h3", {}, id === this.#subject.name ? "Configuration" : [id, " ", h("span", { class: "muted" }, agent)]),
        this.#editButton(id)),
      parts);
  }

  #constraints(constraints) {
    const { app } = this;
    const onclick = () => app.form.create("location", [["resources", this.#subject.name]]);
    return (app.mayConfigure || constraints.length > 0) && h("section", { class: "definition stack" },
      h("div", { class: "toolbar" },
        h("h3", {}, "Constraints"),
        app.mayConfigure && h("button", { disabled: app.isStale, onclick }, "Add constraint…")),
      constraints.length > 0 && h("ul", { class: "card rows" }, constraints.map(({ id, text }) =>
        h("li", { key: id }, h("div", { class: "text" }, text, muted(id)), this.#editButton(id)))));
  }

  #editButton(id) {
    const { app } = this;
    const attributes = { disabled: app.isStale, "aria-label": `Edit ${id}`, onclick: () => app.form.edit(id) };
    return app.mayConfigure && h("button", attributes, "Edit…");
  }
}

function valueList([title, values]) {
  return values.length > 0 && h("div", { key: title },
    h("h4", { class: "muted" }, title),
    h("dl", { class: "values" }, values.map(({ name, value, note }) =>
      [h("dt", {}, name), h("dd", {}, value, note && h("span", { class: "muted" }, ` (${note})`))])));
}
