// The log against its limits, the gaps, and the parked records.

import { discard, redrive, redriveSink, showParked, skipGap } from './actions.js';
import { UNITS, timelines } from './charts.js';
import { h } from './dom.js';
import { bytes, count, plural, seconds, time, words } from './format.js';
import { polled } from './node.js';
import { answered, badge, bar, batchLink, button, card, recordLink, sinkLink, topicLink } from './parts.js';
import { sinksOf, stateOf } from './sinks.js';
import { Listing, Pager, table } from './tables.js';

const toneOfShare = (share) => (share >= 0.95 ? 'error' : share >= 0.8 ? 'warning' : '');

/** Tells who keeps the oldest batch of some lanes from being deleted. */
export function holder(update, lanes = update.status.lanes) {
  const sinks = lanes.flatMap((l) => l.sinks.map((s) => ({ ...s, interval: l.batches.intervalSeconds })));
  // A sink at work counts once `forebay status` calls it late.
  const atWork = (s) => ['idle', 'gathering', 'delivering', 'backfilling', 'waitsForTheLog'].includes(stateOf(s));
  const [last] = sinks.filter((s) => s.behind > 0 && (!atWork(s) || s.behindSeconds > Math.max(2 * s.interval, 10))).sort((a, b) => b.behindSeconds - a.behindSeconds);
  return last && { name: last.name, text: `${plural(last.behind, 'batch', 'batches')}, ${seconds(last.behindSeconds)}` };
}

function limits(update) {
  const { room, reach } = update;
  const held = holder(update);
  const rows = [
    { name: 'Size', key: 'wal.maxBytes', now: bytes(room.log), limit: bytes(room.maxLog), share: room.log / room.maxLog },
    room.free > 0 && { name: 'Free disk space', key: 'wal.minFree', now: bytes(room.free), limit: `at least ${bytes(room.minFree)}`, share: room.minFree / room.free },
    { name: 'Batches per lane', key: '', now: count(room.batches), limit: count(room.maxBatches), share: room.batches / room.maxBatches },
    { name: 'Parked records', key: 'parked.maxBytes', now: bytes(room.parked), limit: bytes(room.maxParked), share: room.parked / room.maxParked || 0 },
  ];
  return card(`The log on ${update.status.node}`, null,
    h('p.lead', {}, held ? ['Sink ', sinkLink(held.name), ` is preventing the log from releasing old batches (backlog: ${held.text}). `] : 'No sink is preventing the log from releasing old batches. ',
      reach && `The log covers the last ${seconds(reach.seconds)}, since ${reach.whole ? 'its creation at ' : ''}${time(reach.since)}. `,
      `Delivered batches are retained for ${seconds(room.retentionSeconds)}, or until a limit is reached.`),
    table('Limits', [
      ['Limit', (r) => r.name],
      ['Current', (r) => r.now, 'number'],
      ['Allowed', (r) => r.limit, 'number long'],
      ['Usage', (r) => h('span.share', {}, bar(r.share, toneOfShare(r.share)), `${Math.round(Math.min(r.share, 1) * 100)}%`), 'wide'],
      ['Setting', (r) => (r.key ? h('code', {}, r.key) : 'not configurable'), 'wide'],
    ], rows.filter(Boolean)));
}

export function logView(update) {
  return [
    limits(update),
    card('Lanes', 'As reported by each lane’s leader', table('The log of each lane', [
      ['Lane', (l) => `Lane ${l.lane}`],
      ['Size', (l) => bytes(l.log.bytes), 'number'],
      ['Covers data since', (l) => time(l.log.reach?.since), 'number'],
      ['First entry', (l) => count(l.log.first), 'number'],
      ['Oldest needed entry', (l) => count(l.log.floor), 'number'],
      ['Last entry', (l) => count(l.log.last), 'number'],
      ['Newest batch', (l) => batchLink(l.batches.lastCut), 'number'],
      ['Retained for', (l) => {
        const held = holder(update, [l]);
        return held ? [sinkLink(held.name), `: ${held.text}`] : 'no sink';
      }, 'wide'],
    ], update.status.lanes, { key: (l) => l.lane })),
    timelines('Timelines', [{
      title: 'Log size', name: 'log', unit: UNITS.bytes, mark: { value: update.room.maxLog, label: 'limit' }, about: 'Size of the log on disk, summed over all lanes',
    }]),
  ];
}

const PAGE = 200;
const pagers = { gaps: new Pager(), parked: new Pager() };
const listings = { gaps: new Listing(), parked: new Listing(), waiting: new Listing() };

// The node streams these lists, so the order and the filter cover only the page that is shown.
// A list that lacks a lane comes as an error with the known items.
function longList({ name, title, about, filter, subject }, textOf, show) {
  const [pager, listing] = [pagers[name], listings[name]];
  const { data, error } = polled(name, `${name}?limit=${PAGE}${pager.place && `&after=${pager.place}`}`, 2000);
  const page = error?.known ? { [name]: error.known } : data;
  const rows = page?.[name] ?? [];
  const partial = (page?.next || pager.place) && (listing.column || listing.match);
  return card(title, [h('span', {}, partial ? 'Sorting and filtering apply only to the rows on this page' : about), listing.field(filter, rows.length)],
    answered({ data: page, error }, ({ next }) => [show(listing.filtered(rows, textOf), listing), pager.buttons(subject, next)]));
}

const GAPS = { name: 'gaps', title: 'Recorded gaps', about: 'Offsets that were deleted from Kafka or skipped before Forebay consumed them', filter: 'Topic or reason', subject: 'gaps' };
const PARKED = { name: 'parked', title: 'Parked records', about: 'Records that a sink refused, and that the log retains for a retry', filter: 'Sink, topic or reason', subject: 'parked records' };

const gapColumns = [
  ['Topic', (g) => topicLink(g.topic), null, (g) => g.topic],
  ['Partition', (g) => g.partition, 'number', (g) => g.partition],
  ['First offset', (g) => count(g.first), 'number', (g) => g.first],
  ['Last offset', (g) => count(g.last), 'number', (g) => g.last],
  ['Offsets', (g) => count(g.last - g.first + 1), 'number', (g) => g.last - g.first],
];
const gapKey = (g) => `${g.topic} ${g.partition}`;

// The list of a lane has the waiting partitions at its end, from this place on.
const WAITING_AT = '2000000000000000';

function waitingGaps(update) {
  if (!update.total.waiting) return null;
  const answers = update.status.lanes.map((l) => polled(`waiting ${l.lane}`, `gaps?lane=${l.lane}&limit=${PAGE}&after=${l.lane}-${WAITING_AT}`, 2000));
  const gaps = answers.flatMap((a) => a.data?.gaps ?? []);
  return card('Partitions waiting for an operator', plural(update.total.waiting, 'partition'),
    answered({ data: answers.some((a) => a.data), error: answers.find((a) => a.error)?.error }, () => table('Pending gaps', [
      ...gapColumns,
      ['Reason', (g) => badge(g.reason)],
      ['Actions', (g) => button('Skip', `the gap in partition ${g.partition} of ${g.topic}`, () => skipGap(g)), 'actions'],
    ], gaps, { listing: listings.waiting, key: gapKey })));
}

export function gapsView(update) {
  return [
    waitingGaps(update),
    longList(GAPS, (g) => `${g.topic} ${words(g.reason)} ${g.sink ?? ''}`, (gaps, listing) => table('Recorded gaps', [
      ...gapColumns,
      ['Reason', (g) => words(g.reason), 'label', (g) => g.reason],
      ['Recorded at', (g) => time(g.at), 'number', (g) => Date.parse(g.at)],
    ], gaps.filter((g) => !g.pending), {
      listing, none: 'No gaps have been recorded.',
      note: (g) => (g.sink ? `The backfill of sink ${g.sink} skipped these offsets.`
        : g.rewound && `These records are not missing from the log. ${g.reason === 'setBack' ? 'An operator reset the offsets to consume them again.' : 'Kafka lost them after they were consumed.'}`),
    })),
  ];
}

export function parkedView(update) {
  const sinks = sinksOf(update).filter((s) => s.parked > 0);
  const name = (p) => `${p.lane}-${p.id}`;
  const rowActions = (p) => Object.entries({ Show: showParked, Redrive: redrive, Discard: discard })
    .map(([verb, act]) => button(verb, `parked record ${name(p)}`, () => act(p)));
  return [
    sinks.length > 0 && card('Sinks with parked records', `${bytes(update.room.parked)} of ${bytes(update.room.maxParked)}`, table('Sinks with parked records', [
      ['Sink', (s) => sinkLink(s.name)],
      ['Parked', (s) => count(s.parked), 'number'],
      ['Actions', (s) => button('Redrive all', `of sink ${s.name}`, () => redriveSink(s.name, s.lanes.filter((l) => l.parked).map((l) => l.lane))), 'actions'],
    ], sinks, { key: (s) => s.name })),
    longList(PARKED, (p) => `${p.sink} ${p.topic} ${p.reason}`, (parked, listing) => table('Parked records', [
      ['Record', name, null, name],
      ['Sink', (p) => sinkLink(p.sink), null, (p) => p.sink],
      ['Topic', (p) => topicLink(p.topic), null, (p) => p.topic],
      ['Partition', (p) => p.partition, 'number', (p) => p.partition],
      ['Offset', recordLink, 'number', (p) => p.offset],
      ['Size', (p) => bytes(p.bytes), 'number', (p) => p.bytes],
      ['Batch', (p) => batchLink(p.batch), 'number', (p) => p.batch],
      ['Parked at', (p) => time(p.at), 'number', (p) => Date.parse(p.at)],
      ['Actions', rowActions, 'actions'],
    ], parked, { listing, key: name, note: (p) => p.reason, none: 'There are no parked records.' })),
  ];
}
