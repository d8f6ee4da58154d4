// Signed tokens and HTTP/2, against a gateway whose access file this script writes.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign as signBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import jwt from "jsonwebtoken";

import { ask, begin, connect, folder, gatewayProcess, hears, status } from "./session.js";

setTimeout(() => process.exit(2), 240_000).unref();
const [secret, older] = ["new", "old"].map((it) => it.repeat(11));
const makeKeys = () => ({
  RS256: generateKeyPairSync("rsa", { modulusLength: 2048 }),
  ES256: generateKeyPairSync("ec", { namedCurve: "P-256" }),
  EdDSA: generateKeyPairSync("ed25519"),
});
const keys = makeKeys();
const pems = Object.values(keys).map((it) => it.publicKey.export({ type: "spki", format: "pem" }));
const jwks = Object.values(keys).map((it) => it.publicKey.export({ format: "jwk" }));
const [certificate, certifiedKey] = ["crt", "key"].map((it) =>
  readFileSync(`${folder}/certs/gateway/tls.${it}`, "utf8"),
);
const session = connect();
const now = () => Date.now() / 1000;
const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");

function sign(changes, key = secret, algorithm = "HS256") {
  const all = ["stream:*"];
  const claims = { iss: "app", exp: now() + 600, read: all, append: all, trim: all, ...changes };
  if (algorithm !== "EdDSA") return jwt.sign(JSON.stringify(claims), key, { algorithm });
  const signed = `${encode({ alg: algorithm })}.${encode(claims)}`;
  return `${signed}.${signBytes(null, Buffer.from(signed), key).toString("base64url")}`;
}

const token = sign();
const code = async (...request) => (await ask(session, ...request))[0];

// As an editor on Windows saves it, with indented keys.
async function allow(secrets) {
  const file = `\ufeff[app]
    jwt_secret = ${JSON.stringify(secrets)}
    jwt_public_key = [${pems.map((it) => `"""\n${it}"""`)}]
    read = ["stream:app/*", "topic:news"]
    append = ["stream:app/*"]
    ["https://login.example/"]
    jwt_public_key = ['''${JSON.stringify({ keys: jwks })}''', '''${certificate}''']
    jwt_audience = "authenticated"
    jwt_lifetime_max = "1 h"
    read = ["stream:users/{sub}/*", "stream:chat"]
    append = ["stream:users/{sub}/*", "stream:chat"]
    close = ["stream:users/{sub}/*"]`;
  writeFileSync(`${folder}/access`, file.replaceAll("\n", "\r\n  "));
  const expected = secrets.includes(older) ? 200 : 401;
  while ((await code(sign({}, older), "GET", "/streams")) !== expected) await pause(50);
}

await allow([secret, older]);
assert.equal(await code(token, "PUT", "app/s", "a"), 201);

await test("each algorithm is accepted with its key, and with no other", async () => {
  for (const [pairs, shared, expected] of [[keys, secret, 200], [makeKeys(), "other", 401]]) {
    for (const algorithm of ["HS256", "HS384", "HS512", ...Object.keys(pairs)]) {
      const signed = sign({}, pairs[algorithm]?.privateKey ?? shared, algorithm);
      assert.equal(await code(signed, "GET", "app/s"), expected, algorithm);
    }
  }
});

await test("a mistaken token gets 401 with its cause", async () => {
  const [head, , signature] = token.split(".");
  const publicBytes = Buffer.from(keys.EdDSA.publicKey.export({ format: "jwk" }).x, "base64url");
  for (const [mistaken, cause] of [
    [sign({ exp: now() - 1 }), /expired/],
    [sign({ exp: undefined }), /needs `exp`/],
    [sign({ exp: Date.now() }), /not milliseconds/],
    [sign({ nbf: now() + 300 }), /nbf/],
    [sign({ aud: "billing" }), /aud/],
    [sign({ read: "stream:app/s" }), /a list/],
    [sign({ read: ["app/s"] }), /stream:NAME/],
    [sign({ read: ["stream:app/s "] }), /blanks/],
    [sign({ sub: "x".repeat(9000) }), /at most/],
    [sign({ iss: "other" }), /not signed/],
    [sign({}, null, "none"), /not signed/],
    [sign({}, publicBytes), /not signed/],
    [[head, sign({ sub: "other" }).split(".")[1], signature].join("."), /not signed/],
  ]) {
    const [got, why] = await ask(session, mistaken, "GET", "app/s");
    assert.equal(got, 401, why);
    assert.match(why, cause);
  }
});

await test("a token grants no more than it names, and than its section has", async () => {
  assert.equal(await code(token, "PUT", "other"), 403);
  assert.equal(await code(token, "DELETE", "app/s"), 403);
  assert.equal(await code(token, "GET", "/metrics"), 403);
  assert.equal(await code(token, "GET", "/v1/topic/news/0"), 403);
  const reader = sign({ read: ["topic:*"], append: undefined, aud: "loglog" });
  assert.equal(await code(reader, "POST", "app/s", "b"), 403);
  assert.equal(await code(reader, "GET", "/v1/topic/other/0"), 403);
  assert.equal(await code(reader, "GET", "/v1/topic/news/0"), 404);
  const [forker, source] = [sign({ append: ["stream:app/f"] }), "/v1/stream/app/s"];
  const fork = begin(session, forker, "PUT", "app/f", {}, { "stream-forked-from": source });
  assert.equal(await status(fork.end().resume()), 403);
});

const closing = (closer, method, name) =>
  status(begin(session, closer, method, name, {}, { "stream-closed": "true" }).end().resume());

await test("a token with a list `close` closes only what that names", async () => {
  const guest = sign({ close: ["stream:app/own"] });
  for (const name of ["app/chat", "app/own"]) await code(token, "PUT", name);
  assert.equal(await closing(guest, "POST", "app/chat"), 403);
  assert.equal(await closing(guest, "PUT", "app/next-chat"), 403);
  assert.equal(await code(guest, "POST", "app/chat", "hello"), 204);
  assert.equal(await closing(guest, "POST", "app/own"), 204);
  assert.equal(await closing(token, "POST", "app/chat"), 204);
});

await test("a login service's token gets its user's names, by a JWK or certificate", async () => {
  const bare = { read: undefined, append: undefined, trim: undefined };
  const claims = { ...bare, iss: "https://login.example/", aud: "authenticated", sub: "17" };
  const signers = Object.entries(keys).map(([algorithm, it]) => [it.privateKey, algorithm]);
  for (const [number, signer] of [...signers, [certifiedKey, "ES256"]].entries()) {
    const user = sign(claims, ...signer);
    assert.equal(await code(user, "PUT", `users/17/${number}`), 201, signer[1]);
    assert.equal(await closing(user, "POST", `users/17/${number}`), 204);
    assert.equal(await code(user, "GET", "users/170/0"), 403);
    assert.equal(await closing(user, "PUT", "chat"), 403);
  }
  for (const wrong of [{ aud: "loglog" }, { exp: now() + 7200 }, { sub: undefined }]) {
    assert.equal(await code(sign({ ...claims, ...wrong }, ...signers[0]), "PUT", "chat"), 401);
  }
});

await test("a live read ends with its token, or with that token's key", async () => {
  const brief = sign({ exp: now() + 5 });
  const [poll, events] = await Promise.all(
    ["long-poll", "sse"].map((it) => ask(session, brief, "GET", `app/s?offset=now&live=${it}`)),
  );
  assert.deepEqual([poll[0], events[0], events[1].match(/^event/gm).length], [401, 200, 1]);
  const request = begin(session, sign({}, older), "GET", "app/s?offset=now&live=sse");
  await hears(request, "upToDate");
  await allow([secret]);
  await code(token, "POST", "app/s", "hidden");
  assert.doesNotMatch(await text(request), /hidden/);
});

await test("a long body passes whole, beside a response that is not read", async () => {
  const body = Array.from({ length: 500_000 }, (_, it) => it).join();
  assert.equal(await code(token, "PUT", "app/long", body), 201);
  const unread = begin(session, token, "GET", "app/long");
  assert.equal(await status(unread), 200);
  assert.ok((await ask(session, token, "GET", "app/long"))[1] === body);
  assert.ok((await text(unread)) === body);
  assert.deepEqual(await ask(session, token, "HEAD", "app/missing"), [404, ""]);
});

await test("a request may send half a mebibyte ahead, also in short lines", async () => {
  assert.equal(session.remoteSettings.initialWindowSize, 512 << 10);
  const line = `${"x".repeat(39)}\n`;
  const request = begin(session, token, "PUT", "app/lines");
  for (let count = 0; count < 20_000; count++) {
    await new Promise((sent) => request.write(line, sent));
  }
  assert.equal(await status(request.end().resume()), 201);
  assert.ok((await ask(session, token, "GET", "app/lines"))[1] === line.repeat(20_000));
});

await test("a body that its client resets is not appended", async () => {
  await code(token, "PUT", "app/cut");
  for (const reason of [0, 8]) {
    // With trailers to come, Node does not end the body before the reset.
    const request = begin(session, token, "POST", "app/cut", { waitForTrailers: true });
    await once(request.on("error", () => {}).end("half"), "wantTrailers");
    await code(token, "POST", "app/cut", "<");
    await new Promise((closed) => request.resume().close(reason, closed));
    await code(token, "POST", "app/cut", ">");
  }
  assert.deepEqual(await ask(session, token, "GET", "app/cut"), [200, "<><>"]);
});

await test("200 live reads leave room for an append, and end cleanly at a stop", async () => {
  const follow = () => begin(session, token, "GET", "app/s?offset=now&live=sse");
  const requests = Array.from({ length: 200 }, follow);
  await Promise.all(requests.map((it) => hears(it, "upToDate")));
  assert.equal(await code(token, "POST", "app/s", "news"), 204);
  await Promise.all(requests.map((it) => hears(it, "data:news")));
  const farewell = once(session, "goaway");
  process.kill(Number(gatewayProcess));
  await Promise.all(requests.map((it) => text(it)));
  assert.equal((await farewell)[0], 0);
});

session.destroy();
