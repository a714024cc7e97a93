// How the filesystem is, and the next thing to do.
import { advice, blocksByCopies, serverName } from "./advice.js";
import { get } from "./api.js";
import { el } from "./dom.js";
import { eventList } from "./events.js";
import { bytes, count, plural, short } from "./format.js";

const isEmpty = (status) => (status.inodes ?? 0) <= 1;  // the root folder alone

const card = (href, title, value, text, meter = null) =>
  el("a", { class: "card fact", href }, el("span", { class: "label" }, title), el("strong", {}, value), meter,
    el("span", { class: "more" }, text));

const more = (others) => others.length > 0 && el("details", { open: others.length < 3 },
  el("summary", {}, `${plural(others.length, "more thing")} to know`),
  el("ul", {}, others.map((one) => el("li", {}, el("a", { href: `#${one.page}` }, one.title), ". ", one.text))));

function nextThing(found, status) {
  if (status.verdict?.is_well)
    return el("section", { class: "card state good" }, el("h2", {}, status.verdict.headline),
      status.slots.length > 0 && (isEmpty(status) ? [
        el("p", {}, "The filesystem is ready, and empty. Upload a file, or mount it where the servers can be reached:"),
        el("pre", {}, `fuseclient MOUNTPOINT ${status.metaserver}`),
        el("p", {}, el("a", { class: "button main", href: "#files" }, "Upload a file")),
      ] : el("p", {}, "Every block has all its copies.")),
      more(found));
  const [first, ...others] = found;
  return el("section", { class: `card state ${first.level}` },
    el("h2", {}, first.title), el("p", {}, first.text),
    el("p", {}, el("a", { class: "button", href: `#${first.page}` }, "Show it")),
    more(others),
    status.state === "down" && el("p", { class: "more" }, status.error));
}

function facts(status, events) {
  const slots = status.slots ?? [];
  const away = slots.filter((slot) => slot.state === "down").map(serverName);
  const { total_bytes: size = 0, free_bytes: free = 0 } = status.space ?? {};
  const rows = Object.entries(blocksByCopies(status));
  const lacking = rows.reduce((sum, [wanted, row]) =>
    sum + Object.entries(row).reduce((part, [good, blocks]) => part + (Number(good) < Number(wanted) ? blocks : 0), 0), 0);
  const all = rows.reduce((sum, [, row]) => sum + Object.values(row).reduce((a, b) => a + b, 0), 0);
  const mended = slots.reduce((sum, slot) => sum + (slot.blocks_mended ?? 0), 0);
  const used = size > 0 ? 1 - free / size : 0;
  return el("section", { class: "facts", "aria-label": "Facts" },
    card("#servers", "Dataservers", `${slots.length - away.length} of ${slots.length}`,
      away.length === 0 ? `are there, on ${plural(status.host_count ?? 1, "host")}`
        : `${away.length > 3 ? away.length : away.join(", ")} ${away.length === 1 ? "is" : "are"} away`),
    card("#blocks", "Blocks", short(all), lacking === 0 ? "with all their copies" : `${count(lacking)} lack a copy`),
    card("#servers", "Space for files", bytes(free), `free of ${bytes(size)}`,
      el("meter", { value: used, max: 1, high: 0.9, "aria-label": "used" }, `${Math.round(used * 100)} %`)),
    card("#events", "Mended", short(mended), `blocks, in ${plural(events.length, "event")}`),
    card("#clients", "Clients", count(status.sessions?.length), "mounts and gateways"),
    card("#files", "Files", short(Math.max(status.inodes - 1, 0)), "with folders and links"));
}

export const overview = {
  title: "Overview",
  async show({ status }) {
    const told = status.state === "down" ? { events: [], paths: {} } : await get("/api/events");
    return [
      nextThing(advice(status), status),
      status.state !== "down" && facts(status, told.events),
      told.events.length > 0 && el("section", {}, el("h2", {}, "Last mended"), eventList(told, status, 5)),
    ];
  },
};
