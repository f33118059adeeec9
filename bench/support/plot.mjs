// Charts of results over time, as SVG without scripts or external resources.

/** @typedef {{ name: string, values: number[] }} Line one value for each window. The name must not contain markup */
/** @typedef {{ title: string, lines: Line[] }} Chart */

const [WIDTH, HEIGHT, LEFT, RIGHT, TOP, BOTTOM] = [720, 190, 60, 16, 30, 34];
const COLOURS = ["#0072b2", "#d55e00", "#009e73"]; // these differ for colour-blind readers too

/**
 * A round distance between the marks of an axis that reaches `most`.
 * @param {number} most
 */
function stepFor(most) {
  const power = 10 ** Math.floor(Math.log10(most / 5));
  return power * ([1, 2, 5].find((factor) => factor * power * 5 >= most) ?? 10);
}

/** @param {number} step @param {number} most */
const marks = (step, most) => Array.from({ length: Math.floor(most / step + 1e-9) + 1 }, (_, i) => Number((i * step).toPrecision(6)));

/** @param {Chart} chart @param {number} windowSeconds */
function draw({ title, lines }, windowSeconds) {
  const seconds = windowSeconds * Math.max(...lines.map((line) => line.values.length));
  const most = Math.max(...lines.flatMap((line) => line.values), 1);
  const step = stepFor(most), top = step * Math.ceil(most / step);
  const x = (/** @type {number} */ time) => (LEFT + (WIDTH - LEFT - RIGHT) * time / seconds).toFixed(1);
  const y = (/** @type {number} */ value) => (HEIGHT - BOTTOM - (HEIGHT - TOP - BOTTOM) * value / top).toFixed(1);
  return [
    `<text x="${LEFT}" y="18" font-weight="bold">${title}</text>`,
    ...marks(step, top).map((value) => `<path d="M${LEFT} ${y(value)}H${WIDTH - RIGHT}" stroke="#ddd"/>` +
      `<text x="${LEFT - 6}" y="${y(value)}" dy="4" text-anchor="end">${value.toLocaleString("en-US")}</text>`),
    ...marks(stepFor(seconds), seconds).map((time) => `<text x="${x(time)}" y="${y(0)}" dy="18" text-anchor="middle">${time} s</text>`),
    ...lines.map(({ name, values }, i) => {
      const points = values.map((value, window) => `${x((window + 0.5) * windowSeconds)},${y(value)}`).join(" ");
      return `<polyline points="${points}" fill="none" stroke="${COLOURS[i]}" stroke-width="2"/>` +
        `<text x="${WIDTH - RIGHT - 130 * (lines.length - 1 - i)}" y="18" text-anchor="end" fill="${COLOURS[i]}">${name}</text>`;
    }),
  ].join("\n");
}

/**
 * The charts, one below the other. Each has up to three lines, and a vertical axis that begins at zero.
 * @param {Chart[]} charts
 * @param {number} windowSeconds
 */
export function plot(charts, windowSeconds) {
  const parts = charts.map((chart, i) => `<g transform="translate(0 ${i * HEIGHT})">\n${draw(chart, windowSeconds)}\n</g>`);
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${charts.length * HEIGHT}" font-family="sans-serif" font-size="12">\n` +
    `<rect width="100%" height="100%" fill="#fff"/>\n${parts.join("\n")}\n</svg>\n`;
}
