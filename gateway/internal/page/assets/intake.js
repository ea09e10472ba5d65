// The intake: its limit and what holds it, the receivers, topics and partitions.

import { INPUT, UNITS, timelines } from './charts.js';
import { h } from './dom.js';
import { UNKNOWN, bytes, count, plural, rate, short, sum, time } from './format.js';
import { polled } from './node.js';
import { Pager, answered, badge, bar, card, dim, facts, search, sinkLink, table } from './parts.js';

const holdName = (heldBy) => (heldBy === 'backpressure' ? 'back-pressure' : heldBy);
const holds = (parts) => [...new Set(parts.map((p) => p.heldBy).filter(Boolean))].map(holdName).join(', ');
const perSecond = (limit) => (limit ? `${count(limit)} records/s` : 'none');

/** Sums up the intake over the lanes. pressure is back-pressure's limit, if it has one. */
export function intakeOf({ status }) {
  const lanes = status.lanes.map((l) => l.intake);
  const pressure = lanes.map((l) => l.backpressure).find(Boolean);
  const limit = Math.max(0, ...lanes.map((l) => l.limit));
  const overrides = status.config?.limits ?? [];
  const heldBy = holds(lanes);
  const lowest = Math.min(limit || Infinity, pressure?.rate || Infinity);
  let brief = lowest < Infinity ? `limit ${short(lowest)}` : 'no limit';
  if (heldBy) brief = `held by ${heldBy}`;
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
      state: problem ? 'failing' : heldBy ? 'held' : 'running',
      rate: sum(lanes, (p) => p.recordsPerSecond), bytes: sum(lanes, (p) => p.bytesPerSecond),
      limit: override?.maxRate ?? Math.max(...lanes.map((p) => p.limit)),
    };
  });
}

/** The table of receivers. The brief one is for the overview. */
export function receiverTable(update, brief) {
  return table('Receivers', [
    ['Receiver', (r) => r.name],
    ['State', (r) => badge(r.state)],
    ['Records/s', (r) => rate(r.rate), 'number'],
    ['Kind', (r) => r.kind, 'number'],
    !brief && ['Bytes/s', (r) => bytes(r.bytes), 'number'],
    ['Limit', (r) => (r.limit ? count(r.limit) : dim('none')), 'number'],
    !brief && ['Held by', (r) => r.heldBy || dim('nothing')],
  ], receiversOf(update), { key: (r) => r.name, note: (r) => r.problem, none: 'The log is not open yet.' });
}

function summary(update) {
  const { pressure, overrides, ...intake } = intakeOf(update);
  return card('Intake', null,
    facts([
      ['Rate', `${rate(intake.rate)} records/s, ${bytes(intake.bytes)}/s`],
      ['Limit', perSecond(intake.limit)],
      pressure && ['Back-pressure', [pressure.rate ? perSecond(pressure.rate) : 'in some lanes', pressure.sink && [', follows sink ', sinkLink(pressure.sink)]]],
      ['Held by', intake.heldBy || 'nothing'],
      ['Lag in Kafka', plural(update.total.lag, 'record')],
    ]),
    overrides.map((o) => h('p.lead', {}, badge('overridden', 'warning'),
      ` The limit of receiver ${o.receiver} is ${perSecond(o.maxRate)} ${o.until ? `until ${time(o.until)}` : 'until it is cleared'}.`,
      ` In the file it is ${perSecond(o.fileRate)}. Set at ${time(o.since)} by ${o.who}.`)));
}

const ROWS = 100; // of one answer
const partitions = { pager: new Pager(), match: '' };

function partitionCard() {
  const skip = Number(partitions.pager.place);
  const answer = polled('partitions', `page/partitions?match=${encodeURIComponent(partitions.match)}&skip=${skip}`);
  const { rows = [], matching = 0 } = answer.data ?? {};
  const most = Math.max(1, ...rows.map((r) => r.lag));
  const offset = (n) => (n < 0 ? UNKNOWN : count(n));
  const field = search('Topic, partition or state', partitions.match, (text) => { partitions.match = text; partitions.pager.reset(); });
  const shown = matching > ROWS ? `${count(skip + 1)} to ${count(skip + rows.length)} of ${count(matching)}` : count(matching);
  return card('Partitions', [h('span', {}, `${shown}, worst first`), field], answered(answer, () => [
    table('Partitions', [
      ['Topic', (r) => r.partition.topic],
      ['Partition', (r) => r.partition.partition, 'number'],
      ['Lane', (r) => r.lane, 'number'],
      ['State', (r) => badge(r.partition.state)],
      ['Next offset', (r) => offset(r.partition.next), 'number'],
      ['End in Kafka', (r) => offset(r.partition.end), 'number'],
      ['Lag', (r) => h('span.lag', {}, offset(r.lag), bar(r.lag / Math.max(most, 1000))), 'number'],
    ], rows, { note: (r) => r.partition.detail, none: partitions.match ? 'No partition matches.' : 'No partition is read.' }),
    partitions.pager.buttons('partitions', skip + ROWS < matching && skip + ROWS),
  ]));
}

const LAG = { title: 'Lag in Kafka', name: 'lag', unit: UNITS.records, about: 'Offsets that Kafka has and the log has not, in all partitions' };

export function intakeView(update) {
  const { topics, total } = update;
  return [
    summary(update),
    card('Receivers', null, receiverTable(update)),
    timelines('Timelines', [INPUT, LAG]),
    topics.length > 1 && card('Topics', sum(topics, (t) => t.partitions) < total.partitions && `The worst ${topics.length}`, table('Topics', [
      ['Topic', (t) => t.topic],
      ['Partitions', (t) => count(t.partitions), 'number'],
      ['Not read', (t) => (t.troubled ? badge(count(t.troubled), 'error') : '0'), 'number'],
      ['Lag', (t) => count(t.lag), 'number'],
    ], topics)),
    partitionCard(),
  ];
}
