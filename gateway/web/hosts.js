// Each host with its disks, and how full they are. A dataserver stands for its disk.
import { isOut, serverName } from "./advice.js";
import { bar, el } from "./dom.js";
import { bytes, duration } from "./format.js";

const MIB = 1 << 20;
const WORST_FIRST = ["bad", "warn", "busy", "good"];

/** Returns {rack, host, slots} for each host, by rack and name. */
export function byHost(slots) {
  const hosts = new Map();
  for (const slot of slots) {
    const key = JSON.stringify([slot.rack, slot.host]);
    if (!hosts.has(key)) hosts.set(key, { rack: slot.rack, host: slot.host || "not known yet", slots: [] });
    hosts.get(key).slots.push(slot);
  }
  return [...hosts].sort(([a], [b]) => a.localeCompare(b, "en", { numeric: true })).map(([, host]) => host);
}

const isAway = (slot) => slot.state === "down" || slot.answers === false;

/** This follows the rule of the verdict (metaserver/health/verdict.cpp). */
const isFull = (slot) => slot.total_bytes > 0 && slot.free_bytes < Math.min(Math.max(slot.total_bytes / 64, 2 * MIB), 8 * MIB);

export const usedPart = (slot) => (isFull(slot) ? 1 : slot.total_bytes > 0 ? 1 - slot.free_bytes / slot.total_bytes : 0);

/** Returns the level of a dataserver's state, a word for it, and what else there is to say. */
function condition(slot) {
  if (isOut(slot)) return { level: "bad", word: "taken out" };
  if (isAway(slot))
    return { level: "bad", word: "offline", text: slot.state === "down" && `offline for ${duration(Math.max(1, slot.since_ms / 1000))}` };
  if (isFull(slot)) return { level: "bad", word: "full" };
  if (slot.writes_blocked > 0) return { level: "warn", word: "writes wait", text: `writes wait for dataserver ${slot.blocked_on}` };
  if (slot.state === "rebuilding")
    return { level: "busy", word: "rebuilding", text: slot.eta_s > 0 && `rebuilding, about ${duration(slot.eta_s)} to go` };
  if (slot.leaving) return { level: "busy", word: "draining" };
  return usedPart(slot) > 0.9 ? { level: "warn", word: "nearly full" } : { level: "good", word: "up" };
}

function disk(slot, isKnown) {
  const { level, word, text } = isKnown ? condition(slot) : { level: "unknown" };
  const room = slot.total_bytes > 0 ? `${bytes(slot.free_bytes)} free of ${bytes(slot.total_bytes)}` : "size not known";
  return el("li", { class: `disk ${level}${isKnown && isAway(slot) ? " away" : ""}`, title: slot.address },
    el("span", {}, serverName(slot)),
    el("span", { class: "number" }, slot.total_bytes > 0 && `${Math.floor(usedPart(slot) * 100)} %`),
    bar(usedPart(slot), `Space that is used on ${serverName(slot)}`),
    el("span", { class: "more" }, !isKnown || level === "good" ? room : isAway(slot) ? text || word : `${text || word}; ${room}`),
    slot.directory && el("span", { class: "more place" }, [slot.directory, slot.unit].filter(Boolean).join(", ")));
}

function hostCard({ rack, host, slots }, isKnown) {
  const conditions = slots.map(condition).sort((a, b) => WORST_FIRST.indexOf(a.level) - WORST_FIRST.indexOf(b.level));
  const { level, word } = isKnown ? conditions[0] : { level: "unknown", word: "not known" };
  const alike = isKnown ? conditions.filter((one) => one.word === word).length : slots.length;
  return el("section", { class: `card host ${level}` },
    el("div", { class: "head" },
      el("h2", { class: "name" }, el("a", { href: "#servers" }, host), rack && el("span", { class: "more" }, ` rack ${rack}`)),
      el("span", { class: "badge" }, alike === slots.length ? word : `${alike} of ${slots.length}: ${word}`)),
    el("ul", { class: "disks" }, slots.map((slot) => disk(slot, isKnown))));
}

/** Unless `isKnown`, the slots are as they were some time ago. */
export const hostCards = (slots, isKnown) =>
  el("div", { class: "hosts", "aria-label": "Hosts" }, byHost(slots).map((host) => hostCard(host, isKnown)));
