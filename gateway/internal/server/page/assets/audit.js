// The state of a sink's continuous audit.

import { UNKNOWN, count, seconds, time } from './format.js';
import { badge, prose } from './parts.js';

/** The leader of lane 0 reports the audit for all lanes. */
export const auditOf = (s) => s.lanes.find((l) => l.audit)?.audit;

const stateOf = (a) => (a.stalled && a.state !== 'differs' ? 'stalled' : a.state);
const TONES = { verified: 'good', differs: 'warning', stalled: 'warning', unverified: 'plain' };

export const auditWarns = (s) => Boolean(auditOf(s)) && TONES[stateOf(auditOf(s))] === 'warning';

const isVerifiedSince = (a) => a?.state === 'verified' && Boolean(a.verifiedSince);

export function auditBadge(s) {
  const a = auditOf(s);
  if (!a) return UNKNOWN;
  // Only an audit that covers all records is green.
  if (isVerifiedSince(a)) return badge(`verified since ${time(a.verifiedSince)}`, 'plain partial');
  if (a.state === 'verified' && (a.skipped > 0 || a.except)) return badge('partly verified', 'plain partial');
  return badge(stateOf(a), TONES[stateOf(a)]);
}

const differencesOf = (a) => a.differences.map((d) => d.text).join('; ');

/** A sentence for the sink's row, if the audit has found a problem. */
export function auditNote(s) {
  const a = auditOf(s);
  if (a?.state === 'differs') return `The destination differs: ${differencesOf(a)}.`;
  return a?.stalled && `The audit has stalled: ${a.reason}`;
}

/** A sentence for the sink's row, if the audit does not cover its older records. */
export function verifiedSinceNote(s) {
  const a = auditOf(s);
  return isVerifiedSince(a) && `The sink is verified only since ${time(a.verifiedSince)}. To verify the older records, run ${a.verifyOlder}.`;
}

export function auditFacts(s) {
  const a = auditOf(s);
  if (!a) return [];
  const share = Math.floor((100 * a.compared) / (a.compared + a.skipped));
  return [
    ['Audit', auditBadge(s)],
    a.reason && ['Cannot be verified', prose(a.reason)],
    a.verifiedTo && a.verifiedSince && ['Verified since', time(a.verifiedSince)],
    a.verifiedTo && ['Verified up to', time(a.verifiedTo)],
    a.verifiedTo && ['Checked every', seconds(a.intervalSeconds)],
    a.recheckedAt && ['Older data rechecked', time(a.recheckedAt)],
    a.skipped > 0 && ['Audit coverage', `${count(share)}% of the records`],
    a.except && ['Not verified', a.except.join('; ')],
    a.verifyOlder && ['To verify older records', prose(a.verifyOlder)],
    a.differences && ['Differences', differencesOf(a)],
    a.repair && ['Repair', prose(a.repair.join(' '))],
  ];
}
