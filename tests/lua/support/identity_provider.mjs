// identity_provider.mjs FILE: the OpenID Connect documents of a Kubernetes cluster. It writes a pod's token to FILE, and prints its URL.
import { generateKeyPairSync, sign } from "node:crypto";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";

const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 }), header = { alg: "RS256", kid: "1" };
const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
let issuer;

createServer((request, response) => {
  const keys = [{ ...publicKey.export({ format: "jwk" }), ...header }];
  response.end(JSON.stringify(request.url === "/keys" ? { keys } : { issuer, jwks_uri: `${issuer}/keys` }));
}).listen(0, "127.0.0.1", function () {
  issuer = `http://127.0.0.1:${this.address().port}`;
  const text = `${encode(header)}.${encode({ iss: issuer, sub: "archiver", aud: "storage", policy: "readwrite", exp: Math.floor(Date.now() / 1000) + 3600 })}`;
  writeFileSync(process.argv[2], `${text}.${sign("sha256", Buffer.from(text), privateKey).toString("base64url")}`);
  console.log(issuer);
});
