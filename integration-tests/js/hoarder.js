// One user leaves answers unread and bodies unfinished, on CONNECTIONS connections. Another user's
// requests go on, and the gateway's process grows by less than GROWTH_MIB.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import jwt from "jsonwebtoken";

import { ask, begin, connect, gatewayProcess, status } from "./session.js";

setTimeout(() => process.exit(2), 400_000).unref();
const [connections, each, growthMib] = ["CONNECTIONS", "EACH", "GROWTH_MIB"].map((it) =>
  Number(process.env[it]),
);
const [hoarder, neighbour] = ["17", "18"].map((sub) => {
  const claims = { iss: "app", sub, read: ["stream:*"], append: ["stream:*"] };
  return jwt.sign(claims, process.env.SECRET, { expiresIn: "1h" });
});
const json = { "content-type": "application/json" };
const unfinished = Buffer.from(`"${"x".repeat(1_000_000)}`);
const session = connect();
const mib = (field) => {
  const text = readFileSync(`/proc/${gatewayProcess}/status`, "ascii");
  return Number(text.match(new RegExp(`${field}:\\s*(\\d+)`))[1]) >> 10;
};

async function write(token, method, name, body) {
  return status(begin(session, token, method, name, {}, json).end(body).resume());
}

assert.equal(await write(hoarder, "PUT", "large", `${unfinished}"`), 201);
assert.equal(await write(neighbour, "PUT", "other"), 201);
const before = mib("VmRSS");
const hoards = Array.from({ length: connections }, () => connect({ maxSessionMemory: 1000 }));
const sending = new Set();
let refused = 0;
for (const hoard of hoards) {
  hoard.on("error", () => {});
  for (let count = 0; count < each; count++) {
    begin(hoard, hoarder, "GET", "large").on("error", () => {});
    const upload = begin(hoard, hoarder, "POST", "large", {}, json).on("error", () => {});
    upload.on("response", (head) => (refused += head[":status"] === 503));
    const end = () => sending.delete(upload);
    sending.add(upload.on("response", end).on("close", end));
    upload.write(unfinished, end);
  }
}
let [appends, slowest] = [0, 0];
while (sending.size > 0 || appends < 20) {
  const began = performance.now();
  assert.equal(await write(neighbour, "POST", "other", `"${"y".repeat(100_000)}"`), 204);
  [appends, slowest] = [appends + 1, Math.max(slowest, performance.now() - began)];
  await pause(50);
}
assert.equal((await ask(session, neighbour, "GET", "large"))[1].length, unfinished.length + 3);
const peak = mib("VmHWM");
console.log({ connections, each, before, peak, refused, appends, slowest });
assert.ok(refused > 0 && peak - before < growthMib);

for (const hoard of hoards) hoard.destroy();
while ((await write(hoarder, "POST", "large", `${unfinished}"`)) !== 204) await pause(50);
assert.equal((await ask(session, hoarder, "GET", "large"))[0], 200);
process.exit(0);
