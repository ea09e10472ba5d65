// The contents of records. Anybody may have written them.

import { h } from './dom.js';
import { bytes, plural, time } from './format.js';
import { forget, polled } from './node.js';
import { answered, badge, button, card, dim, empty, prose, recordLink, topicLink } from './parts.js';
import { table } from './tables.js';

const SHOWN_BYTES = 4096;

// These characters are invisible, or reorder the text around them.
const HIDDEN = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;
const escaped = (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Shows the start of some bytes as text, or in hex if they are not UTF-8. Clipped ones may end within a character. */
export function contents(base64, clipped) {
  if (base64 == null) return dim('null');
  const all = atob(base64);
  const head = Uint8Array.from(all.slice(0, SHOWN_BYTES), (c) => c.charCodeAt(0));
  const cut = all.length > head.length;
  let text;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(head, { stream: cut || clipped }).replace(HIDDEN, escaped);
  } catch {
    text = `hex: ${Array.from(head, (b) => b.toString(16).padStart(2, '0')).join(' ')}`;
  }
  return h('pre', {}, text, cut && ` … (${plural(all.length, 'byte')} in all)`);
}

export const timestamp = (r) => (r.timestamp > 0 && r.timestamp < 8e15 ? time(r.timestamp, true) : r.timestamp);

/** Is answered() for an answer that holds records. */
export function forOperators(answer, show) {
  if (![401, 403].includes(answer.error?.status)) return answered(answer, show);
  return empty('Only operators see records. Enter node.token under Token, at the top. If none is set, open the page on the node’s own machine.');
}

const recordTable = (label, records, withTopic) => h('div.records', {}, table(label, [
  withTopic && ['Topic', (r) => topicLink(r.topic)],
  ['Partition', (r) => r.partition, 'number'],
  ['Offset', recordLink, 'number'],
  ['Timestamp', timestamp, 'number'],
  ['Key', (r) => contents(r.key, r.clipped), 'wide'],
  ['Value', (r) => [contents(r.value, r.clipped), r.clipped && dim(`… (${bytes(r.bytes)} in all)`)], 'wide value-of'],
  records.some((r) => r.headers.length) && ['Headers', (r) => r.headers.map((pair) => h('div.header', {}, pair.map((part) => contents(part, r.clipped)))), 'wide'],
], records, { none: 'The log has none.' }));

const AGAIN_MS = 30000; // a batch never changes, but a request may fail

export function firstRecords(batch) {
  const answer = polled(`records ${batch.id}`, `batches/${batch.id}/records`, AGAIN_MS);
  return card('First records', null, forOperators(answer, ({ records }) => recordTable('First records', records, true)));
}

// The records stay as they are while somebody reads them.
export function newestRecords(topic) {
  const answer = polled(`newest ${topic}`, `topics/${encodeURIComponent(topic)}/records`, Infinity);
  return card('Newest records', button('Refresh', 'the newest records', () => forget('newest ')), forOperators(answer, ({ records, warnings }) => [
    warnings?.map((text) => h('p.lead', {}, badge('warning', 'warning'), ' ', prose(text))),
    recordTable('Newest records', records, false),
  ]));
}
