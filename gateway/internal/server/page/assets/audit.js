// The state of a sink's continuous audit.

import { UNKNOWN, count, seconds, time } from './format.js';
import { badge, prose } from './parts.js';

/** The leader of lane 0 reports the audit for all lanes. */
export const auditOf = (s) => s.lanes.find((l) => l.audit)?.audit;

const stateOf = (a) => (a.stalled && a.state !== 'differs' ? 'stalled' : a.state);
const TONES = { verified: 'good', differs: 'warning', stalled: 'warning', unverified: 'plain' };

export const auditWarns = (s) => Boolean(auditOf(s)) && TONES[stateOf(auditOf(s))] === 'warning';

export function auditBadge(s) {
  const a = auditOf(s);
  return a ? badge(stateOf(a), TONES[stateOf(a)]) : UNKNOWN;
}

const differencesOf = (a) => a.differences.map((d) => d.text).join('; ');

/** A sentence for the sink's row, if the audit has found a problem. */
export function auditNote(s) {
  const a = auditOf(s);
  if (a?.state === 'differs') return `The destination differs: ${differencesOf(a)}.`;
  return a?.stalled && `The audit has stalled: ${a.reason}`;
}

export function auditFacts(s) {
  const a = auditOf(s);
  if (!a) return [];
  const share = Math.floor((100 * a.compared) / (a.compared + a.skipped));
  return [
    ['Audit', auditBadge(s)],
    a.reason && ['Cannot be verified', prose(a.reason)],
    a.verifiedTo && ['Verified up to', time(a.verifiedTo)],
    a.verifiedTo && ['Checked every', seconds(a.intervalSeconds)],
    a.recheckedAt && ['Older data rechecked', time(a.recheckedAt)],
    a.skipped > 0 && ['Audit coverage', `${count(share)}% of the records`],
    a.except && ['Not verified', a.except.join('; ')],
    a.differences && ['Differences', differencesOf(a)],
    a.repair && ['Repair', prose(a.repair.join(' '))],
  ];
}
