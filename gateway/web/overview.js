// The page that one leaves open: the verdict, hosts and their disks, metaservers, traffic, the last events.
import { advice, isSilent } from "./advice.js";
import { lately } from "./api.js";
import { drawChart, history } from "./charts.js";
import { bar, el, fact } from "./dom.js";
import { eventList } from "./events.js";
import { bytes, count, duration, plural, time } from "./format.js";
import { hostCards } from "./hosts.js";
import { checkpointButton, roleOf, timeOfCheckpoint } from "./state.js";

const EVENTS_SHOWN = 5;
const MARKS = { good: "✓", busy: "…", note: "i", warn: "!", bad: "!" };

const isEmpty = (status) => (status.inodes ?? 0) <= 1;  // the root folder alone
/** What a metaserver has told last. While none answers, the hosts and metaservers are known from it. */
let lastKnown = { slots: [] };

const more = (others) => others.length > 0 && el("details", { open: others.length < 4 },
  el("summary", {}, `${plural(others.length, "more thing")} to know`),
  el("ul", {}, others.map((one) => el("li", { class: one.level },
    el("a", { href: `#${one.page}` }, one.title), ". ", withCommands(one.text)))));

/** Advice has commands in backticks. */
const withCommands = (text) => text.split("`").map((part, i) => (i % 2 === 1 ? el("code", {}, part) : part));

const banner = (level, title, ...content) => el("section", { class: `card verdict ${level}`, id: "verdict" },
  el("span", { class: "mark", "aria-hidden": "true" }, MARKS[level]), el("div", {}, el("h2", {}, title), content));

function verdict(status) {
  const found = advice(status);
  if (!status.verdict?.is_well) {
    const [first, ...others] = found;
    return banner(first.level, first.title, el("p", {}, withCommands(first.text)), more(others),
      status.state === "down" && el("p", { class: "more" }, status.error));
  }
  return banner("good", status.verdict.headline,
    status.slots.length > 0 && (isEmpty(status) ? [
      el("p", {}, "The filesystem is ready, and empty. Upload a file, or mount it where the servers can be reached:"),
      el("pre", {}, `fuseclient MOUNTPOINT ${status.metaserver}`),
      el("p", { "data-writes": true }, el("a", { class: "button main", href: "#files" }, "Upload a file")),
    ] : el("p", {}, `${plural(status.slots.length, "dataserver")} on ${plural(status.host_count, "host")} keep${
      status.slots.length === 1 ? "s" : ""} the files, with all their copies.`)),
    more(found));
}

function stored({ sums, verdict: told, lists = [] }) {
  if (!sums) return fact({ href: "#files" }, "Stored", "–", "not known");
  const files = plural(sums.files, "file");
  const lacksCopies = lists.some((list) => list.complete.length < list.copies);
  const [level, text] = told?.unreadable_files > 0 ? ["bad", `${files}; ${count(told.unreadable_files)} cannot be read`]
    : lacksCopies ? ["warn", `${files}; copies are missing`]
    : ["", `${files} in ${plural(sums.folders, "folder")}`];
  return fact({ href: "#files", level }, "Stored", bytes(sums.bytes), text);
}

function space({ space: told }) {
  if (!told?.total_bytes) return fact({ href: "#servers" }, "Free", "–", "not known");
  const used = 1 - told.free_bytes / told.total_bytes;
  const level = used >= 0.98 ? "bad" : used >= 0.9 ? "warn" : "";
  return fact({ href: "#servers", level }, "Free", bytes(told.free_bytes), `of ${bytes(told.total_bytes)} for files`,
    bar(used, "Space that is used"));
}

function trash({ trash: told = {}, time_ns: now }) {
  const link = { href: "#files/?trash" };
  if (!told.entries)
    return fact(link, "Trash", "Empty", told.root_seconds > 0 ? `keeps files for ${duration(told.root_seconds)}`
      : "off for the root folder");
  return fact(link, "Trash", bytes(told.bytes),
    `${plural(told.entries, "item")}; covers the last ${duration(Math.max(1, (now - told.oldest_ns) / 1e9))}`);
}

function clients({ sessions = [], slots }) {
  const mounts = sessions.filter((session) => session.kind === "mount").length;
  const waiting = slots.reduce((sum, slot) => sum + (slot.writes_blocked ?? 0), 0);
  return fact({ href: "#clients", level: waiting > 0 ? "warn" : "" }, "Clients", count(sessions.length),
    waiting > 0 ? plural(waiting, "write waits", "writes wait") : `${plural(mounts, "mount")}, ${plural(sessions.length - mounts, "other")}`);
}

const panel = (id, title, aside, ...content) =>
  el("section", { class: "card panel", id }, el("div", { class: "head" }, el("h2", {}, title), aside), content);

function metaservers(status, checkpoints, refresh) {
  const isDown = status.state === "down";
  const group = lastKnown.group ?? { leader: status.metaserver };
  const members = group.members ?? [{ address: status.metaserver, votes: true, is_self: true }];
  const newest = checkpoints?.checkpoints.at(-1);
  return panel("metaservers", "Metaservers", el("a", { href: "#metadata" }, "Details"),
    el("ul", { class: "members" }, members.map((one) => {
      const isWrong = isDown || isSilent(one) || one.is_replaced || (one.is_self && status.read_only);
      const role = isDown ? members.length > 1 ? "no leader" : "is offline"
        : one.is_self && status.read_only ? "read-only" : roleOf(one, group);
      return el("li", { class: isWrong ? "bad" : one.votes ? "good" : "busy" },
        el("span", { class: "dot" }), el("span", { class: "name" }, one.address), el("span", { class: "role" }, role));
    })),
    status.rescue && el("p", { class: "more" }, status.rescue.dataservers.length === 0 ? "No disk has a current metadata backup"
      : `Metadata backup on ${plural(status.rescue.dataservers.length, "disk")}`),
    checkpoints && el("div", { class: "foot" },
      el("span", { class: "more" }, newest ? `Last checkpoint: ${time(timeOfCheckpoint(newest))}` : "The leader has no checkpoint yet"),
      checkpointButton(refresh)));
}

function traffic(samples) {
  const now = samples.at(-1);
  const rate = (line, title, value) => el("div", { class: `rate ${line}` }, el("span", { class: "label" }, title), el("strong", {}, value));
  return panel("traffic", "Traffic", el("a", { href: "#charts" }, "All charts"),
    samples.length > 1 ? [
      el("div", { class: "rates" },
        rate("line1", "Read", `${bytes(now.reads.bytes_per_second)}/s`),
        rate("line2", "Written", `${bytes(now.writes.bytes_per_second)}/s`),
        rate("", "Requests", `${count(Math.round(now.reads.calls_per_second + now.writes.calls_per_second + now.names.calls_per_second))}/s`)),
      el("div", { class: "chart", id: "chart-moved", "data-own": true }),
    ] : el("p", { class: "more" }, "The first figures arrive in a few seconds."));
}

function lastEvents(told, status) {
  return panel("last-events", "Last events", el("a", { href: "#events" }, "All events"),
    !told ? el("p", { class: "more" }, "They are not known just now.")
      : told.events.length > 0 ? eventList(told, status, EVENTS_SHOWN)
      : el("p", { class: "more" }, told.silent.length > 0 ? "None, from the dataservers that answer." : "No damage was ever found."));
}

export const overview = {
  title: "Overview",
  async show({ status, refresh }) {
    const isDown = status.state === "down";
    if (!isDown) lastKnown = status;
    // The verdict must not wait for these, and not everybody may see them.
    const [events, checkpoints, samples] =
      await Promise.all([lately("/api/events"), isDown ? null : lately("/api/checkpoints"), history()]);
    return [
      verdict(status),
      !isDown && el("section", { class: "facts", "aria-label": "Facts" }, [stored, space, trash, clients].map((one) => one(status))),
      el("div", { class: "board", id: "board" },
        el("div", {}, hostCards(lastKnown.slots, !isDown), traffic(samples)),
        el("div", {}, metaservers(status, checkpoints, refresh), lastEvents(events, status))),
    ];
  },
  after: () => drawChart("moved"),
};
