// The intake: its limit and what holds it, the receivers, topics and partitions.

import { INPUT, UNITS, timelines } from './charts.js';
import { h } from './dom.js';
import { UNKNOWN, bytes, count, plural, rate, short, sum, time } from './format.js';
import { answered, badge, bar, card, dim, facts, sinkLink, toneOf, topicLink, worstFirst } from './parts.js';
import { Listing, table } from './tables.js';

// All other reasons are the names of settings.
const HOLDS = {
  backpressure: 'back-pressure', log: 'the log', drain: 'a drain', 'wal.maxBatches': 'the number of batches in the log',
};
const holdName = (heldBy) => HOLDS[heldBy] ?? heldBy;
const holds = (parts) => [...new Set(parts.map((p) => p.heldBy).filter(Boolean))].map(holdName).join(', ');
const perSecond = (limit) => (limit ? `${count(limit)} records/s` : 'none');
const rateLimit = (limit) => (limit ? `a rate limit of ${perSecond(limit)}` : 'no rate limit');

/** Sums up the intake over the lanes. pressure is back-pressure's limit, if it has one. */
export function intakeOf({ status }) {
  const lanes = status.lanes.map((l) => l.intake);
  const pressure = lanes.map((l) => l.backpressure).find(Boolean);
  const limit = Math.max(0, ...lanes.map((l) => l.limit));
  const overrides = status.config?.limits ?? [];
  const heldBy = holds(lanes);
  const lowest = Math.min(limit || Infinity, pressure?.rate || Infinity);
  let brief = lowest < Infinity ? `limit ${short(lowest)}` : 'no limit';
  if (heldBy) brief = `limited by ${heldBy}`;
  if (overrides.length) brief += ', maxRate overridden';
  return { rate: sum(lanes, (l) => l.recordsPerSecond), bytes: sum(lanes, (l) => l.bytesPerSecond), limit, heldBy, pressure, overrides, brief };
}

// A gateway with only [receiver.kafka] lists no receivers. Its intake is that receiver.
function receiversOf({ status }) {
  const listed = status.lanes.flatMap((l) => l.receivers ?? []);
  const parts = listed.length ? listed : status.lanes.map((l) => ({ ...l.intake, name: 'default', kind: 'kafka' }));
  return [...new Set(parts.map((p) => p.name))].sort().map((name) => {
    const lanes = parts.filter((p) => p.name === name);
    const problem = lanes.find((p) => p.problem)?.problem;
    const heldBy = holds(lanes);
    const override = status.config?.limits?.find((l) => l.receiver === name);
    return {
      name, problem, heldBy, kind: { kafka: 'Kafka', http: 'HTTP' }[lanes[0].kind] ?? lanes[0].kind,
      state: problem ? 'failing' : heldBy ? 'limited' : 'running',
      rate: sum(lanes, (p) => p.recordsPerSecond), bytes: sum(lanes, (p) => p.bytesPerSecond),
      limit: override?.maxRate ?? Math.max(...lanes.map((p) => p.limit)),
    };
  });
}

const receivers = new Listing();

/** The table of receivers. The brief one is for the overview. */
export function receiverTable(update, brief) {
  return table('Receivers', [
    ['Receiver', (r) => r.name, null, (r) => r.name],
    ['State', (r) => badge(r.state), null, (r) => r.state],
    ['Records/s', (r) => rate(r.rate), 'number', (r) => r.rate],
    ['Kind', (r) => r.kind, 'number', (r) => r.kind],
    !brief && ['Bytes/s', (r) => bytes(r.bytes), 'number', (r) => r.bytes],
    ['Limit', (r) => (r.limit ? count(r.limit) : dim('none')), 'number'],
    !brief && ['Limited by', (r) => r.heldBy || dim('nothing')],
  ], worstFirst(receiversOf(update), (r) => toneOf(r.state)), { listing: brief ? null : receivers, key: (r) => r.name, note: (r) => r.problem, none: 'The log is not open yet.' });
}

function summary(update) {
  const { pressure, overrides, ...intake } = intakeOf(update);
  return card('Ingestion', null,
    facts([
      ['Rate', `${rate(intake.rate)} records/s, ${bytes(intake.bytes)}/s`],
      ['Rate limit', perSecond(intake.limit)],
      pressure && ['Back-pressure', [pressure.rate ? perSecond(pressure.rate) : 'active in some lanes', pressure.sink && [', determined by sink ', sinkLink(pressure.sink)]]],
      ['Limited by', intake.heldBy || 'nothing'],
      ['Consumer lag', plural(update.total.lag, 'record')],
    ]),
    overrides.map((o) => h('p.lead', {}, badge('overridden', 'warning'),
      ` Receiver ${o.receiver} has ${rateLimit(o.maxRate)} until ${o.until ? time(o.until) : 'the override is cleared'}.`,
      ` The configuration file specifies ${rateLimit(o.fileRate)}. The override was set by ${o.who} at ${time(o.since)}.`)));
}

const ROWS = 100; // of one answer
const partitions = new Listing();

/** The card of all partitions, or of those of one topic. */
export function partitionCard(topic = '') {
  const { answer, rows, matching, extent, buttons } = partitions.about(topic).ask('partitions', ROWS, { topic });
  const most = Math.max(1, ...rows.map((r) => r.lag));
  const offset = (n) => (n < 0 ? UNKNOWN : count(n));
  const field = partitions.field(topic ? 'Partition or state' : 'Topic, partition or state', matching);
  return card('Partitions', [extent, field], answered(answer, () => [
    table('Partitions', [
      !topic && ['Topic', (r) => topicLink(r.partition.topic), null, 'topic'],
      ['Partition', (r) => r.partition.partition, topic ? null : 'number', 'partition'],
      ['Lane', (r) => r.lane, 'number', 'lane'],
      ['State', (r) => badge(r.partition.state), null, 'state'],
      ['Next offset', (r) => offset(r.partition.next), 'number', 'next'],
      ['End offset', (r) => offset(r.partition.end), 'number', 'end'],
      ['Lag', (r) => h('span.lag', {}, offset(r.lag), bar(r.lag / Math.max(most, 1000))), 'number', 'lag'],
    ], rows, { listing: partitions, note: (r) => r.partition.detail, none: 'No partitions are being consumed.' }),
    buttons,
  ]));
}

const LAG = { title: 'Consumer lag', name: 'lag', unit: UNITS.records, about: 'Offsets in Kafka that have not been written to the log yet, summed over all partitions' };

export function intakeView(update) {
  return [
    summary(update),
    card('Receivers', null, receiverTable(update)),
    timelines('Timelines', [INPUT, LAG]),
    partitionCard(),
  ];
}
