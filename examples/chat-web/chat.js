// One chat room. The page always has one call of `conversation` waiting at the server.
const WAIT_S = 25, TIMEOUT_S = 10, RETRY_MS = 1000;

const query = new URLSearchParams(location.search);
const room = query.get("room") || "lobby";
const server = `http://127.0.0.1:${Number(query.get("port") ?? 8000)}`;

/** @param {string} selector */
const find = (selector) => /** @type {HTMLInputElement} */ (document.querySelector(selector));

/** @param {string} procedure @param {object} args @param {Record<string, string>} headers */
async function call(procedure, args, headers) {
  const response = await fetch(`${server}/call/${procedure}`, {
    method: "POST",
    headers: { "Content-Type": "application/json", ...headers },
    body: JSON.stringify(args),
    signal: AbortSignal.timeout((WAIT_S + TIMEOUT_S) * 1000),
  });
  const result = await response.json();
  if (!response.ok) throw new Error(result.message);
  return result;
}

/** @param {{ Name: string, Text: string }} message */
function show({ Name, Text }) {
  const list = find("#messages"), bubble = document.createElement("p");
  const isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 20;
  bubble.append(Object.assign(document.createElement("b"), { textContent: Name }), Text);
  bubble.classList.toggle("own", Name === find("#name").value);
  list.append(bubble);
  if (isAtEnd) list.scrollTop = list.scrollHeight;
}

async function follow() {
  const notice = find("#offline");
  /** @type {number | undefined} */
  let after;
  for (;;) {
    try {
      // After a failure the call does not wait, so that the notice goes away at once.
      for (const message of await call("conversation", { room, after }, { Prefer: `wait=${notice.textContent ? 0 : WAIT_S}` })) {
        show(message);
        after = message.Number;
      }
      notice.textContent = "";
    } catch (error) {
      notice.textContent = `Cannot read from ${server}: ${/** @type {Error} */ (error).message}. Trying again.`;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

// A draft keeps its token until it is edited, so sending it again cannot store it twice.
let token = crypto.randomUUID();

/** @param {Event} event */
async function send(event) {
  const text = find("#text");
  event.preventDefault();
  text.readOnly = true;
  try {
    await call("say", { room, name: find("#name").value, text: text.value }, { "Idempotency-Key": token });
    text.value = find("#unsent").textContent = "";
  } catch (error) {
    find("#unsent").textContent = `Sending failed: ${/** @type {Error} */ (error).message}.`;
  }
  text.readOnly = false;
}

document.title = find("h1").textContent = `Chat: ${room}`;
find("form").addEventListener("input", () => (token = crypto.randomUUID()));
find("form").addEventListener("submit", send);
follow();
