// Retention: the limits by which the log is trimmed, and how far each cursor lags.

import { list, make, say, tell } from "./dom.js";
import { bytes, count, span } from "./format.js";

/**
 * @typedef {{name: string, offset: number, lag_bytes: number, lost_bytes: number}} Cursor
 * @typedef {{cursor: string, bytes: number, left_s: number}} Hold
 * @typedef {{bytes_max: ?number, age_max_s: ?number, hold_max_s: number, never_before_s: ?number,
 *   hold: ?Hold, cursors: Cursor[], error?: string}} Retention
 */

/** Rows that are always shown. There may be 4,096, which are drawn only on request. */
const SLOWEST_MAX = 10;
/** What cannot be seen, or changes how the text around it looks, and the escapes' own marks. */
const ESCAPED = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}"\\]/gu;
const SECONDS = { d: 86_400, h: 3600, min: 60 };

/** @param {{retention: Retention}} answers */
export function retention({ retention: answer }) {
  const section = document.getElementById("retention");
  section.hidden = Boolean(answer.error);
  if (answer.error) return;
  const { cursors, hold } = answer;
  const limits = {
    bytes_max: answer.bytes_max == null ? "none" : bytes(answer.bytes_max),
    age_max: duration(answer.age_max_s),
    hold_max: duration(answer.hold_max_s),
    never_before: duration(answer.never_before_s),
  };
  for (const [name, text] of Object.entries(limits))
    say(section.querySelector(`[data-fact=${name}]`), text);
  say(section.querySelector(".aside"), summary(cursors));

  rows(document.getElementById("cursors"), cursors.slice(0, SLOWEST_MAX), hold);
  const [fold, others] = [section.querySelector("details"), cursors.slice(SLOWEST_MAX)];
  fold.hidden = !others.length;
  say(fold.firstElementChild, `${count(others.length)} more`);
  fold.ontoggle = () => rows(fold.lastElementChild, fold.open ? others : [], hold);
  fold.ontoggle();
}

/** @type {(cursors: Cursor[]) => string} */
function summary(cursors) {
  if (!cursors.length) return "no cursors";
  const all =
    cursors.length === 1 ? "1 cursor" : `${count(cursors.length)} cursors, the slowest first`;
  const lost = cursors.filter((cursor) => cursor.lost_bytes).length;
  return lost ? `${all}; ${count(lost)} with lost entries` : all;
}

/**
 * A setting in the largest unit that needs no rounding.
 * @type {(seconds: ?number) => string}
 */
function duration(seconds) {
  if (!seconds) return "none";
  const [unit, size] = Object.entries(SECONDS).find(([, it]) => seconds % it === 0) ?? ["s", 1];
  return `${count(seconds / size)} ${unit}`;
}

/** @type {(parent: Element, cursors: Cursor[], hold: ?Hold) => void} */
function rows(parent, cursors, hold) {
  list(
    parent,
    cursors,
    ({ name }) => name,
    ({ name }) => make("li", {}, make("code", {}, shown(name)), make("p"), make("span")),
    (row, cursor) => {
      const [, state, offset] = row.children;
      tell(state, standing(cursor, hold));
      say(offset, `at ${count(cursor.offset)}`);
    },
  );
}

/** @type {(cursor: Cursor, hold: ?Hold) => {words: string, kind: string}} */
function standing({ name, lag_bytes: lag, lost_bytes: lost }, hold) {
  const behind = `${bytes(lag)} behind`;
  if (lost) return { words: `${behind}, has lost ${bytes(lost)} to a trim`, kind: "bad" };
  if (hold?.cursor !== name) return { words: behind, kind: "good" };
  return { words: `${behind}, loses entries in ${span(hold.left_s * 1000)}`, kind: "fair" };
}

/**
 * In quotes and with escapes, if it has blanks or characters that cannot be seen.
 * @type {(name: string) => string}
 */
function shown(name) {
  const escaped = name.replace(ESCAPED, (it) =>
    '"\\'.includes(it) ? `\\${it}` : `\\u{${it.codePointAt(0).toString(16)}}`,
  );
  return escaped === name && !name.includes(" ") ? name : `"${escaped}"`;
}
