// The search for records by key or expression, with each match's outcome at its sinks.
//
// A search is a chain of requests, each of which resumes where the previous one ended. Every drawing
// follows the chain through polled(), so leaving the view or changing the token ends the search and
// discards its results.

import { h } from './dom.js';
import { count, plural, sum, time } from './format.js';
import { forget, polled, redraw } from './node.js';
import { badge, bar, button, card, dim, link, prose, recordPath, sinkLink, worstFirst } from './parts.js';
import { forOperators, partOf, timestamp } from './records.js';
import { table } from './tables.js';
import { toneOfFate } from './trace.js';

const MATCHES = 10; // until the reader asks for more
const SHOWN_SINKS = 6; // of one match

/**
 * @typedef {object} Search
 * @property {string} topic
 * @property {Record<string, string>} typed the fields of the form
 * @property {number} wanted the number of matches at which the search pauses
 * @property {number} allowed the number of requests after which the reader has stopped the search
 */

/**
 * @typedef {object} Section One response of the node.
 * @property {Match[]} matches
 * @property {number} searched
 * @property {number} keyless
 * @property {number} unchecked
 * @property {string} [whyUnchecked]
 * @property {string} next
 * @property {number} progress
 * @property {string} [reached]
 * @property {string[]} [warnings]
 */

/**
 * @typedef {object} Match
 * @property {string} topic
 * @property {number} partition
 * @property {number} offset
 * @property {string} detail
 * @property {{record: (import('./records.js').ShownRecord & {timestamp: number}) | null, sinks: {sink: string, fate: string, detail: string}[]}[]} passages
 * @property {string[]} [warnings]
 */

/** @type {Search | null} */
let current = null;

/** @param {string} local the value of a datetime-local field */
const utc = (local) => local && new Date(local).toISOString();

/**
 * Returns the sections that have arrived, and the answer that is pending or has failed, if any.
 * @param {Search} search
 */
function follow({ topic, typed, wanted, allowed }) {
  const query = { topic, key: typed.key, where: typed.where, since: utc(typed.since), until: utc(typed.until), decode: 'true' };
  /** @type {Section[]} */
  const sections = [];
  for (let found = 0, after = ''; found < wanted && sections.length < allowed;) {
    // The limit does not depend on wanted, so that asking for more matches repeats no request.
    const limit = String(MATCHES - (found % MATCHES));
    const answer = polled(`search ${sections.length} `, `search?${new URLSearchParams({ ...query, limit, after })}`, Infinity);
    if (!answer.data) return { sections, pending: answer };
    sections.push(answer.data);
    found += answer.data.matches.length;
    after = answer.data.next;
    if (!after) break;
  }
  return { sections, pending: null };
}

/** @param {Match} match */
const recordOf = (match) => match.passages.find((p) => p.record)?.record;

/** @param {Match} match */
const pathOf = (match) => recordPath(match.topic, match.partition, match.offset);

/** @param {{fate: string}} s */
const needsDetail = (s) => ['warning', 'error'].includes(toneOfFate(s));

/** @param {Match} match */
function outcomes(match) {
  const fates = worstFirst(match.passages.flatMap((p) => p.sinks).filter((s) => s.fate !== 'notRouted'), toneOfFate);
  if (!fates.length) return dim(recordOf(match) ? 'No sink receives this record.' : match.detail);
  return [
    fates.slice(0, SHOWN_SINKS).map((s) => h('div', {}, sinkLink(s.sink), ' ', badge(s.fate, toneOfFate(s)), needsDetail(s) && [' ', dim(prose(s.detail))])),
    fates.length > SHOWN_SINKS && link(pathOf(match), `and ${count(fates.length - SHOWN_SINKS)} more`),
  ];
}

/** @param {Match[]} matches */
function matchTable(matches) {
  /** @param {'key' | 'value'} name */
  const part = (name) => (/** @type {Match} */ m) => {
    const record = recordOf(m);
    return record && partOf(record, name);
  };
  /** @param {Match} m */
  const position = (m) => {
    const record = recordOf(m);
    return [link(pathOf(m), `${m.topic}/${m.partition}@${m.offset}`), record && h('div', {}, dim(timestamp(record)))];
  };
  return h('div.records', {}, table('Matching records', [
    ['Record', position], ['Outcomes', outcomes, 'wide'], ['Key', part('key'), 'wide'], ['Value', part('value'), 'wide value-of'],
  ], matches, { note: (/** @type {Match} */ m) => m.warnings?.join('; ') }));
}

/**
 * Lists what the search could not cover.
 * @param {Section[]} sections
 * @param {boolean} hasMatches
 */
function omissions(sections, hasMatches) {
  const unchecked = sum(sections, (s) => s.unchecked);
  const keyless = sum(sections, (s) => s.keyless);
  return [
    unchecked > 0 && `${plural(unchecked, 'record')} could not be checked, such as ${sections.find((s) => s.unchecked)?.whyUnchecked}`,
    keyless > 0 && !hasMatches && `${plural(keyless, 'record')} had no key; use an expression to search by a field of the value`,
    ...new Set(sections.flatMap((s) => s.warnings ?? [])),
  ].map((text) => text && h('p.lead', {}, badge('warning', 'warning'), ' ', prose(text)));
}

/** @param {Search} search */
function results(search) {
  const { sections, pending } = follow(search);
  const matches = sections.flatMap((s) => s.matches);
  const last = sections.at(-1);
  const isRunning = Boolean(pending && !pending.error);
  const isComplete = last?.next === '';
  const hasFailedAtOnce = !last && Boolean(pending?.error);
  const stop = () => {
    search.allowed = sections.length;
    redraw();
  };
  const resume = () => {
    Object.assign(search, { allowed: Infinity, wanted: matches.length < search.wanted ? search.wanted : search.wanted + MATCHES });
    forget(`search ${sections.length} `);
  };
  const found = `Searched ${plural(sum(sections, (s) => s.searched), 'record')} and found ${count(matches.length)}.`;
  const remaining = last?.reached ? `Records from ${time(last.reached)} and earlier have not all been searched.` : 'Older records have not been searched.';
  return [
    !hasFailedAtOnce && h('p.lead', {},
      h('span', { role: 'status' }, isRunning ? 'Searching…' : [h('strong', {}, found), !isComplete && ` ${remaining}`]),
      isRunning && [' ', bar(last?.progress ?? 0), ` ${Math.floor(100 * (last?.progress ?? 0))}%. ${found}`], ' ',
      !isComplete && (isRunning ? button('Stop', 'the search', stop) : button('Continue', 'the search', resume))),
    pending?.error && forOperators(pending, () => null),
    omissions(sections, matches.length > 0),
    matches.length > 0 && matchTable(matches),
  ];
}

/**
 * The form, and below it the results of the last search.
 * @param {string} topic is '' to search all topics
 */
export function searchCard(topic) {
  if (current?.topic !== topic) current = null;
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const onsubmit = (event) => {
    event.preventDefault();
    const typed = Object.fromEntries([...new FormData(event.target)].map(([name, value]) => [name, String(value).trim()]));
    current = { topic, typed, wanted: MATCHES, allowed: Infinity };
    forget('search ');
  };
  /** @type {(label: string, name: string, attributes: object) => object} */
  const field = (label, name, attributes) => h('label', {}, label, ' ', h('input', {
    name, class: name, value: current?.typed[name], autocomplete: 'off', spellcheck: 'false', ...attributes,
  }));
  return card('Find records', h('form.lookup', { onsubmit },
    field('Key', 'key', { placeholder: '4711', title: 'The whole key, or the value of one of its fields' }),
    field('Expression', 'where', { placeholder: 'row.total > 100', title: 'A condition in the language of mappings' }),
    field('From', 'since', { type: 'datetime-local' }), field('Until', 'until', { type: 'datetime-local' }),
    h('button', { type: 'submit' }, 'Find')),
  current && results(current));
}
