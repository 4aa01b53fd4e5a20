// The controls of a form's fields.

import { h } from "./dom.js";

/** Describe a field that shows `value`. The choices of a constraint's sentence are shown by their meaning. */
export function formField(field, value, onChange, isSentence) {
  const { key, label, about, kind, required, choices } = field;
  const id = `field-${encodeURIComponent(key)}`;
  const common = { id, "aria-describedby": `${id}-about`, oninput: ({ target }) => onChange(target.value) };
  const isListed = ["choice", "boolean", "resource"].includes(kind) || (isSentence && kind === "node");
  let control;
  if (kind === "resources") control = resourceList(field, value, common, onChange);
  else if (isListed && choices.length) control = select(field, value, common, isSentence && kind === "choice");
  else control = textInput(field, value, common);
  return h("div", { key, class: "field" },
    h("label", { for: id }, label, required && h("span", { class: "muted" }, " (required)")),
    control,
    h("p", { id: `${id}-about`, class: "muted" }, about));
}

function select(field, value, common, showsMeaning) {
  const texts = new Map(field.required && value ? [] : [["", field.default ? `Default (${field.default})` : "Not set"]]);
  for (const choice of field.choices) {
    const text = showsMeaning ? choice.about : choice.value;
    // A default and its explicit value have the same meaning.
    if (choice.value === value || ![...texts.values()].includes(text)) texts.set(choice.value, text);
  }
  if (!texts.has(value)) texts.set(value, value);
  return h("select", { ...common, required: field.required, current: value },
    [...texts].map(([choice, text]) => h("option", { key: choice, value: choice }, text)));
}

function textInput(field, value, common) {
  const isSecret = field.kind === "secret";
  const list = field.choices.length > 0 && `${common.id}-choices`;
  return [
    h("input", {
      ...common, list, current: value, required: field.required, placeholder: field.default,
      spellcheck: "false", autocapitalize: "off", type: isSecret ? "password" : "text",
      // Browsers must not fill in the saved access token.
      autocomplete: isSecret ? "new-password" : "off",
      onfocus: ({ target }) => isSecret && target.select(),
    }),
    list && h("datalist", { id: list }, field.choices.map((choice) => h("option", { value: choice.value }, choice.about))),
  ];
}

/** Describe an ordered list of resources, and a menu that appends one. */
function resourceList({ choices }, value, common, onChange) {
  const names = value.split(" ").filter((word) => !["", "{", "}"].includes(word));
  const store = (list) => onChange(list.join(" "));
  const button = (label, sign, list) =>
    h("button", { key: sign, type: "button", class: "quiet", "aria-label": label, onclick: () => store(list) }, sign);
  const rows = names.map((name, index) => h("li", { key: name },
    h("span", { class: "text" }, name),
    index > 0 && button(`Move ${name} up`, "↑", names.toSpliced(index - 1, 2, name, names[index - 1])),
    button(`Remove ${name}`, "✕", names.toSpliced(index, 1))));
  const free = choices.filter((choice) => !names.includes(choice.value));
  return [
    rows.length > 0 && h("ol", { class: "card rows chosen" }, rows),
    h("select", { ...common, current: "", oninput: ({ target }) => store([...names, target.value]) },
      h("option", { value: "" }, names.length ? "Add another…" : "Choose…"),
      free.map((choice) => h("option", { key: choice.value, value: choice.value }, `${choice.value} (${choice.about})`))),
  ];
}
