// The scheduler's reasons for the state of a resource or node.

import { h } from "./dom.js";
import { Query } from "./feed.js";
import { formatTime, matches } from "./text.js";
import { callout, completeCommand, muted, withRemedies } from "./widgets.js";

// Each request runs the scheduler on a node that may be busy with a failover.
const PAUSE_MS = 4000;
const FAILURES = ["incident", "fencing"];

export function queryExplanation(client, name, onChange) {
  return new Query(() => client.call("GET", `why/${encodeURIComponent(name)}`), onChange, PAUSE_MS);
}

/** Return the first answer and its chain of decisive causes on one line, without what `headline` already says. */
export function summarize({ answers: [answer] }, headline) {
  // The headline of a failure has the same words, and may add how often it occurred.
  if (answer?.question === "incident" && matches(answer.text, [headline])) return "";
  const parts = answer ? [answer.text] : [];
  // An incident or a fencing is a complete sentence: what follows it are details and consequences.
  const first = FAILURES.includes(answer?.question) ? null : answer?.causes[0];
  for (let cause = first; cause; cause = cause.because[0]) parts.push(cause.text);
  return parts.filter((part) => !headline.includes(part)).join(": ");
}

/** Describe all answers about a resource or node, with the evidence of its failures. */
export function explanationSections(name, { answers, warnings }) {
  const hasFailed = answers.some(({ question }) => FAILURES.includes(question));
  return [
    answers.map(answerSection),
    hasFailed && muted("This server shows what the CIB records. To search the nodes' logs too, run ",
      h("code", {}, `hashell why ${name}`), " as root."),
    warnings.map(({ text, remedy }) => callout("warn", [text, remedy].filter(Boolean).join("\n"))),
  ];
}

function answerSection({ text, output, evidence = [], causes }) {
  const quotes = evidence.map((quote) => `${formatTime(quote.time)} ${quote.node} ${quote.source}: ${quote.text}`);
  const lines = quotes.length ? quotes : output;
  return h("div", {},
    h("h3", {}, withRemedies(text)),
    lines.length > 0 && h("pre", { class: "output" }, lines.join("\n")),
    causeList(causes));
}

function causeList(causes) {
  return causes.length > 0 && h("ul", { class: "causes" }, causes.map((cause) =>
    h("li", {},
      withRemedies(cause.text),
      cause.id && h("span", { class: "muted" }, ` (${cause.id})`),
      cause.remedy && muted("In a terminal: ", h("code", {}, completeCommand(cause.remedy))),
      causeList(cause.because))));
}
