// The last hour: how much the servers had to do, and how long it took. Dygraphs draws.
import { get } from "./api.js";
import { el } from "./dom.js";
import { bytes, count, duration } from "./format.js";

const CHARTS = {
  moved: { title: "Data", unit: (value) => `${bytes(value)}/s`, lines: { reads: "bytes_per_second", writes: "bytes_per_second" } },
  calls: { title: "Requests", unit: (value) => `${count(Math.round(value))}/s`,
    lines: { reads: "calls_per_second", writes: "calls_per_second", names: "calls_per_second" } },
  median: { title: "Median latency", unit: (value) => duration(value / 1000),
    lines: { reads: "median_ms", writes: "median_ms", names: "median_ms" } },
  slowest: { title: "99th percentile latency", unit: (value) => duration(value / 1000),
    lines: { reads: "slowest_ms", writes: "slowest_ms", names: "slowest_ms" } },
};
const KEPT = 720;

let samples = [];
const drawn = new Map();

/** The samples of the last hour. */
export async function history() {
  const told = await get(`/api/history?after=${samples.at(-1)?.time ?? 0}`);
  // Two questions may be under way at once.
  samples = [...samples, ...told.samples.filter((sample) => sample.time > (samples.at(-1)?.time ?? 0))].slice(-KEPT);
  return samples;
}

/** Into #chart-NAME, if the page has that. */
export function drawChart(name) {
  const { unit, lines } = CHARTS[name];
  const place = document.getElementById(`chart-${name}`);
  if (!place) return;
  const rows = samples.map((sample) =>
    [new Date(sample.time * 1000), ...Object.entries(lines).map(([kind, what]) => sample[kind][what])]);
  if (rows.length === 0) return;
  const style = getComputedStyle(document.documentElement);
  const color = (variable) => style.getPropertyValue(variable).trim();
  const legend = document.getElementById(`legend-${name}`);
  const options = {
    file: rows,
    labels: ["time", ...Object.keys(lines)],
    colors: ["--line1", "--line2", "--line3"].map(color),
    axisLineColor: color("--border"),
    gridLineColor: color("--border"),
    gridLineWidth: 0.5,
    strokeWidth: 2,
    includeZero: true,
    legend: legend ? "always" : "never",
    labelsDiv: legend,
    axisLabelFontSize: 12,
    fillGraph: name === "moved",
    labelsKMG2: name === "moved",  // for lines at whole KiB and MiB
    axes: { x: { axisLabelWidth: 72, drawGrid: false, pixelsPerLabel: 90 },
      y: { pixelsPerLabel: 40, axisLabelFormatter: unit, valueFormatter: unit, axisLabelWidth: 80 } },
  };
  const known = drawn.get(name);
  if (known?.place === place) return known.graph.updateOptions(options);
  known?.graph.destroy();
  const { file, ...others } = options;
  drawn.set(name, { place, graph: new window.Dygraph(place, file, others) });
}

export const charts = {
  title: "Charts",
  async show() {
    if ((await history()).length === 0) return el("p", { class: "card" }, "The first figures arrive in a few seconds.");
    return el("div", { class: "charts" }, Object.entries(CHARTS).map(([name, { title }]) =>
      el("figure", { class: "card" }, el("figcaption", {}, title, el("span", { class: "legend", id: `legend-${name}`, "data-own": true })),
        el("div", { class: "chart", id: `chart-${name}`, "data-own": true }))));
  },
  after() {
    Object.keys(CHARTS).forEach(drawChart);
  },
};
