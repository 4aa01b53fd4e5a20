// The dependencies page. The server assigns columns and rows; this module draws them with the live states.

import { byId, h, render } from "./dom.js";
import { Query } from "./feed.js";
import { matches } from "./text.js";
import { callout, placeholder, symbol } from "./widgets.js";

// Sizes in pixels.
const ROW = 34;
const BOX = 228;
const GAP = 84;
const ARROW = 7;
// Labels read in the direction of the arrow.
const LABELS = { after: "then", with: "with", apart: "apart" };

export class GraphPage {
  constructor(app) {
    this.app = app;
    this.query = new Query(() => app.client.poll("graph"), () => this.draw());
    byId("graph").style.setProperty("--row", `${ROW}px`);
    byId("graph-filter").oninput = () => this.draw();
  }

  refresh() {
    this.query.refresh(this.app.feed.overview.version);
  }

  draw() {
    const { data, error } = this.query;
    const listNames = ({ boxes }) => boxes.flatMap((box) => [box.name, ...box.lines.map((line) => line.resource)]);
    const shown = (data?.components ?? []).filter((each) => matches(byId("graph-filter").value, listNames(each)));
    const isLinked = ({ edges }) => edges.length > 0;
    const others = shown.filter((component) => !isLinked(component));
    render(byId("graph"),
      callout("warn", error && `Cannot update the graph: ${error}`),
      !shown.length && placeholder(data ? "No resources to show." : "Loading…"),
      shown.filter(isLinked).map((component) => this.#component(component)),
      others.length > 0 && [
        h("h2", {}, "Without order or colocation constraints"),
        h("div", { class: "boxes" }, others.map(({ boxes }) => this.#box(boxes[0]))),
      ]);
  }

  #component({ columns, rows, boxes, edges, constraints }) {
    const [width, height] = [columns * (BOX + GAP) - GAP, rows * ROW];
    const place = ({ column, row }) => `left: ${column * (BOX + GAP)}px; top: ${row * ROW}px; width: ${BOX}px`;
    return h("div", { key: boxes[0].name, class: "card" },
      h("div", { class: "viewport" },
        h("div", { class: "canvas", style: `width: ${width}px; height: ${height}px` },
          h("svg", { width, height, "aria-hidden": "true" }, edges.map(edgeShape)),
          boxes.map((box) => this.#box(box, place(box))))),
      h("ul", { class: "sentences" }, Object.entries(constraints).map(([id, text]) =>
        h("li", {}, text, " ", h("span", { class: "muted" }, `(${id})`)))));
  }

  #box({ name, kind, lines }, style) {
    return h("div", { key: name, class: "box", style },
      this.#line(name, name, kind), lines.map(({ resource, text }) => this.#line(resource, text)));
  }

  #line(id, text, kind = "") {
    const instances = this.app.feed.overview.resources.filter((resource) => resource.id === id);
    if (!instances.length) return h("p", { class: "muted" }, h("span", {}, text), h("span", { class: "place" }, kind));
    const { tone, state } = instances.find((each) => each.tone === "bad") ?? instances[0];
    const nodes = instances.flatMap((instance) => instance.nodes);
    const place = tone !== "ok" ? state : nodes.length > 1 ? `${nodes.length} nodes` : nodes[0];
    return h("p", { class: `selectable ${tone}`, title: id },
      symbol(tone, state), this.app.details.link("resource", id, text),
      h("span", { class: "muted place" }, kind || place));
  }
}

function edgeShape({ points, reversed, relations, optional }) {
  // The middle of the left side of each cell that the edge touches.
  const cells = points.map(([column, row]) => [column * (BOX + GAP), (row + 0.5) * ROW]);
  const [start, end] = [[cells[0][0] + BOX, cells[0][1]], cells.at(-1)];
  const curves = cells.slice(1).map(([x, y], index) =>
    `H${x - GAP} C${x - GAP / 2},${cells[index][1]} ${x - GAP / 2},${y} ${x - ARROW},${y} H${x}`);
  const [tip, back] = reversed ? [start, ARROW] : [end, -ARROW];
  return h("g", { class: ["edge", ...relations, optional ? "optional" : ""].join(" ") },
    h("path", { d: `M${start} ${curves.join(" ")}` }),
    h("path", { d: `M${tip} m${back},-5 L${tip} l${back},5` }),
    h("text", { x: start[0] + GAP / 2, y: (start[1] + cells[1][1]) / 2 - 6 },
      relations.map((each) => LABELS[each]).join(", ")));
}
