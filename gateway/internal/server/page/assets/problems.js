// The problems and the acknowledged warnings. The node groups the problems by their code.

import { h } from './dom.js';
import { count, plural } from './format.js';
import { redraw } from './node.js';
import { card, few, link, prose, sinkLink } from './parts.js';

const FIRST_GROUPS = 3;
const FIRST_NAMES = 4;

/** A node of 0.6 reports only the kind. */
export const codeOf = (problem) => problem.code ?? problem.kind;

const ofSink = (problem) => problem.kind.startsWith('sink');

/** Returns the entries of a list of problems that concern one sink. */
export const aboutSink = (problems, name) => (problems ?? []).filter((p) => ofSink(p) && p.subject === name);

const alone = (problem) => ({ code: codeOf(problem), severity: problem.severity, count: 1, examples: [problem] });

/** Each group is one banner. During a rolling upgrade, a node of 0.6 may respond, and it sends no groups. */
export const groupsOf = ({ problemGroups, status }) => problemGroups ?? status.problems.map(alone);

// Where the problems of a group are seen more closely, and acted on.
function placeOf({ code, count: problems, examples: [first] }) {
  if (code === 'parkedNearLimit') return ['parked', 'Parked'];
  if (ofSink(first)) return problems === 1 ? [`sinks/${encodeURIComponent(first.subject)}`, `Sink ${first.subject}`] : ['sinks', 'Sinks'];
  if (code === 'partitionOutOfRange' || code === 'partitionBlocked') return ['gaps', 'Gaps'];
  if (/^(partition|intake|receiver)/.test(code)) return ['intake', 'Ingestion'];
  return ['logFull', 'batchesNearLimit', 'valuesNearLimit'].includes(code) ? ['log', 'Log'] : ['cluster', 'Cluster'];
}

const codeTag = (code) => h('code.tag', {}, code);
const help = (text) => text && h('p.help', {}, prose(text));
const inFull = (problem) => [h('p.what', {}, prose(problem.text), ' ', codeTag(codeOf(problem))), help(problem.help)];

// The codes whose groups show all their examples, and whether all groups are shown.
const opened = new Set();
let allGroups = false;

/** Returns the banners to their first size, so that they do not hide a view that has just been opened. */
export function collapseProblems() {
  opened.clear();
  allGroups = false;
}

const toggle = (isOpen, onToggle, ...text) => h('button.quiet', { 'aria-expanded': String(isOpen), onclick: () => { onToggle(); redraw(); } }, text);

function example(problem, isOpen) {
  const { text, others = [] } = problem;
  const noun = `${ofSink(problem) ? 'sink' : 'receiver'}${others.length > 1 ? 's' : ''}`;
  const names = others.map((name) => (ofSink(problem) ? sinkLink(name) : name));
  return h('div.example', {}, h('p.what', {}, prose(text)), isOpen && help(problem.help),
    names.length > 0 && h('p.also', {}, `Also affects ${noun} `, few(names, isOpen ? Infinity : FIRST_NAMES), '.'));
}

function summary(group, firstExamples) {
  const { code, examples } = group;
  const isOpen = opened.has(code);
  const hasMore = examples.length > firstExamples || examples.some((e) => e.help || e.others?.length > FIRST_NAMES);
  const more = examples.length > firstExamples ? `Show all ${count(examples.length)} messages` : 'Show details';
  return [
    h('p.heading', {}, group.heading, ' ', codeTag(code), ' ',
      hasMore && toggle(isOpen, () => opened.delete(code) || opened.add(code), isOpen ? 'Show less' : more)),
    examples.slice(0, isOpen ? undefined : firstExamples).map((e) => example(e, isOpen)),
    help([group.help, group.listing].filter(Boolean).join(' ')),
  ];
}

function banner(group, firstExamples) {
  const { code, severity } = group;
  const place = placeOf(group);
  return h('li', { key: code, class: severity },
    h('strong.badge', { class: severity }, severity === 'error' ? 'Error' : 'Warning'),
    h('div', {}, group.count === 1 ? inFull(group.examples[0]) : summary(group, firstExamples)),
    location.hash !== `#/${place[0]}` && link(...place));
}

function acknowledgedNote(warnings = []) {
  if (!warnings.length) return null;
  const codes = [...new Set(warnings.map(codeOf))];
  return h('details.acknowledged', {},
    h('summary', {}, `${plural(warnings.length, 'acknowledged warning')}: `, few(codes.map(codeTag), FIRST_NAMES)),
    warnings.map((warning) => h('p', {}, prose(warning.text), ' ', codeTag(codeOf(warning)))));
}

/** The problems of `forebay status`, worst first. Every view begins with them. A brief list has one message for each code. */
export function problemList(update, isBrief) {
  const groups = groupsOf(update);
  const acknowledged = acknowledgedNote(update.status.acknowledged);
  if (!groups.length) {
    return h('section.problems.good', { 'aria-label': 'Problems' },
      h('p', {}, h('strong.badge.good', {}, 'No problems.'), !acknowledged && ' The node reports no errors or warnings.'), acknowledged);
  }
  const others = groups.slice(FIRST_GROUPS);
  const shown = allGroups ? groups : groups.slice(0, FIRST_GROUPS);
  const firstExamples = isBrief ? 1 : Math.max(FIRST_GROUPS + 1 - groups.length, 1);
  const isExpanded = (allGroups && others.length > 0) || shown.some((g) => g.count > 1 && opened.has(g.code));
  return h('section.problems', { 'aria-label': 'Problems' },
    h('h2.unseen', {}, plural(update.status.problems.length, 'problem')),
    h('ul', { class: !isExpanded && 'bounded' }, shown.map((group) => banner(group, firstExamples))),
    others.length > 0 && h('p.others', {},
      toggle(allGroups, () => { allGroups = !allGroups; }, allGroups ? 'Show fewer' : `Show ${others.length} more`),
      !allGroups && few(others.map((g) => h('span.badge', { class: g.severity }, `${g.code} (${count(g.count)})`)), FIRST_NAMES)),
    acknowledged);
}

/** The problems of one sink that share their banner with others, and its acknowledged warnings. */
export function sinkProblemCards(update, name) {
  const shared = groupsOf(update).filter((g) => g.count > 1).map((g) => g.code);
  const listed = (title, problems) => problems.length > 0 && card(title, null, problems.map((p) => h('div.lead.problem', {}, inFull(p))));
  return [
    listed('Problems of this sink', aboutSink(update.status.problems, name).filter((p) => shared.includes(codeOf(p)))),
    listed('Acknowledged warnings', aboutSink(update.status.acknowledged, name)),
  ];
}
