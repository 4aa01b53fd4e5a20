// The health page: the checks of whether a failover would work now.

import { byId, h, render } from "./dom.js";
import { Query } from "./feed.js";
import { formatCount, formatTime } from "./text.js";
import { callout, completeCommand, muted, symbol, withRemedies } from "./widgets.js";

// The tone and the name of each state, the most urgent first.
const STATES = {
  problem: ["bad", "Problem"], unknown: ["unknown", "Not checked"], note: ["info", "Note"], ok: ["ok", "Passed"],
};

export class HealthPage {
  #isRunning = false;
  #isDue = true;
  #progress = {};

  constructor(app) {
    this.app = app;
    this.query = new Query(() => this.#load(), () => this.draw());
    byId("check-again").onclick = () => this.#check();
    addEventListener("hashchange", () => { this.#isDue ||= location.hash !== "#health"; });
  }

  /** Run the checks once for each visit, because they simulate the loss of every node. */
  refresh() {
    if (this.#isDue) this.#check();
  }

  async #load() {
    let answer = await this.app.client.call("POST", "console/health");
    // The server delays each answer while the checks run.
    while (answer.progress) {
      this.#progress = answer.progress;
      this.draw();
      answer = await this.app.client.call("GET", "console/health");
    }
    return { ...answer.report, time: answer.time };
  }

  async #check() {
    this.#isDue = false;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#progress = {};
    this.draw();
    await this.query.refresh();
    this.#isRunning = false;
    this.draw();
  }

  draw() {
    const { data, error } = this.query;
    byId("check-again").disabled = this.#isRunning || this.app.isStale;
    render(byId("checks"),
      callout("warn", error && `Cannot run the checks: ${error}`),
      this.#isRunning && progressBar(this.#progress),
      data && !error && [summary(data), checkList(data.checks)]);
  }
}

function progressBar({ check, done, total }) {
  return h("label", { key: "progress", class: "card panel field" },
    check ? `Check ${done + 1} of ${total}: ${check}…` : "Reading the cluster's state…",
    h("progress", { value: done, max: total }));
}

function summary({ state, checks, time }) {
  const count = (wanted) => checks.filter((check) => check.state === wanted).length;
  const verdict = count("problem") ? `${formatCount(count("problem"), "problem")} found`
    : count("unknown") ? `No problem found, but ${formatCount(count("unknown"), "check")} could not run`
      : "No problem found";
  const [tone] = STATES[state];
  return h("div", { key: "summary", class: `card summary ${tone}` },
    h("h2", { "aria-live": "polite" }, symbol(tone), verdict),
    muted(`Checked at ${formatTime(time)}`));
}

function checkList(checks) {
  const sorted = Object.keys(STATES).flatMap((state) => checks.filter((check) => check.state === state));
  return h("div", { class: "card" }, h("ul", { class: "rows" }, sorted.map(({ state, message, advice, command }) =>
    h("li", { class: "problem" },
      symbol(...STATES[state]),
      h("div", { class: "text" },
        h("strong", {}, withRemedies(message)),
        (advice || command) && muted(withRemedies(advice), " ",
          command && !advice.includes(command) && h("code", {}, completeCommand(command))))))));
}
