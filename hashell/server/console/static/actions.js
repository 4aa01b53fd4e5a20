// The everyday actions: their labels, their lasting effects and their buttons.

import { h } from "./dom.js";

// {} stands for the resource or node.
const ACTIONS = {
  start: { label: "Start", title: "Start {}", effect: "Allows {} to run. The cluster chooses the node." },
  stop: { label: "Stop", title: "Stop {}", effect: "{} stays stopped on all nodes until you start it again." },
  move: {
    label: "Move",
    title: "Move {}",
    effect: "{} is interrupted unless it can migrate live. A constraint keeps it on the new node until you clear it.",
  },
  clear: {
    label: "Clear constraints",
    title: "Clear constraints of {}",
    effect: "Removes the move and ban constraints of {}, so that the cluster chooses its node again.",
  },
  cleanup: {
    label: "Clean up",
    title: "Clean up {}",
    effect: "Erases the recorded failures of {}, so that the cluster tries again. Fix their cause first.",
  },
  standby: {
    label: "Standby",
    title: "Put {} in standby",
    effect: "{} keeps its quorum vote, but runs no resources until you bring it online.",
  },
  online: { label: "Bring online", title: "Bring {} online", effect: "Allows {} to run resources again." },
};

/** Describe a button that opens the plan of an action, or nothing for a read-only user. */
export function actionButton(app, { action, target, node = "" }) {
  const onclick = () => openPlan(app, action, target, node);
  return app.mayWrite && h("button", { key: action, disabled: app.isStale, onclick }, `${ACTIONS[action].label}…`);
}

function openPlan(app, action, target, node) {
  const fill = (text) => text.split("{}").join(target);
  const destinations = action === "move" ? findDestinations(app.feed.overview, target) : null;
  app.plan.open({
    title: fill(ACTIONS[action].title) + (node && ` on ${node}`),
    effect: fill(ACTIONS[action].effect),
    path: "actions",
    body: { action, target, node: destinations?.[0] ?? node },
    destinations,
    onApplied: () => app.details.close(),
  });
}

function findDestinations({ nodes, resources }, target) {
  const { occupied } = resources.find((resource) => resource.id === target);
  return nodes.filter((node) => node.available && !occupied.includes(node.id)).map((node) => node.id);
}
