// Everything that talks to the node: the token, requests, and the stream of updates.

const RETRY_MS = 1000;
const SILENCE_MS = 7000; // an update takes up to 3 s while another node hangs
const REQUEST_MS = 30000;
const ANSWERS_MS = 150;

/** What the page knows. lost tells why the node does not answer, and locked why it may not be read. */
export const state = { update: null, heardAt: 0, lost: '', locked: '' };

let changed = () => {};

/** Asks for the page to be drawn again. */
export const redraw = () => changed();

/**
 * Reads or writes a browser's store. Some browsers refuse that, and the value is then not kept.
 * @param {'localStorage' | 'sessionStorage'} store
 */
export function stored(store, name, value = null) {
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

async function send(path, { body = null, withToken = token, signal = AbortSignal.timeout(REQUEST_MS) }) {
  const headers = withToken ? { Authorization: `Bearer ${asBytes(withToken)}` } : {};
  const post = body && { method: 'POST', body: JSON.stringify(body), headers: { ...headers, 'Content-Type': 'application/json' } };
  const response = await fetch(`api/v1/${path}`, { headers, signal, cache: 'no-store', ...post });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw Object.assign(new Error(problem.error ?? `HTTP status ${response.status}`), { status: response.status, known: problem.known });
}

/** Makes a request, which is a POST if it has a body. An error has isOfRequest, and the answer's status, if any. */
export async function ask(path, options = {}) {
  try {
    return await (await send(path, options)).json();
  } catch (error) {
    throw Object.assign(error, { isOfRequest: true });
  }
}

const answers = new Map();

const isDue = (a) => !a.busy && !state.lost && a.heardAt !== state.heardAt && performance.now() - a.askedAt >= a.everyMs - 200;

// Asks for an answer. The result is dropped if a later request has taken its place.
async function load(a, path) {
  const turn = {};
  Object.assign(a, { path, busy: turn, heardAt: state.heardAt, askedAt: performance.now() });
  const result = await ask(path).then((data) => ({ data, error: null }), (error) => ({ error }));
  if (a.busy === turn) Object.assign(a, result, { busy: null });
}

/**
 * Returns the last answer to a path as {data, error}, and asks again if it is older than everyMs.
 * While a new path is on its way, the data of the old one under that name stays.
 */
export function polled(name, path, everyMs = 0) {
  if (!answers.has(name)) answers.set(name, {});
  const a = Object.assign(answers.get(name), { used: true, everyMs });
  if (a.path !== path || isDue(a)) load(a, path).then(redraw);
  return a;
}

// Draws an update together with the answers that it makes due, because each frame costs the
// browser more than a request does. A slow answer holds the update back only for a moment.
async function drawWithAnswers() {
  const late = setTimeout(redraw, ANSWERS_MS);
  await Promise.all([...answers.values()].filter((a) => a.path && isDue(a)).map((a) => load(a, a.path)));
  clearTimeout(late);
  redraw();
}

/** Forgets the answers that the last drawing did not use. */
export function sweep() {
  for (const [name, a] of answers) {
    if (!a.used) answers.delete(name);
    a.used = false;
  }
}

/** Drops the answers whose names begin so. The next drawing asks for them again. */
export function forget(prefix) {
  for (const name of answers.keys()) {
    if (name.startsWith(prefix)) answers.delete(name);
  }
  redraw();
}

/** Makes the next drawing ask for everything again. */
export function refresh() {
  for (const a of answers.values()) a.path = null;
  redraw();
}

// Reads one stream to its end. EventSource cannot send a token, so this uses fetch.
async function readStream(abort, heard) {
  const silent = () => abort.abort(new Error(`no update received for ${SILENCE_MS / 1000} s`));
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
      endStream = () => { ended = true; abort.abort(); resolve(null); };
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
        drawWithAnswers();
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
