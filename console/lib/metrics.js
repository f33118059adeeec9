// SPDX-License-Identifier: MIT
// Samples this node's metrics from the sign-in on, whatever view is shown, so that the plots have a past.
import { askThisNode, may, now, withDeadline } from "./api.js";
import { poll } from "./states.js";

export const SAMPLE_MS = 2000;
const POINTS_MAX = 400;
/** After a longer pause, as in a hidden tab, the server may have stopped counting. */
const INTERVAL_MS_MAX = 20_000;

/**
 * What happened in an interval.
 * @typedef {object} Point
 * @property {number} at its end, by the server's clock
 * @property {number} measuredMs its length without the gaps
 * @property {Record<string, number>} counts requests by protocol, by outcome and by the number of their bucket, and `cpu_seconds`
 * @property {Record<string, any>} state the replies to STATS and METRICS at its end, without their lists
 */

/** @typedef {{ now?: Record<string, any>, before?: Record<string, any>, seconds: number }} Stats the last two replies to STATS, and the time between them */

/** `changes` dispatches `sample` when another field has changed. */
export const samples = { points: /** @type {Point[]} */ ([]), stats: /** @type {Stats} */ ({ seconds: 0 }), error: /** @type {unknown} */ (undefined), changes: new EventTarget() };

let sampling = new AbortController();

/** @param {Record<string, number>} to @param {Record<string, number>} counts */
function add(to, counts, sign = 1) {
  for (const [name, count] of Object.entries(counts)) to[name] = (to[name] ?? 0) + sign * count;
  return to;
}

/** @param {any} metrics the reply to METRICS */
function totalsOf({ requests, cpu_seconds }) {
  const totals = { cpu_seconds: Number(cpu_seconds) };
  for (const { protocol, outcomes, buckets } of requests)
    add(totals, { ...outcomes, ...buckets, [protocol]: buckets.reduce((/** @type {number} */ a, /** @type {number} */ b) => a + b) });
  return totals;
}

/** Joins the two neighbours that are closest in time, so a page that stays open has coarser plots, and needs no more memory. @param {Point[]} points */
function thinOut(points) {
  const spans = points.slice(2).map((point, i) => point.at - points[i].at), first = 1 + spans.indexOf(Math.min(...spans));
  const [{ measuredMs, counts }] = points.splice(first, 1);
  points[first].measuredMs += measuredMs;
  add(points[first].counts, counts);
}

/** Begins again with empty plots. */
export function startSampling() {
  sampling.abort();
  const { signal } = (sampling = new AbortController()), points = (samples.points = /** @type {Point[]} */ ([]));
  /** @type {{ uptimeMs: number, countedAt: number, totals: Record<string, number> } | undefined} */
  let last;
  samples.stats = { seconds: 0 };

  /** @param {unknown} [error] */
  function report(error) {
    samples.error = error;
    samples.changes.dispatchEvent(new Event("sample"));
  }
  /** @param {AbortSignal} inTime */
  async function sample(inTime) {
    if (!may("admin")) return;
    const { result: metrics } = await askThisNode("METRICS", inTime), countedAt = performance.now(), { result: stats } = await askThisNode("STATS", inTime);
    const totals = totalsOf(metrics), counts = add({ ...totals }, last?.totals ?? {}, -1), measuredMs = countedAt - (last?.countedAt ?? Infinity);
    const hasRestarted = !last || stats.uptime_ms < last.uptimeMs || Object.values(counts).some((count) => count < 0);
    const interval = hasRestarted || measuredMs > INTERVAL_MS_MAX ? { measuredMs: 0, counts: {} } : { measuredMs, counts };
    const scalars = Object.fromEntries(Object.entries(stats).filter(([, value]) => typeof value !== "object" || value instanceof Number));
    points.push({ at: now(), state: { ...scalars, ...metrics, requests: undefined }, ...interval });
    samples.stats = { now: stats, before: interval.measuredMs > 0 ? samples.stats.now : undefined, seconds: interval.measuredMs / 1000 };
    last = { uptimeMs: stats.uptime_ms, countedAt, totals };
    if (points.length > POINTS_MAX) thinOut(points);
    report();
  }

  report();
  sample(withDeadline(signal)).catch((error) => signal.aborted || report(error)).then(() => poll(signal, SAMPLE_MS, sample, report));
}

/** @param {Point} point @param {string} name @returns {number | null} */
export const perSecond = ({ counts, measuredMs }, name) => (measuredMs > 0 ? ((counts[name] ?? 0) * 1000) / measuredMs : null);

/** In milliseconds, interpolated within its bucket. Null without requests. @param {Point} point @param {number} fraction @returns {number | null} */
export function latency({ counts, state }, fraction) {
  const ends = [0, ...state.bucket_ends_ms], sizes = ends.map((_, i) => counts[i] ?? 0);
  let rank = fraction * sizes.reduce((a, b) => a + b);
  for (const [i, size] of sizes.entries()) {
    if (size > 0 && rank <= size) return ends[i] + (((ends[i + 1] ?? ends[i]) - ends[i]) * rank) / size;
    rank -= size;
  }
  return null;
}
