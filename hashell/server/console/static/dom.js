// Updates the DOM in place, so that focus, selection and scroll positions survive live updates.
// Strings only ever become text nodes or attribute values: nothing is parsed as HTML.

const SVG = "http://www.w3.org/2000/svg";
const RENDERED = Symbol("the description that a DOM node shows");

export const byId = (id) => document.getElementById(id);

/**
 * Describe an element. `key` identifies it among its siblings, and `current` is the value of a form control.
 * Children that are false, null or "" are omitted.
 */
export function h(tag, { key, ...attributes } = {}, ...children) {
  return { tag, key, attributes, children };
}

/** Make the children of `parent` match the descriptions. */
export function render(parent, ...children) {
  const focused = document.activeElement;
  updateChildren(parent, children);
  // Browsers blur an element that moves among its siblings.
  if (focused?.isConnected && focused !== document.activeElement) focused.focus({ preventScroll: true });
}

/** Map each child's identity (its tag, its key and its rank among equals) to its description. */
function indexChildren(children) {
  const index = new Map();
  const counts = new Map();
  for (const child of children.flat(Infinity).filter((each) => each || each === 0)) {
    const name = `${child.tag}/${child.key}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    index.set(`${name}/${counts.get(name)}`, child);
  }
  return index;
}

function updateChildren(parent, children) {
  const wanted = indexChildren(children);
  const kept = new Map();
  for (const node of [...parent.childNodes]) {
    if (wanted.has(node[RENDERED]?.identity)) kept.set(node[RENDERED].identity, node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [identity, child] of wanted) {
    const node = kept.get(identity) ?? createNode(parent, child.tag);
    if (child.tag) {
      updateAttributes(node, node[RENDERED]?.attributes ?? {}, child.attributes);
      updateChildren(node, child.children);
      // The `value` attribute has no effect once the user has touched a control.
      const { current } = child.attributes;
      if (current !== undefined && node.value !== current) node.value = current;
    } else if (node.data !== String(child)) {
      node.data = child;
    }
    node[RENDERED] = { identity, attributes: child.attributes };
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function createNode(parent, tag) {
  if (!tag) return document.createTextNode("");
  return document.createElementNS(tag === "svg" ? SVG : parent.namespaceURI, tag);
}

function updateAttributes(element, before, after) {
  for (const name of Object.keys({ ...before, ...after })) {
    const value = after[name] ?? false;
    if (value === before[name] || name === "current") continue;
    if (name.startsWith("on")) element[name] = value || null;
    // The content security policy forbids the style attribute, but not the style object.
    else if (name === "style") element.style.cssText = value || "";
    else if (value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? "" : value);
  }
}
