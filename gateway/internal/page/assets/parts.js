// Pieces that several views share.

import { h } from './dom.js';
import { batchName, words } from './format.js';
import { redraw } from './node.js';

export const link = (path, ...text) => h('a', { href: `#/${path}` }, text);
export const sinkLink = (name) => link(`sinks/${encodeURIComponent(name)}`, name);
export const batchLink = (id) => (id ? link(`batches/${encodeURIComponent(batchName(id))}`, batchName(id)) : '');
export const empty = (...text) => h('p.empty', {}, text);
export const dim = (...text) => h('span.dim', {}, text);

/** A text of the node. What it has in backquotes is a command. */
export const prose = (text) => text.split(/`([^`]*)`/).map((part, i) => (i % 2 ? h('code', {}, part) : part));

const TONES = {
  good: ['idle', 'gathering', 'delivering', 'done', 'consuming', 'leader', 'running', 'reading', 'listening'],
  plain: ['waiting', 'follower'],
  warning: ['paused', 'notConfigured', 'learner', 'unassigned', 'late', 'held', 'leaving', 'removed'],
};

export const toneOf = (name) => Object.keys(TONES).find((tone) => TONES[tone].includes(name)) ?? 'error';

/** A state in words, after a mark whose shape and colour tell how bad it is. */
export const badge = (name, tone = toneOf(name)) => h('span.badge', { class: tone }, words(name));

/** A button. Its label also names the subject, for those who do not see the row. */
export const button = (text, subject, onclick, tone) => h('button', { 'aria-label': `${text} ${subject}`, onclick, class: tone }, text);

export function card(title, aside, ...content) {
  return h('section.card', { 'aria-label': title, key: title },
    h('div.head', {}, h('h2', {}, title), aside && h('div.aside', {}, aside)), content);
}

/**
 * A table. A column is [title, cell, class], and the first one names the row. On a narrow screen
 * each row becomes a block. note gives a line of text below a row.
 */
export function table(label, columns, rows, { key, note, none = 'None.' } = {}) {
  if (!rows.length) return empty(none);
  const shown = columns.filter(Boolean);
  const body = rows.map((row) => {
    const id = key?.(row);
    const below = note?.(row);
    return [
      h('tr', { key: id, role: 'row', class: below && 'noted' }, shown.map(([title, cell, kind], i) => (
        i ? h('td', { role: 'cell', class: kind, 'data-title': title }, cell(row))
          : h('th', { role: 'rowheader', scope: 'row', class: kind }, cell(row))))),
      below && h('tr.note', { key: `${id} note`, role: 'row' }, h('td', { role: 'cell', colspan: shown.length }, prose(below))),
    ];
  });
  // The roles are spelled out, because browsers drop them from a table that is laid out as blocks.
  return h('div.scroll', {}, h('table', { 'aria-label': label, role: 'table' },
    h('thead', {}, h('tr', { role: 'row' }, shown.map(([title, , kind]) => h('th', { role: 'columnheader', scope: 'col', class: kind }, title)))),
    h('tbody', {}, body)));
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
  return [error && h('p.failure', {}, error.status ? prose(`The node answers: ${error.message}`) : 'The node does not answer.'), data ? show(data) : !error && empty('Loading…')];
}

/** Remembers the way through the pages of a list. */
export class Pager {
  places = [];

  get place() { return this.places.at(-1) ?? ''; }

  reset() { this.places = []; }

  /** next is the place of the next page, if there is one. */
  buttons(subject, next, [back, forth] = ['Previous', 'Next']) {
    if (!next && !this.places.length) return null;
    // A disabled button would lose the focus.
    const step = (text, possible, go) => h('button', {
      'aria-label': `${text} ${subject}`, 'aria-disabled': String(!possible), onclick: () => { if (possible) { go(); redraw(); } },
    }, text);
    return h('div.pager', {}, step(back, this.places.length > 0, () => this.places.pop()),
      step(forth, Boolean(next) && next !== this.place, () => next !== this.place && this.places.push(next)));
  }
}

/** A field that filters a list. */
export function search(label, value, set) {
  return h('input', {
    type: 'search', 'aria-label': label, placeholder: label, value, maxlength: 250, spellcheck: 'false',
    oninput: (event) => { set(event.target.value); redraw(); },
  });
}
