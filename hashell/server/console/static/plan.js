// The dialog that shows the plan of a change and applies exactly that plan.

import { byId, h, render } from "./dom.js";
import { formatCount } from "./text.js";
import { Folds, badge, callout, dialogFrame, muted, withCommands, withRemedies } from "./widgets.js";

const SHOWN_STEPS = 10;
// The disruptions, the most serious first.
const VERBS = { fence: "fences", stop: "stops", restart: "restarts", demote: "demotes", move: "moves" };
const TEMPORARY = "The constraint is removed after the move, unless the resource would then move back.";
const LASTING = "The constraint stays until you clear it.";
const PLAN_CHANGED = "Nothing was applied, because the cluster has changed. Review the new plan.";
const OUTCOME_UNKNOWN = "The change may or may not have been applied. Check the cluster before you try again.";

export class PlanDialog {
  #dialog = byId("plan");
  #change = null;
  #state = {};
  #folds = null;
  #typedName = "";
  #keepsConstraint = false;
  #acceptedRisks = new Set();

  constructor(app) {
    this.app = app;
  }

  /**
   * Plan a change and ask for confirmation.
   *
   * `change` has a `title`, the `path` and `body` of its requests, and `onApplied()`. It may have an `effect` text,
   * `extraFields(plan)` for the apply request, and `onLocate(line)` for diagnostics. An action may have `nodes` to
   * choose from with their `direction`, the seconds to `wait`, `hasConstraint` and a `nameToType`.
   */
  open(change) {
    this.#folds = new Folds(() => this.draw());
    this.#typedName = "";
    this.#keepsConstraint = false;
    render(this.#dialog);
    this.#requestPlan(change);
    this.#dialog.showModal();
  }

  draw() {
    if (this.#dialog.open) this.#show(this.#state);
  }

  async #requestPlan(change) {
    this.#change = change;
    this.#acceptedRisks.clear();
    if (change.nodes?.length === 0) return this.#show({ warning: "No other node is online." });
    this.#show({ progress: "Calculating the plan…" });
    const state = await this.app.client.call("POST", `${change.path}/plan`, change.body)
      .then((plan) => ({ plan }), (error) => ({ error }));
    // A late answer must not be shown as the plan of another change.
    if (change === this.#change) this.#show(state);
  }

  async #apply(change, plan) {
    const isShown = () => change === this.#change && this.#dialog.open;
    // A move that is not awaited leaves its constraint.
    const wait = this.#keepsConstraint ? 0 : change.wait;
    const body = { ...change.body, ...change.extraFields?.(plan), expect: plan.id };
    if (plan.risks.length) body.accept_risks = [...this.#acceptedRisks];
    if (wait) body.wait = wait;
    if (change.nameToType) body.confirm = this.#typedName;
    this.#show({ plan, progress: wait ? "Waiting for the cluster…" : "Applying…" });
    try {
      const { changed, diagnostics } = await this.app.client.call("POST", `${change.path}/apply`, body);
      const isDone = wait || change.nameToType;
      const outcome = `${change.title}: ${!changed ? "nothing had to change" : isDone ? "done" : "accepted by the cluster"}.`;
      const warnings = diagnostics.filter(({ severity, text }) =>
        severity !== "note" && !plan.diagnostics.some((known) => known.text === text));
      if (isShown() && warnings.length) {
        this.#show({ outcome, warnings });
      } else {
        if (isShown()) this.#dialog.close();
        this.app.notify([outcome, ...warnings.map(({ text }) => text)].join(" "));
      }
      change.onApplied();
    } catch (error) {
      if (isShown() && error.plan?.id !== plan.id) this.#acceptedRisks.clear();
      const isUnknown = error.status === 0 || (error.status >= 500 && error.code !== "incomplete");
      const warning = isUnknown ? OUTCOME_UNKNOWN : "";
      if (!isShown()) this.app.notify(`${change.title}: ${error.message}. ${warning}`);
      else this.#show(error.plan ? { plan: error.plan, warning: PLAN_CHANGED } : { error, warning });
    }
    this.app.feed.refresh();
  }

  #show(state) {
    this.#state = state;
    const { plan, error, warning, progress, outcome, warnings } = state;
    const { title, effect, nodes, hasConstraint, nameToType } = this.#change;
    const isRestricted = this.app.feed.overview.restricted;
    const diagnostic = (message) => this.#diagnostic(message);
    const content = outcome ? [callout("ok", outcome), warnings.map(diagnostic)] : [
      callout("warn", this.app.feed.warning),
      effect && h("p", {}, effect),
      nodes?.length > 0 && [this.#nodeField(), hasConstraint && this.#constraintField()],
      h("div", { class: "stack", "aria-live": "polite" },
        callout("warn", warning),
        error && listMessages(error).map(diagnostic),
        plan ? [impact(plan, isRestricted), plan.diagnostics.map(diagnostic)] : progress && muted(progress)),
      plan && [this.#steps(plan.steps), changeList(plan.changes)],
    ];
    const close = h("button", { onclick: () => this.#dialog.close() }, "OK");
    const footer = outcome ? close : [plan?.risks.map((risk) => this.#riskField(risk)), nameToType && this.#nameField(), this.#buttons()];
    render(this.#dialog, dialogFrame(this.#dialog, title, content, footer));
  }

  get #isApplying() {
    return Boolean(this.#state.plan && this.#state.progress);
  }

  #buttons() {
    const change = this.#change;
    const { plan, progress } = this.#state;
    const confirm = {
      class: plan?.disruptions.length || plan?.risks.length || change.nameToType ? "danger" : "primary",
      disabled: !plan || Boolean(progress) || this.app.isStale || this.#typedName !== (change.nameToType ?? "")
        || plan.risks.some((risk) => !this.#acceptedRisks.has(risk)),
      // The second half of a double click on the button that opened this dialog is no confirmation.
      onclick: (event) => event.detail < 2 && this.#apply(change, plan),
    };
    const label = change.title + (change.nodes?.length ? ` ${change.direction} ${change.body.node}` : "");
    return [
      h("button", { disabled: this.#isApplying, onclick: () => this.#dialog.close() }, "Cancel"),
      h("button", confirm, this.#isApplying ? progress : label),
    ];
  }

  #nodeField() {
    const change = this.#change;
    const onchange = ({ target }) => this.#requestPlan({ ...change, body: { ...change.body, node: target.value } });
    const options = change.nodes.map((node) => h("option", { value: node }, node));
    return h("label", { class: "field" }, change.direction === "to" ? "Destination" : "Node",
      h("select", { onchange, disabled: this.#isApplying }, options));
  }

  #constraintField() {
    const { wait } = this.#change;
    const onchange = ({ target }) => {
      this.#keepsConstraint = target.checked;
      this.draw();
    };
    return h("div", { key: "constraint" },
      wait > 0 && h("label", { class: "check" },
        h("input", { type: "checkbox", disabled: this.#isApplying, onchange }), "Keep the move constraint"),
      muted(wait && !this.#keepsConstraint ? TEMPORARY : LASTING));
  }

  #riskField(risk) {
    const onchange = ({ target }) => {
      this.#acceptedRisks[target.checked ? "add" : "delete"](risk);
      this.draw();
    };
    // The key includes the plan, so that the box of an earlier plan does not stay checked.
    return h("label", { key: `${this.#state.plan.id} ${risk}`, class: "check" },
      h("input", { type: "checkbox", disabled: this.#isApplying, onchange }),
      `Accept the risk ${risk}`);
  }

  #nameField() {
    const oninput = ({ target }) => {
      this.#typedName = target.value.trim();
      this.draw();
    };
    return h("label", { class: "field" }, `Type ${this.#change.nameToType} to confirm`,
      h("input", { oninput, disabled: this.#isApplying, autocomplete: "off", autocapitalize: "off", spellcheck: "false" }));
  }

  #diagnostic({ severity, text, remedy, line, risk }) {
    const { onLocate } = this.#change;
    const onclick = () => {
      this.#dialog.close();
      onLocate(line);
    };
    return h("div", { class: `callout ${risk ? "bad" : { error: "bad", warning: "warn" }[severity] ?? "info"}` },
      h("p", {}, risk && severity !== "error" && `Risk ${risk}: `, withCommands(text)),
      remedy && h("p", {}, withRemedies(remedy)),
      onLocate && line > 0 && h("button", { class: "link", onclick }, `Go to line ${line}`));
  }

  #steps(steps) {
    const urgent = steps.filter(isUrgent).length;
    const sorted = [...steps].sort((one, other) => rankStep(one) - rankStep(other));
    const [shown, more] = this.#folds.apply("steps", sorted, Math.max(urgent, SHOWN_STEPS));
    return steps.length > 0 && h("section", {},
      h("h3", {}, "What the cluster will do"),
      h("div", { class: "card" }, h("ul", { class: "rows steps" }, shown.map(stepRow)), more));
  }
}

/** Return whether a step must never be folded away: it cannot run, or it is more disruptive than a move. */
function isUrgent({ disruption, blocked }) {
  return blocked || !["", "move"].includes(disruption);
}

function rankStep(step) {
  const kinds = [...Object.keys(VERBS), ""];
  return kinds.indexOf(step.disruption) + (isUrgent(step) ? 0 : kinds.length);
}

function listMessages({ diagnostics, message, remedy }) {
  return diagnostics?.length ? diagnostics : [{ severity: "error", text: message, remedy }];
}

/** Describe in one line how a plan affects running services. */
function impact({ changed, steps }, isRestricted) {
  if (!changed && !steps.length) return callout("info", "No change is expected.");
  const effects = Object.entries(VERBS).flatMap(([kind, verb]) => {
    const count = steps.filter((step) => step.disruption === kind && !step.blocked).length;
    return count ? `${verb} ${formatCount(count, kind === "fence" ? "node" : "resource")}` : [];
  });
  const blocked = steps.filter((step) => step.blocked).length;
  if (blocked) effects.push(`leaves ${formatCount(blocked, "step")} blocked`);
  if (effects.length) return callout("warn", `This ${new Intl.ListFormat("en").format(effects)}.`);
  if (isRestricted) return callout("warn", "Resources that your ACLs hide may be affected.");
  if (steps.length) return callout("ok", "No running service is interrupted.");
  return callout("info", "No resource starts, stops or moves because of this.");
}

function stepRow({ action, disruption, blocked, text }) {
  const tone = blocked ? "off" : ["stop", "fence"].includes(disruption) ? "bad" : disruption ? "warn" : "ok";
  const rest = !blocked && text.toLowerCase().startsWith(`${action} `) ? text.slice(action.length) : text;
  const detail = rest.replace("->", "→");
  return h("li", {}, badge(tone, blocked ? "blocked" : action), h("span", { class: "text" }, detail));
}

function changeList(changes) {
  return changes.length > 0 && h("section", {},
    h("h3", {}, "Changes"), h("pre", { class: "card diff" }, changes.map(diffLines)));
}

/** Describe a change as removed and added lines, between the lines that both versions begin and end with. */
function diffLines({ id, kind, action, before, after, secrets }) {
  const masked = secrets.map((name) => h("ins", {}, `~ ${id}: the secret ${name} gets a new value`));
  if (before === after) return masked.length ? masked : h("span", {}, `~ ${action} ${kind} ${id}`);
  const [removed, added] = [before, after].map((text) => text.split("\n").filter(Boolean));
  const [head, tail] = [[], []];
  while (removed.length && removed[0] === added[0]) {
    head.push(removed.shift());
    added.shift();
  }
  while (removed.length && removed.at(-1) === added.at(-1)) {
    tail.unshift(removed.pop());
    added.pop();
  }
  const mark = (tag, sign, lines) => lines.map((line) => h(tag, {}, `${sign} ${line}`));
  return [mark("span", " ", head), mark("del", "−", removed), mark("ins", "+", added), mark("span", " ", tail), masked];
}
