// sign_tokens.mjs KID...: prints a key set, and then a JWT for each line of its input: {"key":KID,"header":{..},"claims":"JSON text"}.
// A key's id begins with its kind.
import { createHmac, generateKeyPairSync, sign } from "node:crypto";
import { readFileSync } from "node:fs";

const KINDS = {
  rsa: ["RS256", "rsa", { modulusLength: 2048 }],
  weak: ["RS256", "rsa", { modulusLength: 1024 }],
  ec: ["ES256", "ec", { namedCurve: "P-256" }],
  ed: ["EdDSA", "ed25519", {}],
};
const keys = new Map(
  process.argv.slice(2).map((kid) => {
    const [alg, type, options] = KINDS[kid.replace(/\d+$/, "")];
    return [kid, { alg, ...generateKeyPairSync(type, options) }];
  }),
);
const encode = (text) => Buffer.from(text).toString("base64url");

function signature(alg, key, text) {
  if (alg === "none") return "";
  if (alg === "HS256") return createHmac("sha256", key.publicKey.export({ type: "spki", format: "pem" })).update(text).digest("base64url");
  return sign(key.alg === "EdDSA" ? null : "sha256", Buffer.from(text), { key: key.privateKey, dsaEncoding: "ieee-p1363" }).toString("base64url");
}

console.log(JSON.stringify({ keys: [...keys].map(([kid, key]) => ({ kid, ...key.publicKey.export({ format: "jwk" }) })) }));
for (const line of readFileSync(0, "utf8").split("\n").filter(Boolean)) {
  const wanted = JSON.parse(line),
    key = keys.get(wanted.key),
    header = { alg: key.alg, kid: wanted.key, ...wanted.header },
    text = `${encode(JSON.stringify(header, (_, value) => value ?? undefined))}.${encode(wanted.claims)}`;
  console.log(`${text}.${signature(header.alg, key, text)}`);
}
