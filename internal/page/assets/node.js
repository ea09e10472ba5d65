// Everything that talks to the node: the token, requests, and the stream of updates.

const RETRY_MS = 1000;
const SILENCE_MS = 7000; // an update takes up to 3 s while another node hangs
const REQUEST_MS = 30000;

/** What the page knows. lost tells why the node does not answer, and locked why it may not be read. */
export const state = { update: null, heardAt: 0, lost: '', locked: '' };

let changed = () => {};

/** Asks for the page to be drawn again. */
export const redraw = () => changed();

/** Reads or writes a browser's store. Some browsers refuse that, and the value is then not kept. */
export function stored(store, name, value) {
  try {
    if (value) window[store].setItem(name, value);
    else if (value === '') window[store].removeItem(name);
    return window[store].getItem(name) ?? '';
  } catch {
    return value ?? '';
  }
}

let token = stored('sessionStorage', 'forebay.token');
let endStream = () => {};

export const hasToken = () => token !== '';

/** Keeps a token until the tab is closed. What was read with the old one is dropped. */
export function setToken(value) {
  token = stored('sessionStorage', 'forebay.token', value);
  answers.clear();
  endStream();
}

// A header takes bytes, and the node compares those of UTF-8.
const asBytes = (text) => String.fromCharCode(...new TextEncoder().encode(text));

async function send(path, { body, withToken = token, signal = AbortSignal.timeout(REQUEST_MS) }) {
  const headers = withToken ? { Authorization: `Bearer ${asBytes(withToken)}` } : {};
  const post = body && { method: 'POST', body: JSON.stringify(body), headers: { ...headers, 'Content-Type': 'application/json' } };
  const response = await fetch(`api/v1/${path}`, { headers, signal, cache: 'no-store', ...post });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw Object.assign(new Error(problem.error ?? `HTTP status ${response.status}`), { status: response.status, known: problem.known });
}

/** Makes a request, which is a POST if it has a body. An error has the answer's status, if any. */
export async function ask(path, options = {}) {
  return (await send(path, options)).json();
}

const answers = new Map();

/**
 * Returns the last answer to a path as {data, error}, and asks again if it is older than everyMs.
 * While a new path is on its way, the data of the old one under that name stays.
 */
export function polled(name, path, everyMs = 0) {
  if (!answers.has(name)) answers.set(name, {});
  const a = answers.get(name);
  a.used = true;
  const due = !a.busy && a.heardAt !== state.heardAt && performance.now() - a.askedAt >= everyMs - 200;
  if (a.path !== path || (due && !state.lost)) {
    const turn = {};
    Object.assign(a, { path, busy: turn, heardAt: state.heardAt, askedAt: performance.now() });
    ask(path).then((data) => ({ data, error: null }), (error) => ({ error })).then((result) => {
      if (a.busy !== turn) return;
      Object.assign(a, result, { busy: null });
      redraw();
    });
  }
  return a;
}

/** Forgets the answers that the last drawing did not use. */
export function sweep() {
  for (const [name, a] of answers) {
    if (!a.used) answers.delete(name);
    a.used = false;
  }
}

/** Makes the next drawing ask for everything again. */
export function refresh() {
  for (const a of answers.values()) a.path = null;
  redraw();
}

// Reads one stream to its end. EventSource cannot send a token, so this uses fetch.
async function readStream(abort, heard) {
  const silent = () => abort.abort(new Error(`no update for ${SILENCE_MS / 1000} s`));
  let watchdog = setTimeout(silent, SILENCE_MS);
  try {
    const response = await send('page/events', { signal: abort.signal });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = '', part; !(part = await reader.read()).done;) {
      const lines = (rest + part.value).split('\n');
      rest = lines.pop();
      const data = lines.findLast((line) => line.startsWith('data: '));
      if (!data) continue;
      const update = JSON.parse(data.slice('data: '.length));
      if (update.error) throw new Error(update.error);
      clearTimeout(watchdog);
      watchdog = setTimeout(silent, SILENCE_MS);
      heard(update);
    }
  } finally {
    clearTimeout(watchdog);
    abort.abort();
  }
}

/** Follows the node for ever. A hidden tab holds no connection. */
export async function follow(onChange) {
  changed = onChange;
  document.addEventListener('visibilitychange', () => endStream());
  for (;;) {
    const abort = new AbortController();
    let ended = false;
    const interrupted = new Promise((resolve) => {
      endStream = () => { ended = true; abort.abort(); resolve(); };
    });
    if (document.hidden) {
      await interrupted;
      continue;
    }
    const pause = new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
    let updates = 0;
    try {
      await readStream(abort, (update) => {
        updates++;
        Object.assign(state, { update, heardAt: Date.now(), lost: '', locked: '' });
        redraw();
      });
    } catch (error) {
      if (ended) continue;
      if (error.status === 401) Object.assign(state, { update: null, lost: '', locked: error.message });
      else if (!updates || error.name !== 'TypeError') state.lost = error.name === 'TypeError' ? 'the connection failed' : error.message;
      redraw();
    }
    await (state.locked ? interrupted : Promise.race([pause, interrupted]));
  }
}
