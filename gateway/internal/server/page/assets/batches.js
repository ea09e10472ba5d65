// Active and completed batches, and the view of one batch.

import { h } from './dom.js';
import { UNKNOWN, batchName, between, bytes, count, plural, seconds, sum, time } from './format.js';
import { polled, state as known } from './node.js';
import { answered, badge, batchLink, card, dim, facts, link, sinkLink, toneOf, topicLink, worstFirst } from './parts.js';
import { firstRecords } from './records.js';
import { stateOf } from './sinks.js';
import { Listing, Pager, table } from './tables.js';

const pagers = { active: new Pager(), completed: new Pager() };

// The delays of a delivery. One that began before the cut has not waited.
function delaysOf(batch, delivery) {
  const total = between(batch.cutAt, delivery.doneAt);
  const scheduling = between(batch.cutAt, delivery.startedAt);
  return { scheduling, total, processing: total == null ? null : Math.max(total - scheduling, 0) };
}

const slowest = (batch, delay) => seconds(batch.sinks.length ? Math.max(...batch.sinks.map((s) => delaysOf(batch, s)[delay])) : null);

const WAITING = 4; // sinks that a row names

// This node's log only knows that a sink lacks a batch. The status tells what the sink is doing.
function waitsFor(update, batch) {
  const sinks = update.status.lanes.find((l) => l.lane === batch.lane)?.sinks ?? [];
  const waiting = batch.sinks.filter((s) => s.state !== 'done').map(({ name }) => {
    const sink = sinks.find((s) => s.name === name && s.state !== 'idle' && (s.cursor === batch.id || s.state === 'paused'));
    return { name, state: sink ? stateOf(sink) : 'waiting' };
  });
  const shown = worstFirst(waiting, (s) => toneOf(s.state)).slice(0, WAITING);
  return [shown.map((s) => h('span.pair', {}, s.name, ' ', badge(s.state))), waiting.length > WAITING && dim(`and ${waiting.length - WAITING} more`)];
}

const COLUMNS = [
  ['Batch', (b) => batchLink(b.id)],
  ['Cut at', (b) => time(b.cutAt)],
  ['Records', (b) => count(b.records), 'number'],
  ['Size', (b) => bytes(b.bytes), 'number'],
];

const QUIET_MS = 10000;
let progress = '';
let progressAt = 0;

// The lists change only with a cut or a delivery. This node's copy of a lane may be a moment behind
// its leader's status, so they are asked for once more after that.
function listsChange() {
  const now = known.update.status.lanes.map((l) => [l.batches.lastCut, l.sinks.map((s) => `${s.name} ${s.cursor}`)]).join();
  if (now !== progress) [progress, progressAt] = [now, known.heardAt];
  return known.heardAt - progressAt < 1500;
}

function list(state, title, columns, { aside, none }) {
  const pager = pagers[state];
  const answer = polled(state, `page/batches?state=${state}&from=${pager.place}`, listsChange() ? 0 : QUIET_MS);
  const order = state === 'active' ? ['Older', 'Newer'] : ['Newer', 'Older'];
  return card(title, aside, answered(answer, ({ batches, next }) => [
    table(title, [...COLUMNS, ...columns], batches, { none }),
    pager.buttons(`${state} batches`, next, order),
  ]));
}

function activeBatches(update) {
  const all = sum(update.status.lanes, (l) => l.batches.active);
  return list('active', 'Active batches', [
    ['Age', (b) => seconds(between(b.cutAt, update.at)), 'number'],
    ['Waiting for', (b) => waitsFor(update, b), 'wide'],
  ], { aside: all > 0 && `${count(all)}, oldest first`, none: 'All batches have been delivered.' });
}

function completedBatches() {
  return list('completed', 'Completed batches', [
    ['Scheduling delay', (b) => slowest(b, 'scheduling'), 'number'],
    ['Processing time', (b) => slowest(b, 'processing'), 'number'],
    ['Total delay', (b) => slowest(b, 'total'), 'number'],
    ['Attempts', (b) => count(Math.max(0, ...b.sinks.map((s) => s.attempts))), 'number'],
  ], { aside: 'Newest first, with the times of the slowest sink', none: 'The log contains no completed batches.' });
}

const RANGES = 100;
const ranges = new Listing();

function rangesCard(batch) {
  const { words } = ranges.about(batch.id);
  const found = ranges.sorted(batch.ranges.filter((r) => words.every((w) => (/^\d+$/.test(w) ? r.partition === Number(w) : r.topic.toLowerCase().includes(w)))));
  const skip = Number(ranges.pager.place);
  return card('Offset ranges', [plural(found.length, 'partition'), ranges.field('Topic or partition', batch.ranges.length)],
    table('Offset ranges', [
      ['Topic', (r) => topicLink(r.topic), null, (r) => r.topic],
      ['Partition', (r) => r.partition, 'number', (r) => r.partition],
      ['First offset', (r) => count(r.first), 'number', (r) => r.first],
      ['Last offset', (r) => count(r.last), 'number', (r) => r.last],
      ['Offsets', (r) => count(r.last - r.first + 1), 'number', (r) => r.last - r.first],
    ], found.slice(skip, skip + RANGES), { listing: ranges, none: batch.records ? 'The log no longer retains the offset ranges of this batch.' : 'None.' }),
    ranges.pager.buttons('ranges', skip + RANGES < found.length && skip + RANGES));
}

const deliveries = new Listing();

function deliveriesCard(update, b) {
  const delay = (title, name, cell = (s) => seconds(delaysOf(b, s)[name])) => [title, cell, 'number', (s) => delaysOf(b, s)[name]];
  const rows = deliveries.about(b.id).filtered(worstFirst(b.sinks, (s) => (s.state === 'waiting' ? 'warning' : toneOf(s.state))), (s) => `${s.name} ${s.state}`);
  return card('Deliveries', deliveries.field('Sink or state', b.sinks.length), table('Deliveries', [
    ['Sink', (s) => sinkLink(s.name), null, (s) => s.name],
    ['State', (s) => badge(s.state), null, (s) => s.state],
    ['Attempts', (s) => count(s.attempts), 'number', (s) => s.attempts],
    ['Started', (s) => time(s.startedAt, true), 'number', (s) => Date.parse(s.startedAt) || null],
    ['Finished', (s) => (s.doneAt ? time(s.doneAt, true) : dim(UNKNOWN)), 'number', (s) => Date.parse(s.doneAt) || null],
    delay('Scheduling delay', 'scheduling'),
    delay('Processing time', 'processing'),
    delay('Total delay', 'total', (s) => (s.doneAt || s.state === 'lost' ? seconds(delaysOf(b, s).total) : `${seconds(between(b.cutAt, update.at))} so far`)),
  ], rows, { listing: deliveries, key: (s) => s.name, note: (s) => s.error && `Last failed attempt: ${s.error}` }));
}

function batchView(update, id) {
  const answer = polled(`batch ${id}`, `page/batches/${encodeURIComponent(id)}`, 2000);
  if (!answer.data) return card(`Batch ${batchName(id)}`, link('batches', 'All batches'), answered(answer));
  const b = answer.data;
  const newest = Number(update.status.lanes.find((l) => l.lane === b.lane)?.batches.lastCut.split('-')[1] ?? 0);
  const neighbours = [b.seq > 1 && link(`batches/${b.lane}-${b.seq - 1}`, 'Previous batch'), b.seq < newest && link(`batches/${b.lane}-${b.seq + 1}`, 'Next batch')];
  return [
    card(`Batch ${batchName(b.id)}`, neighbours, answered(answer, () => facts([
      ['Lane', b.lane], ['Cut at', time(b.cutAt, true)], ['Records', count(b.records)], ['Size', bytes(b.bytes)],
      ...(b.letters ?? []).map((l) => [`Only for sink ${l.sink}`, `${plural(l.deadLetters, 'dead letter')}, ${count(l.redriven)} redriven`]),
    ]))),
    deliveriesCard(update, b),
    firstRecords(b),
    rangesCard(b),
  ];
}

export const batchesView = (update, id) => (id ? batchView(update, id) : [h('div.steady', {}, activeBatches(update)), completedBatches()]);
