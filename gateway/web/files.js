// Browse, upload, download, rename and delete; and where each block of a file lies.
import { nameOfNode } from "./advice.js";
import { addressOf, get, makeFolder, move, nameIn, post, remove, upload } from "./api.js";
import { el, say, shown } from "./dom.js";
import { bytes, count, plural, time } from "./format.js";
import { action } from "./state.js";

const PAGE = 1000;
const BLOCKS_PER_PAGE = 64;
const MODES = { flip: "flip a byte", zero: "fill with zeros", truncate: "cut short", delete: "delete", stale: "bring an old content back" };

const uploads = [];
let pages = 1;
let folderShown = "";
let firstBlock = 0;
let fileShown = "";

/** Folders end with a slash. */
const linkTo = (path, isFile = false) => `${addressOf(path, "#files")}${isFile || path.length === 0 ? "" : "/"}`;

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

const crumbs = (path, isFile = false) => el("nav", { class: "crumbs", "aria-label": "Folder" },
  el("a", { href: "#files" }, "All files"),
  path.map((name, i) => [" / ", el("a", { href: linkTo(path.slice(0, i + 1), isFile && i === path.length - 1) }, name)]));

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
  return el("p", { class: "actions" }, choose,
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
    el("button", { type: "button", "aria-label": `Rename ${name}`, onclick: () => {
      const old = shown(name).replace(/[\r\n]/g, " ");  // a prompt has one line
      const wanted = prompt("New name", old);
      const renamed = [...own.slice(0, -1), wanted];
      if (wanted && wanted !== old) change(() => move(addressOf(own), addressOf(renamed)), linkTo(renamed, isFile));
    } }, `Rename${what}`),
    el("button", { type: "button", "aria-label": `Delete ${name}`, onclick: () => {
      if (confirm(`Delete ${name}?`)) change(() => remove(addressOf(own)), linkTo(own.slice(0, -1)));
    } }, `Delete${what}`),
  ];
}

function row(path, entry, refresh) {
  const own = [...path, entry.name];
  const isFile = entry.type === "file";
  return el("tr", {},
    el("td", { class: `name ${entry.type}` },
      isFile || entry.type === "folder" ? el("a", { href: linkTo(own, isFile) }, entry.name) : entry.name),
    el("td", { class: "number" }, isFile && bytes(entry.size)),
    el("td", { class: "wide" }, time(entry.modified)),
    el("td", { class: "wide" }, el("span", { class: "actions" },
      isFile && el("a", { class: "button", href: entry.url, download: entry.name, "aria-label": `Download ${entry.name}` },
        "Download"),
      changes(own, isFile, false, refresh))));
}

async function folder(path, refresh) {
  const { entries, hasMore } = await list(path);
  return el("div", { class: "drop", id: "drop", "data-path": JSON.stringify(path) },
    crumbs(path), tools(path, refresh),
    uploads.map((one, i) => el("p", { class: "card" }, one.name, el("progress", { id: `upload-${i}`, value: one.part, max: 1 }))),
    // The servers list names in an order of their own, so what is not shown yet belongs anywhere in between.
    hasMore && el("p", { class: "card" }, `Only ${count(entries.length)} entries are shown, and there are more. `,
      el("button", { type: "button", onclick: () => { ++pages; refresh(); } }, "Show more")),
    entries.length === 0 ? el("p", { class: "card" }, "This folder is empty.")
      : el("div", { class: "scroll" }, el("table", { class: "files" },
        el("thead", {}, el("tr", {}, ["Name", "Size"].map((head) => el("th", { scope: "col" }, head)),
          ["Changed", ""].map((head) => el("th", { scope: "col", class: "wide" }, head)))),
        el("tbody", {}, entries.map((entry) => row(path, entry, refresh))))));
}

const COPY_STATES = { data: "good", hole: "good", bad: "bad", lost: "bad", missing: "warn", away: "warn" };

function copyOf(path, block, copy, index, hasLab, refresh) {
  const level = COPY_STATES[copy.state] ?? "warn";
  const text = `${nameOfNode(copy.node)}${copy.state === "data" ? "" : `: ${copy.state}`}`;
  if (!hasLab || level !== "good") return el("span", { class: `copy ${level}`, title: copy.digest ?? null }, text);
  return el("button", { type: "button", class: `copy ${level}`, title: "Damage this copy", onclick: async () => {
    const mode = document.getElementById("damage").value;
    try {
      await post("/api/lab/damage", { path: addressOf(path, ""), block, copy: index, mode });
      say(`Block ${block} on ${nameOfNode(copy.node)} is damaged. The next read, or a check of all blocks, mends it.`);
    } catch (error) {
      say(error.message, true);
    }
    refresh();
  } }, text);
}

async function file(path, status, refresh) {
  const told = await get(`${addressOf(path, "/api/blocks")}?first=${firstBlock}`);
  const last = firstBlock + told.blocks.length;
  const go = (title, block) => el("button", { type: "button", disabled: block < 0 || block >= told.count,
    onclick: () => { firstBlock = block; refresh(); } }, title);
  return [
    crumbs(path, true),
    el("p", { class: "actions" },
      el("a", { class: "button main", href: addressOf(path), download: path.at(-1) }, "Download"),
      changes(path, true, true, refresh),
      el("span", {}, `${bytes(told.size)}, ${plural(told.count, "block")} of ${told.block_size} bytes`),
      status.lab && el("label", {}, "A click on a copy will ", el("select", { id: "damage" },
        Object.entries(MODES).map(([mode, title]) => el("option", { value: mode }, title)))),
      status.lab && action("Read the file", async () => {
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
      el("p", { class: "more" }, "Each copy was read and compared with its SHA-256 just now, where it lies."),
    ],
  ];
}

export const files = {
  title: "Files",
  async show({ status, path, refresh }) {
    const key = JSON.stringify(path);
    if (path.length > 0 && !location.hash.endsWith("/")) {
      if (fileShown !== key) firstBlock = 0;
      fileShown = key;
      return file(path, status, refresh);
    }
    if (folderShown !== key) pages = 1;
    folderShown = key;
    return folder(path, refresh);
  },
};

// Files can be dropped on the whole page while a folder is shown.
const target = () => document.getElementById("drop");
for (const name of ["dragenter", "dragover", "dragleave", "drop"])
  addEventListener(name, (event) => {
    if (!target() || !event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    target().classList.toggle("over", name === "dragenter" || name === "dragover");
    if (name === "drop")
      send(JSON.parse(target().dataset.path), [...event.dataTransfer.files], () => dispatchEvent(new HashChangeEvent("hashchange")));
  });
