// The tables of the sinks that write to several.

import { h } from './dom.js';
import { count, time } from './format.js';
import { answered, badge, card, sinkLink } from './parts.js';
import { aboutSink, codeOf } from './problems.js';
import { Listing, table } from './tables.js';
import { lastRecord } from './traffic.js';

const ROWS = 50; // of one response
const listing = new Listing();

/** Tells whether a sink's table has a placeholder. A reference such as ${env:TABLE} is none. */
export const hasSeveralTables = ({ kind, destination, within }) => ['postgres', 'mysql', 'iceberg', 'sqlite'].includes(kind)
  && /(?<!\$)\{/.test(kind === 'sqlite' ? within : destination);

function problemsOf(update, row) {
  const problems = aboutSink(update.status.problems, row.sink).filter((p) => p.part?.table === row.table);
  return [...new Set(problems.map(codeOf))];
}

function scopeNote({ since, missingLanes }) {
  return h('div.footnote', {},
    missingLanes && h('p', {}, badge('incomplete', 'warning'), ` These lanes are not counted, because their leaders do not respond or run an older release: ${missingLanes.join(', ')}.`),
    since && `The counts cover the time since ${time(since)}, and restart whenever a lane’s leader starts the sink. A table is listed from its first record after that.`);
}

/** The card of the tables of all sinks, or of one. It is left out if there are none, unless some are expected. */
export function sinkTableCard(update, isExpected, sink = '') {
  const { answer, rows, matching, extent, buttons } = listing.about(sink).ask('tables', ROWS, { sink });
  if (!isExpected && !matching && !listing.match) return null;
  return card('Tables', [extent, listing.field(sink ? 'Table' : 'Table or sink', matching)], answered(answer, (data) => [
    table('Tables', [
      ['Table', (t) => t.table, null, 'table'],
      !sink && ['Sink', (t) => sinkLink(t.sink), null, 'sink'],
      ['Last record', lastRecord, 'number', 'lastRecord'],
      ['Written', (t) => count(t.written), 'number', 'written'],
      ['Refused', (t) => (t.refused ? badge(count(t.refused), 'warning') : '0'), 'number', 'refused'],
      rows.some((t) => problemsOf(update, t).length) && ['Warnings', (t) => problemsOf(update, t).map((code) => [h('code', {}, code), ' ']), 'wide'],
    ], rows, { listing, key: (t) => `${t.sink} ${t.table} ${t.written ? '' : rows.indexOf(t)}`, none: 'No table has received a record since the sink was last started.' }),
    buttons,
    (data.since || data.missingLanes) && scopeNote(data),
  ]));
}
