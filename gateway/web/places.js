// Where things are in the file browser. A path is a list of names.
import { addressOf } from "./api.js";
import { el } from "./dom.js";

/** Folders end with a slash. */
export const linkTo = (path, isFile = false) => `${addressOf(path, "#files")}${isFile || path.length === 0 ? "" : "/"}`;

/** Links to a tab of a folder's page, or without a tab to its files. */
export const linkToTab = (path, tab) => (tab ? `${addressOf(path, "#files")}/?${tab}` : linkTo(path));

export const crumbs = (path, { isFile = false, tab = "" } = {}) => el("nav", { class: "crumbs", "aria-label": "Folder" },
  el("a", { href: linkToTab([], tab) }, "All files"),
  path.map((name, i) => [" / ",
    el("a", { href: isFile && i === path.length - 1 ? linkTo(path, true) : linkToTab(path.slice(0, i + 1), tab) }, name)]));

/** Narrow pages show only the first two of `heads` and the last one. Each of `rows` is a list of cells. */
export function listing(heads, rows) {
  const classOf = (i) => (i === 0 ? "name" : i === 1 ? "number" : i < heads.length - 1 ? "wide" : null);
  return el("div", { class: "scroll" }, el("table", { class: "files" },
    el("thead", {}, el("tr", {}, heads.map((head, i) => el("th", { scope: "col", class: classOf(i) }, head)))),
    el("tbody", {}, rows.map((cells) => el("tr", {}, cells.map((cell, i) =>
      el("td", { class: classOf(i) }, i === heads.length - 1 ? el("span", { class: "actions" }, cell) : cell)))))));
}
