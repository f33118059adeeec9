// SPDX-License-Identifier: MIT
// Random tokens, and AWS Signature Version 4 for a POST without a query.
import { runtime } from "./runtime.js";

/** @param {Uint8Array} bytes */
const hex = (bytes) =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
/** @param {string} text */
const sha256 = async (text) => hex(await (await runtime()).sha256(text));

export const newToken = async () => hex((await runtime()).randomBytes(16));

/**
 * @param {Uint8Array<ArrayBuffer>} key
 * @param {string[]} texts each is signed with the signature of the one before it
 */
async function hmac(key, texts) {
  for (const text of texts) {
    key = await (await runtime()).hmac(key, text);
  }
  return key;
}

/** Half of what the server tolerates, which is 15 minutes. */
const SKEW_MS_MAX = 450_000;

export class Signer {
  #id;
  #secret;
  /** By how much the server's clock is ahead, if that has broken a signature. */
  #skewMs = 0;
  /** @type {{ scope: string, key: Promise<Uint8Array<ArrayBuffer>> } | undefined} */
  #today;

  /** @param {import("../index.js").Key} key */
  constructor({ id, secret }) {
    if (!id || !secret || /[^!-~]/.test(id)) {
      throw new TypeError(
        "a key needs an id of visible ASCII characters, and a secret",
      );
    }
    this.#id = id;
    this.#secret = secret;
  }

  now() {
    return Date.now() + this.#skewMs;
  }

  /**
   * Adopts the server's time, and returns true, if a refused request was signed
   * with a very different one.
   * @param {number} signedAt
   * @param {string | null | undefined} date the response's header
   */
  correct(signedAt, date) {
    const serverTime = Date.parse(date ?? "");
    const isSkewed = Math.abs(serverTime - signedAt) > SKEW_MS_MAX;
    if (isSkewed) {
      this.#skewMs = serverTime - Date.now();
    }
    return isSkewed;
  }

  /**
   * Returns the headers with a signature.
   * @param {URL} url
   * @param {Record<string, string>} headers with names in lower case
   * @param {string} body
   * @param {number} signedAt
   * @returns {Promise<Record<string, string>>}
   */
  async sign(url, headers, body, signedAt) {
    const time = new Date(signedAt).toISOString().replace(/[-:]|\.\d+/g, "");
    const scope = `${time.slice(0, 8)}/us-east-1/dynamodb/aws4_request`;
    if (this.#today?.scope !== scope) {
      const secret = new TextEncoder().encode(`AWS4${this.#secret}`);
      this.#today = { scope, key: hmac(secret, scope.split("/")) };
    }
    const key = await this.#today.key;
    const dated = { ...headers, "x-amz-date": time };
    const signed = Object.entries({ ...dated, host: url.host }).sort();
    const names = signed.map(([name]) => name).join(";");
    // A proxy must remove the endpoint's own path, so the server does not see it.
    const route = `/${url.pathname.split("/").slice(-2).join("/")}`;
    const request = [
      "POST",
      encodeURI(route),
      "",
      ...signed.map((header) => header.join(":")),
      "",
      names,
      await sha256(body),
    ];
    const digest = await sha256(request.join("\n"));
    const text = `AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest}`;
    const proof = [
      `Credential=${this.#id}/${scope}`,
      `SignedHeaders=${names}`,
      `Signature=${hex(await hmac(key, [text]))}`,
    ];
    return { ...dated, authorization: `AWS4-HMAC-SHA256 ${proof.join(", ")}` };
  }
}
