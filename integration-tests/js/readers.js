// 10,000 live readers of 100 streams each get a message. EACH of them share a connection.

import assert from "node:assert/strict";

import jwt from "jsonwebtoken";

import { ask, begin, connect, hears, status } from "./session.js";

setTimeout(() => process.exit(2), 300_000).unref();
const each = Number(process.env.EACH);
const claims = { iss: "app", read: ["stream:*"], append: ["stream:*"] };
const token = jwt.sign(claims, process.env.SECRET, { expiresIn: "1h" });
const names = Array.from({ length: 100 }, (_, it) => `s${it}`);

async function writeAll(method, body) {
  const session = connect();
  for (const name of names) assert.ok((await ask(session, token, method, name, body))[0] < 300);
}

await writeAll("PUT");
const readers = [];
let session;
while (readers.length < 10_000) {
  for (const name of names) {
    if (readers.length % each === 0) session = connect();
    readers.push(begin(session, token, "GET", `${name}?offset=now&live=sse`));
  }
  const statuses = await Promise.all(readers.slice(-names.length).map(status));
  assert.deepEqual(new Set(statuses), new Set([200]));
}
if (each > 1) {
  // One address gets half of the port's requests. A new connection still has its own.
  const follow = (it) => status(begin(it, token, "GET", "s0?offset=now&live=sse"));
  const more = [1, 2, 3].flatMap(() => Array(200).fill(connect()).map(follow));
  assert.deepEqual(new Set(await Promise.all(more)), new Set([200, 503]));
}
await writeAll("POST", "news");
await Promise.all(readers.map((it) => hears(it, "data:news")));
process.exit(0);
