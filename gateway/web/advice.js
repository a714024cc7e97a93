// The metaserver's verdict, as the pages show it. Pure.
const CLOCK_LEAD_MS = 50;
const PAGES = { files: "files", dataservers: "servers", copies: "blocks", metaservers: "metadata", rescue: "servers",
  space: "servers" };

// People read "dataserver 0", as in mend and the logs. The gateway's routes and answers say "node1" for the same.
export const serverName = (slot) => `dataserver ${slot.slot}`;
export const nodeId = (slot) => `node${slot.slot + 1}`;
export const nameOfNode = (id) => serverName({ slot: Number(id.slice("node".length)) - 1 });

export const isOut = (slot) => slot.state === "down" && slot.taken_out === true;

/** Of a group: one that says nothing, or has never said anything. */
export const isSilent = (member) => !member.is_self && (member.silent_ms ?? Infinity) > 3000;

/** Only the gateway compares clocks. */
const aboutClock = (slot) => Math.abs(slot.clock_lead_ms ?? 0) > CLOCK_LEAD_MS && {
  level: "note", page: "clocks",
  title: `The clock of ${serverName(slot)} is wrong by ${Math.round(Math.abs(slot.clock_lead_ms))} ms`,
  text: "Synchronise the clocks of all machines with NTP. Only the timestamps of files are affected.",
};

/** What is wrong, the worst first. With nothing but notes, all is well. `status`: as /api/status tells it. */
export function advice(status) {
  if (status.state === "down")
    return [{ level: "bad", title: "No metaserver answers", page: "metadata",
      text: `Start the metaserver at ${status.metaserver} again. If it is running, type mend status to see why it does not ` +
        "lead. Until a metaserver leads, the filesystem is unavailable." }];
  const findings = status.verdict?.findings ??
    [{ level: "bad", about: "metaservers", title: "The metaserver reports no health status", advice: "It may run another version." }];
  return [
    ...findings.map(({ level, about, title, advice: text }) => ({ level, title, text, page: PAGES[about] })),
    ...(status.slots ?? []).map(aboutClock).filter(Boolean),
  ];
}

/**
 * How many blocks have how many good copies: {wanted: {good: blocks}}. All blocks of a range have the same holders.
 * What a server lacks, those that lack more lack too: the worst case.
 */
export function blocksByCopies({ slots: present = [], lists = [] }) {
  // Those that have left are not among them.
  const slots = Object.fromEntries(present.map((slot) => [slot.slot, slot]));
  const matrix = {};
  const rangeCounts = {};
  for (const number of lists.flatMap((list) => list.holders)) rangeCounts[number] = (rangeCounts[number] ?? 0) + 1;
  for (const { range, copies, holders, complete } of lists) {
    const known = holders.map((number) => slots[number]?.ranges?.find((one) => one.range === range));
    const guess = (number) => Math.round((slots[number]?.blocks ?? 0) / rangeCounts[number]);
    const told = known.filter(Boolean).map((one) => one.blocks + one.blocks_left);
    const all = Math.max(...(told.length > 0 ? told : holders.map(guess)));
    const lacking = holders.map((number, i) => {
      if (complete.includes(number)) return 0;
      return Math.min(all, known[i]?.blocks_left || all);
    });
    // A holder may be missing, or be there until another one has taken its place.
    lacking.push(...Array(copies).fill(all));
    lacking.sort((a, b) => a - b);
    lacking.length = copies;
    const row = (matrix[copies] ??= {});
    const add = (good, blocks) => (row[good] = (row[good] ?? 0) + blocks);
    lacking.forEach((blocks, good) => add(good, blocks - (lacking[good - 1] ?? 0)));
    add(copies, all - lacking.at(-1));
  }
  return matrix;
}
