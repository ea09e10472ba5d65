// What a sink is configured to do: its destination, its topics, its mapping and its columns.

import { h } from './dom.js';
import { plural, sum } from './format.js';
import { polled } from './node.js';
import { answered, badge, card, dim, facts, few, sinkLink } from './parts.js';
import { hasSeveralTables, sinkTableCard } from './sinktables.js';
import { Listing, table } from './tables.js';
import { topicCard } from './topics.js';

const AGAIN_MS = 10000; // a reload or a resume may change the settings
const listing = new Listing();

const code = (text) => h('code', {}, text);

// An expression is easier to read without the escapes of its quotes.
function unquoted(value) {
  try {
    return value.startsWith('"') ? JSON.parse(value) : value;
  } catch {
    return value;
  }
}

const keys = (list) => list.length > 0 && h('dl.keys', {}, list.map(({ key, value }) => h('div', { key }, h('dt', {}, key), h('dd', {}, code(unquoted(value))))));

/** The summary of each configured sink, by name. It is empty until the node has responded. */
export const summaries = () => new Map(polled('summaries', 'page/sinks', AGAIN_MS).data?.sinks.map((s) => [s.name, s]));

export function topicsOf({ topics, lettersOnly }, most) {
  if (lettersOnly) return 'none';
  return topics.length ? few(topics, most) : 'all';
}

function refusedOf({ refused }) {
  const target = refused.match(/^sink:(.*)/)?.[1];
  return target ? ['to sink ', sinkLink(target)] : refused;
}

const destinationCard = (setup) => card('Destination', null,
  facts([
    ['Kind', setup.kind], setup.host && ['Host', code(setup.host)], setup.database && ['Database', code(setup.database)],
    setup.destination && ['Writes to', code(setup.destination)], ['Topics', topicsOf(setup, 6)],
    setup.lettersFrom && ['Dead letters from', few(setup.lettersFrom.map(sinkLink), 6)],
    ['Delivery', setup.delivery], ['Refused records', refusedOf(setup)], setup.gather && ['Gather time', setup.gather],
  ]),
  keys(setup.settings.filter(({ value }) => unquoted(value) !== setup.destination)));

const SOURCES = { mapping: 'the field with the same name', schema: 'the schema field with the same name', destination: 'the field with the same name' };

// Joins what the lanes' leaders have found out about a column.
function findingsOf(name, lanes) {
  const found = lanes.map((l) => l.columns).filter(Boolean);
  const misfits = sum(found, (c) => c.restValues?.[name]);
  const unit = found.find((c) => c.units?.[name])?.units[name];
  return [
    found.length > 0 && found.every((c) => c.alwaysNil?.includes(name)) && 'always nil',
    misfits > 0 && `${plural(misfits, 'value')} stored in the rest column`,
    unit && (unit === 'unknown' ? 'needs a unit' : `unit looks like ${unit}`),
  ].filter(Boolean).join(', ');
}

function mappingCard({ name, mapping, columns }, lanes) {
  const all = columns.map((c) => ({ ...c, findings: findingsOf(c.name, lanes) }));
  const rows = listing.about(name).filtered(all, (c) => `${c.name} ${c.value ?? ''} ${c.type ?? ''} ${c.findings}`);
  const unused = [...new Set(lanes.flatMap((l) => l.columns?.unusedFields ?? []))];
  const byName = mapping.some(({ key }) => key === 'fields' || key === 'unwrap');
  return card('Mapping', listing.field('Column or expression', all.length),
    keys(mapping),
    !mapping.length && !all.length && h('p.empty', {}, 'This sink has no mapping, so it writes records unchanged.'),
    all.length > 0 && table('Columns', [
      ['Column', (c) => c.name, null, (c) => c.name],
      ['Value', (c) => (c.value ? code(c.value) : dim(SOURCES[c.from])), 'wide', (c) => c.value],
      all.some((c) => c.type || c.unit) && ['Type', (c) => [c.type, c.unit && `in ${c.unit}`].filter(Boolean).join(', '), null, (c) => c.type],
      all.some((c) => c.findings) && ['Notes', (c) => c.findings && badge(c.findings, 'warning'), null, (c) => c.findings],
    ], rows.toSorted((a, b) => Number(b.findings !== '') - Number(a.findings !== '')), { listing, key: (c) => c.name }),
    byName && !all.length && h('p.empty', {}, 'The columns will be listed after the sink has written its first rows.'),
    unused.length > 0 && h('p.lead.rest', {}, 'Fields that have no column: ', few(unused, 20)));
}

/** The cards that stand before and after the timelines of a sink. */
export function setupCards(update, { name, lanes }) {
  if (!lanes.some((l) => l.configured)) return [];
  const answer = polled(`setup ${name}`, `page/sinks/${encodeURIComponent(name)}`, AGAIN_MS);
  const setup = answer.data;
  if (!setup) return [card('Destination', null, answered(answer))];
  const tables = sinkTableCard(update, hasSeveralTables(setup), name);
  return [[tables, h('div.halves', {}, destinationCard(setup), mappingCard(setup, lanes))], !setup.lettersOnly && topicCard(name)];
}
