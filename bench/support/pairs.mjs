// Paired measurements. Two contenders alternate in short runs, so that whatever slows the machine down affects both.
// This file also prints the results, as the Markdown tables of docs/internals/benchmarks.md.
import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";

/**
 * The lower quartile, the median and the upper quartile.
 * @param {number[]} numbers
 */
export function quartiles(numbers) {
  const sorted = [...numbers].sort((a, b) => a - b);
  return [1, 2, 3].map((quarter) => sorted[(quarter * sorted.length) >> 2]);
}

/**
 * Each pair runs in the opposite order of the one before.
 * @param {number} pairs
 * @param {(which: number) => Promise<number>} measure one run of contender 0 or 1
 * @returns {Promise<{ results: number[][], medians: number[], ratio: number, low: number, high: number }>} each contender's results
 *   and their median, and the median and quartiles of the pairs' ratios (contender 0 divided by contender 1)
 */
export async function measurePairs(pairs, measure) {
  /** @type {number[][]} */
  const results = [[], []];
  for (let pair = 0; pair < pairs; pair++) {
    for (const which of pair % 2 === 0 ? [0, 1] : [1, 0]) results[which].push(await measure(which));
  }
  const [low, ratio, high] = quartiles(results[0].map((result, pair) => result / results[1][pair]));
  return { results, medians: results.map((each) => quartiles(each)[1]), ratio, low, high };
}

/** With three significant digits, or with two decimals if it is near 1. @param {number} number */
export const rounded = (number) =>
  (number >= 0.1 && number < 10 ? number.toFixed(2) : number.toLocaleString("en-US", { maximumSignificantDigits: 3 }));

/**
 * The median, and the middle half in parentheses. Of three numbers, that is the lowest and the highest.
 * @param {number[]} numbers
 */
export function spread(numbers, unit = "") {
  const [low, middle, high] = quartiles(numbers).map(rounded);
  return `${middle}${unit} (${low} to ${high})`;
}

/**
 * The spreads of both contenders' results, and of the pairs' ratios.
 * @param {{ results: number[][] }} pairs
 */
export const cellsOf = ({ results: [ours, theirs] }, unit = "/s") =>
  [spread(ours, unit), spread(theirs, unit), spread(ours.map((result, pair) => result / theirs[pair]))];

/** @param {boolean} isReached @param {string | number} goal */
export const verdict = (isReached, goal) => `${isReached ? "reached" : "NOT REACHED"}: ${goal}`;
/** @param {...string} titles */
export const printHead = (...titles) => console.log(`\n| ${titles.join(" | ")} |\n|${"---|".repeat(titles.length)}`);
/** @param {...(string | number)} cells */
export const printRow = (...cells) => console.log(`| ${cells.join(" | ")} |`);

/**
 * The CPU time of a process, in clock ticks. Its name must not contain a space.
 * @param {number} pid
 */
export function ticks(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, "latin1").split(" ");
  return Number(fields[13]) + Number(fields[14]);
}

/**
 * Waits up to 5 s for a server to finish background work, such as a checkpoint, that would slow down the next run.
 * @param {{ pid: number }} server
 */
export async function untilIdle({ pid }) {
  for (let before = -1, tries = 0; ticks(pid) > before + 1 && tries < 100; tries++) {
    before = ticks(pid);
    await setTimeout(50);
  }
}
