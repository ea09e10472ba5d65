// The dialogs. Nothing is changed without one, and the safe button has the focus.

import { fieldText, h, render } from './dom.js';
import { count, plural } from './format.js';
import { ask, hasToken, refresh, setToken } from './node.js';
import { facts, prose } from './parts.js';
import { contents, partOf } from './records.js';

const dialog = document.querySelector('dialog');
const notice = document.getElementById('done');
const NOTICE_MS = 8000;

let noticeTimer;
let openings = 0;

function tell(text) {
  render(notice, h('p', {}, prose(text)));
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => render(notice), NOTICE_MS);
}

export const tokenField = (label, hint) => h('label.field', { key: 'token' }, label,
  h('input', { type: 'password', name: 'token', autocomplete: 'off' }), h('small', {}, hint));

const TOKEN_HINT = 'The browser stores the token until you close this tab.';

/**
 * Asks, then calls run(request, form). request is ask() with the token. What run returns is shown
 * as a notice, or in the dialog if it is a tree. A function is called to open the next dialog.
 */
export function confirm({ title, text, verb, danger = false, fields = null, run }) {
  const key = ++openings;
  const now = { busy: false, failure: '', result: null, needsToken: !hasToken() };
  const onsubmit = async (event) => {
    event.preventDefault();
    if (now.busy) return;
    const form = new FormData(event.target);
    const typed = fieldText(event.target, 'token');
    draw({ busy: true, failure: '' });
    try {
      const result = await run((path, body, options) => ask(path, { body, withToken: typed || undefined, ...options }), form);
      if (typed) setToken(typed);
      if (typeof result === 'function') {
        if (key === openings && dialog.open) {
          dialog.close();
          result();
        }
      } else if (typeof result === 'string') {
        if (key === openings) dialog.close();
        tell(result);
      } else {
        draw({ result });
        dialog.querySelector('button').focus();
      }
    } catch (error) {
      if (!error.isOfRequest) reportError(error); // a bug must not pass for a failure of the node
      const refused = error.status === 401 || error.status === 403;
      let failure = error.status ? error.message : 'The node did not respond, but it may have applied the change anyway. Check the current state before you try again.';
      if (error.status === 401) failure = typed || hasToken() ? 'The token does not match node.token.' : 'This action requires the token in node.token.';
      draw({ busy: false, failure, needsToken: now.needsToken || refused });
      if (key !== openings || !dialog.open) tell(`${verb} failed: ${failure}`);
      else if (refused) dialog.querySelector('form').token.select();
    }
    refresh();
  };
  function draw(change) {
    Object.assign(now, change);
    if (key !== openings) return;
    render(dialog, h('form', { key, onsubmit },
      h('h2', { id: 'dialog-title' }, title),
      h('div', { id: 'dialog-text' }, now.result ?? h('p', {}, text)),
      !now.result && [fields, now.needsToken && tokenField('Token', `Enter the value of node.token, or leave the field empty if no token is configured. ${TOKEN_HINT}`)],
      h('p.failure', { role: 'alert' }, prose(now.failure)),
      h('div.buttons', {},
        h('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, now.result ? 'Close' : 'Cancel'),
        !now.result && h('button.primary', { type: 'submit', class: danger && 'danger', 'aria-disabled': String(now.busy) }, now.busy ? 'Working…' : verb))));
  }
  draw();
  dialog.showModal();
}

// A closed dialog keeps neither a typed token nor a record.
dialog.addEventListener('close', () => dialog.open || render(dialog));

export function editToken() {
  const use = (value) => { setToken(value); dialog.close(); };
  render(dialog, h('form', { key: ++openings, onsubmit: (event) => { event.preventDefault(); use(fieldText(event.target, 'token')); } },
    h('h2', { id: 'dialog-title' }, 'Token'),
    h('p', { id: 'dialog-text' }, `${hasToken() ? 'A' : 'No'} token is stored in this tab. The token in node.token lets you make changes and see the contents of records, including those quoted in error messages.`),
    tokenField('New token', TOKEN_HINT),
    h('div.buttons', {},
      h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel'),
      hasToken() && h('button', { type: 'button', onclick: () => use('') }, 'Remove token'),
      h('button.primary', { type: 'submit' }, 'Use token'))));
  dialog.showModal();
}

export const sinkPath = (name, verb) => `sinks/${encodeURIComponent(name)}/${verb}`;

export const pauseSink = (name) => confirm({
  title: `Pause sink ${name}?`, verb: 'Pause',
  text: 'The sink will receive no batches until you resume it. The log retains the undelivered batches, so it keeps growing. If the log fills up, ingestion pauses for all sinks.',
  run: (request) => request(sinkPath(name, 'pause'), {}).then(() => `Paused sink ${name}.`),
});

export const resumeSink = (name, verb) => confirm({
  title: `${verb} sink ${name}?`, verb,
  text: 'Delivery resumes immediately, starting with the oldest batch that the sink has not received.',
  run: (request) => request(sinkPath(name, 'resume'), {}).then(() => `Resumed delivery to sink ${name}.`),
});

export const skipGap = (gap) => confirm({
  title: `Skip the gap in partition ${gap.partition} of ${gap.topic}?`, verb: 'Skip', danger: true,
  text: `Offsets ${count(gap.first)} to ${count(gap.last)} will be skipped permanently, along with any further offsets that Kafka has deleted in the meantime. Forebay records the gap and resumes consuming the partition.`,
  run: async (request) => {
    const done = await request('gaps/skip', { topic: gap.topic, partition: gap.partition });
    return `Skipped offsets ${count(done.first)} to ${count(done.last)} in partition ${done.partition} of ${done.topic}.`;
  },
});

export const recordName = (p) => `the record at offset ${count(p.offset)} in partition ${p.partition} of ${p.topic}`;

// A redrive may read later records from Kafka for a long time, so its requests have no timeout.
const UNLIMITED = { signal: null };

// One request for each lane. After a failure, the lanes before it are done.
async function redriveAll(request, bodies) {
  let [redriven, obsolete, left, why] = [0, 0, 0, ''];
  const summary = () => `Redrove ${plural(redriven, 'record')}${obsolete ? ` and discarded ${plural(obsolete, 'obsolete record')}` : ''}`;
  for (const body of bodies) {
    const done = await request('parked/redrive', body, UNLIMITED).catch((error) => {
      if (redriven || obsolete) error.message = `${summary()} before this error occurred: ${error.message}`;
      throw error;
    });
    [redriven, obsolete, left, why] = [redriven + done.redriven, obsolete + (done.obsolete ?? 0), left + done.left, why || done.why];
  }
  return left ? h('p', {}, prose(`${summary()}. ${plural(left, 'record remains', 'records remain')} parked: ${why}`)) : `${summary()}.`;
}

// Asks again, before anything changes, if a dry run finds records that cannot be verified.
async function redriveChecked(request, bodies) {
  const plans = [];
  for (const body of bodies) plans.push(await request('parked/redrive', { ...body, dryRun: true }, UNLIMITED));
  const accepting = (accepted) => bodies.map((body, i) => ({ ...body, keepUnverified: !(accepted && plans[i].unverified) }));
  const doubtful = plans.filter((plan) => plan.unverified);
  if (!doubtful.length) return redriveAll(request, accepting(false));
  const records = plural(doubtful.reduce((sum, plan) => sum + plan.unverified, 0), 'record');
  return () => confirm({
    title: `${records} may overwrite newer rows`, verb: 'Redrive', danger: true,
    text: `Forebay cannot rule out that ${records} would overwrite newer rows or restore deleted ones: ${doubtful[0].whyUnverified}. Such records remain parked unless you include them.`,
    fields: h('label', {}, h('input', { type: 'checkbox', name: 'unverified' }), ` Include ${records} that cannot be verified`),
    run: (again, form) => redriveAll(again, accepting(form.has('unverified'))),
  });
}

const REDRIVE = 'If the sink refuses a record again, that record is parked again. If the sink keeps rows by key, a record is discarded instead when a later record has replaced or deleted its row.';

export const redrive = (p) => confirm({
  title: `Redrive parked record ${p.lane}-${p.id}?`, verb: 'Redrive',
  text: `Forebay will redeliver ${recordName(p)} to sink ${p.sink} in a later batch. ${REDRIVE}`,
  run: (request) => redriveChecked(request, [{ lane: p.lane, ids: [p.id] }]),
});

export const redriveSink = (sink, lanes) => confirm({
  title: `Redrive all parked records of sink ${sink}?`, verb: 'Redrive all',
  text: `Forebay will redeliver the records to the sink in later batches. ${REDRIVE}`,
  run: (request) => redriveChecked(request, lanes.map((lane) => ({ lane, all: true, sink }))),
});

export const discard = (p) => confirm({
  title: `Discard parked record ${p.lane}-${p.id}?`, verb: 'Discard', danger: true,
  text: `Sink ${p.sink} will never receive ${recordName(p)}. This cannot be undone.`,
  run: (request) => request('parked/discard', { lane: p.lane, ids: [p.id] }).then(() => `Discarded parked record ${p.lane}-${p.id}.`),
});

export const recordFacts = (r) => [
  ['Key', partOf(r, 'key')], ['Value', partOf(r, 'value')], ...r.headers.map(([name, value]) => ['Header', [contents(name), contents(value)]]),
];

export const showParked = (p) => confirm({
  title: `Parked record ${p.lane}-${p.id}`, verb: 'Show',
  text: `Read ${recordName(p)} from the log, and show its key, value and headers.`,
  run: async (request) => facts(recordFacts(await request(`parked/${p.lane}/${p.id}?decode=true`))),
});

export const transfer = (lane, candidates) => confirm({
  title: `Transfer leadership of lane ${lane.lane}?`, verb: 'Transfer',
  text: `Node ${lane.leader} will hand the lane over to the new leader. Ingestion and delivery in this lane pause briefly, and no records are lost.`,
  fields: h('label.field', {}, 'New leader', h('select', { name: 'to' }, candidates.map((node) => h('option', { value: node, selected: node === lane.preferred }, node)))),
  run: async (request, form) => {
    const change = await request('cluster/transfer', { lane: lane.lane, to: form.get('to') ?? '' });
    return [change.did, ...change.then ?? []].map((text) => text.replace(/\.?$/, '.')).join(' ');
  },
});
