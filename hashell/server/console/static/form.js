// The dialog that adds or edits an object. The server describes the form, and the result goes into the draft.

import { byId, h, render } from "./dom.js";
import { formField } from "./fields.js";
import { matches } from "./text.js";
import { Folds, callout, dialogFrame, muted, placeholder } from "./widgets.js";

const SHOWN_PER_CATEGORY = 5;
const TYPING_PAUSE_MS = 200;
const CONFLICT = "This object was changed elsewhere, and now reads as follows. Your entries are kept. "
  + "Check them, because they will replace these values.";

export class FormDialog {
  #dialog = byId("form");
  /** Either the `categories` to choose from, or an `edit` with its `form` and perhaps its `entry` in the draft. */
  #state = {};

  constructor(app) {
    this.app = app;
    this.#dialog.oncancel = (event) => this.#confirmDiscard() || event.preventDefault();
  }

  async add() {
    const state = this.#show({ query: "", folds: new Folds(() => this.draw()) });
    Object.assign(state, await this.app.client.call("GET", "console/additions").catch((error) => ({ errors: [explain(error)] })));
    this.#focus(state);
  }

  /** Open the form for a kind of object. `values` are [key, value] pairs to begin with. */
  create(kind, values = []) {
    this.#open({ edit: { kind, values } });
  }

  edit(subject) {
    this.#open({ edit: { subject, values: [] } });
  }

  reopen(entry) {
    this.#open({ entry, form: entry.form, edit: { ...entry.edit, delete: false } });
  }

  draw() {
    if (this.#dialog.open) this.#render();
  }

  #show(state) {
    this.#state = state;
    render(this.#dialog);
    this.#render();
    if (!this.#dialog.open) this.#dialog.showModal();
    return state;
  }

  async #open(state) {
    await this.#load(this.#show({ ...state, typed: new Map() }));
  }

  #focus(state) {
    if (state !== this.#state) return;
    this.draw();
    this.#dialog.querySelector("input, select")?.focus();
  }

  /** Fetch the form for the current entries. Return it, unless that failed or showed a conflict. */
  async #load(state, extra = {}) {
    const { edit, entry } = state;
    const { values } = edit;
    const isFirst = !state.form;
    const edits = [...this.app.draft.listEdits(entry), { ...edit, ...extra }];
    const answer = await this.app.client.call("POST", "console/form", { edits }).catch((error) => error);
    if (values !== edit.values) return null;
    if (answer instanceof Error) {
      state.errors = [explain(answer)];
      this.draw();
      return null;
    }
    const hasChanged = Boolean(edit.revision) && edit.revision !== answer.revision;
    // The server normalizes values, which must not rewrite the text that the user is still typing.
    const typed = new Map(state.isTyping ? values.slice(-1) : []);
    Object.assign(state, { form: answer, typed, hasConflict: state.hasConflict || hasChanged });
    edit.revision = answer.revision;
    if (isFirst) this.#focus(state);
    else this.draw();
    return hasChanged ? null : answer;
  }

  #enter(field, value) {
    const state = this.#state;
    const { edit, form } = state;
    state.isEdited = true;
    if (form.is_sentence) {
      // An entry can change other fields, so the server repeats them all in order. Keystrokes count as one.
      state.isTyping = field.kind !== "choice" && field.kind !== "resources";
      const isRetyped = state.isTyping && state.typed.has(field.key) && edit.values.at(-1)[0] === field.key;
      edit.values = [...(isRetyped ? edit.values.slice(0, -1) : edit.values), [field.key, value]];
      state.typed.set(field.key, value);
      clearTimeout(state.timer);
      state.timer = setTimeout(() => this.#load(state), TYPING_PAUSE_MS);
    } else {
      // Only changed fields are sent, so the mask of a secret is never submitted as its value.
      edit.values = edit.values.filter(([key]) => key !== field.key);
      if (value !== field.value) edit.values.push([field.key, value]);
    }
    this.draw();
  }

  /** Validate the edit and put it into the draft. Return whether that succeeded. */
  async #save(extra = {}) {
    const state = this.#state;
    clearTimeout(state.timer);
    Object.assign(state, { isSaving: true, errors: [] });
    this.draw();
    const form = await this.#load(state, extra);
    state.isSaving = false;
    if (state !== this.#state || !this.#dialog.open) return false;
    if (!form || form.errors.length) {
      if (form) state.errors = form.errors.map(explain);
      this.draw();
      this.#dialog.querySelector(".stack").scrollTo(0, 0);
      return false;
    }
    this.app.draft.put(buildEntry({ ...state.edit, ...extra }, form), state.entry);
    this.#state = {};
    this.#dialog.close();
    render(this.#dialog);
    this.app.details.close();
    return true;
  }

  #confirmDiscard() {
    return !this.#state.isEdited || confirm("Discard your entries in this form?");
  }

  #render() {
    const { edit, form, categories, errors = [], hasConflict } = this.#state;
    const close = () => this.#confirmDiscard() && this.#dialog.close();
    const content = [
      callout("warn", this.app.feed.warning),
      errors.map((error) => callout("bad", error)),
      hasConflict && [callout("bad", CONFLICT), h("pre", { class: "output" }, form.stored)],
      form ? this.#fields(form) : categories ? this.#catalogue(categories) : !errors.length && muted("Loading…"),
    ];
    const subject = form?.subject ? form.title : edit?.subject;
    const kind = form?.is_sentence ? "a constraint" : edit?.kind?.replace(/^wizard:/, "") ?? "to the cluster";
    const buttons = [h("button", { onclick: close }, "Cancel"), form && this.#buttons()];
    render(this.#dialog, dialogFrame(this.#dialog, subject ? `Edit ${subject}` : `Add ${kind}`, content, buttons, close));
  }

  #buttons() {
    const { edit, form, entry, isSaving } = this.#state;
    const isBlocked = this.app.isStale || Boolean(isSaving);
    const disabled = isBlocked || Boolean(form.subject && !edit.values.length);
    const remove = { key: "delete", disabled: isBlocked, onclick: () => this.#save({ delete: true }) };
    const review = { key: "review", disabled, onclick: async () => await this.#save() && this.app.draft.review() };
    return [
      form.is_sentence && form.subject && h("button", remove, "Delete"),
      h("button", review, "Review…"),
      h("button", { key: "save", class: "primary", form: "object-form", disabled }, entry ? "Update draft" : "Add to draft"),
    ];
  }

  #catalogue(categories) {
    const state = this.#state;
    const oninput = ({ target }) => {
      state.query = target.value;
      this.draw();
    };
    const row = ({ kind, name, about }) => h("li", { key: kind, class: "selectable" }, h("div", { class: "text" },
      h("button", { class: "link", onclick: () => this.create(kind) }, name), muted(about)));
    const lists = Object.entries(categories).map(([title, entries]) => {
      const found = entries.filter(({ name, about, words }) => matches(state.query, [name, about, words]));
      const [shown, more] = state.folds.apply(title, found, SHOWN_PER_CATEGORY);
      return found.length > 0 && h("section", { key: title },
        h("h3", {}, title), h("div", { class: "card" }, h("ul", { class: "rows" }, shown.map(row)), more));
    });
    return [
      h("label", { class: "field" }, "Search",
        h("input", { type: "search", placeholder: "website, IP, group, order…", autocapitalize: "off", oninput })),
      lists.some(Boolean) ? lists : placeholder("Nothing matches."),
    ];
  }

  #fields({ about, sections, is_sentence: isSentence }) {
    const entered = isSentence ? this.#state.typed : new Map(this.#state.edit.values);
    const control = (field) =>
      formField(field, entered.get(field.key) ?? field.value, (value) => this.#enter(field, value), isSentence);
    const onsubmit = (event) => {
      event.preventDefault();
      this.#save();
    };
    // The server validates the values, and accepts an unchanged one that its agent would not.
    return h("form", { id: "object-form", class: "stack", novalidate: true, onsubmit },
      isSentence ? h("p", { class: "callout info sentence", "aria-live": "polite" }, about) : muted(about),
      sections.map(({ title, fields }) => {
        const controls = h("div", { class: "fields" }, fields.map(control));
        return title ? h("details", { key: title }, h("summary", {}, title), controls) : controls;
      }));
  }
}

function explain({ text, message, remedy }) {
  return [text ?? message, remedy].filter(Boolean).join("\n");
}

function buildEntry(edit, form) {
  const field = !form.subject && form.sections.flatMap(({ fields }) => fields).find(({ label }) => label === "id");
  if (!field) return { edit, form, title: `${edit.delete ? "Delete" : "Change"} ${form.title}` };
  // Later edits refer to the proposed id, so it must not change if another user takes it.
  const id = new Map(edit.values).get(field.key) || field.value || field.default;
  return { edit: { ...edit, values: [...edit.values, [field.key, id]] }, form, title: `Add ${id}` };
}
