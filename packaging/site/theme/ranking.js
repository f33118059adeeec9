// Orders the results of MkDocs's search, by replacing some of its global functions.
export {};

/** @typedef {{ location: string, title: string, text: string, summary: string }} Result */

const search = /** @type {any} */ (window);
const { displayResults, formatResult } = search;

/** @type {Result[]} the guides, with their lines in the table of contents */
const guides = JSON.parse(document.getElementById("guides")?.textContent ?? "[]");

/** @param {string} text @returns {string[]} */
const wordsOf = (text) => text.toLowerCase().match(/\w+/g) ?? [];
/** @param {string} text */
const phraseOf = (text) => ` ${wordsOf(text).join(" ")} `;
const query = () => /** @type {HTMLInputElement} */ (document.getElementById("mkdocs-search-query")).value;

/**
 * A word of the query may also join two of the text, so that "timezone" finds "time zones".
 * @param {string} text
 */
function hasAllWords(text) {
  const pairs = wordsOf(text).map((word, i, words) => word + (words[i + 1] ?? ""));
  return wordsOf(query()).every((wanted) => pairs.some((pair) => pair.startsWith(wanted)));
}

/** @param {Result} result */
const quotesMessage = ({ location, title }) =>
  location.startsWith("troubleshoot/") && wordsOf(title).length > 2 && phraseOf(query()).includes(phraseOf(title));
/** @param {Result} result */
const isInGuide = ({ location }) => guides.some((guide) => location.startsWith(guide.location));

/** @param {Result[]} results in the search's own order, which remains within each rank */
function rank(results) {
  const complete = results.filter(({ title, text }) => hasAllWords(`${title} ${text}`));
  const headed = complete.filter(({ title }) => hasAllWords(title));
  const ranks = [
    results.filter(quotesMessage),
    guides.filter(({ title }) => hasAllWords(title)),
    guides.filter(({ title, summary }) => hasAllWords(`${title} ${summary}`)),
    headed.filter(isInGuide),
    headed.filter(({ title }) => phraseOf(title) === phraseOf(query())),
    complete.filter(isInGuide),
    complete,
    results,
  ];
  // A guide's first section has the guide's title, and is listed only once.
  return [...new Map(ranks.flat().map((result) => [result.location.split("#")[0] + result.title, result])).values()];
}

// Readers paste error messages, whose colons and hyphens the search would take for its own operators. So it gets only
// the words. A word counts more in a heading, because the troubleshooting entries are headed by their messages.
search.doSearch = () => {
  const terms = wordsOf(query()).map((word) => `text:${word} title:${word}^3`);
  if (terms.length > 0) search.searchWorker.postMessage({ query: terms.join(" ") });
  else displayResults([]);
};

search.displayResults = (/** @type {Result[]} */ results) => displayResults(rank(results));

/**
 * Many headings are alike, so a result names its page. Its summary ends with a whole word.
 * @type {(location: string, title: string, summary: string) => string}
 */
search.formatResult = (location, title, summary) =>
  formatResult(location, title, summary.length < 200 ? summary : summary.replace(/\s+\S*$/, " …"))
    .replace("</h3>", `</h3><small>${search.escapeHtml(location.replace(/\.html.*/, ""))}</small>`);
