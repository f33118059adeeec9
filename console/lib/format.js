// SPDX-License-Identifier: MIT
// Figures as people read them. One that is missing or NaN is unknown, and is shown as a dash.

const UNKNOWN = "–";

/** @param {number} n */
const isUnknown = (n) => Number.isNaN(Number(n ?? NaN));

/** Making one takes much longer than using it. @type {Intl.NumberFormat | undefined} */
let numbers;

/** @param {number} n */
export const count = (n) => (isUnknown(n) ? UNKNOWN : (numbers ??= new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 })).format(Number(n)));

/** @param {number} n @param {string} one @param {string} [many] */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${Number(n) === 1 ? one : many}`;

/** @param {number} n */
export function bytes(n) {
  if (isUnknown(n)) return UNKNOWN;
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), 4);
  return `${count(n / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  if (isUnknown(ms)) return UNKNOWN;
  if (ms < 1000) return `${count(ms < 10 ? ms : Math.round(ms))} ms`;
  if (ms < 120_000) return `${count(ms / 1000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** In the browser's time zone, as `2026-01-31 14:05:09`. @param {number} ms since 1970 */
export const time = (ms) => new Date(Number(ms)).toLocaleString("sv-SE");

/** As `2026-01-31 14:05:09.250`, for a time that the user may have to enter. @param {number} ms since 1970 */
export const exactTime = (ms) => `${time(ms)}.${String(Math.floor(ms) % 1000).padStart(3, "0")}`;
