// SPDX-License-Identifier: MIT
// Keeps selected text selected while its elements are replaced, so that it can be copied from a view that keeps changing.

/** The node in which a character of the element's text is, and its offset there. @param {Element} element @param {number} index @returns {[Node, number]} */
function locate(element, index) {
  const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT), length = () => walker.currentNode.textContent?.length ?? 0;
  let offset = index;
  while (walker.nextNode() && offset >= length()) offset -= length();
  return [walker.currentNode, offset];
}

/** Runs `redraw`, and selects the nearest occurrence of the text that was selected in the element. @param {Element} element @param {() => void} redraw */
export function keepSelection(element, redraw) {
  const selection = getSelection(), range = selection?.isCollapsed === false ? selection.getRangeAt(0) : undefined;
  if (!range || !element.contains(range.commonAncestorContainer)) return redraw();
  const selected = range.toString(), before = new Range();
  before.setStart(element, 0);
  before.setEnd(range.startContainer, range.startOffset);
  const was = before.toString().length;
  redraw();
  const text = element.textContent, places = [text.lastIndexOf(selected, was), text.indexOf(selected, was)];
  const [start] = places.filter((place) => place >= 0).sort((a, b) => Math.abs(a - was) - Math.abs(b - was));
  if (start === undefined || selected === "") return;
  const [last, offset] = locate(element, start + selected.length - 1);
  selection?.setBaseAndExtent(...locate(element, start), last, offset + 1);
}
