// Pieces that several views share.

import { h } from './dom.js';
import { batchName, count, words } from './format.js';

export const link = (path, ...text) => h('a', { href: `#/${path}` }, text);
export const sinkLink = (name) => link(`sinks/${encodeURIComponent(name)}`, name);
export const topicLink = (name) => link(`topics/${encodeURIComponent(name)}`, name);
export const recordPath = (topic, partition, offset) => `topics/${encodeURIComponent(topic)}/${partition}/${offset}`;
export const recordLink = (r) => link(recordPath(r.topic, r.partition, r.offset), count(r.offset));
export const batchLink = (id) => (id ? link(`batches/${encodeURIComponent(batchName(id))}`, batchName(id)) : '');
export const empty = (...text) => h('p.empty', {}, text);
export const dim = (...text) => h('span.dim', {}, text);

/** The first items of a list, with commas between them. */
export const few = (items, most) => [
  items.slice(0, most).map((item, i) => [i > 0 && ', ', item]), items.length > most && dim(` and ${count(items.length - most)} more`),
];

/** A text of the node. What it has in backquotes is a command. */
export const prose = (text) => batchName(text).split(/`([^`]*)`/).map((part, i) => (i % 2 ? h('code', {}, part) : part));

const TONES = {
  good: ['idle', 'gathering', 'delivering', 'done', 'consuming', 'leader', 'running', 'backfilling', 'reading', 'listening'],
  plain: ['waiting', 'waitsForTheLog', 'follower'],
  warning: ['paused', 'detached', 'notConfigured', 'learner', 'unassigned', 'lagging', 'limited', 'leaving', 'removed'],
};

export const toneOf = (name) => Object.keys(TONES).find((tone) => TONES[tone].includes(name)) ?? 'error';

const TROUBLE = { error: 2, warning: 1 };

/** Puts rows with an error first, and then those with a warning. Others keep their order. */
export const worstFirst = (rows, tone) => rows.toSorted((a, b) => (TROUBLE[tone(b)] ?? 0) - (TROUBLE[tone(a)] ?? 0));

const LABELS = { waitsForTheLog: 'waiting for the log' };

/** Returns the text that is shown for a state. */
export const labelOf = (name) => LABELS[name] ?? words(name);

/** A state's label, after a mark whose shape and color show its severity. */
export const badge = (name, tone = toneOf(name)) => h('span.badge', { class: tone }, labelOf(name));

/** A button. Its label also names the subject, for those who do not see the row. */
export const button = (text, subject, onclick, tone) => h('button', { 'aria-label': `${text} ${subject}`, onclick, class: tone }, text);

export function card(title, aside, ...content) {
  return h('section.card', { 'aria-label': title, key: title },
    h('div.head', {}, h('h2', {}, title), aside && h('div.aside', {}, aside)), content);
}

/** Pairs of a name and a value. */
export const facts = (pairs) => h('dl.facts', {}, pairs.filter(Boolean).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))));

/** A bar that shows a share from 0 to 1. It repeats a number that stands beside it. */
export function bar(share, tone) {
  const width = share > 0 ? Math.min(Math.max(share * 100, 1), 100) : 0;
  return h('svg.meter', { 'aria-hidden': 'true', class: tone },
    h('rect.track', { width: '100%', height: '100%', rx: 2 }), h('rect.fill', { width: `${width.toFixed(1)}%`, height: '100%', rx: 2 }));
}

/** Shows the data of polled(), or why there is none. Old data stays below an error. */
export function answered({ data, error }, show) {
  return [error && h('p.failure', {}, error.status ? prose(`Failed to load the data: ${error.message}`) : 'Failed to load the data, because the node did not respond.'), data ? show(data) : !error && empty('Loading…')];
}
