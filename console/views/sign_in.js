// SPDX-License-Identifier: MIT
// Asks for an access key, or in `perilune local` for a pair of key and region.
import { askServer, session, signIn } from "../lib/api.js";
import { fill, h, storage } from "../lib/dom.js";
import { FieldError, blame, button, field, form, input } from "../lib/forms.js";
import { poll } from "../lib/states.js";

/** Without keys, the server looks only at the ID and the region of a signature. @param {{ key: string, region: string }} pair */
async function usePair(pair) {
  await signIn({ id: pair.key, region: pair.region, secret: "" });
  storage.ofTab.set("pair", JSON.stringify(pair));
}

/** Signs in if there is nothing to ask: the server has no keys, and has one pair, or this tab has chosen one before. */
export async function signInUnasked() {
  const { keys, pairs } = session.server;
  if (keys || !pairs) return;
  const chosen = pairs.find((pair) => JSON.stringify({ key: pair.key, region: pair.region }) === storage.ofTab.get("pair"));
  if (chosen || pairs.length === 1) await usePair(chosen ?? pairs[0]);
}

/** Both go into a header. @param {HTMLInputElement} control */
function wordOf(control) {
  const word = control.value.trim();
  if (!/^[!-~]+$/.test(word)) throw new FieldError(control, "Enter one word of ASCII letters, digits or punctuation.");
  return word;
}

/** @param {() => void} done */
function keyForm(done) {
  const id = input("", { autocomplete: "username", autofocus: true }), region = input(session.server.region);
  const secret = input("", { type: "password", autocomplete: "current-password" });
  const fields = [
    field("Access key ID", id),
    field("Secret", secret, "The secret signs requests in this tab. It is never sent or stored, so a reload asks for it again."),
    session.server.pairs && field("Region", region),
  ];
  return form(fields, button("Sign in", "submit", { kind: "primary" }), async () => {
    // Copying a secret often adds white space.
    await signIn({ id: wordOf(id), secret: secret.value.trim(), region: wordOf(region) }).catch(blame([[/secret/, secret], [/access key/, id]]));
    done();
  });
}

/** @param {() => void} done @param {AbortSignal} signal */
async function pairForm(done, signal) {
  const key = input(), region = input(session.server.region), used = h("div", { class: "pairs" });
  let drawn = "";
  const open = (/** @type {{ key: string, region: string }} */ pair) => {
    [key.value, region.value] = [pair.key, pair.region];
    element.requestSubmit();
  };
  async function drawPairs() {
    const { keys, pairs = [] } = await askServer();
    if (keys) return done(); // which shows the form for a key
    if (JSON.stringify(pairs) === drawn) return;
    drawn = JSON.stringify(pairs);
    fill(used,
      h("p", { class: "hint" }, "Each pair of access key ID and region has its own tables. ",
        pairs.length > 0 ? "Programs have used these:" : "A pair appears here as soon as a program uses it."),
      pairs.map((pair) => button(`${pair.key} · ${pair.region}`, () => open(pair))));
  }
  await drawPairs();
  poll(signal, 1000, drawPairs, () => {});
  const content = [used, field("Access key ID", key), field("Region", region)];
  const element = form(content, button("Open", "submit", { kind: "primary" }), async () => {
    await usePair({ key: wordOf(key), region: wordOf(region) });
    done();
  });
  return element;
}

/** @param {() => void} done @param {string} reason why the last key stopped working, if it did @param {AbortSignal} signal */
export async function show(done, reason, signal) {
  const { keys } = session.server;
  return h("section", { class: "card gate" },
    h("h1", {}, keys ? "Sign in" : "Choose a key and region"),
    reason && h("p", { class: "notice bad", role: "alert" }, reason),
    keys ? keyForm(done) : await pairForm(done, signal));
}
