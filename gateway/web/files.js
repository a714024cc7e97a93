// The file browser: browse, upload, download, rename and delete; and where each block of a file lies.
import { nameOfNode } from "./advice.js";
import { addressOf, get, lately, makeFolder, move, nameIn, post, remove, upload } from "./api.js";
import { bar, el, say, shown } from "./dom.js";
import { bytes, count, plural, time } from "./format.js";
import { crumbs, linkTo, linkToTab, listing } from "./places.js";
import { restoreButton, snapshotNote, snapshotOf, snapshots } from "./snapshots.js";
import { action } from "./state.js";
import { trash, versionList, versionsOf } from "./undo.js";

const PAGE = 1000;
const BLOCKS_PER_PAGE = 64;
const MODES = { flip: "flip a byte", zero: "fill with zeros", truncate: "truncate", delete: "delete", stale: "bring back old contents" };

const TABS = { "": "Contents", trash: "Trash", snapshots: "Snapshots" };

const uploads = [];
let pages = 1;
let folderShown = "";
let firstBlock = 0;
let fileShown = "";

const failure = (error) => el("p", { class: "card bad" }, error.message);

async function list(path) {
  const entries = [];
  let next = "0";
  for (let page = 0; page < pages && next !== null; ++page) {
    const told = await get(`${addressOf(path)}?limit=${PAGE}&after=${next}`);
    entries.push(...told.entries.map((entry) => ({ ...entry, name: nameIn(entry.url.split("/").at(-1)) })));
    next = told.next;
  }
  const isLater = (entry) => Number(entry.type !== "folder");
  entries.sort((a, b) => isLater(a) - isLater(b) || a.name.localeCompare(b.name, undefined, { numeric: true }));
  return { entries, hasMore: next !== null };
}

async function send(path, files, refresh) {
  for (const file of files) {
    const entry = { name: file.name, part: 0 };
    uploads.push(entry);
    refresh();
    try {
      await upload(addressOf([...path, file.name]), file, (part) => {
        entry.part = part;
        const bar = document.getElementById(`upload-${uploads.indexOf(entry)}`);
        if (bar) bar.value = part;
      });
      say(`${file.name} is stored.`);
    } catch (error) {
      say(`${file.name}: ${error.message}`, true);
    }
    uploads.splice(uploads.indexOf(entry), 1);
    refresh();
  }
}

function tools(path, refresh) {
  const choose = el("input", { type: "file", multiple: true, class: "hidden", id: "choose",
    onchange: (event) => {
      const files = [...event.target.files];
      event.target.value = "";
      send(path, files, refresh);
    } });
  return el("p", { class: "actions", "data-writes": true }, choose,
    el("button", { type: "button", class: "main", onclick: () => document.getElementById("choose").click() }, "Upload"),
    el("button", { type: "button", onclick: async () => {
      const name = prompt("Name of the new folder");
      if (!name) return;
      await makeFolder(addressOf([...path, name])).catch((error) => say(error.message, true));
      refresh();
    } }, "New folder"),
    path.length > 0 && changes(path, false, true, refresh),
    el("span", { class: "more wide" }, "or drop files here"));
}

/** What can be done with a file or a folder: `own` is its path. `isShown`: the page is about it, and then goes on. */
function changes(own, isFile, isShown, refresh) {
  const name = own.at(-1);
  const what = isShown && !isFile ? " folder" : "";  // beside buttons that are about the files in it
  const change = async (begin, next) => {
    try {
      await begin();
      if (isShown) location.hash = next;
    } catch (error) {
      say(error.message, true);
    }
    refresh();
  };
  return [
    el("button", { type: "button", "data-writes": true, "aria-label": `Rename ${name}`, onclick: () => {
      const old = shown(name).replace(/[\r\n]/g, " ");  // a prompt has one line
      const wanted = prompt("New name", old);
      const renamed = [...own.slice(0, -1), wanted];
      if (wanted && wanted !== old) change(() => move(addressOf(own), addressOf(renamed)), linkTo(renamed, isFile));
    } }, `Rename${what}`),
    el("button", { type: "button", "data-writes": true, "aria-label": `Delete ${name}`, onclick: () => {
      if (confirm(`Delete ${name}?`)) change(() => remove(addressOf(own)), linkTo(own.slice(0, -1)));
    } }, `Delete${what}`),
  ];
}

/** `snapshot`: as snapshotOf() tells it. */
function row(path, entry, snapshot, refresh) {
  const own = [...path, entry.name];
  const isFile = entry.type === "file";
  return [
    isFile || entry.type === "folder" ? el("a", { class: entry.type, href: linkTo(own, isFile) }, entry.name) : entry.name,
    isFile && bytes(entry.size), time(entry.modified),
    el("span", { class: "actions wide" },
      isFile && el("a", { class: "button", href: entry.url, download: entry.name, "aria-label": `Download ${entry.name}` },
        "Download"),
      snapshot ? isFile && restoreButton([...snapshot.live, entry.name], snapshot.name, refresh) : changes(own, isFile, false, refresh)),
  ];
}

async function contents(path, paging, snapshot, refresh) {
  const { entries, hasMore } = await list(path);
  return el("div", snapshot ? {} : { class: "drop", id: "drop", "data-path": JSON.stringify(path) },
    snapshot ? snapshotNote(snapshot) : tools(path, refresh),
    uploads.map((one, i) => el("p", { class: "card" }, one.name, el("progress", { id: `upload-${i}`, value: one.part, max: 1 }))),
    // The servers list names in an order of their own, so what is not shown yet belongs anywhere in between.
    hasMore && el("p", { class: "card" }, `Only ${count(entries.length)} entries are shown, and there are more. `, paging.more),
    entries.length === 0 ? el("p", { class: "card" }, "This folder is empty.")
      : listing(["Name", "Size", "Changed", ""], entries.map((entry) => row(path, entry, snapshot, refresh))));
}

/** All that is below the folder, beside its quotas. */
function usage(sums) {
  const quota = (used, limit, text) => limit > 0 && el("span", { class: `quota ${used >= limit ? "bad" : used >= 0.9 * limit ? "warn" : ""}` },
    bar(used / limit, "Part of the quota that is used"), `${Math.floor((100 * used) / limit)} % of a quota of ${text}`);
  return el("p", { class: "usage", id: "usage" },
    el("span", {}, el("strong", {}, bytes(sums.bytes)), ` in ${plural(sums.files, "file")} and ${plural(sums.folders, "folder")}`),
    quota(sums.bytes, sums.quota_bytes, bytes(sums.quota_bytes)),
    quota(sums.files + sums.folders, sums.quota_files, plural(sums.quota_files, "file or folder", "files and folders")));
}

async function folder(path, tab, { snapshot, isAdmin }, refresh) {
  const paging = { pages, more: el("button", { type: "button", onclick: () => { ++pages; refresh(); } }, "Show more") };
  if (snapshot) return [el("div", { class: "head" }, crumbs(path)), await contents(path, paging, snapshot, refresh).catch(failure)];
  const sums = await lately(addressOf(path, "/api/du"));
  const content = tab === "trash" ? trash(path, sums, paging, refresh)
    : tab === "snapshots" ? snapshots(path, isAdmin, refresh) : contents(path, paging, null, refresh);
  return [
    el("div", { class: "head" }, crumbs(path, { tab }), sums && usage(sums)),
    el("nav", { class: "tabs", "aria-label": "Of this folder" }, Object.entries(TABS).map(([name, title]) =>
      el("a", { href: linkToTab(path, name), "aria-current": name === tab ? "page" : null }, title))),
    await content.catch(failure),
  ];
}

const COPY_STATES = { data: "good", hole: "good", bad: "bad", lost: "bad", missing: "warn", away: "warn" };

function copyOf(path, block, copy, index, hasLab, refresh) {
  const level = COPY_STATES[copy.state] ?? "warn";
  const text = `${nameOfNode(copy.node)}${copy.state === "data" ? "" : `: ${copy.state === "away" ? "offline" : copy.state}`}`;
  if (!hasLab || level !== "good") return el("span", { class: `copy ${level}`, title: copy.digest ?? null }, text);
  return el("button", { type: "button", class: `copy ${level}`, title: "Damage this copy", onclick: async () => {
    const mode = document.getElementById("damage").value;
    try {
      await post("/api/lab/damage", { path: addressOf(path, ""), block, copy: index, mode });
      say(`Block ${block} on ${nameOfNode(copy.node)} is damaged. A read of that copy, or a scrub, repairs it.`);
    } catch (error) {
      say(error.message, true);
    }
    refresh();
  } }, text);
}

async function file(path, status, refresh) {
  const [found, kept] = await Promise.allSettled([get(`${addressOf(path, "/api/blocks")}?first=${firstBlock}`), versionsOf(path)]);
  const versions = kept.value ? versionList(path, kept.value, refresh) : failure(kept.reason);
  if (found.reason?.status === 404 && kept.value?.length > 0)
    return [crumbs(path, { isFile: true }), el("p", { class: "card warn" }, "No file has this name now."), versions];
  if (found.reason) return [crumbs(path, { isFile: true }), failure(found.reason)];
  const told = found.value;
  const last = firstBlock + told.blocks.length;
  const go = (title, block) => el("button", { type: "button", disabled: block < 0 || block >= told.count,
    onclick: () => { firstBlock = block; refresh(); } }, title);
  return [
    crumbs(path, { isFile: true }),
    el("p", { class: "actions" },
      el("a", { class: "button main", href: addressOf(path), download: path.at(-1) }, "Download"),
      changes(path, true, true, refresh),
      el("span", {}, `${bytes(told.size)}, ${plural(told.count, "block")} of ${bytes(told.block_size)}`)),
    versions,
    el("h2", {}, "Copies of its blocks"),
    status.lab && el("p", { class: "actions" },
      el("label", {}, "A click on a copy will ", el("select", { id: "damage" },
        Object.entries(MODES).map(([mode, title]) => el("option", { value: mode }, title)))),
      action("Read the file", async () => {
        const reply = await fetch(addressOf(path), { cache: "no-store" });
        if (!reply.ok) throw new Error(`The file cannot be read: the gateway answered ${reply.status}.`);
        return `${bytes((await reply.arrayBuffer()).byteLength)} were read, and each block was right.`;
      }, refresh)),
    told.count === 0 ? el("p", { class: "card" }, "The file is empty, so it has no blocks.") : [
      el("ol", { class: "blocks" }, told.blocks.map(({ block, copies }) => el("li", {},
        el("span", { class: "number" }, count(block)),
        copies.map((copy, index) => copyOf(path, block, copy, index, status.lab, refresh))))),
      told.count > BLOCKS_PER_PAGE && el("p", { class: "actions" }, go("Back", firstBlock - BLOCKS_PER_PAGE), `Blocks ${count(firstBlock)} to ${count(last - 1)}`,
        go("Next", firstBlock + BLOCKS_PER_PAGE)),
      el("p", { class: "more" }, "Each copy was just read and verified against its SHA-256 checksum on its dataserver."),
    ],
  ];
}

const fileInSnapshot = (path, snapshot, refresh) => [
  el("div", { class: "head" }, crumbs(path, { isFile: true })), snapshotNote(snapshot),
  el("p", { class: "actions" },
    el("a", { class: "button main", href: addressOf(path), download: path.at(-1) }, "Download"),
    restoreButton(snapshot.live, snapshot.name, refresh), el("a", { class: "button", href: linkTo(snapshot.live, true) }, "All versions")),
];

export const files = {
  title: "Files",
  async show({ status, path, refresh, isAdmin }) {
    const key = location.hash;
    const [place, tab = ""] = key.split("?");
    const snapshot = await snapshotOf(path);
    if (path.length > 0 && !place.endsWith("/")) {
      if (fileShown !== key) firstBlock = 0;
      fileShown = key;
      return snapshot ? fileInSnapshot(path, snapshot, refresh) : file(path, status, refresh);
    }
    if (folderShown !== key) pages = 1;
    folderShown = key;
    return folder(path, Object.hasOwn(TABS, tab) ? tab : "", { snapshot, isAdmin }, refresh);
  },
};

// Files can be dropped on the whole page while a folder is shown.
const target = () => document.body.classList.contains("read-only") ? null : document.getElementById("drop");
for (const name of ["dragenter", "dragover", "dragleave", "drop"])
  addEventListener(name, (event) => {
    if (!target() || !event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    target().classList.toggle("over", name === "dragenter" || name === "dragover");
    if (name === "drop")
      send(JSON.parse(target().dataset.path), [...event.dataTransfer.files], () => dispatchEvent(new HashChangeEvent("hashchange")));
  });
