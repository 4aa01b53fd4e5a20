// Polls the overview and tracks whether it is current.
//
// Every answer proves that the data is fresh. An event stream would also hold, per tab, one of the six connections
// that a browser opens to a host.

import { formatTime } from "./text.js";

const INTERVAL_MS = 1000;
const MAX_AGE_MS = 6000;

export class Feed {
  overview = null;
  #confirmedAt = Date.now();
  #error = "";
  #isPolling = false;

  constructor(client, onUpdate) {
    this.client = client;
    this.onUpdate = onUpdate;
    setInterval(() => this.refresh(), INTERVAL_MS);
    document.addEventListener("visibilitychange", () => this.refresh());
  }

  /** The warning to show while the data cannot be trusted, otherwise "". */
  get warning() {
    if (!this.overview) return this.#error && `No data: ${this.#error}. Retrying…`;
    const reason = this.#error || (this.#isOld ? "waiting for the server" : "");
    return reason && `Stale data from ${formatTime(this.#confirmedAt / 1000)}: ${reason}. Retrying…`;
  }

  get #isOld() {
    return Date.now() - this.#confirmedAt > MAX_AGE_MS;
  }

  async refresh() {
    if (!this.client.session) return;
    // A device that wakes up must not show its old data as live while it waits for an answer.
    if (this.#isOld) this.onUpdate();
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const askedAt = Date.now();
      this.overview = await this.client.poll("overview");
      this.#confirmedAt = askedAt;
      this.#error = "";
    } catch (error) {
      this.#error = error.status === 401 ? "" : error.message;
    }
    this.#isPolling = false;
    this.onUpdate();
  }
}

/** The latest result of a repeated request. Only one runs at a time, with at least `pauseMs` between two. */
export class Query {
  data = null;
  error = "";
  #version = null;
  #notBefore = 0;

  constructor(load, onChange, pauseMs = 0) {
    this.pauseMs = pauseMs;
    this.load = load;
    this.onChange = onChange;
  }

  /** Repeat the request, unless it has already succeeded for this `version`. */
  async refresh(version = Symbol()) {
    if (performance.now() < this.#notBefore || version === this.#version) return;
    const { data, error } = this;
    this.#notBefore = Infinity;
    try {
      this.data = await this.load();
      this.error = "";
      this.#version = version;
    } catch (failure) {
      this.error = failure.message;
    }
    this.#notBefore = performance.now() + this.pauseMs;
    if (data !== this.data || error !== this.error) this.onChange();
  }
}
