// One chat room. The web server sends its newest messages whenever they change.
const TIMEOUT_MS = 40_000;

/** @typedef {{ Number: number, Name: string, Text: string }} Message */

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

function follow() {
  const events = new EventSource(`/messages?${new URLSearchParams({ room })}`);
  const notice = find("#offline");
  events.addEventListener("messages", ({ data }) => show(JSON.parse(data)));
  events.addEventListener("notice", ({ data }) => {
    notice.textContent = JSON.parse(data);
  });
  events.addEventListener("open", () => {
    notice.textContent = "";
  });
  events.addEventListener("error", () => {
    notice.textContent = "The connection is lost. Trying again.";
  });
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
    const response = await fetch("/messages", {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({
        room,
        name: find("#name").value,
        text: text.value,
        token,
      }),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if (!response.ok) {
      throw new Error(await response.text());
    }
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
follow();
