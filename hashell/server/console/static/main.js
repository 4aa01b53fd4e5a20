// The application: login, navigation and the frame around the pages.

import { Client } from "./client.js";
import { DemoPanel } from "./demo.js";
import { DetailsDialog } from "./details.js";
import { byId, render } from "./dom.js";
import { Draft } from "./draft.js";
import { EditorPage } from "./editor.js";
import { Feed } from "./feed.js";
import { FormDialog } from "./form.js";
import { GraphPage } from "./graph.js";
import { HealthPage } from "./health.js";
import { OverviewPage } from "./overview.js";
import { PlanDialog } from "./plan.js";
import { TimelinePage } from "./timeline.js";
import { badge } from "./widgets.js";

const TOAST_MS = 6000;

/** Connects the pages and dialogs. Each has `draw()`, and `refresh()` to load its own data. */
class App {
  client = new Client(() => this.#showLogin("Your session has ended. Log in again."));
  feed = new Feed(this.client, () => this.#update());
  details = new DetailsDialog(this);
  form = new FormDialog(this);
  plan = new PlanDialog(this);
  draft = new Draft(this);
  #demo = new DemoPanel(this);
  #pages = {
    overview: new OverviewPage(this),
    health: new HealthPage(this),
    dependencies: new GraphPage(this),
    timeline: new TimelinePage(this),
    configuration: new EditorPage(this),
  };
  #page = this.#pages.overview;
  #drawn = [];
  #lastUser = "";
  #toastTimer = 0;

  /** Whether the user can change the configuration other than by actions. */
  get mayEdit() {
    return Boolean(this.client.session?.write && this.client.session.plan);
  }

  /** Whether the user can save a form, which needs a plan of the whole configuration. */
  get mayConfigure() {
    return this.mayEdit && !this.feed.overview?.restricted;
  }

  get isStale() {
    return Boolean(this.feed.warning);
  }

  async start() {
    addEventListener("hashchange", () => this.#navigate());
    byId("logout").onclick = () => this.#logOut();
    byId("login-form").onsubmit = (event) => {
      event.preventDefault();
      this.#logIn(byId("token").value.trim());
    };
    try {
      this.#enter(await this.client.call("GET", "session"));
    } catch (error) {
      this.#showLogin(error.status === 401 ? "" : error.message);
    }
    byId("loading").remove();
  }

  notify(text) {
    render(byId("toast"), text);
    clearTimeout(this.#toastTimer);
    this.#toastTimer = setTimeout(() => render(byId("toast")), TOAST_MS);
  }

  async #logIn(token) {
    try {
      this.#enter(await this.client.call("POST", "session", { token }));
    } catch (error) {
      this.#showLogin(`Cannot log in: ${error.message}`);
    }
  }

  async #logOut() {
    const editor = this.#pages.configuration;
    if (!editor.confirmDiscard() || !this.draft.confirmDiscard()) return;
    try {
      await this.client.call("DELETE", "session");
    } catch (error) {
      if (error.status !== 401) return this.notify(`Cannot log out: ${error.message}`);
    }
    this.#reload();
  }

  /** Drop everything that the last user could see. */
  #reload() {
    this.#pages.configuration.discard();
    this.draft.discard();
    location.reload();
  }

  #showLogin(message) {
    for (const dialog of document.querySelectorAll("dialog")) dialog.close();
    byId("console").hidden = true;
    byId("login").hidden = false;
    document.title = "Log in · hashell";
    render(byId("login-error"), message);
    byId("token").focus();
    byId("token").select();
  }

  #enter(session) {
    byId("token").value = "";
    const user = `${session.name}/${session.user}`;
    if (this.#lastUser && this.#lastUser !== user) return this.#reload();
    this.#lastUser = user;
    this.client.session = session;
    this.#drawn = [];
    byId("login").hidden = true;
    byId("console").hidden = false;
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    render(byId("identity"),
      `Logged in as ${session.name}${session.write ? "" : " (read-only)"} · Times are in ${zone}`);
    this.#navigate();
    this.feed.refresh();
  }

  #navigate() {
    const current = Object.keys(this.#pages).find((name) => location.hash === `#${name}`) ?? "overview";
    for (const link of document.querySelectorAll("nav a")) {
      const name = link.hash.slice(1);
      byId(`page-${name}`).hidden = name !== current;
      link.ariaCurrent = name === current ? "page" : null;
    }
    this.#page = this.#pages[current];
    scrollTo(0, 0);
    this.#update();
  }

  #update() {
    if (!this.client.session) return;
    const { overview, warning } = this.feed;
    this.#demo.refresh();
    if (overview && !warning) for (const part of [this.#page, this.details]) part.refresh();
    const inputs = [this.#page, overview, warning];
    if (inputs.every((input, index) => input === this.#drawn[index])) return;
    this.#drawn = inputs;
    this.#drawFrame(overview, warning);
    if (overview) for (const part of [this.#page, this.details, this.draft, this.form, this.plan]) part.draw();
  }

  #drawFrame(overview, warning) {
    const name = overview?.name || "hashell";
    const [tone, state] = !overview ? ["off", "Connecting"] : warning ? ["warn", "Stale"] : ["ok", "Live"];
    document.title = `${tone === "ok" ? overview.verdict : state} · ${name}`;
    document.body.classList.toggle("is-stale", Boolean(warning));
    byId("pages").hidden = !overview;
    render(byId("cluster-name"), name);
    render(byId("connection"), badge(tone, state));
    render(byId("stale"), warning);
    render(byId("problem-count"), overview?.problem_count > 0 && badge(overview.tone, overview.problem_count));
  }
}

new App().start();
