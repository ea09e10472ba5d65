// The rate and the last record of a topic or a sink.

import { h } from './dom.js';
import { UNKNOWN, between, rate, seconds, time } from './format.js';
import { state } from './node.js';
import { dim } from './parts.js';

// The node's clock counts, because the browser's may differ from that of the cuts.
const age = (at) => seconds(Math.max(Math.round(between(at, state.update.at)), 1));

export const rateOf = ({ recordsPerSecond: n }) => (n == null ? dim(UNKNOWN) : rate(n));

const SILENT_SECONDS = 60;

/** Tells whether records came once, and have stopped. That need not be trouble. */
export const isSilent = (t) => t.recordsPerSecond === 0 && between(t.lastRecord, state.update.at) >= SILENT_SECONDS;

export function lastRecord(traffic) {
  const { lastRecord: at, noneSince } = traffic;
  if (at) return h('span', { title: time(at), class: isSilent(traffic) && 'silent' }, `${age(at)} ago`);
  return noneSince ? h('span.dim', { title: `No records since ${time(noneSince)}` }, `none for ${age(noneSince)}`) : dim('unknown');
}

export const trafficFacts = (t) => [
  ['Rate', t.recordsPerSecond == null ? dim('unknown') : `${rate(t.recordsPerSecond)} records/s`],
  ['Last record', [lastRecord(t), t.lastRecord && dim(`, at ${time(t.lastRecord)}`)]],
];
