// SPDX-License-Identifier: MIT
// Random tokens, and AWS Signature Version 4 for a POST without a query.

/**
 * Node.js 18 has no global `crypto`.
 * @returns {Promise<Crypto>}
 */
const webCrypto = async () =>
  globalThis.crypto ?? (await import("node:crypto")).webcrypto;
/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);
/** @param {ArrayBuffer | Uint8Array} bytes */
const hex = (bytes) =>
  Array.from(new Uint8Array(bytes), (byte) =>
    byte.toString(16).padStart(2, "0"),
  ).join("");
/** @param {string} text */
const sha256 = async (text) =>
  hex(await (await webCrypto()).subtle.digest("SHA-256", utf8(text)));

export const newToken = async () =>
  hex((await webCrypto()).getRandomValues(new Uint8Array(16)));

/**
 * @param {Uint8Array} key
 * @param {string[]} texts each is signed with the signature of the one before it
 */
async function hmac(key, texts) {
  const { subtle } = await webCrypto();
  for (const text of texts) {
    const imported = await subtle.importKey(
      "raw",
      key,
      { name: "HMAC", hash: "SHA-256" },
      false,
      ["sign"],
    );
    key = new Uint8Array(await subtle.sign("HMAC", imported, utf8(text)));
  }
  return key;
}

/**
 * Returns a function that adds a signature to headers, whose names must be in lower case.
 * @param {import("../index.js").Key} key
 * @returns {(url: URL, headers: Record<string, string>, body: string) => Promise<Record<string, string>>}
 */
export function signer({ id, secret }) {
  if (!id || !secret || /[^!-~]/.test(id)) {
    throw new TypeError(
      "a key needs an id of visible ASCII characters, and a secret",
    );
  }
  /** @type {{ scope: string, key: Promise<Uint8Array> } | undefined} */
  let today;
  return async (url, headers, body) => {
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
    const scope = `${time.slice(0, 8)}/us-east-1/dynamodb/aws4_request`;
    if (today?.scope !== scope) {
      today = { scope, key: hmac(utf8(`AWS4${secret}`), scope.split("/")) };
    }
    const key = await today.key;
    const dated = { ...headers, "x-amz-date": time };
    const signed = Object.entries({ ...dated, host: url.host }).sort();
    const names = signed.map(([name]) => name).join(";");
    const request = [
      "POST",
      encodeURI(url.pathname),
      "",
      ...signed.map((header) => header.join(":")),
      "",
      names,
      await sha256(body),
    ];
    const signature = hex(
      await hmac(key, [
        `AWS4-HMAC-SHA256\n${time}\n${scope}\n${await sha256(request.join("\n"))}`,
      ]),
    );
    return {
      ...dated,
      authorization: `AWS4-HMAC-SHA256 Credential=${id}/${scope}, SignedHeaders=${names}, Signature=${signature}`,
    };
  };
}
