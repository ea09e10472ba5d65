// A record that is looked up by its offset, and what became of it at each sink.

import { fieldText, h } from './dom.js';
import { bytes, time, words } from './format.js';
import { forget, polled } from './node.js';
import { badge, batchLink, card, dim, facts, prose, recordPath, sinkLink, worstFirst } from './parts.js';
import { contents, forOperators, partOf, timestamp } from './records.js';
import { Listing, table } from './tables.js';

const TONES = { written: 'good', redriven: 'good', waiting: 'warning', unknown: 'warning', parked: 'error', dropped: 'error', refused: 'error', deadLetter: 'error' };

/** @param {{fate: string}} s */
export const toneOfFate = (s) => TONES[s.fate] ?? 'plain';

const AS = { deadLetter: 'As a dead letter in batch', redriven: 'Redriven in batch' };
const listing = new Listing();

function passage({ batch, cutAt, as, record: r, sinks }) {
  const others = sinks.filter((s) => s.fate === 'notRouted').length;
  return h('div.passage.records', {},
    facts([
      [AS[as] ?? 'Batch', cutAt ? [batchLink(batch), dim(`, cut at ${time(cutAt, true)}`)] : dim(r ? 'not cut yet' : 'no longer in the log')],
      r && ['Timestamp', timestamp(r)], r && ['Size', bytes(r.bytes)],
    ]),
    r && h('div.contents', {}, facts([
      ['Key', partOf(r, 'key')], ['Value', partOf(r, 'value')],
      ...r.headers.map((pair) => ['Header', h('div.header', {}, pair.map((part) => contents(part, r.clipped)))]),
    ])),
    table('Outcomes', [
      ['Sink', (s) => sinkLink(s.sink), null, (s) => s.sink],
      ['Outcome', (s) => badge(s.fate, toneOfFate(s)), null, (s) => words(s.fate)],
      ['Detail', (s) => prose(s.detail), 'wide'],
    ], worstFirst(sinks.filter((s) => s.fate !== 'notRouted'), toneOfFate), { listing, key: (s) => s.sink, none: 'No sink receives this record.' }),
    others > 0 && others < sinks.length && h('p.aside.rest', {}, 'The other sinks do not receive this topic.'));
}

function found(topic, partition, offset) {
  const path = `trace/${[topic, partition, offset].map(encodeURIComponent).join('/')}?decode=true`;
  // A search may be long, so it is repeated only on request.
  return forOperators(polled(path, path, Infinity), (trace) => [
    h('p.lead', { role: 'status' }, h('strong', {}, `Offset ${offset} in partition ${partition}: `), prose(trace.detail)),
    trace.warnings?.map((text) => h('p.lead', {}, badge('warning', 'warning'), ' ', prose(text))),
    trace.passages.map(passage),
  ]);
}

/** The form, and below it the record that the address names. */
export function lookupCard(topic, [partition, offset]) {
  const onsubmit = (event) => {
    event.preventDefault();
    const typed = (name) => fieldText(event.target, name).replace(/[\s,]/g, ''); // the page shows offsets with commas
    location.hash = `#/${recordPath(topic, typed('partition'), typed('offset'))}`;
    forget('trace/');
  };
  const field = (label, name, value) => h('label', {}, label, ' ', h('input', {
    name, value, required: true, inputmode: 'numeric', pattern: '\\s*[0-9][0-9,]*\\s*', title: 'Enter a non-negative integer', autocomplete: 'off', class: name,
  }));
  return card('Look up a record', h('form.lookup', { key: `${partition} ${offset}`, onsubmit },
    field('Partition', 'partition', partition ?? '0'), field('Offset', 'offset', offset), h('button', { type: 'submit' }, 'Look up')),
  offset && found(topic, partition, offset));
}
