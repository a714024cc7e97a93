// The snapshots of a folder, and the way back from one.
import { addressOf, encode, get, post, remove } from "./api.js";
import { el, say } from "./dom.js";
import { bytes, plural, time } from "./format.js";
import { linkTo, linkToTab, listing } from "./places.js";
import { action } from "./state.js";

const DOOR = ".snap";

/**
 * Of a path that leads through ".snap": the `folder` before it, the snapshot's `name`, and the `live` path of the same
 * file. Else null.
 */
export async function snapshotOf(path) {
  const at = path.lastIndexOf(DOOR);
  if (at < 0) return null;
  // A real folder may have that name. Only a real folder has sums.
  const isReal = await get(addressOf(path.slice(0, at + 1), "/api/du")).then(() => true, () => false);
  return isReal ? null : { folder: path.slice(0, at), name: path[at + 1], live: [...path.slice(0, at), ...path.slice(at + 2)] };
}

export const snapshotNote = ({ folder, name }) => el("p", { class: "card busy" },
  name === undefined ? "These are snapshots. " : ["This is the snapshot ", el("strong", { class: "name" }, name), ". It never changes. "],
  el("a", { href: linkToTab(folder, "snapshots") }, "All snapshots"));

/** `live` is the path that the file had. */
export const restoreButton = (live, name, refresh) => action("Restore", async () => {
  // Without a trash, the present file would be lost.
  if (!confirm(`Restore ${live.at(-1)} from the snapshot ${name}? It replaces a file of that name.`)) return "Nothing was changed.";
  await post(`${addressOf(live, "/api/versions")}?snapshot=${encode(name)}`);
  return `${live.at(-1)} is restored from ${name}.`;
}, refresh, { "aria-label": `Restore ${live.at(-1)}` });

async function readSnapshots(path) {
  const all = [];
  let told = { next: "" };
  while (told.next !== null) {
    told = await get(`${addressOf(path, "/api/snapshots")}?after=${encode(told.next)}`);
    all.push(...told.snapshots.map((one) => ({ ...one, isBelow: one.path !== null && one.path !== told.path })));
  }
  return { all: all.sort((a, b) => b.time - a.time), schedule: told.schedule };
}

const named = (path, name) => `${addressOf(path, "/api/snapshots")}?name=${encode(name)}`;

function snapshotRow(path, one, isAdmin, refresh) {
  const isOwn = one.path !== null && !one.isBelow;
  const folder = one.isBelow ? one.path.split("/").slice(1) : path;
  const drop = async () => {
    if (!confirm(`Delete the snapshot ${one.name}? That cannot be undone.`)) return "Nothing was changed.";
    await remove(named(path, one.name));
    return `The snapshot ${one.name} is deleted.`;
  };
  return [
    one.pending ? [one.name, el("span", { class: "more" }, "  waits for a dataserver")]
      : el("a", { class: "folder", href: linkTo([...folder, DOOR, one.name]) }, one.name),
    one.path !== null && bytes(one.bytes), one.path !== null && plural(one.files, "file"),
    `${time(one.time)}${one.scheduled ? ", by schedule" : ""}${one.held_until ? `, held until ${time(one.held_until)}` : ""}`,
    one.isBelow ? el("a", { href: linkToTab(folder, "snapshots") }, one.path) : isOwn ? "this folder" : "a folder above",
    isAdmin && isOwn && action("Delete", drop, refresh, { "aria-label": `Delete ${one.name}` }),
  ];
}

export async function snapshots(path, isAdmin, refresh) {
  const { all, schedule } = await readSnapshots(path);
  const kept = Object.entries(schedule).filter(([, number]) => number > 0).map(([kind, number]) => `${number} ${kind}`);
  const create = async () => {
    const name = prompt("Name of the new snapshot");
    if (!name) return;
    await post(named(path, name)).then(() => say(`The snapshot ${name} is made.`), (error) => say(error.message, true));
    refresh();
  };
  return [
    el("p", { class: "actions" }, isAdmin && el("button", { type: "button", class: "main", "data-writes": true, onclick: create }, "New snapshot"),
      el("span", { class: "more" }, kept.length > 0 ? `Its schedule keeps ${kept.join(", ")}.` : "This folder has no schedule of its own.")),
    all.length === 0 ? el("p", { class: "card" }, "This folder has no snapshots.")
      : listing(["Name", "Size", "Files", "Taken", "Of", ""], all.map((one) => snapshotRow(path, one, isAdmin, refresh))),
  ];
}
