// Starts the web server, with its settings from the environment.
import { connect } from "perilune-client";
import { createChatServer } from "./server.js";

const {
  PORT = "8080",
  DB_ENDPOINTS = "http://127.0.0.1:8000",
  DB_KEY_ID,
  DB_SECRET = "",
} = process.env;
const db = connect({
  endpoints: DB_ENDPOINTS.split(","),
  key: DB_KEY_ID ? { id: DB_KEY_ID, secret: DB_SECRET } : undefined,
});

const server = createChatServer(db).listen(Number(PORT), "127.0.0.1", () => {
  const { port } = /** @type {import("node:net").AddressInfo} */ (
    server.address()
  );
  console.log(`Open http://127.0.0.1:${port}`);
});
