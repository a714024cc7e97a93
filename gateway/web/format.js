// Numbers as people read them.

/** The metaserver tells some numbers as text. */
export const count = (number) => Number(number ?? 0).toLocaleString("en");

export function bytes(size) {
  if (size === 1) return "1 byte";
  const units = ["bytes", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; size >= 1024 && unit < units.length - 1; ++unit) size /= 1024;
  return `${unit === 0 || size >= 100 ? Math.round(size) : size.toFixed(1)} ${units[unit]}`;
}

export function duration(seconds) {
  if (seconds < 0.001) return `${Math.round(seconds * 1e6)} µs`;
  if (seconds < 1) return `${Number((seconds * 1000).toPrecision(2))} ms`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}

export function time(seconds) {
  const date = new Date(seconds * 1000);
  const isToday = date.toDateString() === new Date().toDateString();
  const clock = date.toLocaleTimeString([], { hour12: false });
  return isToday ? clock : `${date.toLocaleDateString([], { month: "short", day: "numeric" })}, ${clock}`;
}

/** "no such name" -> "No such name." */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");

/** The parts of a client's name, "host:pid:place"; the place is where a mount is, or what a gateway calls itself. */
export function clientParts(name) {
  const [, host, pid, place] = /^([^:]*):(\d+):(.*)$/s.exec(name ?? "") ?? [];
  return place === undefined ? { place: name ?? "", host: "", pid: "" } : { place, host, pid };
}

export const plural = (number, one, more = `${one}s`) => `${count(number)} ${number === 1 ? one : more}`;
