// One chat room. The database sends its newest messages whenever they change.
import { connect } from "/perilune/client.js";

/** @typedef {{ Number: number, Name: string, Text: string }} Message */

const db = connect({ gateway: location.origin });
const room = new URLSearchParams(location.search).get("room") || "lobby";

/** @param {string} selector */
const find = (selector) =>
  /** @type {HTMLInputElement} */ (document.querySelector(selector));

/**
 * By the JSON of their messages.
 * @type {Map<string, Element>}
 */
let bubbles = new Map();

/** @param {Message} message */
function newBubble({ Name, Text }) {
  const bubble = document.createElement("p");
  bubble.append(
    Object.assign(document.createElement("b"), { textContent: Name }),
    Text,
  );
  bubble.classList.toggle("own", Name === find("#name").value);
  return bubble;
}

/**
 * Unchanged bubbles stay in place, so that a screen reader announces only the
 * new ones.
 * @param {Message[]} messages the newest first
 */
function show(messages) {
  const list = find("#messages");
  const old = bubbles;
  const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 20;
  /** @type {Element | null} */
  let newer = null;
  bubbles = new Map();
  for (const message of messages) {
    const key = JSON.stringify(message);
    newer = old.get(key) ?? list.insertBefore(newBubble(message), newer);
    bubbles.set(key, newer);
  }
  for (const [key, bubble] of old) {
    if (!bubbles.has(key)) {
      bubble.remove();
    }
  }
  if (isAtEnd) {
    list.scrollTop = list.scrollHeight;
  }
}

/** @param {Error | undefined} error */
function onOutage(error) {
  find("#offline").textContent = error
    ? "The database does not answer. Trying again."
    : "";
}

async function follow() {
  for await (const messages of db.subscribe(
    "conversation",
    { room },
    { onOutage },
  )) {
    show(messages);
  }
}

// A draft keeps its token until it is edited, so sending it again cannot store
// it twice.
let token = crypto.randomUUID();

/** @param {Event} event */
async function send(event) {
  const text = find("#text");
  event.preventDefault();
  text.readOnly = true;
  try {
    const name = find("#name").value;
    await db.call("say", { room, name, text: text.value }, { token });
    text.value = "";
    find("#unsent").textContent = "";
  } catch (error) {
    find("#unsent").textContent =
      `Sending failed: ${/** @type {Error} */ (error).message}.`;
  }
  text.readOnly = false;
}

document.title = `Chat: ${room}`;
find("h1").textContent = document.title;
find("form").addEventListener("input", () => {
  token = crypto.randomUUID();
});
find("form").addEventListener("submit", send);
follow().catch((error) => {
  find("#offline").textContent = `The room cannot be shown: ${error.message}.`;
});
