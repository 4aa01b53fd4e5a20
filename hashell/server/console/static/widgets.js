// Small elements that several pages use.

import { h } from "./dom.js";

export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);
export const placeholder = (text) => h("p", { class: "empty" }, text);
export const muted = (...content) => h("p", { class: "muted" }, content);

/** Describe a tone's symbol. Without a label, screen readers skip it. */
export function symbol(tone, label) {
  const meaning = label ? { role: "img", "aria-label": label, title: label } : { "aria-hidden": "true" };
  return h("span", { class: `symbol ${tone}`, ...meaning });
}

/** Describe the state of a node or resource, followed by the flags that add to it. */
export function stateBadge({ tone, state, flags }) {
  const others = flags.filter((flag) => flag !== state.toLowerCase());
  return [badge(tone, state), " ", h("span", { class: "muted" }, others.join(", "))];
}

/** Describe a message whose commands are quoted in backticks. */
export function withCommands(text) {
  return text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? h("code", {}, part) : part));
}

const SHELL_COMMAND = /^(cluster|configure|corosync|help|history|maintenance|node|resource|site|status|verify|why)( |$)/;

/** Return a command of hashell's shell as it is typed in a terminal, and any other text unchanged. */
export function completeCommand(text) {
  return SHELL_COMMAND.test(text) ? `hashell ${text}` : text;
}

/** Describe advice like `withCommands`, with commands that can be pasted into a terminal. */
export function withRemedies(text) {
  return withCommands(text.replace(/`([^`]+)`/g, (_, command) => `\`${completeCommand(command)}\``));
}

export function callout(tone, text) {
  return text && h("p", { class: `callout ${tone}`, role: tone === "bad" && "alert" }, withCommands(text));
}

/** Describe a dialog's title bar, scrolling content and buttons. */
export function dialogFrame(dialog, title, content, buttons, close = () => dialog.close()) {
  return [
    h("header", {},
      h("h2", { id: `${dialog.id}-title` }, title),
      h("button", { class: "quiet", "aria-label": "Close", onclick: close }, "✕")),
    h("div", { class: "stack", tabindex: 0 }, content),
    h("footer", { class: "buttons" }, buttons),
  ];
}

/** Shows only the first items of long lists, until the user expands them. */
export class Folds {
  #expanded = new Set();

  constructor(onChange) {
    this.onChange = onChange;
  }

  /** Return the visible items of the list `name`, and its toggle button if it has more than `limit` items. */
  apply(name, items, limit) {
    if (items.length <= limit) return [items, null];
    const isOpen = this.#expanded.has(name);
    const onclick = () => {
      if (!this.#expanded.delete(name)) this.#expanded.add(name);
      this.onChange();
    };
    const label = isOpen ? "Show fewer" : `Show ${items.length - limit} more`;
    const toggle = h("button", { class: "more", "aria-expanded": String(isOpen), onclick }, label);
    return [isOpen ? items : items.slice(0, limit), toggle];
  }
}
