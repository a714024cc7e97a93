// Builds and updates the page. Text only ever becomes text: nothing here takes HTML.

const HANDLERS = ["onclick", "onchange", "oninput", "onsubmit"];

/** Bytes of a name that are no text (api.js) are shown as browsers show them elsewhere. */
export const shown = (text) => String(text).replace(/[\ud800-\udfff]/gu, "\ufffd");

/** el("a", {href: "#x", class: "y"}, "text", [more], null): attributes, on... handlers, then children. */
export function el(tag, attributes = {}, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (HANDLERS.includes(name)) node[name] = value;
    else if (value === true) node.setAttribute(name, "");
    else if (value !== false && value !== null && value !== undefined) node.setAttribute(name, value);
  }
  for (const child of children.flat(Infinity))
    if (child !== null && child !== undefined && child !== false) node.append(child instanceof Node ? child : shown(child));
  return node;
}

/** Makes the children of `parent` like those of `wanted`, and keeps the nodes, so focus and selection stay. */
export function update(parent, wanted) {
  const now = [...parent.childNodes];
  const next = [...wanted.childNodes];
  next.forEach((node, i) => {
    const old = now[i];
    if (!old) parent.append(node);
    else if (old.nodeType !== node.nodeType || old.nodeName !== node.nodeName || old.id !== node.id)
      old.replaceWith(node);
    else if (node.nodeType === Node.TEXT_NODE) {
      if (old.data !== node.data) old.data = node.data;
    } else updateElement(old, node);
  });
  now.slice(next.length).forEach((node) => node.remove());
}

function updateElement(old, wanted) {
  // Whoever reads has opened or closed these.
  const isOwn = (name) => name === "open" && old.nodeName === "DETAILS";
  for (const { name } of [...old.attributes])
    if (!wanted.hasAttribute(name) && !isOwn(name)) old.removeAttribute(name);
  for (const { name, value } of wanted.attributes)
    if (!isOwn(name) && old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of HANDLERS) old[name] = wanted[name];
  // Whoever draws into it by other means marks it with data-own.
  if (!wanted.hasAttribute("data-own")) update(old, wanted);
}

export function table(caption, heads, rows) {
  return el("div", { class: "scroll" }, el("table", {},
    el("caption", {}, caption),
    el("thead", {}, el("tr", {}, heads.map((head) => el("th", { scope: "col" }, head)))),
    el("tbody", {}, rows.map((cells) => el("tr", {}, cells.map((cell) => el("td", {}, cell)))))));
}

/** `part`: from 0 to 1. */
export function bar(part, label) {
  const percent = Math.min(100, Math.max(0, part * 100));
  return el("span", { class: "bar", role: "meter", "aria-label": label, "aria-valuenow": Math.round(percent) },
    el("span", { style: `width: ${percent.toFixed(1)}%` }));
}

/** One figure with its name. With `href` it is a link. */
export const fact = ({ href, level = "" }, title, value, text, meter = null) =>
  el(href ? "a" : "div", { class: `card fact ${level}`, href }, el("span", { class: "label" }, title), el("strong", {}, value),
    el("span", { class: "more" }, text), meter);

/** A sentence that goes away after a while. Few are shown at a time, since they lie over the page. */
export function say(text, isError = false) {
  const note = el("p", { class: isError ? "note bad" : "note" }, text);
  const notes = document.getElementById("notes");
  while (notes.childElementCount > 1) notes.firstElementChild.remove();
  notes.append(note);
  setTimeout(() => note.remove(), isError ? 20000 : 10000);
}
