// Break things on purpose, and watch them mend.
import { isOut, serverName } from "./advice.js";
import { get } from "./api.js";
import { el } from "./dom.js";
import { eventList } from "./events.js";
import { take } from "./state.js";

export const lab = {
  title: "Lab",
  async show({ status, refresh }) {
    const told = await get("/api/events");
    return [
      el("section", { class: "card" }, el("h2", {}, "Damage a block"),
        el("p", {}, "Open a file on the page ", el("a", { href: "#files" }, "Files"),
          " and click one of the copies of a block. Then read the file: you get the right bytes, and the copy is repaired.")),
      el("section", { class: "card" }, el("h2", {}, "Take a server out"),
        el("p", {}, "It is as if its process was killed. Files with two copies stay readable, and writes to its blocks wait. " +
          "With three copies, writes go on too."),
        el("ul", { class: "nodes" }, (status.slots ?? []).map((slot) => el("li", {},
          el("strong", {}, serverName(slot)), ` ${isOut(slot) ? "taken out" : slot.state} `,
          take(slot, slot.state === "down", refresh))))),
      el("section", {}, el("h2", {}, "What was repaired"),
        told.events.length > 0 ? eventList(told, status, 20) : el("p", { class: "card" }, "Nothing yet.")),
    ];
  },
};
