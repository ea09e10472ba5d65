// The sinks: a table of all, and a view of one.

import { pauseSink, resumeSink } from './actions.js';
import { auditBadge, auditFacts, auditNote, auditOf, auditWarns, verifiedSinceNote } from './audit.js';
import { backfillFacts, backfillOf, historyNote } from './backfill.js';
import { UNITS, delays, timelines } from './charts.js';
import { h } from './dom.js';
import { UNKNOWN, count, plural, seconds, sum, time } from './format.js';
import { badge, batchLink, button, card, empty, facts, labelOf, link, sinkLink, toneOf, worstFirst } from './parts.js';
import { aboutSink, codeOf, sinkProblemCards } from './problems.js';
import { rewindButton, rewindNote, rewoundActions } from './rewind.js';
import { setupCards, summaries, topicsOf } from './setup.js';
import { hasSeveralTables, sinkTableCard } from './sinktables.js';
import { skipButton } from './skip.js';
import { Listing, table } from './tables.js';
import { isSilent, lastRecord, rateOf, trafficFacts } from './traffic.js';

const WORKING = ['idle', 'gathering', 'delivering'];
const WORST_FIRST = ['failed', 'blocked', 'retrying', 'notConfigured', 'removed', 'detached', 'paused', 'backfilling', 'waitsForTheLog', 'delivering', 'gathering', 'idle'];

/** A sink's state in one lane. An attempt after a failure still counts as retrying. */
export function stateOf(s) {
  if (s.state === 'delivering' && s.retries > 0) return 'retrying';
  if (s.state === 'paused' && s.backfill && !s.rewind) return 'detached';
  if (!WORKING.includes(s.state)) return s.state;
  if (s.backfill) return 'backfilling';
  return s.aheadOfLog ? 'waitsForTheLog' : s.state;
}

/** Sums up each sink over the lanes. */
export function sinksOf({ status, sinkTraffic, sinkReceived, room }) {
  const byName = new Map();
  for (const lane of status.lanes) {
    for (const s of lane.sinks) {
      const parked = room.parkedRecords?.[s.name]?.[lane.lane] ?? 0; // s.parked counts all there ever were
      byName.set(s.name, [...byName.get(s.name) ?? [], { ...s, parked, lane: lane.lane, state: stateOf(s) }]);
    }
  }
  return [...byName.keys()].sort().map((name) => {
    const lanes = byName.get(name);
    const [worst] = lanes.toSorted((a, b) => WORST_FIRST.indexOf(a.state) - WORST_FIRST.indexOf(b.state));
    const working = WORKING.includes(worst.state);
    const codes = aboutSink(status.problems, name).map(codeOf);
    const late = codes.includes('sinkBehind');
    const total = (field) => sum(lanes, (l) => l[field]);
    const counted = (field) => (lanes.every((l) => l.counts) ? sum(lanes, (l) => l.counts[field]) : null);
    return {
      name, lanes, codes, traffic: sinkTraffic[name] ?? {}, received: sinkReceived?.[name],
      state: working ? (late ? 'lagging' : 'running') : worst.state,
      behind: total('behind'), behindSeconds: Math.max(...lanes.map((l) => l.behindSeconds)),
      written: counted('written'), leftOut: counted('leftOut'), aheadOfLog: total('aheadOfLog'),
      parked: total('parked'), dropped: total('dropped'), sent: total('sent'), redriven: total('redriven'),
      lastError: worst.lastError || lanes.find((l) => l.lastError)?.lastError, heldBy: lanes.find((l) => l.heldBy)?.heldBy,
      gathersUntil: lanes.map((l) => l.gathersUntil).filter(Boolean).sort().at(-1),
    };
  });
}

function actions(s) {
  const subject = `sink ${s.name}`;
  if (s.state === 'notConfigured' || s.state === 'removed') return null;
  const stuck = ['failed', 'blocked', 'retrying'].includes(s.state);
  return rewoundActions(s) || [
    stuck && button('Retry', subject, () => resumeSink(s.name, 'Retry')),
    skipButton(s),
    ['paused', 'detached'].includes(s.state) ? button('Resume', subject, () => resumeSink(s.name, 'Resume')) : button('Pause', subject, () => pauseSink(s.name)),
  ];
}

const writesNothing = (s) => s.written === 0 && s.leftOut > 0;

const noteOf = (s) => s.lastError || (s.state !== 'backfilling' && rewindNote(s)) || historyNote(s)
  || (s.lanes && auditNote(s))
  || (s.heldBy && `The sink is limited by its setting ${s.heldBy}.`)
  || (writesNothing(s) && `The sink has written no records since it was last started, because its mapping has omitted ${plural(s.leftOut, 'record')}.`)
  || (s.gathersUntil && `The sink is gathering batches until ${time(s.gathersUntil)}.`)
  || (s.lanes && verifiedSinceNote(s));

// A sink that works has trouble too if it has a warning, writes nothing, holds parked records, or fails its audit.
const troubleOf = (s) => (s.state === 'running' && (s.codes.length > 0 || s.parked > 0 || writesNothing(s) || auditWarns(s)) ? 'warning' : toneOf(s.state));

// Of the sinks without trouble, those whose records have stopped come first.
const ranked = (update) => worstFirst(sinksOf(update).toSorted((a, b) => Number(isSilent(b.traffic)) - Number(isSilent(a.traffic))), troubleOf);

// A detached sink lacks no batch, and is not up to date.
const batchesBehind = (s) => (backfillOf(s) ? UNKNOWN : count(s.behind));
const timeBehind = (s) => (backfillOf(s) ? UNKNOWN : seconds(s.behindSeconds));
const nextBatch = (l) => (l.behind ? batchLink(l.cursor) : 'not cut yet');

const received = ({ received: r }) => (r ? `${r.partial ? '≥ ' : ''}${count(r.records)}` : UNKNOWN);
const partialNote = (sinks) => sinks.some((s) => s.received?.partial) && 'A count with ≥ lacks some of the sink’s records, usually because the log no longer had them when this node started.';

const NAME = ['Sink', (s) => sinkLink(s.name), null, (s) => s.name];
const TRAFFIC = [
  ['Records/s', (s) => rateOf(s.traffic), 'number', (s) => s.traffic.recordsPerSecond],
  ['Last record', (s) => lastRecord(s.traffic), 'number', (s) => Date.parse(s.traffic.lastRecord) || null],
];
const NO_SINK = 'No sinks have been registered in the log yet.';
const BRIEF_ROWS = 8;

/** The worst sinks, for the overview. It has no column for the audit, so the state shows a failed one. */
export function briefSinkCard(update, withNotes) {
  const sinks = ranked(update);
  const state = (s) => (s.state === 'running' && auditWarns(s) ? auditBadge(s) : badge(s.state));
  return card('Sinks', sinks.length > BRIEF_ROWS && link('sinks', `All ${count(sinks.length)} sinks`), table('Sinks', [
    NAME, ['State', state], ...TRAFFIC, ['Behind', timeBehind, 'number'],
  ], sinks.slice(0, BRIEF_ROWS), { key: (s) => s.name, note: withNotes ? noteOf : null, none: NO_SINK }));
}

// A sink that is no longer configured has no summary.
const ofSummary = (show) => (s) => (s.summary ? show(s.summary) : null);
const joined = (parts, separator) => parts.filter(Boolean).join(separator);

// The most specific part of a destination, followed by where that part is.
const placeOf = ({ destination, within, host, database }) => (
  within ? [within, joined([host, destination], '/')] : [destination, !destination.includes(host) && joined([host, database], '/')]);

function destinationCell(summary) {
  const [target, where] = placeOf(summary);
  return [hasSeveralTables(summary) ? link(`sinks/${encodeURIComponent(summary.name)}`, target) : target, where && h('small', {}, ' ', where)];
}

const searchText = (s) => joined([
  s.name, labelOf(s.state), s.lastError, ...s.codes, auditOf(s)?.state, ...s.summary ? [s.summary.kind, ...s.summary.topics, ...placeOf(s.summary)] : [],
], ' ');

const listing = new Listing();

function sinkCards(update) {
  const byName = summaries();
  const sinks = ranked(update).map((s) => Object.assign(s, { summary: byName.get(s.name) }));
  const rows = listing.filtered(sinks, searchText);
  const shown = rows.length < sinks.length ? `${count(rows.length)} of ${count(sinks.length)}` : count(rows.length);
  const extent = sinks.length > 1 && h('span', {}, shown, !listing.column && ', problems first');
  const partial = partialNote(rows);
  return [
    card('Sinks', [extent, listing.field('Sink, topic, destination or state', sinks.length)], h('div.dense', {}, table('Sinks', [
      NAME,
      ['State', (s) => badge(s.state), null, (s) => s.state],
      ['Kind', ofSummary((m) => m.kind), 'label', ofSummary((m) => m.kind)],
      ['Topics', ofSummary((m) => topicsOf(m, 1)), 'wide', ofSummary((m) => m.topics.join())],
      ['Destination', ofSummary(destinationCell), 'wide', ofSummary((m) => joined(placeOf(m), ' '))],
      ...TRAFFIC,
      ['Behind', (s) => [timeBehind(s), s.behind > 0 && h('small', {}, ' ', plural(s.behind, 'batch', 'batches'))], 'number', (s) => s.behindSeconds],
      ['Received', received, 'number', (s) => s.received?.records],
      ['Parked', (s) => (s.parked ? link('parked', count(s.parked)) : '0'), 'number', (s) => s.parked],
      sinks.some((s) => s.dropped > 0) && ['Dropped', (s) => count(s.dropped), 'number', (s) => s.dropped],
      sinks.some(auditOf) && ['Audit', auditBadge, null, (s) => auditOf(s)?.state],
      ['Actions', actions, 'actions'],
    ], rows, { listing, key: (s) => s.name, note: noteOf, none: NO_SINK })), partial && h('p.footnote', {}, partial)),
    sinkTableCard(update, [...byName.values()].some(hasSeveralTables)),
  ];
}

const BEHIND = { title: 'Time behind', name: 'behind', unit: UNITS.seconds, about: 'Age of the oldest batch that is waiting for delivery' };
const OUTPUT = { title: 'Output rate', name: 'own', unit: UNITS.rate, about: 'Records that the sink processes per second, counted before its filters are applied' };

export function sinksView(update, name) {
  if (!name) return [sinkCards(update), timelines('All sinks', [BEHIND, ...delays(update)])];
  const s = sinksOf(update).find((one) => one.name === name);
  if (!s) return card(`Sink ${name}`, null, empty('This sink does not exist. ', link('sinks', 'See all sinks.')));
  const [settings, topics] = setupCards(update, s);
  return [
    card(`Sink ${name}`, h('div.actions', {}, actions(s), rewindButton(s)),
      facts([
        ['State', badge(s.state)], ...trafficFacts(s.traffic),
        ...backfillFacts(s) ?? [['Behind', `${plural(s.behind, 'batch', 'batches')}, ${seconds(s.behindSeconds)}`]],
        ['Records received', received(s)],
        ['Parked', s.parked ? link('parked', count(s.parked)) : '0'], ['Redriven', count(s.redriven)],
        ['Dead letters sent', count(s.sent)], ['Dropped', count(s.dropped)],
        ...auditFacts(s),
      ]),
      table(`Lanes of sink ${name}`, [
        ['Lane', (l) => `Lane ${l.lane}`],
        ['State', (l) => badge(l.state)],
        ['Next batch', (l) => (l.backfill ? 'from Kafka' : nextBatch(l))],
        ['Batches behind', batchesBehind, 'number'],
        ['Time behind', timeBehind, 'number'],
        ['Written', (l) => count(l.counts?.written), 'number'],
        ['Omitted', (l) => count(l.counts?.leftOut), 'number'],
        ['Counted since', (l) => time(l.counts?.since), 'number'],
        ['Consecutive failures', (l) => count(l.retries), 'number'],
        ['Last success', (l) => time(l.lastSuccess), 'number'],
      ], s.lanes, { key: (l) => l.lane, note: noteOf }),
      h('p.footnote', {}, 'Written and Omitted restart at 0 whenever a lane’s leader starts the sink. ', partialNote([s]))),
    sinkProblemCards(update, name),
    settings,
    !backfillOf(s) && timelines('Timelines', [OUTPUT, BEHIND, ...delays(update)], name), // they go by the log's batches
    topics,
  ];
}
