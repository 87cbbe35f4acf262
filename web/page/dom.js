// dom.js -- views describe elements with h(); patch() changes the document to match.
//
// Nothing here parses markup, so text from users is always text. patch() touches only what differs, which keeps the
// focus, the selection and the scroll position.

const SVG = "http://www.w3.org/2000/svg";
// Control characters, and characters that are invisible or change the direction of the text around them.
const UNSEEN = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

function codePoint(character) {
  return `\u27e8U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}\u27e9`;
}

function visible(text, keepsLines = false) {
  if (keepsLines) return text.replaceAll("\r\n", "\n").replace(UNSEEN, codePoint);
  return text.replace(UNSEEN, codePoint).replace(/[\t\n]/g, codePoint);
}

function flatten(children) {
  return children.flat(Infinity)
    .filter(child => child != null && child !== false && child !== "")
    .map(child => (typeof child === "object" ? child : String(child)));
}

// h("td.number", {title: "x"}, children...). The attributes are optional. `key` identifies an element among its
// siblings, `onclick` and the like are functions, and `value` is the content of a control.
function h(selector, ...children) {
  const first = children[0];
  const hasAttributes = first != null && typeof first === "object" && !Array.isArray(first) && !first.tag;
  const { key, ...attributes } = hasAttributes ? children.shift() : {};
  const [tag, ...classes] = selector.split(".");
  attributes.class = [...classes, attributes.class].filter(Boolean).join(" ") || null;
  return { tag, key, attributes, children: flatten(children) };
}

const described = new WeakMap(); // For each node: its identity among its siblings, and its last attributes.

function patchAttributes(element, before, after) {
  for (const name of Object.keys({ ...before, ...after })) {
    const value = after[name];
    if (value === before[name] || name === "value") continue;
    if (name.startsWith("on")) element[name] = value ?? null;
    else if (value == null || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? "" : visible(String(value)));
  }
}

function patchNode(node, wanted, parent) {
  if (typeof wanted === "string") {
    const text = visible(wanted, parent.localName === "pre");
    if (node.data !== text) node.data = text;
    return;
  }
  const last = described.get(node);
  const { value } = wanted.attributes;
  patchAttributes(node, last.attributes, wanted.attributes);
  patch(node, wanted.children);
  // What the user types stays until the view asks for another value.
  if (value !== last.attributes.value && node.value !== String(value ?? "")) node.value = value ?? "";
  last.attributes = wanted.attributes;
}

function createNode(wanted, identity, parent) {
  const isSvg = wanted.tag === "svg" || parent.namespaceURI === SVG;
  const node = typeof wanted === "string" ? document.createTextNode("")
    : isSvg ? document.createElementNS(SVG, wanted.tag) : document.createElement(wanted.tag);
  described.set(node, { identity, attributes: {} });
  return node;
}

// Moving a node takes the focus and the selection from it.
function isInUse(node) {
  return node.contains(document.activeElement) || node.contains(getSelection().anchorNode);
}

function patch(parent, children) {
  const unused = new Map([...parent.childNodes].map(node => [described.get(node)?.identity ?? node, node]));
  const counts = new Map();
  const nodes = children.map(wanted => {
    // With the first class, a notice that appears does not take the place of the table after it.
    const kind = typeof wanted === "string" ? "text"
      : `${wanted.tag} ${wanted.key ?? wanted.attributes.class?.split(" ")[0]}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    const identity = `${counts.get(kind)} ${kind}`;
    const node = unused.get(identity) ?? createNode(wanted, identity, parent);
    unused.delete(identity);
    patchNode(node, wanted, parent);
    return node;
  });
  for (const node of unused.values()) node.remove();

  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next || (node.parentNode === parent && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function show(id, ...children) {
  patch(document.getElementById(id), flatten(children));
}
