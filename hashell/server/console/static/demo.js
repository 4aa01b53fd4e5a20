// The demo's panel: a power switch for each node, and the node that serves the web site. Other servers have none.

import { byId, h, render } from "./dom.js";
import { Query } from "./feed.js";
import { badge } from "./widgets.js";

export class DemoPanel {
  #isAbsent = false;
  #switching = new Set();

  constructor(app) {
    this.app = app;
    const load = () => app.client.poll("demo").catch((error) => {
      this.#isAbsent = [403, 404].includes(error.status);
      throw error;
    });
    this.query = new Query(load, () => this.draw());
  }

  refresh() {
    if (!this.#isAbsent) this.query.refresh();
  }

  draw() {
    const { data, error } = this.query;
    render(byId("demo"), data && !error && h("div", { class: "card toolbar panel" },
      h("div", { "aria-live": "polite" },
        h("a", { href: data.url, target: "_blank" }, "Demo web site"), " ",
        data.served_by ? badge("ok", `Served by ${data.served_by}`) : badge("bad", "No answer")),
      h("div", { class: "buttons" }, Object.entries(data.power).map(([node, isOn]) =>
        h("button", { key: node, disabled: this.#switching.has(node), onclick: () => this.#switch(node, !isOn) },
          `Power ${isOn ? "off" : "on"} ${node}`)))));
  }

  async #switch(node, on) {
    this.#switching.add(node);
    this.draw();
    await this.app.client.call("POST", "console/demo/power", { node, on })
      .catch((error) => this.app.notify(`Cannot switch ${node}: ${error.message}`));
    await this.query.refresh();
    this.#switching.delete(node);
    this.draw();
  }
}
