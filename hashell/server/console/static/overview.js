// The overview page: the verdict, the problems with their causes, the nodes and the resources.

import { actionButton } from "./actions.js";
import { byId, h, render } from "./dom.js";
import { queryExplanation, summarize } from "./explanation.js";
import { ResourceTable } from "./resources.js";
import { formatCount, formatTime } from "./text.js";
import { Folds, badge, muted, stateBadge, symbol, withRemedies } from "./widgets.js";

const SHOWN_PROBLEMS = 4;
const SHOWN_NODES = 8;
const SEVERITIES = { bad: "Error", warn: "Warning", info: "Notice" };

export class OverviewPage {
  #folds = new Folds(() => this.draw());
  #explanations = new Map();
  #resources;

  constructor(app) {
    this.app = app;
    this.#resources = new ResourceTable(app);
  }

  /** Load the causes of the first problems only, because each takes a run of the scheduler. */
  refresh() {
    const { overview } = this.app.feed;
    const names = overview.problems.slice(0, SHOWN_PROBLEMS).map(({ explain }) => explain).filter(Boolean);
    const find = (name) => this.#explanations.get(name) ?? queryExplanation(this.app.client, name, () => this.draw());
    this.#explanations = new Map(names.map((name) => [name, find(name)]));
    for (const query of this.#explanations.values()) query.refresh(overview);
  }

  draw() {
    const { overview } = this.app.feed;
    render(byId("summary"), this.#summary(overview));
    // The server lists the problems first, and only notices are folded.
    const limit = Math.max(SHOWN_PROBLEMS, overview.problem_count);
    const [problems, moreProblems] = this.#folds.apply("problems", overview.problems, limit);
    render(byId("problems"), problems.length > 0 && h("div", { class: "card" },
      h("ul", { class: "rows" }, problems.map((problem) => this.#problem(problem))), moreProblems));
    const [nodes, moreNodes] = this.#folds.apply("nodes", overview.nodes, SHOWN_NODES);
    render(byId("nodes"), h("ul", { class: "rows" }, nodes.map((node) => this.#node(node))), moreNodes);
    render(byId("cluster-actions"), overview.cluster_actions.map((action) => {
      const label = action === "maintenance-on" ? "Cluster maintenance" : "End cluster maintenance";
      return actionButton(this.app, { action, target: "" }, label);
    }));
    render(byId("tickets"), overview.tickets.length > 0 && [
      h("div", { class: "toolbar" }, h("h2", {}, "Tickets")),
      h("ul", { class: "card rows" }, overview.tickets.map((ticket) => this.#ticket(ticket))),
    ]);
    this.#resources.draw();
  }

  #summary({ verdict, tone, facts }) {
    const shownTone = this.app.isStale ? "unknown" : tone;
    return h("div", { class: `card summary ${shownTone}` },
      h("h1", { "aria-live": "polite" },
        symbol(shownTone), this.app.isStale ? `Last known state: ${verdict.toLowerCase()}` : verdict),
      h("dl", {}, Object.entries(facts).map(([label, value]) =>
        h("div", {}, h("dt", { class: "muted" }, label), h("dd", {}, value)))));
  }

  #problem({ key, tone, text, advice, explain, kind, subject, since, last, action }) {
    const { details } = this.app;
    const why = this.#explanations.get(explain);
    const cause = why?.data && !why.error && summarize(why.data, text);
    const times = [since && `since ${formatTime(since)}`, last && `last at ${formatTime(last)}`].filter(Boolean);
    return h("li", { key, class: "problem" },
      symbol(tone, SEVERITIES[tone]),
      h("div", { class: "text" },
        h("strong", {}, withRemedies(text)), " ", h("span", { class: "muted" }, times.join(", ")),
        cause && h("p", {}, withRemedies(cause)),
        muted(withRemedies(advice))),
      h("div", { class: "buttons" },
        details.find(kind, subject) && h("button", { onclick: () => details.open(kind, subject) }, "Details"),
        action && actionButton(this.app, action)));
  }

  #ticket(ticket) {
    return h("li", { key: ticket.id },
      h("div", { class: "text" }, h("p", {}, ticket.id), stateBadge(ticket)),
      ticket.actions.map((action) => actionButton(this.app, { action, target: ticket.id })));
  }

  #node({ id, state, tone, flags, running }) {
    return h("li", { key: id, class: "selectable" },
      symbol(tone),
      h("div", { class: "text" },
        this.app.details.link("node", id), muted([formatCount(running, "resource"), ...flags].join(" · "))),
      badge(tone, state));
  }
}
