// A client of HTTP/2 for a gateway. The arguments are its folder, its URL and its process id.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import http2 from "node:http2";
import { text } from "node:stream/consumers";

export const [folder, url, gatewayProcess] = process.argv.slice(2);

export function connect(options) {
  return http2.connect(url, { ca: readFileSync(`${folder}/certs/ca.crt`), ...options });
}

// A path without a leading slash is the name of a stream of text.
export function begin(session, token, method, path, options, more) {
  const headers = {
    ":method": method,
    ":path": path.startsWith("/") ? path : `/v1/stream/${path}`,
    "authorization": `Bearer ${token}`,
    "content-type": "text/plain",
    ...more,
  };
  return session.request(headers, options);
}

export async function status(request) {
  return (await once(request, "response"))[0][":status"];
}

export async function ask(session, token, method, path, body) {
  const request = begin(session, token, method, path).end(body);
  return [await status(request), await text(request)];
}

// Reads server-sent events up to one that has these words.
export async function hears(request, words) {
  let heard = "";
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    heard += chunk;
    if (heard.includes(words)) return;
  }
  throw new Error(`no ${words} in ${heard}`);
}
