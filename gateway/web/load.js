// Who causes the load: the tables of mend top.
import { get } from "./api.js";
import { el } from "./dom.js";
import { bytes, clientParts, count, duration } from "./format.js";

const HEADS = ["Read/s", "Write/s", "Calls/s", "Wait", "Waiting"];

const named = (name, more) => [el("span", { class: "name" }, name), more && [" ", el("span", { class: "more" }, more)]];

function mount(row) {
  const { place, host } = clientParts(row.client);
  return named(place, host);
}

const user = (row) => row.account !== undefined ? named(row.account, "account")
  : named(row.uid === undefined ? "all others" : `uid ${row.uid}`);

const server = (row) => named(`dataserver ${row.slot}`, row.address);

function figures(row) {
  if (row.state !== "up")
    return el("td", { colspan: HEADS.length, class: "absent" }, row.state === "silent" ? "does not answer" : "no figures");
  const calls = row.calls_per_second;
  return [
    [row.read_bytes_per_second, bytes], [row.write_bytes_per_second, bytes],
    [calls, () => (calls < 10 ? calls.toFixed(1) : count(Math.round(calls)))],
    [row.wait_ms, (ms) => duration(ms / 1000)], [row.waiting, count],
  ].map(([value, text]) => el("td", { class: value > 0 ? "number" : "number none" }, value > 0 ? text(value) : "0"));
}

const section = (title, rows, nameOf, leftOut = 0) => [
  el("table", { class: "load" },
    el("thead", {}, el("tr", {}, [title, ...HEADS].map((head) => el("th", { scope: "col" }, head)))),
    el("tbody", {}, rows.map((row) => el("tr", { class: row.state === "silent" ? "bad" : row.waiting > 0 ? "warn" : null },
      el("th", { scope: "row" }, nameOf(row)), figures(row))))),
  leftOut > 0 && el("p", { class: "more" }, `${count(leftOut)} more with a lower load are not shown.`),
];

export const load = {
  title: "Load",
  async show() {
    const told = await get("/api/load");
    return [
      section("Mounts and gateways", told.mounts, mount, told.mounts_left_out),
      section("Users", told.users, user, told.users_left_out),
      section("Dataservers", told.dataservers, server),
      el("p", { class: "more" }, "Wait is the mean time of a call. Waiting counts the calls that have been stalled for a " +
        "second or more. Dataservers count each copy."),
    ];
  },
};
