// Pages through entries, records or messages, and follows them as they come.

import { list, make, mark, say } from "./dom.js";
import { bytes, count } from "./format.js";
import { label, parseTime, timestamp, value } from "./text.js";

/**
 * @typedef {import("./sources.js").Page} Page
 * @typedef {import("./sources.js").Position} Position
 * @typedef {import("./sources.js").Row} Row
 * @typedef {import("./sources.js").Source} Source
 */

/** While it follows, the oldest rows beyond so many go. */
const FOLLOWED_ROWS_MAX = 100;
/** If so many pages in a second do not reach the end, it jumps there. Nobody reads that fast. */
const FOLLOWED_PAGES_MAX = 4;
/** Within so many pixels of the end, new rows scroll into view. */
const NEAR_END = 40;

export class Viewer {
  #source;
  /** @type {Page | null} */
  #page = null;
  /** The request in flight. The answer to any earlier one is dropped. */
  #request = null;
  #isFollowing = false;
  #buttons = {};
  #range = make("p", { class: "range" });
  #note = make("p", { class: "note", role: "status" });
  #rows = make("ol", { class: "rows", tabindex: "0" });
  /** @type {HTMLElement} */
  element;

  /**
   * @param {Source} source
   * @param {Position} position
   */
  constructor(source, position) {
    this.#source = source;
    mark(this.#rows, "aria-label", source.title);
    const actions = {
      Oldest: () => this.#go({ from: 0 }),
      Older: () => this.#turn(source.older(this.#page)),
      Newer: () => this.#go({ from: this.#page.next }),
      Newest: () => this.#go({}),
      Follow: () => (this.#isFollowing ? this.#pause() : this.#go({}, true)),
    };
    for (const [words, onclick] of Object.entries(actions)) {
      const button = make("button", { class: words.toLowerCase() }, words);
      this.#buttons[words] = Object.assign(button, { onclick });
    }
    const buttons = make("div", { class: "tools" }, ...Object.values(this.#buttons));
    const tools = make("div", { class: "head" }, this.#form(), buttons);
    this.element = make("div", {}, tools, this.#note, this.#rows, this.#range);
    this.#go(position);
  }

  /** Called once a second. */
  async refresh() {
    if (!this.#isFollowing || this.#request) return;
    if (!this.#page) return this.#go({}, true);
    const { scrollHeight, scrollTop, clientHeight } = this.#rows;
    const isAtEnd = scrollHeight - scrollTop - clientHeight < NEAR_END;
    if ((await this.#show(this.#extend(this.#page))) && isAtEnd) this.#scrollToEnd();
  }

  #form() {
    const { unit, hasTimes } = this.#source;
    const example = timestamp(Date.now()).slice(0, 16);
    const words = hasTimes ? `${unit}, or time: ${example}` : `${unit} in bytes`;
    const input = make("input", { placeholder: words, "aria-label": words, required: "" });
    const form = make("form", { class: "tools" }, input, make("button", {}, "Go"));
    form.onsubmit = (event) => {
      event.preventDefault();
      const text = input.value.trim();
      const [digits, time] = [text.replaceAll(",", ""), parseTime(text)];
      if (/^\d{1,15}$/.test(digits)) return this.#go({ from: Number(digits) });
      if (hasTimes && !Number.isNaN(time)) return this.#go({ time: Math.max(0, time) });
      this.#pause();
      const times = `Enter an offset, or a time such as ${example} or ${example.slice(-5)}.`;
      say(this.#note, hasTimes ? times : "Enter a position in bytes. Streams have no times.");
    };
    return form;
  }

  /** @type {(position: Position, isFollowing?: boolean) => Promise<void>} */
  async #go(position, isFollowing = false) {
    const note = position.time == null ? "" : this.#source.timeNote;
    const reading = this.#source.read(position).then((page) => ({ ...page, note }));
    const isShown = await this.#turn(reading, isFollowing);
    if (isShown && (position.from ?? position.time) == null) this.#scrollToEnd();
  }

  /** @type {(reading: Promise<Page>, isFollowing?: boolean) => Promise<boolean>} */
  async #turn(reading, isFollowing = false) {
    this.#isFollowing = isFollowing;
    mark(this.#rows, "aria-busy", "true");
    const isShown = await this.#show(reading);
    if (isShown) this.#rows.scrollTop = 0;
    return isShown;
  }

  #pause() {
    this.#isFollowing = false;
    this.#request = null;
    mark(this.#rows, "aria-busy", null);
    this.#enable();
  }

  /**
   * `page` with the rows that have come since.
   * @type {(page: Page) => Promise<Page>}
   */
  async #extend(page) {
    for (let n = 0; n < FOLLOWED_PAGES_MAX; n += 1) {
      const more = await this.#source.read({ from: page.next });
      // The source was trimmed, or deleted and made again.
      if (more.from !== page.next) return more;
      const all = [...page.rows, ...more.rows];
      const rows = all.slice(-FOLLOWED_ROWS_MAX);
      page = { ...more, rows, from: rows.length < all.length ? rows[0].offset : page.from };
      if (page.next >= page.end) return page;
    }
    const note = "More arrives than can be shown, so some is skipped. Older shows it.";
    return { ...(await this.#source.read({})), note };
  }

  /**
   * Resolves to whether the page is now shown.
   * @type {(request: Promise<Page & {note?: string}>) => Promise<boolean>}
   */
  async #show(request) {
    this.#request = request;
    this.#enable();
    const { page, error } = await request.then(
      (page) => ({ page }),
      (error) => ({ error }),
    );
    if (this.#request !== request) return false;
    this.#request = null;
    mark(this.#rows, "aria-busy", null);
    if (page) this.#page = page;
    else if (!error.isTransient) [this.#page, this.#isFollowing] = [null, false];
    say(this.#note, error?.message ?? page.note ?? "");
    say(this.#range, this.#page ? this.#describe(this.#page) : "");
    // A stream that was made again has other rows at the same positions.
    const key = (row) => `${row.offset} ${row.value?.bytes}`;
    list(this.#rows, this.#page?.rows ?? [], key, line, () => {});
    this.#enable();
    return Boolean(page);
  }

  #enable() {
    const [page, { Older, Newer, Follow }] = [this.#page, this.#buttons];
    Older.disabled = !page || page.from <= page.start;
    Newer.disabled = !page || page.next >= page.end;
    mark(Follow, "aria-pressed", this.#isFollowing);
  }

  /** @type {(page: Page) => string} */
  #describe({ start, end, from, next, rows }) {
    const { title, unit } = this.#source;
    const [what, units] = [title.toLowerCase(), `${unit.toLowerCase()}s`];
    if (start === end) return `No ${what}.`;
    const all = `The ${units} begin at ${count(start)} and end before ${count(end)}.`;
    if (rows.length) return all;
    const to = next < end ? count(next) : "the end";
    return `No ${what} from ${count(from)} to ${to}. ${all}`;
  }

  #scrollToEnd() {
    this.#rows.scrollTop = this.#rows.scrollHeight;
  }
}

/** @type {(row: Row, offset?: string | Element) => Element} */
export function line(row, offset = count(row.offset)) {
  const about = make("p", { class: "about" });
  if (row.unix_ms != null) about.append(make("time", {}, timestamp(row.unix_ms)));
  if (row.key) about.append(make("span", {}, "key ", make("code", {}, label(row.key))));
  for (const [name, content] of row.headers ?? []) {
    about.append(make("span", {}, label(name), ": ", make("code", {}, label(content))));
  }
  return make(
    "li",
    {},
    make("span", { class: "offset" }, offset),
    about,
    value(row.value),
    make("span", { class: "size" }, row.value ? bytes(row.value.bytes) : ""),
  );
}
