// Gives the log, a partition and a stream one form, for the viewer.

import { ask } from "./ask.js";

/**
 * @typedef {import("./text.js").Shown} Shown
 *
 * @typedef {object} Row
 * @property {number} offset
 * @property {Shown | null} value
 * @property {number} [unix_ms]
 * @property {Shown | null} [key]
 * @property {[Shown, Shown | null][]} [headers]
 *
 * @typedef {object} Page The rows of `from` to `next`, within a source of `start` to `end`.
 * @property {number} start
 * @property {number} end
 * @property {number} from
 * @property {number} next
 * @property {Row[]} rows
 *
 * @typedef {{from?: number, time?: number}} Position Without either, it is the newest page.
 *
 * @typedef {object} Source
 * @property {string} title
 * @property {string} unit What a row's number is called.
 * @property {boolean} hasTimes Whether a position may be a time.
 * @property {string} [timeNote] What to say of a page that was found by time.
 * @property {(position: Position) => Promise<Page>} read
 * @property {(page: Page) => Promise<Page>} older The page before this one.
 */

/** The node ends a page at either of these. */
const PAGE_ROWS = 50;
const PAGE_BYTES = 128 << 10;
/** One click causes at most so many requests, however long a range without rows is. */
const REQUESTS_MAX = 32;
/** The first step back in a stream is at least so many bytes. */
const STREAM_STEP_MIN = 1024;

/**
 * Reads on while pages have no rows, as among service entries or aborted records.
 * @type {(read: Source["read"], position: Position) => Promise<Page>}
 */
async function forwards(read, position) {
  let page = await read(position);
  for (let n = 1; n < REQUESTS_MAX && !page.rows.length && page.next < page.end; n += 1) {
    page = { ...(await read({ from: page.next })), from: page.from };
  }
  return page;
}

/**
 * The page before `page`, in a source that reads only forwards. It steps further back until it
 * finds rows, of which the first `torn` may be the ends of longer ones.
 * @type {(read: Source["read"], page: Page, step: number, torn: number) => Promise<Page>}
 */
async function stepBack(read, page, step, torn) {
  let [begin, rows, last] = [page.from, [], { ...page, next: page.from }];
  const whole = () => rows.slice(begin > last.start ? torn : 0);
  for (let n = 0; n < REQUESTS_MAX; n += 1) {
    if (last.next >= page.from) {
      if (whole().length || begin <= last.start) break;
      begin = Math.max(last.start, page.from - step);
      [step, rows, last] = [step * 8, [], { ...last, next: begin }];
    }
    last = await read({ from: last.next });
    rows.push(...last.rows.filter((row) => row.offset < page.from));
  }
  const shown = whole().slice(-PAGE_ROWS);
  const from = shown.length && shown.length < rows.length ? shown[0].offset : begin;
  return { ...last, from, next: Math.min(last.next, page.from), rows: shown };
}

/**
 * How many rows like those of `page` make a page.
 * @type {(page: Page) => number}
 */
function rowsThatFit({ rows }) {
  const length = rows.reduce((all, row) => all + (row.value?.text.length ?? 0), 0);
  return length ? Math.min(PAGE_ROWS, Math.ceil((PAGE_BYTES * rows.length) / length)) : PAGE_ROWS;
}

/** @type {() => Source} */
export function entries() {
  const read = async (query) => {
    const page = await ask("api/entries/page", query);
    return { ...page, rows: page.entries };
  };
  const backwards = async (before) => {
    let page = await read({ before });
    for (let n = 1; n < REQUESTS_MAX && !page.rows.length && page.from > page.start; n += 1) {
      page = { ...(await read({ before: page.from })), next: page.next };
    }
    return page;
  };
  return {
    title: "Entries",
    unit: "Offset",
    hasTimes: true,
    timeNote: "The log knows times to the minute, so the first entries may be older.",
    read: (at) => ((at.from ?? at.time) == null ? backwards() : forwards(read, at)),
    older: (page) => backwards(page.from),
  };
}

/** @type {(topic: string, partition: number) => Source} */
export function records(topic, partition) {
  const read = async (position) => {
    const page = await ask("api/kafka/records", { topic, partition, ...position });
    return { ...page, rows: page.records };
  };
  // The gateway begins 50 offsets before the end. These may not fit on a page, or be no records.
  const newest = async () => {
    const page = await read({});
    if (page.rows.length && page.next === page.end) return page;
    return stepBack(read, { ...page, from: page.end }, rowsThatFit(page), 0);
  };
  return {
    title: "Records",
    unit: "Offset",
    hasTimes: true,
    read: (at) => ((at.from ?? at.time) == null ? newest() : forwards(read, at)),
    older: (page) => stepBack(read, page, rowsThatFit(page), 0),
  };
}

/** @type {(name: string) => Source} */
export function messages(name) {
  const read = async (position) => {
    const page = await ask("api/streams/messages", { name, ...position });
    const rows = page.messages.map(({ position, value }) => ({ offset: position, value }));
    return { ...page, start: 0, rows };
  };
  return {
    title: "Messages",
    unit: "Position",
    hasTimes: false,
    read,
    older: (page) => stepBack(read, page, Math.max(STREAM_STEP_MIN, page.next - page.from), 1),
  };
}
