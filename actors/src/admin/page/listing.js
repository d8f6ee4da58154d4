// A list of topics, groups or streams. It asks only for the rows that it shows.

import { ask } from "./ask.js";
import { make, say } from "./dom.js";
import { fillTable, table } from "./table.js";

const ROWS = 10;

export class Listing {
  #section;
  #path;
  #columns;
  #table;
  #filter;
  #previous = make("button", { class: "previous" }, "Previous");
  #next = make("button", { class: "next" }, "Next");
  /** The last name of each page before the one that is shown. */
  #trail = [];
  /** The last name of this page, if another page follows. */
  #last = null;
  /** The request in flight. The answer to any earlier one is dropped. */
  #request = null;

  /**
   * @param {HTMLElement} section
   * @param {string} path
   * @param {import("./table.js").Column[]} columns
   */
  constructor(section, path, columns) {
    this.#section = section;
    this.#path = path;
    this.#columns = columns;
    this.#table = table(columns);
    this.#table.hidden = true;
    this.#filter = make("input", {
      type: "search",
      placeholder: "Name begins with",
      "aria-label": `Beginning of the names of ${section.id}`,
    });
    this.#filter.oninput = () => this.#turn([]);
    this.#previous.onclick = () => this.#turn(this.#trail.slice(0, -1));
    this.#next.onclick = () => this.#last != null && this.#turn([...this.#trail, this.#last]);
    const tools = make("div", { class: "tools" }, this.#filter, this.#previous, this.#next);
    section.querySelector(".head").append(tools);
    section.append(make("div", { class: "wide" }, this.#table));
  }

  /** @param {boolean} isServed Whether this node runs the gateway. */
  async refresh(isServed) {
    this.#section.hidden = !isServed;
    if (isServed && !this.#request) await this.#load();
  }

  /** @param {string[]} trail */
  #turn(trail) {
    this.#trail = trail;
    this.#last = null;
    this.#load();
  }

  async #load() {
    const prefix = this.#filter.value;
    const request = ask(this.#path, { prefix, after: this.#trail.at(-1), limit: ROWS + 1 });
    this.#request = request;
    const { found = [], error } = await request.then(
      (found) => ({ found }),
      (error) => ({ error }),
    );
    if (this.#request !== request) return;
    this.#request = null;
    const rows = found.slice(0, ROWS);
    this.#last = found.length > ROWS ? rows.at(-1).name : null;
    this.#previous.disabled = !this.#trail.length;
    this.#next.disabled = this.#last == null;
    const isPaged = !(this.#previous.disabled && this.#next.disabled);
    this.#previous.hidden = this.#next.hidden = !isPaged;
    this.#filter.hidden = !rows.length && !prefix;
    const none = prefix ? "no name begins like this" : "none yet";
    const note = isPaged ? `page ${this.#trail.length + 1}` : rows.length ? "" : none;
    say(this.#section.querySelector(".aside"), error?.message ?? note);
    fillTable(this.#table, this.#columns, rows, (row) => row.name);
  }
}
