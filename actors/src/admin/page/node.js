// Node: what the node says, asked once a second.
//
// Owns:   the clock of the page; whether the node answers, and since when not.
// Keeps:  one round at a time; none while nobody looks.
// Never:  changes the page.

const INTERVAL_MS = 1000;
/** A node that answers, answers sooner. */
const PATIENCE_MS = 4000;

const PATHS = {
  actors: "api/actors",
  cluster: "api/cluster",
  log: "api/log",
  retention: "api/retention",
  entries: "api/entries",
  history: "api/history",
  parts: "api/parts",
  ready: "health/ready",
};

/** Kept in memory only. A cookie would also go with requests that other sites cause. */
let token = null;
/** What this token may not see. It is asked once, since each refusal is in the audit log. */
const forbidden = new Map();

/** GET. What the node refuses comes as {error}; no answer at all is an exception. */
export async function get(path, patienceMs = PATIENCE_MS) {
  if (forbidden.has(path)) return forbidden.get(path);
  const response = await fetch(path, {
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    cache: "no-store",
    signal: AbortSignal.timeout(patienceMs),
  });
  const answer = await response.json();
  // Not being ready is an answer, too.
  if (response.ok || "ready" in answer) return answer;
  const refusal = { error: answer.error ?? `status ${response.status}`, status: response.status };
  if (response.status === 403) forbidden.set(path, refusal);
  return refusal;
}

/**
 * Asks again and again. `heard` gets each round's answers; `lost` is told since when the node has
 * not answered, with each round in which it does not. `askToken` gets the node's reason for wanting
 * a token, and promises one.
 */
export function watch({ heard, lost, askToken }) {
  let since = null;
  let timer = null;
  let busy = false;

  async function round() {
    if (busy || document.hidden) return;
    busy = true;
    clearTimeout(timer);
    const began = Date.now();
    let answers = null;
    try {
      const all = Object.entries(PATHS).map(async ([name, path]) => [name, await get(path)]);
      answers = Object.fromEntries(await Promise.all(all));
    } catch {
      // A page that is hidden meanwhile, or a machine that slept, lost nothing.
      if (!document.hidden) since ??= began;
    }
    if (answers?.actors.status === 401) {
      token = await askToken(answers.actors.error);
      forbidden.clear();
      busy = false;
      return round();
    }
    busy = false;
    timer = setTimeout(round, Math.max(100, INTERVAL_MS - (Date.now() - began)));
    if (answers) {
      since = null;
      heard(answers);
    } else if (since != null) {
      lost(since);
    }
  }

  document.addEventListener("visibilitychange", round);
  round();
}
