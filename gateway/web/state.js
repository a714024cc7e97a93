// Views of what the servers are and have: dataservers, blocks, clients, metadata and clocks.
import { blocksByCopies, isOut, isSilent, nameOfNode, nodeId, serverName } from "./advice.js";
import { get, post } from "./api.js";
import { bar, el, say, table } from "./dom.js";
import { bytes, clientParts, count, duration, plural, sentence, time } from "./format.js";
import { byHost, usedPart } from "./hosts.js";

/** A button that asks the gateway to do something, and says what came of it. */
export function action(title, what, refresh, attributes = {}) {
  return el("button", { type: "button", "data-writes": true, ...attributes, onclick: async (event) => {
    const button = event.currentTarget;
    button.disabled = true;
    try {
      say(await what());
    } catch (error) {
      say(error.message, true);
    }
    button.disabled = false;
    refresh();
  } }, title);
}

export const take = (slot, isIn, refresh) =>
  action(isIn ? "Take in" : "Take out", async () => {
    await post(`/api/nodes/${nodeId(slot)}/${isIn ? "start" : "kill"}`).catch((error) => {
      throw new Error(sentence(error.message.replace(/node\d+/gi, nameOfNode)));
    });
    return sentence(`${serverName(slot)} is taken ${isIn ? "in" : "out"}`);
  }, refresh);

const pairs = (rows) => el("dl", {}, rows.filter(Boolean).map(([name, value]) => [el("dt", {}, name), el("dd", {}, value)]));

const LOCKS_PER_PAGE = 1024;
const STATES = { up: "good", rebuilding: "busy", down: "bad" };

function rebuild(slot) {
  const left = slot.blocks_left ?? 0;
  const all = left + (slot.blocks ?? 0);
  return el("p", {}, el("progress", { value: all - left, max: Math.max(all, 1), "aria-label": "Rebuild progress" }),
    `${plural(left, "block")} to go`, slot.blocks_per_second > 0 && `, ${count(slot.blocks_per_second)} a second`,
    slot.eta_s !== undefined && `, about ${duration(slot.eta_s)}`);
}

function server(slot, refresh) {
  const name = serverName(slot);
  const state = isOut(slot) ? "taken out" : slot.state;
  return el("section", { class: `card server ${STATES[slot.state] ?? "warn"}` },
    el("h3", {}, name, " ", el("span", { class: "badge" }, state)),
    slot.state === "rebuilding" && rebuild(slot),
    el("p", {}, bar(usedPart(slot), "Space that is used"),
      `${bytes(slot.free_bytes ?? 0)} free of ${bytes(slot.total_bytes ?? 0)}`),
    pairs([
      ["Address", slot.address],
      slot.directory && ["Folder", slot.directory],
      slot.unit && ["Unit", slot.unit],
      slot.stored_bytes !== undefined && ["Stored", bytes(slot.stored_bytes)],
      slot.volatile && ["Store", "volatile: a restart empties it"],
      ["Blocks", count(slot.blocks)],
      ["Repaired", plural(slot.blocks_mended ?? 0, "block")],
      slot.blocks_not_mended > 0 && ["Not repaired", plural(slot.blocks_not_mended, "block")],
      slot.writes_blocked > 0 && ["Waiting", `${plural(slot.writes_blocked, "write")} for dataserver ${slot.blocked_on}`],
      [slot.state === "down" ? "Offline for" : "Uptime", duration(slot.state === "down" ? slot.since_ms / 1000
        : slot.uptime_seconds ?? slot.since_ms / 1000)],
      slot.trouble && !isOut(slot) && ["Problem", slot.trouble],
    ]),
    el("p", { class: "actions" },
      slot.state === "down" ? isOut(slot) && take(slot, true, refresh)
        : action("Check all blocks", async () => {
          // This route answers 200 for a server that is away, too, and adds a message then.
          if ((await post(`/recover/${nodeId(slot)}`)).message)
            throw new Error(sentence(`${name} does not answer, so nothing is checked`));
          return sentence(`${name} reads and checks all its blocks now`);
        }, refresh)));
}

export const checkpointButton = (refresh) => action("Checkpoint", async () =>
  `The checkpoint ${(await post("/api/checkpoints")).name} is made.`, refresh);

/** Its name is its time in UTC: "20260131-120000". */
export const timeOfCheckpoint = (name) =>
  Date.parse(name.replace(/^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)$/, "$1-$2-$3T$4:$5:$6Z")) / 1000;

export const servers = {
  title: "Servers",
  async show({ status, refresh }) {
    return [
      byHost(status.slots ?? []).map(({ rack, host, slots }) => el("section", {},
        el("h2", { class: "name" }, `${rack ? `Rack ${rack}, host` : "Host"} ${host}`),
        el("div", { class: "cards" }, slots.map((slot) => server(slot, refresh))))),
      el("p", { "data-writes": true }, checkpointButton(refresh), " saves a copy of the current metadata."),
    ];
  },
};

export const blocks = {
  title: "Blocks",
  async show({ status }) {
    const matrix = blocksByCopies(status);
    const most = Math.max(...Object.keys(matrix).map(Number), 2);
    const columns = Array.from({ length: most + 1 }, (_, good) => good);
    const level = (good, wanted) => (good === 0 ? "bad" : good < wanted ? "warn" : "good");
    const cell = (wanted, good) => {
      if (good > wanted) return el("td", {});
      const number = matrix[wanted][good] ?? 0;
      return el("td", { class: number > 0 ? level(good, wanted) : "none" }, count(number));
    };
    return [
      el("div", { class: "scroll" }, el("table", { class: "matrix" },
        el("caption", {}, "Blocks by the copies they should have (rows) and the good copies they have now (columns)"),
        el("thead", {}, el("tr", {}, el("th", { scope: "col" }, "wanted"),
          columns.map((good) => el("th", { scope: "col" }, `${good} good`)))),
        el("tbody", {}, Object.keys(matrix).map((wanted) => el("tr", {},
          el("th", { scope: "row" }, plural(Number(wanted), "copy", "copies")), columns.map((good) => cell(wanted, good))))))),
      el("p", { class: "more" }, "A block without a good copy cannot be read until a server is back. The numbers follow " +
        "from the servers that are offline or rebuilding. Single damaged blocks are repaired when they are found, and are " +
        "on the page ", el("a", { href: "#events" }, "Events"), "."),
    ];
  },
};

export const clients = {
  title: "Clients",
  async show({ status }) {
    const sessions = status.sessions ?? [];
    const { locks } = await get("/api/locks");
    return [
      sessions.length === 0 ? el("p", { class: "card" }, "Nobody has mounted the filesystem.")
        : table("Mounts and gateways", ["Client", "Machine", "Process", "Last seen"], sessions.map((session) => {
          const { place, host, pid } = clientParts(session.client);
          const heard = duration(Math.max(0, 10 - session.lease_ms / 1000));
          return [el("span", { class: "name" }, place), host, pid, `${heard} ago`];
        })),
      locks.length === 0 ? el("p", { class: "card" }, "No file is locked.")
        : table("Locks on files", ["File", "Lock", "Bytes", "Process", "Since"], locks.map((lock) => [
          el("span", { class: "name" }, lock.path || `file ${lock.inode}`),
          `${lock.state === "waiting" ? "waits for " : ""}${lock.type} (${lock.kind})`, lock.bytes,
          `${lock.pid} on ${lock.client ? clientParts(lock.client).host || lock.client : "a mount that died"}`,
          `${duration(lock.since_ms / 1000)} ago`])),
      locks.length >= LOCKS_PER_PAGE && el("p", { class: "card" }, "There may be more: mend locks lists all."),
    ];
  },
};

export const roleOf = (one, group) => isSilent(one) ? "is offline" : one.is_replaced ? "has a different directory"
  : one.address === group.leader ? "leads" : one.votes ? "follows" : "catches up";

function member(one, group) {
  const role = roleOf(one, group);
  const behind = one.has === undefined ? null : Math.max(0, group.committed - one.has);
  const state = isSilent(one) ? one.silent_ms === undefined ? "has never answered" : `no answer for ${duration(one.silent_ms / 1000)}`
    : behind === null || behind < 100 ? "has all changes" : `lacks ${plural(behind, "change")}`;
  return [one.address, role, one.is_self || role === "leads" ? "answers" : state];
}

export const metadata = {
  title: "Metadata",
  async show({ status }) {
    const { status: group } = await get("/api/metadata");
    return [
      table("Metaservers", ["Address", "Role", "State"],
        group?.members?.map((one) => member(one, group)) ?? [[status.metaserver, "not known", "does not answer"]]),
      status.state === "down" ? el("p", { class: "card bad" }, status.error) : pairs([
        ["Term", count(group?.term ?? status.epoch)],
        ["Changes", count(status.index)],
        ["On disk", status.index === status.durable_index ? "all of them" : `up to ${count(status.durable_index)}`],
        ["Files and folders", count(status.inodes)],
        ["Accepts changes", status.read_only ? `no: ${status.read_only}` : "yes"],
        ["Sizes to recover", `${count(status.sizes_pending)}, of files whose writer died`],
        ["Deletions pending", count(status.cuts_pending)],
      ]),
    ];
  },
};

export const clocks = {
  title: "Clocks",
  async show({ status }) {
    const own = await get("/api/time/sync").catch(() => null);
    const lead = (slot) => {
      if (slot.clock_lead_ms === undefined) return "unknown";
      if (slot.clock_lead_ms === 0) return "agrees";
      return `${Math.abs(slot.clock_lead_ms).toFixed(1)} ms ${slot.clock_lead_ms > 0 ? "ahead" : "behind"}`;
    };
    return [
      table("Clocks of the dataservers, compared with the metaserver's", ["Server", "Clock"],
        (status.slots ?? []).map((slot) => [serverName(slot), lead(slot)])),
      own && pairs([
        ["NTP here", own.ntp_sync_status ? "keeps the clock right" : "does not set the clock of this machine"],
        own.ntp_sync_status === 1 && ["Last set", time(own.last_ntp_sync)],
        own.ntp_sync_status === 1 && ["Offset", `${own.time_drift_ms.toFixed(2)} ms`],
        ["Logical clock", count(own.logical_clock)],
      ]),
      el("p", { class: "more" }, "mendfs orders changes by its logical clock, which counts the entries of the " +
        "metaserver's log. Still, correct a difference of more than 50 ms, because programs compare the timestamps of files."),
    ];
  },
};
