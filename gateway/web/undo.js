// The trash of a folder, and the versions of a file.
import { addressOf, get, nameIn, post, remove } from "./api.js";
import { el } from "./dom.js";
import { bytes, clientParts, count, duration, plural, time } from "./format.js";
import { linkTo, linkToTab, listing } from "./places.js";
import { restoreButton } from "./snapshots.js";
import { action } from "./state.js";

const TRASH_PAGE = 1000;
/** A page of the trash may be empty, and not be the last. */
const QUESTIONS_PER_PAGE = 20;

function byWhom({ by, client }) {
  const { place, host } = clientParts(client);
  return [by !== null && `uid ${by}`, place && `through ${place}${host && ` (${host})`}`].filter(Boolean).join(", ");
}

const amount = ({ files, folders }) =>
  [(files > 0 || folders === 0) && plural(files, "file"), folders > 0 && plural(folders, "folder")].filter(Boolean).join(" and ");

async function restore(path, isAll) {
  const told = await post(`${addressOf(path, "/api/trash")}${isAll ? "?all=1" : ""}`);
  return [
    `Restored ${amount(told)}.`,
    told.beside_count > 0 && `${plural(told.beside_count, "item was", "items were")} renamed because the name was in use: see ${told.beside[0].name}.`,
    told.left > 0 && `The trash still has ${plural(told.left, "item")} from earlier deletions.`,
  ].filter(Boolean).join(" ");
}

async function readTrash(path, pages) {
  const entries = [];
  let told = { next: "" };
  for (let asked = 0; told.next !== null && entries.length < pages * TRASH_PAGE && asked < pages * QUESTIONS_PER_PAGE; ++asked) {
    told = await get(`${addressOf(path, "/api/trash")}?after=${told.next}`);
    entries.push(...told.entries);
  }
  return { entries, hasMore: told.next !== null, incompleteUntil: told.incomplete_until };
}

/** Groups the entries by their name in the folder, with all that was below it. The last deletion comes first. */
function byName(path, entries) {
  const groups = new Map();
  for (const entry of entries) {
    const [name, ...below] = entry.url.split("/").slice("/api/trash".split("/").length + path.length).map(nameIn);
    if (name === undefined) continue;  // the folder itself
    if (!groups.has(name)) groups.set(name, { name, newest: entry, isFolder: false, files: 0, bytes: 0 });
    const group = groups.get(name);
    if (entry.time > group.newest.time) group.newest = entry;
    group.isFolder ||= below.length > 0 || entry.type === "folder";
    group.files += Number(entry.type !== "folder");
    group.bytes += entry.type === "file" ? entry.size : 0;
  }
  return [...groups.values()].sort((a, b) => b.newest.time - a.newest.time);
}

function trashRow(path, { name, newest, isFolder, files, bytes: size }, refresh) {
  const own = [...path, name];
  const link = isFolder ? el("a", { class: "folder", href: linkToTab(own, "trash") }, name)
    : newest.type === "file" ? el("a", { href: linkTo(own, true) }, name) : name;
  return [
    [link, (isFolder || files > 1) && el("span", { class: "more" }, `  ${plural(files, isFolder ? "file" : "version")}`)],
    bytes(size), `${time(newest.time)}, ${newest.reason}`, byWhom(newest), time(newest.until),
    isFolder || newest.reason === "deleted" || newest.type !== "file"
      ? action("Restore", () => restore(own, false), refresh, { "aria-label": `Restore ${name}` })
      : el("a", { class: "button", href: linkTo(own, true) }, "Versions"),
  ];
}

/** `sums` come from /api/du, if the folder exists. `paging` has the number of `pages` and a button for `more`. */
export async function trash(path, sums, paging, refresh) {
  const { entries, hasMore, incompleteUntil } = await readTrash(path, paging.pages);
  const groups = byName(path, entries);
  const empty = async () => {
    if (!confirm("Permanently purge the deleted files of this folder? That cannot be undone.")) return "The trash stays as it is.";
    return `Purged ${amount(await (await remove(addressOf(path, "/api/trash"))).json())} from the trash.`;
  };
  return [
    entries.length > 0 && el("p", { class: "actions", "data-writes": true },
      action("Restore all", () => restore(path, true), refresh, { class: "main" }), action("Empty the trash", empty, refresh),
      el("span", { class: "more" }, "A restore never overwrites an existing file.")),
    incompleteUntil > 0 && incompleteUntil + (sums?.trash_seconds ?? Infinity) > Date.now() / 1000 &&
      el("p", { class: "card warn" }, `Space was short: files that were deleted before ${time(incompleteUntil)} may have been purged early.`),
    hasMore && el("p", { class: "card" }, `Only ${count(entries.length)} items are counted here, and there may be more. `, paging.more),
    groups.length > 0 ? listing(["Name", "Size", "When", "By", "Kept until", ""], groups.map((group) => trashRow(path, group, refresh)))
      : !hasMore && el("p", { class: "card" }, sums?.trash_seconds === 0
        ? ["The trash is off here, so deleted files cannot be restored. An administrator turns it on with ", el("code", {}, "mend set --trash 24h"), "."]
        : ["The trash has no files from this folder.", sums && ` Deleted files are kept for ${duration(sums.trash_seconds)}.`]),
  ];
}

export const versionsOf = (path) => get(addressOf(path, "/api/versions")).then((told) => told.versions);

export function versionList(path, versions, refresh) {
  const row = (version) => {
    const address = `${addressOf(path, "/api/versions")}?number=${version.number}`;
    const back = async () => {
      // Each new version moves the numbers.
      const now = (await versionsOf(path))[version.number - 1];
      if (JSON.stringify(now) !== JSON.stringify(version)) throw new Error("The versions have changed just now. Choose again.");
      await post(address);
      return `The version of ${time(version.modified)} is restored.`;
    };
    const why = version.snapshot ? `kept by the snapshot ${version.snapshot}` : `${version.reason} at ${time(version.time)}`;
    return [time(version.modified), bytes(version.size), why, !version.snapshot && byWhom(version), [
      version.type === "file" && el("a", { class: "button", href: address, download: path.at(-1),
        "aria-label": `Download version ${version.number}` }, "Download"),
      version.snapshot ? restoreButton(path, version.snapshot, refresh) : action("Restore", back, refresh, { "aria-label": `Restore version ${version.number}` })]];
  };
  return el("section", { id: "versions" }, el("h2", {}, "Earlier versions"),
    versions.length > 0 ? listing(["Written", "Size", "What happened", "By", ""], versions.map(row))
      : el("p", { class: "card more" }, "None. They come from snapshots, and from the trash if one is set."));
}
