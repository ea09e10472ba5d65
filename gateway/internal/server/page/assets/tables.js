// Tables, with their order, their filter and their pages.

import { h } from './dom.js';
import { count } from './format.js';
import { polled, redraw } from './node.js';
import { empty, prose } from './parts.js';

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

const FILTER_FROM = 8; // rows
const byWords = new Intl.Collator('en', { numeric: true }).compare;

// An unknown value is the lowest.
function compare(a, b) {
  if (a == null || b == null) return Number(a != null) - Number(b != null);
  return typeof a === 'string' ? byWords(a, b) : a - b;
}

/**
 * What the reader has chosen for one list: its order, its filter and its page. A column's sort key
 * is a function of the row, or its name if the node sorts.
 */
export class Listing {
  pager = new Pager();

  match = '';

  column = null;

  descending = false;

  subject = '';

  /** Begins anew when the list is about something else. */
  about(subject) {
    if (subject !== this.subject) Object.assign(this, new Listing(), { subject });
    return this;
  }

  sortBy(column, descending) {
    Object.assign(this, { column, descending });
    this.pager.reset();
    redraw();
  }

  sorts([title]) { return this.column?.[0] === title; }

  /** Numbers begin with the highest. The third choice of a column restores the list's own order. */
  choose(column) {
    const highestFirst = Boolean(column[2]?.includes('number'));
    if (!this.sorts(column)) this.sortBy(column, highestFirst);
    else if (this.descending === highestFirst) this.sortBy(column, !highestFirst);
    else this.sortBy(null, false);
  }

  sorted(rows) {
    const of = this.column?.[3];
    if (typeof of !== 'function') return rows;
    return rows.toSorted((a, b) => (this.descending ? compare(of(b), of(a)) : compare(of(a), of(b))));
  }

  get words() { return this.match.toLowerCase().split(/\s+/).filter(Boolean); }

  /** The rows whose text has all words of the filter. */
  filtered(rows, textOf) {
    const { words } = this;
    return words.length ? rows.filter((row) => words.every((word) => textOf(row).toLowerCase().includes(word))) : rows;
  }

  /** The filter's field, unless the list has only a few rows. */
  field(label, rows = Infinity) {
    return (rows >= FILTER_FROM || this.match !== '') && h('input', {
      key: 'filter', type: 'search', 'aria-label': label, placeholder: label, value: this.match, maxlength: 250, spellcheck: 'false',
      oninput: (event) => { this.match = event.target.value; this.pager.reset(); redraw(); },
    });
  }

  /** Asks the node for a page of size rows. extent says which rows those are. */
  ask(name, size, parameters) {
    const skip = Number(this.pager.place);
    const sort = this.column ? `${this.descending ? '-' : ''}${this.column[3]}` : '';
    const answer = polled(`${name} of ${this.subject}`, `page/${name}?${new URLSearchParams({ ...parameters, match: this.match, sort, skip })}`);
    const { rows = [], matching = 0 } = answer.data ?? {};
    const shown = matching > size && rows.length ? `${count(skip + 1)} to ${count(skip + rows.length)} of ${count(matching)}` : count(matching);
    return {
      answer, rows, matching, extent: h('span', {}, shown, !this.column && matching > 1 && ', problems first'),
      buttons: this.pager.buttons(name, skip + size < matching && skip + size),
    };
  }
}

function heading(column, listing) {
  const [title, , kind, sortKey] = column;
  const sorts = listing?.sorts(column);
  return h('th', { role: 'columnheader', scope: 'col', class: kind, 'aria-sort': sorts && (listing.descending ? 'descending' : 'ascending') },
    listing && sortKey ? h('button.sort', { onclick: () => listing.choose(column) }, title) : title);
}

// A narrow screen shows no headings.
function orderMenu(label, columns, listing) {
  const choices = columns.filter((c) => c[3]).flatMap((c) => [[c, false], [c, true]]);
  const onchange = (event) => listing.sortBy(...choices[event.target.selectedIndex - 1] ?? [null, false]);
  return h('select.order', { 'aria-label': `Sort order of ${label}`, onchange }, h('option', {}, 'Default order'),
    choices.map(([c, descending]) => h('option', { selected: listing.sorts(c) && listing.descending === descending }, `${c[0]}, ${descending ? 'descending' : 'ascending'}`)));
}

/**
 * A table. A column is [title, cell, class, sort key], and the first one names the row. On a narrow
 * screen each row becomes a block. note gives a line of text below a row. A listing lets it sort.
 */
export function table(label, columns, rows, { key = null, note = null, listing = null, none = 'None.' } = {}) {
  if (!rows.length) return empty(listing?.match ? 'No rows match the filter.' : none);
  const shown = columns.filter(Boolean);
  const body = (listing?.sorted(rows) ?? rows).map((row) => {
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
  return h('div.scroll', {}, listing && rows.length > 2 && orderMenu(label, shown, listing),
    h('table', { 'aria-label': label, role: 'table' },
      h('thead', {}, h('tr', { role: 'row' }, shown.map((column) => heading(column, listing)))),
      h('tbody', {}, body)));
}
