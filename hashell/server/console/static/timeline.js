// The timeline page: episodes, newest first, each with its events in order.

import { actionButton } from "./actions.js";
import { byId, h, render } from "./dom.js";
import { Query } from "./feed.js";
import { formatCount, formatDuration, formatTime, matches } from "./text.js";
import { Folds, callout, muted, placeholder, symbol } from "./widgets.js";

const SHOWN_EPISODES = 20;
const SHOWN_EVENTS = 20;

export class TimelinePage {
  #folds = new Folds(() => this.draw());

  constructor(app) {
    this.app = app;
    this.query = new Query(() => app.client.poll("timeline"), () => this.draw());
    byId("timeline-filter").oninput = () => this.draw();
  }

  refresh() {
    this.query.refresh();
  }

  draw() {
    const { data, error } = this.query;
    const isWanted = (event) => matches(byId("timeline-filter").value, [event.text]);
    const found = (data?.episodes ?? []).filter(({ events }) => events.some(isWanted));
    const [shown, more] = this.#folds.apply("episodes", found, SHOWN_EPISODES);
    render(byId("episodes"),
      callout("warn", error && `Cannot update the timeline: ${error}`),
      !shown.length && placeholder(data ? "No events to show." : "Loading…"),
      shown.map((episode) => this.#episode(episode, isWanted)),
      more);
  }

  #episode({ title, bad, events }, isWanted) {
    const start = events[0].time;
    const [shown, more] = this.#folds.apply(start, events.filter(isWanted), SHOWN_EVENTS);
    const extent = `${formatCount(events.length, "event")} in ${formatDuration(events.at(-1).time - start)}`;
    return h("article", { key: start, class: "card episode" },
      h("header", {},
        bad ? symbol("bad", "Incident") : symbol("info"),
        h("div", {}, h("h2", {}, title), muted(`${formatTime(start)} · ${extent}`))),
      h("ol", {}, shown.map((event) => eventRow(this.app, event, start))),
      more);
  }
}

function eventRow(app, { time, text, bad, change }, start) {
  const attributes = { class: "muted", datetime: new Date(time * 1000).toISOString(), title: formatTime(time) };
  return h("li", { class: bad ? "bad" : "info" },
    h("time", attributes, `+${formatDuration(time - start)}`),
    h("p", {}, text, change && actionButton(app, { action: "rollback", target: change })));
}
