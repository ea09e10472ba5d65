// The dialogs. Nothing is changed without one, and the safe button has the focus.

import { h, render } from './dom.js';
import { count, plural } from './format.js';
import { ask, hasToken, refresh, setToken } from './node.js';
import { facts, prose } from './parts.js';
import { contents } from './records.js';

const dialog = document.getElementById('dialog');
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

const TOKEN_HINT = 'It is kept until this tab is closed.';

/**
 * Asks, then calls run(request, form). request is ask() with the token. What run returns is shown
 * as a notice, or in the dialog if it is a tree. A function is called to open the next dialog.
 */
export function confirm({ title, text, verb, danger, fields, run }) {
  const key = ++openings;
  const now = { busy: false, failure: '', result: null, needsToken: !hasToken() };
  const onsubmit = async (event) => {
    event.preventDefault();
    if (now.busy) return;
    const form = new FormData(event.target);
    const typed = form.get('token')?.trim();
    draw({ busy: true, failure: '' });
    try {
      const result = await run((path, body) => ask(path, { body, withToken: typed || undefined }), form);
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
      const refused = error.status === 401 || error.status === 403;
      let failure = error.status ? error.message : 'The node did not answer. The change may have been made all the same: look before you try again.';
      if (error.status === 401) failure = typed || hasToken() ? 'That is not the token of node.token.' : 'This needs the token of node.token.';
      draw({ busy: false, failure, needsToken: now.needsToken || refused });
      if (key !== openings || !dialog.open) tell(`${verb} failed: ${failure}`);
      else if (refused) dialog.querySelector('[name=token]').select();
    }
    refresh();
  };
  function draw(change) {
    Object.assign(now, change);
    if (key !== openings) return;
    render(dialog, h('form', { key, onsubmit },
      h('h2', { id: 'dialog-title' }, title),
      h('div', { id: 'dialog-text' }, now.result ?? h('p', {}, text)),
      !now.result && [fields, now.needsToken && tokenField('Token', `The value of node.token. Leave it empty if none is set. ${TOKEN_HINT}`)],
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
  render(dialog, h('form', { key: ++openings, onsubmit: (event) => { event.preventDefault(); use(new FormData(event.target).get('token').trim()); } },
    h('h2', { id: 'dialog-title' }, 'Token'),
    h('p', { id: 'dialog-text' }, `This tab has ${hasToken() ? 'a' : 'no'} token. With that of node.token you may change things, and errors show the records that they quote.`),
    tokenField('New token', TOKEN_HINT),
    h('div.buttons', {},
      h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel'),
      hasToken() && h('button', { type: 'button', onclick: () => use('') }, 'Forget the token'),
      h('button.primary', { type: 'submit' }, 'Use the token'))));
  dialog.showModal();
}

export const sinkPath = (name, verb) => `sinks/${encodeURIComponent(name)}/${verb}`;

export const pauseSink = (name) => confirm({
  title: `Pause sink ${name}?`, verb: 'Pause',
  text: 'It gets no batches until it is resumed. The log keeps them and grows. When the log is full, the intake stops.',
  run: (request) => request(sinkPath(name, 'pause'), {}).then(() => `Sink ${name} is paused.`),
});

export const resumeSink = (name, verb) => confirm({
  title: `${verb} sink ${name}?`, verb,
  text: 'It goes on at once, with the oldest batch that it lacks.',
  run: (request) => request(sinkPath(name, 'resume'), {}).then(() => `Sink ${name} goes on.`),
});

export const skipGap = (gap) => confirm({
  title: `Skip the gap in partition ${gap.partition} of ${gap.topic}?`, verb: 'Skip', danger: true,
  text: `Offsets ${count(gap.first)} to ${count(gap.last)} are given up for good, and more if Kafka has deleted more since. The gap is recorded, and the partition is read again.`,
  run: async (request) => {
    const done = await request('gaps/skip', { topic: gap.topic, partition: gap.partition });
    return `Offsets ${count(done.first)} to ${count(done.last)} of partition ${done.partition} of ${done.topic} are skipped.`;
  },
});

export const recordName = (p) => `offset ${count(p.offset)} of partition ${p.partition} of ${p.topic}`;

// One request for each lane. After a failure, the lanes before it are done.
async function redriveAll(request, bodies) {
  let [redriven, left, why] = [0, 0, ''];
  for (const body of bodies) {
    const done = await request('parked/redrive', body).catch((error) => {
      if (redriven) error.message = `${plural(redriven, 'record')} redriven; then: ${error.message}`;
      throw error;
    });
    [redriven, left, why] = [redriven + done.redriven, left + done.left, why || done.why];
  }
  const text = `${plural(redriven, 'record')} redriven.`;
  return left ? h('p', {}, prose(`${text} ${count(left)} left parked: ${why}`)) : text;
}

const REDRIVE = 'A record that the sink refuses again is parked again.';

export const redrive = (p) => confirm({
  title: `Redrive parked record ${p.lane}-${p.id}?`, verb: 'Redrive',
  text: `Sink ${p.sink} gets ${recordName(p)} again, in a later batch. ${REDRIVE}`,
  run: (request) => redriveAll(request, [{ lane: p.lane, ids: [p.id] }]),
});

export const redriveSink = (sink, lanes) => confirm({
  title: `Redrive all parked records of sink ${sink}?`, verb: 'Redrive all',
  text: `The sink gets them again, in later batches. ${REDRIVE}`,
  run: (request) => redriveAll(request, lanes.map((lane) => ({ lane, all: true, sink }))),
});

export const discard = (p) => confirm({
  title: `Discard parked record ${p.lane}-${p.id}?`, verb: 'Discard', danger: true,
  text: `Sink ${p.sink} will never get ${recordName(p)}. This cannot be undone.`,
  run: (request) => request('parked/discard', { lane: p.lane, ids: [p.id] }).then(() => `Parked record ${p.lane}-${p.id} is discarded.`),
});

export const recordFacts = (r) => [
  ['Key', contents(r.key)], ['Value', contents(r.value)], ...r.headers.map(([name, value]) => ['Header', [contents(name), contents(value)]]),
];

export const showParked = (p) => confirm({
  title: `Parked record ${p.lane}-${p.id}`, verb: 'Show',
  text: `This reads ${recordName(p)} from the log, and shows its key, value and headers.`,
  run: async (request) => facts(recordFacts(await request(`parked/${p.lane}/${p.id}`))),
});

export const transfer = (lane, candidates) => confirm({
  title: `Transfer lane ${lane.lane}?`, verb: 'Transfer',
  text: `${lane.leader} hands over the lead. The lane's intake and deliveries stand still for a moment. Nothing is lost.`,
  fields: h('label.field', {}, 'New leader', h('select', { name: 'to' }, candidates.map((node) => h('option', { value: node, selected: node === lane.preferred }, node)))),
  run: async (request, form) => {
    const change = await request('cluster/transfer', { lane: lane.lane, to: form.get('to') ?? '' });
    return [change.did, ...change.then ?? []].map((text) => text.replace(/\.?$/, '.')).join(' ');
  },
});
