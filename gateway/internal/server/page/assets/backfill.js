// Sinks that get their records from Kafka, and those that wait for the log after an adoption.

import { UNKNOWN, count, plural, rate, seconds, sum } from './format.js';

const known = (values) => values.filter((value) => value != null);
const least = (values) => (known(values).length ? Math.min(...known(values)) : null);

/** Sums up the lanes in which a sink is detached. It takes a sink, or one of its lanes. */
export function backfillOf(s) {
  const all = known((s.lanes ?? [s]).map((l) => l.backfill));
  if (!all.length) return null;
  return {
    left: all.some((b) => b.starting) ? null : sum(all, (b) => b.left),
    rate: all.some((b) => b.offsetsPerSecond != null) ? sum(all, (b) => b.offsetsPerSecond) : null,
    toGo: all.every((b) => b.secondsToGo != null) ? Math.max(...all.map((b) => b.secondsToGo)) : null,
    marginOffsets: least(all.map((b) => b.retention?.marginOffsets)),
    marginSeconds: least(all.map((b) => b.retention?.marginSeconds)),
    estimated: all.some((b) => b.retention?.estimated),
    expired: sum(all, (b) => b.retention?.expired),
    error: all.find((b) => b.retentionError)?.retentionError,
  };
}

function margin(b) {
  if (b.error) return `unknown: ${b.error}`;
  if (b.expired) return `none: Kafka has already deleted ${plural(b.expired, 'offset')}`;
  if (b.marginOffsets == null) return UNKNOWN;
  const offsets = plural(b.marginOffsets, 'offset');
  return b.marginSeconds == null ? offsets : `${offsets}, ${b.estimated ? 'about ' : ''}${seconds(b.marginSeconds)}`;
}

export function historyNote(s) {
  const b = backfillOf(s);
  if (!b) return s.aheadOfLog > 0 && `The adopted destination is ahead of the log. Delivery resumes after the log has consumed ${plural(s.aheadOfLog, 'more offset')}.`;
  if (b.left == null) return 'The backfill has not yet determined its starting offsets in Kafka.';
  const parts = [
    `${plural(b.left, 'offset')} left to backfill`,
    b.rate != null && `${rate(b.rate)} per second`,
    b.toGo != null && `${seconds(b.toGo)} remaining`,
    s.heldBy && `limited by the sink's ${s.heldBy}`,
  ];
  return `${parts.filter(Boolean).join(', ')}.`;
}

export function backfillFacts(s) {
  const b = backfillOf(s);
  return b && [
    ['Offsets remaining', count(b.left)], ['Offsets/s', rate(b.rate)], ['Time remaining', seconds(b.toGo)],
    ['Kafka retention margin', margin(b)],
  ];
}
