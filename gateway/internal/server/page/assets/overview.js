// The first screen: what is wrong, the main figures, and the timelines.

import { backfillOf } from './backfill.js';
import { activeBatches, completedBatches } from './batches.js';
import { INPUT, delays, timelines } from './charts.js';
import { nodeTable, nodesOf } from './cluster.js';
import { h } from './dom.js';
import { bytes, count, plural, rate, seconds, sum } from './format.js';
import { intakeOf, receiverTable } from './intake.js';
import { holder } from './log.js';
import { redraw } from './node.js';
import { card, link, prose, sinkLink } from './parts.js';
import { briefSinkCard, sinksOf } from './sinks.js';

// Where a problem is seen more closely, and acted on.
function placeOf({ kind, subject }) {
  if (kind.startsWith('sink') && subject) return [`sinks/${encodeURIComponent(subject)}`, `Sink ${subject}`];
  if (kind === 'partitionOutOfRange' || kind === 'partitionBlocked') return ['gaps', 'Gaps'];
  if (/^(partition|intake|receiver)/.test(kind)) return ['intake', 'Ingestion'];
  return kind === 'logFull' ? ['log', 'Log'] : ['cluster', 'Cluster'];
}

const FIRST_PROBLEMS = 5;
let allProblems = false;

/** Groups the problems by their cause. Each group is one banner, and begins with its worst. */
export const causesOf = (problems) => [...Map.groupBy(problems, (p) => p.cause ?? p).values()];

// Attaches each sink or receiver that only repeats an error to the problem that states that error.
// If the banner has several candidates, the problem keeps a line of its own.
function withRepeats(problems) {
  const lines = [];
  for (const p of problems) {
    const sources = p.brief ? lines.filter((line) => line.kind === p.kind && !line.brief) : [];
    if (sources.length === 1) sources[0].repeats.push(p.subject);
    else lines.push({ ...p, repeats: [] });
  }
  return lines;
}

function alsoAffected({ kind, repeats }) {
  if (!repeats.length) return null;
  const ofSinks = kind.startsWith('sink');
  const separator = (i) => i > 0 && (i < repeats.length - 1 ? ', ' : ' and ');
  return h('p.what.also', {}, `The same error affects ${ofSinks ? 'sink' : 'receiver'}${repeats.length > 1 ? 's' : ''} `,
    repeats.map((name, i) => [separator(i), ofSinks ? sinkLink(name) : name]), '.');
}

function banner(problems) {
  const [worst, ...others] = withRepeats(problems);
  const linkTo = (p) => location.hash !== `#/${placeOf(p)[0]}` && link(...placeOf(p));
  const help = (p) => p.help && h('p.help', {}, prose(p.help));
  return h('li', { key: `${worst.kind} ${worst.subject}`, class: worst.severity },
    h('strong.badge', { class: worst.severity }, worst.severity === 'error' ? 'Error' : 'Warning'),
    h('div', {}, h('p.what', {}, prose(worst.text)), alsoAffected(worst), help(worst), others.map((p) => [
      h('p.what.also', {}, prose(p.brief ?? p.text), ' ', placeOf(p)[0] !== placeOf(worst)[0] && linkTo(p)),
      alsoAffected(p),
      p.kind !== worst.kind && help(p),
    ])),
    linkTo(worst));
}

/** The problems of `forebay status`, worst first. Every view begins with them. */
export function problemList({ status }) {
  const problems = causesOf(status.problems);
  if (!problems.length) {
    return h('section.problems.good', { 'aria-label': 'Problems' },
      h('p', {}, h('strong.badge.good', {}, 'No problems.'), ' The node reports no errors or warnings.'));
  }
  const more = problems.length - FIRST_PROBLEMS;
  return h('section.problems', { 'aria-label': 'Problems' },
    h('h2.unseen', {}, plural(problems.length, 'problem')),
    h('ul', {}, problems.slice(0, allProblems ? undefined : FIRST_PROBLEMS).map(banner)),
    more > 0 && h('button.quiet', { 'aria-expanded': String(allProblems), onclick: () => { allProblems = !allProblems; redraw(); } },
      allProblems ? 'Show fewer' : `Show ${more} more`));
}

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
      [reach && `covers the last ${seconds(reach.seconds)}`, held && `retained for ${held.name}`].filter(Boolean).join(', ') || 'no sink is behind', worst(/^logFull/)),
    parked > 0 && !total.waiting ? tile('parked', 'Gaps and parked', count(parked), 'parked', plural(gaps, 'gap'), 'warning')
      : tile('gaps', 'Gaps and parked', count(gaps), gaps === 1 ? 'gap' : 'gaps', plural(parked, 'parked record'), total.waiting > 0 && 'error'),
    tile('cluster', 'Nodes', `${up} of ${nodes.length}`, 'up', `leader in ${led} of ${plural(status.lanes.length, 'lane')}`, worst(/^(lane|node|cluster)/)));
}

export function overview(update) {
  return [
    tiles(update),
    h('div.columns', {},
      timelines('Timelines', [INPUT, ...delays(update)]),
      h('div.side', {},
        briefSinkCard(update),
        card('Receivers', null, receiverTable(update, true)),
        card('Nodes', null, nodeTable(update, true)))),
    completedBatches(5),
    activeBatches(update, 5),
  ];
}

function sinksNote(sinks, held) {
  if (held) return `up to ${seconds(Math.max(...sinks.map((s) => s.behindSeconds)))} behind`;
  const detached = sinks.filter(backfillOf).length;
  if (detached) return `${count(detached)} to backfill`;
  const waiting = sinks.filter((s) => s.aheadOfLog).length;
  return waiting ? `${count(waiting)} waiting for the log` : 'up to date';
}
