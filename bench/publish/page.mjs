// The page of results. Its text is written by hand, except for the lines between <!-- results: NAME --> and <!-- end -->.

const BLOCK = /^(<!-- results: (\S+) -->\n).*?^(<!-- end -->)$/gms;
const TABLE = /(?:^\|.*\|\n)+/gm;

/** The names of a page's blocks, in their order. @param {string} page */
export const blocksOf = (page) => [...page.matchAll(BLOCK)].map((match) => match[2]);

/**
 * @param {string} page
 * @param {Map<string, string>} results the new text of each block
 */
export const fill = (page, results) => page.replace(BLOCK, (_, start, name, end) => {
  if (!results.has(name)) throw new Error(`there are no results for the block ${name}`);
  return `${start}\n${results.get(name)}\n\n${end}`;
});

/** Goals are for developers, and a column without entries says nothing. @param {string} table */
function withoutUselessColumns(table) {
  const [head, , ...body] = table.trimEnd().split("\n").map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
  const kept = [...head.keys()].filter((i) => !["goal", "target"].includes(head[i]) && body.some((row) => row[i]));
  const line = (/** @type {string[]} */ row) => `| ${kept.map((i) => row[i] ?? "").join(" | ")} |\n`;
  return `\n${line(head)}|${"---|".repeat(kept.length)}\n${body.map(line).join("")}\n`;
}

/**
 * A benchmark's output as the page shows it. Throws if results are missing, because a page must not be published without them.
 * @param {string} output
 */
export function asResults(output) {
  const omission = /^skipped .*|.*Valkey is (?:left out|not installed).*/m.exec(output);
  if (omission) throw new Error(`it has left out a part: ${omission[0]}`);
  if (!/^\| ?---.*\n\|/m.test(output)) throw new Error("it has printed no table");
  const text = `${output}\n`.replace(/^## .*\n/gm, "").replace(/; the target is .*/, "").replace(TABLE, withoutUselessColumns);
  return text.replace(/\n{3,}/g, "\n\n").trim();
}
