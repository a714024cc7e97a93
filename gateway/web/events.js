// Damage that was found and mended, files that left the trash early, and orphans. The newest first.
import { nameOfNode } from "./advice.js";
import { get } from "./api.js";
import { el } from "./dom.js";
import { bytes, clientParts, duration, plural, time } from "./format.js";

const HOUR = 3600;
let wanted = "";

function finder(event, status) {
  if (event.found_by === "scrub") return "the scrub";
  if (event.found_by !== "read") return `a ${event.found_by}`;
  const session = status.sessions?.find((one) => one.session === event.session);
  const { place, host } = clientParts(session?.client);
  return place ? `a read of ${place}${host && ` (${host})`}` : "a read";
}

const SUBJECTS = { emptied: "all files", "expired early": "the trash", orphans: "/lost+found" };
function fileOf(event, paths) {
  const name = SUBJECTS[event.what] ?? (event.kept_in ? event.path : paths[event.inode])
    ?? `a file that was deleted or not found (inode ${event.inode})`;
  return { trash: `${name} in the trash`, past: `an earlier state of ${name}` }[event.kept_in] ?? name;
}

/** [level, name, the rest] */
function wordsOf(event, paths, status) {
  if (event.what === "expired early") {
    const why = event.node ? `${nameOfNode(event.node)} needed the space` : "the trash had too many items";
    return ["warn", `${plural(event.files, "file was", "files were")} purged from the trash early`, `${bytes(event.bytes)}: ${why}`];
  }
  if (event.what === "orphans") {
    const kept = event.held ? "until you empty it, because the amount is unusually large" : "for a week";
    return ["warn", `Garbage collection found ${plural(event.files, "orphan")}`,
      `${bytes(event.bytes)} of data that belongs to no file. The trash keeps it ${kept}: mend trash list /lost+found`];
  }
  if (event.what === "emptied")
    return ["bad", nameOfNode(event.node), "It started with an empty store, and is being rebuilt from the other copies"];
  // A newer metaserver may tell of other kinds.
  if (event.blocks === undefined) return ["warn", event.what, "See mend events"];
  const blocks = event.blocks === 1 ? `Block ${event.first} was`
    : `${plural(event.blocks, "block")} from number ${event.first} on were`;
  const outcome = event.mended
    ? `repaired from ${nameOfNode(event.source)} in ${duration(event.seconds)}`
    : "not repaired: no other copy was available";
  return [event.mended ? "good" : "bad", fileOf(event, paths),
    `${blocks} ${event.what} on ${nameOfNode(event.node)}, found by ${finder(event, status)}, ${outcome}`];
}

function line(event, paths, status) {
  const [level, name, more] = wordsOf(event, paths, status);
  return el("li", { class: level },
    el("time", {}, time(event.found_ns / 1e9)), el("span", { class: "name" }, name), el("span", { class: "more" }, more));
}

/** `told`: as /api/events tells it. */
export function eventList({ events, paths }, status, limit) {
  const newest = [...events].sort((a, b) => b.found_ns - a.found_ns).slice(0, limit);
  return el("ol", { class: "timeline" }, newest.map((event) => line(event, paths, status)));
}

/** Blocks repaired in each minute of the last hour. */
function lastHour(events) {
  const now = Date.now() / 1000;
  const minutes = Array(60).fill(0);
  for (const event of events) {
    const age = now - event.found_ns / 1e9;
    if (age >= 0 && age < HOUR) minutes[59 - Math.floor(age / 60)] += event.blocks ?? 0;
  }
  const most = Math.max(...minutes);
  const sum = minutes.reduce((a, b) => a + b, 0);
  return el("figure", { class: "card" },
    el("div", { class: "bars", "aria-hidden": "true" },
      minutes.map((blocks) =>
        el("span", { title: plural(blocks, "block"), style: `height: ${(100 * blocks) / Math.max(most, 1)}%` }))),
    el("figcaption", {}, `${plural(sum, "block")} in the last hour, by minute`));
}

export const events = {
  title: "Events",
  async show({ status, refresh }) {
    const told = await get("/api/events");
    const fits = (event) => JSON.stringify([fileOf(event, told.paths), event.node && nameOfNode(event.node), event.what, event.found_by])
      .toLowerCase().includes(wanted.toLowerCase());
    const found = told.events.filter(fits);
    return [
      told.silent.length > 0 && el("p", { class: "card warn" },
        `The events of dataserver ${told.silent.join(", ")} are missing here, because it does not answer.`),
      told.metaserver_silent && el("p", { class: "card warn" },
        "The events of the trash and of garbage collection are missing here: no metaserver answers."),
      told.events.length > 0 && lastHour(told.events),
      el("p", {}, el("label", {}, "Filter ", el("input", { type: "search", placeholder: "file, server or kind",
        oninput: (event) => { wanted = event.target.value; refresh(); } }))),
      found.length > 0
        ? eventList({ ...told, events: found }, status, 500)
        : el("p", { class: "card" }, told.events.length > 0 ? "No events match the filter."
          : told.silent.length > 0 ? "The other dataservers have found no damage." : "No damage was ever found."),
    ];
  },
};
