// The buttons of the actions. The server describes each action, and says where it is offered.

import { h } from "./dom.js";

// The longest wait that the server accepts.
const WAIT_SECONDS = 300;

/** Return the actions of a list that this user may run. */
export function permittedActions(app, actions) {
  const { write, fence, user } = app.client.session ?? {};
  return actions.filter((action) => {
    const offer = app.feed.overview.actions[action];
    return (offer.fencing ? fence : write) && (!user || offer.for_acl_users);
  });
}

/** Describe a button that opens the plan of an action, or nothing if the user may not run it. */
export function actionButton(app, { action, target, node = "" }, label = app.feed.overview.actions[action].label) {
  const onclick = () => openPlan(app, action, target, node);
  return permittedActions(app, [action]).length > 0
    && h("button", { key: action, disabled: app.isStale, onclick }, `${label}…`);
}

function openPlan(app, action, target, node) {
  const { title, effect, direction, waits, fencing } = app.feed.overview.actions[action];
  const fill = (text) => text.split("{}").join(target || "the cluster");
  const nodes = direction ? listNodes(app.feed.overview, target, direction) : null;
  // The errors of a wait could name hidden resources, so the server refuses it for an ACL user.
  const mayWait = waits && !app.client.session.user;
  app.plan.open({
    title: fill(title) + (node && ` on ${node}`),
    effect: fill(effect),
    path: "actions",
    body: { action, target, node: nodes?.[0] ?? node },
    nodes,
    direction,
    wait: mayWait ? WAIT_SECONDS : 0,
    hasConstraint: action === "move",
    nameToType: fencing ? target : "",
    onApplied: () => app.details.close(),
  });
}

/** Return the nodes that a resource can move to, or those that it can be banned from with its current ones first. */
function listNodes({ nodes, resources }, target, direction) {
  const { occupied } = resources.find((resource) => resource.id === target);
  const others = nodes.filter((node) => !occupied.includes(node.id));
  if (direction === "from") return [...occupied, ...others.map((node) => node.id)];
  return others.filter((node) => node.available).map((node) => node.id);
}
