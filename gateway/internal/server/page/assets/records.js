// The contents of records. Anybody may have written them.

import { h } from './dom.js';
import { bytes, plural, time } from './format.js';
import { indentJSON } from './json.js';
import { forget, polled } from './node.js';
import { answered, badge, button, card, dim, empty, prose, recordLink, topicLink } from './parts.js';
import { table } from './tables.js';

const SHOWN_BYTES = 64 * 1024;

// These characters are invisible, or reorder the text around them.
const HIDDEN = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\ufeff]/gu;
const escaped = (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`;
const visible = (text) => text.replace(HIDDEN, escaped);

// Decodes the first bytes as text, or as hex if they are not UTF-8. Truncated bytes may end in the
// middle of a character.
function decode(base64, clipped) {
  const all = atob(base64);
  const head = Uint8Array.from(all.slice(0, SHOWN_BYTES), (c) => c.charCodeAt(0));
  const cut = all.length > head.length;
  const note = cut && ` … (truncated, ${plural(all.length, 'byte')} in total)`;
  try {
    return { text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(head, { stream: cut || clipped }), note };
  } catch {
    return { text: `hex: ${Array.from(head, (b) => b.toString(16).padStart(2, '0')).join(' ')}`, note };
  }
}

const raw = ({ text, note }) => h('pre', {}, visible(text), note);

/** Shows bytes without formatting. clipped is true if the node has truncated the record. */
export const contents = (base64, clipped) => (base64 == null ? dim('null') : raw(decode(base64, clipped)));

/** Like contents, but indents complete JSON, and offers the raw text below it. */
export function formatted(base64, clipped) {
  if (base64 == null) return dim('null');
  const decoded = decode(base64, clipped);
  const json = clipped || decoded.note ? null : indentJSON(decoded.text);
  if (json == null || json === decoded.text) return raw(decoded);
  return [h('pre.json', {}, visible(json)), h('details.raw', {}, h('summary', {}, 'Raw text'), raw(decoded))];
}

/**
 * @typedef {object} DecodedPart
 * @property {string} [text]
 * @property {boolean} [clipped]
 * @property {string} [format]
 * @property {string} [schemaID]
 * @property {string} [error]
 */

/**
 * @typedef {object} ShownRecord
 * @property {string | null} key
 * @property {string | null} value
 * @property {boolean} [clipped]
 * @property {number} [bytes]
 * @property {{key?: DecodedPart, value?: DecodedPart}} [decoded]
 */

/**
 * Shows a record's key or value. If the node has decoded it, the raw form is offered below it. If
 * decoding has failed, the raw form is shown with the reason.
 * @param {ShownRecord} r
 * @param {'key' | 'value'} name
 */
export function partOf(r, name) {
  const truncated = name === 'value' && r.clipped && dim(`… (truncated, ${bytes(r.bytes)} in total)`);
  const { text, clipped, format, schemaID, error } = r.decoded?.[name] ?? {};
  if (text == null) return [formatted(r[name], r.clipped), truncated, error && h('p', {}, badge('not decoded', 'warning'), ' ', dim(prose(error)))];
  const source = schemaID ? `${format}, schema ${schemaID}` : format;
  return [
    h('pre.json', {}, visible(indentJSON(text) ?? text), clipped && dim('… (truncated)')),
    h('details.raw', {}, h('summary', {}, `Raw bytes (${source})`), contents(r[name], r.clipped), truncated),
  ];
}

export const timestamp = (r) => (r.timestamp > 0 && r.timestamp < 8e15 ? time(r.timestamp, true) : r.timestamp);

/** Is answered() for an answer that holds records. */
export function forOperators(answer, show) {
  if (![401, 403].includes(answer.error?.status)) return answered(answer, show);
  return empty('Only operators can view records. Select Token at the top, and enter the value of node.token. If no token is configured, open the web UI on the machine that runs the node.');
}

const recordTable = (label, records, withTopic) => h('div.records', {}, table(label, [
  withTopic && ['Topic', (r) => topicLink(r.topic)],
  ['Partition', (r) => r.partition, 'number'],
  ['Offset', recordLink, 'number'],
  ['Timestamp', timestamp, 'number'],
  ['Key', (r) => partOf(r, 'key'), 'wide'],
  ['Value', (r) => partOf(r, 'value'), 'wide value-of'],
  records.some((r) => r.headers.length) && ['Headers', (r) => r.headers.map((pair) => h('div.header', {}, pair.map((part) => contents(part, r.clipped)))), 'wide'],
], records, { none: 'No records were found in the log.' }));

const AGAIN_MS = 30000; // a batch never changes, but a request may fail

export function firstRecords(batch) {
  const answer = polled(`records ${batch.id}`, `batches/${batch.id}/records?decode=true`, AGAIN_MS);
  return card('First records', null, forOperators(answer, ({ records }) => recordTable('First records', records, true)));
}

// The records stay as they are while somebody reads them.
export function newestRecords(topic) {
  const answer = polled(`newest ${topic}`, `topics/${encodeURIComponent(topic)}/records?decode=true`, Infinity);
  return card('Newest records', button('Refresh', 'the newest records', () => forget('newest ')), forOperators(answer, ({ records, warnings }) => [
    warnings?.map((text) => h('p.lead', {}, badge('warning', 'warning'), ' ', prose(text))),
    recordTable('Newest records', records, false),
  ]));
}
