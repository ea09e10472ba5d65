// The first screen: the main figures, and the timelines.

import { auditOf } from './audit.js';
import { backfillOf } from './backfill.js';
import { INPUT, delays, timelines } from './charts.js';
import { nodeTable, nodesOf } from './cluster.js';
import { h } from './dom.js';
import { bytes, count, plural, rate, seconds, sum } from './format.js';
import { intakeOf, receiverTable } from './intake.js';
import { holder } from './log.js';
import { card } from './parts.js';
import { briefSinkCard, sinksOf } from './sinks.js';

const tile = (path, name, value, unit, below, tone) => h('a.tile', { href: `#/${path}`, class: tone },
  h('span.name', {}, name), ' ', h('span.value', {}, value, h('small', {}, ` ${unit}`)), ' ', h('span.below', {}, below));

function tiles(update) {
  const { room, reach, total, status } = update;
  const intake = intakeOf(update);
  const sinks = sinksOf(update);
  const running = sinks.filter((s) => ['running', 'backfilling', 'waitsForTheLog'].includes(s.state)).length;
  const nodes = nodesOf(update);
  const up = nodes.filter((n) => n.reachable).length;
  const led = status.lanes.filter((l) => l.leader).length;
  const held = holder(update);
  const parked = sum(sinks, (s) => s.parked);
  const gaps = room.gaps + total.waiting;
  const worst = (kinds) => status.problems.find((p) => kinds.test(p.kind))?.severity;
  return h('div.tiles', {},
    tile('intake', 'Ingestion', rate(intake.rate), 'records/s', intake.brief, worst(/^(intake|logFull|receiver)/)),
    tile('topics', 'Consumer lag', count(total.lag), 'records',
      total.troubled ? `${count(total.troubled)} of ${plural(total.partitions, 'partition')} not being consumed` : plural(total.partitions, 'partition'), worst(/^partition/)),
    tile('sinks', 'Sinks', `${running} of ${sinks.length}`, 'running', sinksNote(sinks, held), worst(/^sink/)),
    tile('log', 'Log', bytes(room.log), `of ${bytes(room.maxLog)}`,
      [reach && `covers the last ${seconds(reach.seconds)}`, held && `retained for ${held.name}`].filter(Boolean).join(', ') || 'no sink is behind', worst(/^(logFull|batchesNearLimit|valuesNearLimit)/)),
    parked > 0 && !total.waiting ? tile('parked', 'Gaps and parked', count(parked), 'parked', plural(gaps, 'gap'), 'warning')
      : tile('gaps', 'Gaps and parked', count(gaps), gaps === 1 ? 'gap' : 'gaps', plural(parked, 'parked record'), total.waiting > 0 && 'error'),
    tile('cluster', 'Nodes', `${up} of ${nodes.length}`, 'up', `leader in ${led} of ${plural(status.lanes.length, 'lane')}`, worst(/^(lane|node|cluster)/)));
}

// Beside more sinks, the receivers and nodes would not fit on the screen.
const FEW_SINKS = 4;

export function overview(update) {
  const hasRoom = sinksOf(update).length <= FEW_SINKS;
  return [
    tiles(update),
    h('div.columns', {},
      timelines('Timelines', [INPUT, ...delays(update)]),
      h('div.side', {},
        briefSinkCard(update, hasRoom && !update.status.problems.length), // a note would repeat its banner
        hasRoom && [card('Receivers', null, receiverTable(update, true)), card('Nodes', null, nodeTable(update, true))])),
  ];
}

function sinksNote(sinks, held) {
  if (held) return `up to ${seconds(Math.max(...sinks.map((s) => s.behindSeconds)))} behind`;
  const differing = sinks.filter((s) => auditOf(s)?.state === 'differs').length;
  if (differing) return plural(differing, 'destination differs', 'destinations differ');
  const detached = sinks.filter(backfillOf).length;
  if (detached) return `${count(detached)} to backfill`;
  const waiting = sinks.filter((s) => s.aheadOfLog).length;
  return waiting ? `${count(waiting)} waiting for the log` : 'up to date';
}
