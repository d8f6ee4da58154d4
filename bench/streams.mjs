// The load of bench/streams: appends of 100 bytes. Each argument is PORT=NAME of a server.
import { once } from "node:events";
import { connect } from "node:net";

const ROUNDS = 5;
const BODY = "x".repeat(100);
const refused = {};
const median = (values) => Math.round(values.sort((a, b) => a - b)[values.length >> 1]);
const request = (method, path, body = "") => `${method} ${path} HTTP/1.1\r\nhost: localhost\r\n` +
  `content-type: text/plain\r\ncontent-length: ${body.length}\r\n\r\n${body}`;

// A new stream, with a plain socket for appends: `fetch` would cost more than the servers do.
async function open(port) {
  const path = `/v1/stream/${crypto.randomUUID()}`;
  const headers = { "content-type": "text/plain" };
  const created = await fetch(`http://127.0.0.1:${port}${path}`, { method: "PUT", headers });
  if (!created.ok) throw new Error(await created.text());
  const socket = connect(port, "127.0.0.1").setNoDelay();
  const post = request("POST", path, BODY);
  async function append() {
    socket.write(post);
    const [answer] = await once(socket, "data");
    if (answer.includes("HTTP/1.1 204")) return;
    // Under load the reference server's file store sometimes answers 404.
    if (++refused[port] > 10_000) throw new Error(`port ${port}: ${answer}`);
    await append();
  }
  return { path, socket, append };
}

async function rate(port, writers) {
  const streams = [];
  while (streams.length < writers) streams.push(await open(port));
  const began = performance.now();
  let count = 0;
  await Promise.all(streams.map(async ({ socket, append }) => {
    for (; performance.now() - began < 1000; count++) await append();
    socket.destroy();
  }));
  return (1000 * count) / (performance.now() - began);
}

// Microseconds from an append until a follower has its event.
async function latency(port) {
  const { path, socket, append } = await open(port);
  const follower = connect(port, "127.0.0.1");
  follower.on("data", (bytes) => bytes.includes(BODY) && follower.emit("event"));
  follower.write(request("GET", `${path}?offset=-1&live=sse`));
  await once(follower, "data");
  const times = [];
  while (times.length < 300) {
    const began = performance.now();
    const seen = once(follower, "event").then(() => times.push(1000 * (performance.now() - began)));
    await Promise.all([seen, append()]);
  }
  [socket, follower].forEach((it) => it.destroy());
  return median(times);
}

const loads = {
  "1 writer, /s": (port) => rate(port, 1),
  "64 writers, /s": (port) => rate(port, 64),
  "to a follower, µs": latency,
};
const results = {};
for (let round = 0; round < ROUNDS; round++) {
  for (const [port, name] of process.argv.slice(2).map((it) => it.split("="))) {
    refused[port] ??= 0;
    for (const [load, run] of Object.entries(loads)) {
      ((results[name] ??= {})[load] ??= []).push(await run(Number(port)));
    }
  }
}
for (const row of Object.values(results)) for (const load in row) row[load] = median(row[load]);
console.table(results);
console.log("refused and repeated, by port:", refused);
