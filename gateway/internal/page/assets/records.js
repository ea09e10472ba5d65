// The contents of records. Anybody may have written them.

import { h } from './dom.js';
import { bytes, count, plural, time } from './format.js';
import { polled } from './node.js';
import { answered, card, dim, empty, table } from './parts.js';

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

const TITLE = 'First records';
const AGAIN_MS = 30000; // a batch never changes, but a request may fail

export function firstRecords(batch) {
  const answer = polled(`records ${batch.id}`, `batches/${batch.id}/records`, AGAIN_MS);
  if ([401, 403].includes(answer.error?.status)) {
    return card(TITLE, null, empty('Only operators see records. Enter node.token under Token, at the top. If none is set, open the page on the node’s own machine.'));
  }
  return card(TITLE, null, answered(answer, ({ records }) => h('div.records', {}, table(TITLE, [
    ['Topic', (r) => r.topic],
    ['Partition', (r) => r.partition, 'number'],
    ['Offset', (r) => count(r.offset), 'number'],
    ['Timestamp', (r) => (r.timestamp > 0 && r.timestamp < 8e15 ? time(r.timestamp, true) : r.timestamp), 'number'],
    ['Key', (r) => contents(r.key, r.clipped), 'wide'],
    ['Value', (r) => [contents(r.value, r.clipped), r.clipped && dim(`… (${bytes(r.bytes)} in all)`)], 'wide'],
    records.some((r) => r.headers.length) && ['Headers', (r) => r.headers.map((pair) => h('div.header', {}, pair.map((part) => contents(part, r.clipped)))), 'wide'],
  ], records))));
}
