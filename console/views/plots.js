// SPDX-License-Identifier: MIT
// Plots what lib/metrics.js has sampled.
import { loadFile } from "../lib/api.js";
import { card, fill, h } from "../lib/dom.js";
import { bytes, count, time } from "../lib/format.js";
import { latency, perSecond, samples } from "../lib/metrics.js";
import { problem } from "../lib/states.js";

/** @typedef {import("../lib/metrics.js").Point} Point */
/** @typedef {{ label: string, of: (point: Point) => number | null | undefined, isRare?: boolean }} Series a rare one is left out while it is 0 */
/** @typedef {{ title: string, format: (value: number) => string, least: number, series: Series[] }} Plot its axis goes up to `least` or more */

const SPAN_MS_MIN = 60_000;
const TICKS_MS = [20, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 86_400].map((seconds) => seconds * 1000);

/** @param {string} label @param {string} name @param {boolean} [isRare] @returns {Series} */
const rate = (label, name, isRare) => ({ label, of: (point) => perSecond(point, name), isRare });
/** @param {string} label @param {string} name @param {boolean} [isRare] @returns {Series} */
const level = (label, name, isRare) => ({ label, of: (point) => point.state[name], isRare });

/** @type {Plot[]} */
const PLOTS = [
  { title: "Requests a second", format: count, least: 3, series: [rate("Line protocol", "line"), rate("DynamoDB API", "http"), rate("DAX", "dax", true)] },
  {
    title: "Latency", format: (ms) => `${Number(ms.toPrecision(3))} ms`, least: 0.3,
    series: [{ label: "Median", of: (point) => latency(point, 0.5) }, { label: "99 %", of: (point) => latency(point, 0.99) }],
  },
  {
    title: "Errors a second", format: count, least: 3,
    series: [rate("Invalid", "invalid"), rate("Throttled", "throttled", true), rate("Rejected", "rejected", true), rate("Failed", "error"),
      rate("Denied", "denied", true), rate("Unavailable", "unavailable", true)],
  },
  { title: "Memory", format: bytes, least: 1024, series: [level("Process", "memory_bytes"), level("Unflushed writes", "unflushed_bytes"), level("Lua", "script_bytes", true)] },
  { title: "Disk", format: bytes, least: 1024, series: [level("Store", "store_bytes"), level("History", "history_bytes", true), level("Backups", "backup_bytes", true)] },
  {
    title: "CPU", format: (percent) => `${count(percent)} %`, least: 3,
    series: [{ label: "Of one core", of: (point) => (point.measuredMs > 0 ? 100 * Number(perSecond(point, "cpu_seconds")) : null) }],
  },
];

/** A canvas cannot use the variables of the stylesheet. @param {string} name */
function colour(name) {
  const probe = document.body.appendChild(h("span"));
  probe.style.color = `var(--${name})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

/** A round step, of which three reach `max`. @param {number} max @param {boolean} isBytes */
function stepFor(max, isBytes) {
  const third = max / 3, decade = 10 ** Math.floor(Math.log10(third));
  return isBytes ? 2 ** Math.ceil(Math.log2(third)) : decade * ([1, 2, 5].find((factor) => factor * decade >= third * 0.999) ?? 10);
}

/** @param {Plot} plot @param {Point[]} points */
function optionsOf({ format, least, series }, points) {
  const max = Math.max(points.at(-1)?.at ?? 0, (points[0]?.at ?? 0) + SPAN_MS_MIN), min = points[0]?.at ?? 0;
  const stepMs = TICKS_MS.find((ms) => (max - min) / ms <= 4) ?? max - min;
  const highest = Math.max(least, ...series.flatMap(({ of }) => points.map((point) => of(point) ?? 0))), stepSize = stepFor(highest, format === bytes);
  const text = { color: colour("muted"), font: { size: 11 } };
  return {
    animation: false, maintainAspectRatio: false, parsing: false, interaction: { mode: "index", intersect: false },
    plugins: {
      legend: { display: false },
      tooltip: {
        callbacks: {
          title: (/** @type {any[]} */ [item]) => time(item.parsed.x),
          label: (/** @type {any} */ item) => `${item.dataset.label}: ${item.parsed.y === null ? "–" : format(item.parsed.y)}`,
        },
      },
    },
    scales: {
      x: {
        type: "linear", min, max, grid: { display: false, borderColor: colour("line") },
        ticks: { ...text, maxRotation: 0, callback: (/** @type {number} */ ms) => time(ms).slice(11, stepMs < 60_000 ? 19 : 16) },
        afterBuildTicks(/** @type {any} */ axis) {
          axis.ticks = [];
          for (let value = Math.ceil(min / stepMs) * stepMs; value <= max; value += stepMs) axis.ticks.push({ value });
        },
      },
      y: { min: 0, max: stepSize * Math.ceil((highest * 0.999) / stepSize), grid: { color: colour("line"), drawBorder: false }, ticks: { ...text, stepSize, callback: format } },
    },
  };
}

/** @param {Plot} plot */
function makePlot(plot) {
  const canvas = h("canvas", { role: "img", "aria-label": `Plot: ${plot.title}` }), legend = h("ul", { class: "legend", "aria-label": plot.title });
  /** @type {any} */
  let chart;
  function draw() {
    const { points } = samples, newest = points.at(-1);
    const shown = plot.series.map((series, i) => ({ ...series, i })).filter(({ of, isRare }) => !isRare || points.some((point) => Number(of(point)) > 0));
    fill(legend, shown.map(({ label, of, i }) => {
      const value = newest && of(newest);
      return h("li", { class: `series-${i}` }, label, " ", h("b", {}, value === null || value === undefined ? "–" : plot.format(Number(value))));
    }));
    chart ??= new /** @type {any} */ (window).Chart(canvas, { type: "line" });
    chart.options = optionsOf(plot, points);
    chart.data.datasets = shown.map(({ label, of, i }) => {
      const values = points.map((point) => of(point) ?? null), color = colour(`series-${i}`);
      return {
        label, borderColor: color, backgroundColor: color, borderWidth: 1.5, clip: 4, data: values.map((y, j) => ({ x: points[j].at, y: y === null ? y : Number(y) })),
        pointRadius: values.map((_, j) => ((values[j - 1] ?? values[j + 1] ?? null) === null ? 1.5 : 0)), // a lone value has no line
      };
    });
    chart.update();
  }
  return { element: card(plot.title, null, h("div", { class: "plot" }, canvas), legend), draw, destroy: () => chart?.destroy() };
}

/** @param {AbortSignal} signal */
export async function showPlots(signal) {
  await loadFile("vendor/chart.js/chart.min.js");
  signal.throwIfAborted();
  const plots = PLOTS.map(makePlot), errors = h("div", { class: "errors" });
  function draw() {
    fill(errors, samples.error !== undefined && problem(samples.error));
    for (const plot of plots) plot.draw();
  }
  samples.changes.addEventListener("sample", draw, { signal });
  addEventListener("themechange", draw, { signal });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", draw, { signal });
  signal.addEventListener("abort", () => plots.forEach((plot) => plot.destroy()));
  requestAnimationFrame(() => signal.aborted || draw()); // when the canvases have their size
  return [errors, h("div", { class: "plots" }, plots.map((plot) => plot.element))];
}
