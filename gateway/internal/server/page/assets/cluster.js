// Nodes, lanes, and who leads.

import { transfer } from './actions.js';
import { UNKNOWN, count, plural, rate, seconds, time } from './format.js';
import { badge, button, card, dim } from './parts.js';
import { table } from './tables.js';

/** The members. A node without a cluster is its only one. */
export function nodesOf({ cluster, status }) {
  return cluster?.members ?? [{ node: status.node, reachable: true, wanted: true, release: status.version, lanes: [] }];
}

function stateOf(member) {
  if (!member.reachable) return badge('unreachable');
  if (!member.wanted) return badge('leaving');
  if (member.problem) return badge('degraded', 'warning');
  return member.lanes.every((l) => l.voter) ? badge('running') : badge('catchingUp', 'warning');
}

export function nodeTable(update, brief) {
  const leads = (m) => update.status.lanes.filter((l) => l.leader === m.node && m.reachable).map((l) => l.lane);
  const full = !brief && update.cluster;
  return table('Nodes', [
    ['Node', (m) => [m.node, m.node === update.status.node && dim(' (this node)')]],
    ['State', stateOf],
    ['Leader of', (m) => (leads(m).length ? `${leads(m).length > 1 ? 'lanes' : 'lane'} ${leads(m).join(', ')}` : dim('no lane'))],
    ['Version', (m) => m.release || UNKNOWN, 'number'],
    full && ['Address', (m) => m.address, 'wide'],
    full && ['State since', (m) => time(m.since), 'number'],
    full && ['Clock skew', (m) => (m.reachable && m.node !== update.status.node ? `${m.clockSkewMs < 0 ? '−' : '+'}${seconds(Math.abs(m.clockSkewMs) / 1000)}` : UNKNOWN), 'number'],
  ], nodesOf(update), { key: (m) => m.node, note: (m) => !brief && m.problem });
}

function replica(member, lane) {
  const r = member.lanes.find((l) => l.lane === lane.lane);
  if (!member.reachable) return badge('unreachable');
  if (!r) return UNKNOWN;
  return [badge(r.role), r.behind > 0 && dim(`, ${plural(r.behind, 'entry', 'entries')} behind`), !r.voter && dim(', non-voting')];
}

export function clusterView(update) {
  const members = update.cluster?.members ?? [];
  const candidates = (lane) => members.filter((m) => m.reachable && m.wanted && m.node !== lane.leader && m.lanes.some((l) => l.lane === lane.lane && l.voter)).map((m) => m.node);
  return [
    card('Nodes', !update.cluster && update.status.lanes.length === 1 && 'This is the only known node', nodeTable(update)),
    card('Lanes', null, table('Lanes', [
      ['Lane', (l) => `Lane ${l.lane}`],
      ['Leader', (l) => (l.leader ? [l.leader, l.preferred && l.preferred !== l.leader && dim(` (preferred: ${l.preferred})`)] : badge('none'))],
      ['Term', (l) => count(l.term), 'number'],
      ['Records/s', (l) => rate(l.intake.recordsPerSecond), 'number'],
      ...members.map((m) => [`On ${m.node}`, (l) => replica(m, l), 'replica']),
      update.cluster && ['Actions', (l) => l.leader && candidates(l).length > 0 && button('Transfer', `lane ${l.lane}`, () => transfer(l, candidates(l))), 'actions'],
    ], update.status.lanes, { key: (l) => l.lane, note: (l) => l.problem || l.closed, none: 'The log is not open yet.' })),
  ];
}
