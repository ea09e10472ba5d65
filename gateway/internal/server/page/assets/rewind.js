// The dialogs of a rewind: a preview, the rewind itself, and the resume or the undo.

import { confirm, sinkPath } from './actions.js';
import { h } from './dom.js';
import { batchName, bytes, count, plural, sum, time } from './format.js';
import { button, facts, prose } from './parts.js';
import { table } from './tables.js';

const warnings = (r) => r.warnings.map((text) => h('p', {}, prose(text)));

const summary = (r) => [
  facts([
    ['First batches', batchName(r.to)],
    r.topics && ['Only these topics', r.topics.join(', ')],
    ['To be redelivered', `${plural(r.records, 'record')} in ${plural(r.batches, 'batch', 'batches')}`],
    r.since && ['Oldest batch cut at', time(r.since)],
    r.refused > 0 && ['Previously refused, and not redelivered', plural(r.refused, 'record') + (r.retriable ? '. To include refused records, run the rewind from the command line with --with-refused.' : '')],
    ['Free space in the log', bytes(r.roomBytes)],
  ]),
  h('div.offsets', { tabindex: 0, role: 'group', 'aria-label': plural(r.partitions.length, 'partition') }, table('Offsets to be redelivered', [
    ['Partition', (p) => `${p.topic}/${p.partition}`],
    ['First offset', (p) => count(p.first), 'number'],
    ['Last offset', (p) => count(p.last), 'number'],
  ], r.partitions, { key: (p) => `${p.topic}/${p.partition}` })),
  warnings(r),
];

const carryOut = (name, order, preview) => confirm({
  title: `Rewind sink ${name}?`, verb: 'Rewind', danger: true,
  text: 'Forebay will pause the sink and move it back to the batches below. Delivery does not start until you resume the sink.',
  fields: summary(preview),
  run: async (request) => {
    const r = await request(sinkPath(name, 'rewind'), order);
    return [
      h('p', {}, `Sink ${name} is paused and has been rewound to ${batchName(r.to)}.`), warnings(r),
      r.statements.length > 0 && [h('p', {}, 'Before you resume the sink, delete the rows that will be redelivered:'), h('pre.statement', {}, r.statements.join('\n'))],
      h('p', {}, 'If the mapping was wrong, correct it in the configuration file. Then resume the sink.'),
    ];
  },
});

const rewind = (name) => confirm({
  title: `Rewind sink ${name}`, verb: 'Preview',
  text: 'A rewind redelivers batches from the log to this sink, using its current mapping. The preview shows what would be redelivered, and changes nothing.',
  fields: [
    h('label.field', {}, 'Rewind to', h('input', { name: 'to', required: true, autocomplete: 'off' }),
      h('small', {}, 'Enter oldest, a time such as 2026-01-31T12:00:00Z, a duration before now such as 90m, or batch IDs such as 0-42,1-40.')),
    h('label.field', {}, 'Only these topics', h('input', { name: 'topics', autocomplete: 'off' }),
      h('small', {}, 'Separate names with commas. Leave this empty to redeliver all of the sink’s topics.')),
  ],
  run: async (request, form) => {
    const to = form.get('to').trim();
    const topics = form.get('topics').split(/[\s,]+/).filter(Boolean);
    const preview = await request(sinkPath(name, 'rewind'), { to, topics, dryRun: true });
    // A duration would move on while the operator reads, and the oldest batch may be released.
    return () => carryOut(name, { to: /^(oldest|earliest)$/i.test(to) ? to : preview.to, topics }, preview);
  },
});

const resume = (name) => confirm({
  title: `Resume rewound sink ${name}?`, verb: 'Resume',
  text: 'Forebay will reload the sink’s mapping from the configuration file, and then redeliver the rewound batches.',
  fields: h('label.field', {}, 'If the destination may still contain these records', h('select', { name: 'repeats' },
    h('option', { value: 'refuse' }, 'Keep the sink paused'), h('option', { value: 'accept' }, 'Resume and accept duplicates'))),
  run: async (request, form) => {
    const r = await request(sinkPath(name, 'resume'), { acceptRepeats: form.get('repeats') === 'accept' });
    const text = `Resumed delivery to sink ${name}.`;
    return r.warnings ? [h('p', {}, text), warnings(r)] : text;
  },
});

const undo = (name) => confirm({
  title: `Undo the rewind of sink ${name}?`, verb: 'Undo', danger: true,
  text: 'The sink returns to its position before the rewind, and remains paused. Rows that you have already deleted from the destination are not restored.',
  run: (request) => request(sinkPath(name, 'rewind'), { undo: true }).then((r) => `Undid the rewind. Sink ${name} is back at ${r.to}.`),
});

export const rewindButton = (s) => s.lanes.every((l) => l.configured) && button('Rewind', `sink ${s.name}`, () => rewind(s.name));

/** The buttons of a sink that a rewind holds, or false. */
export const rewoundActions = (s) => s.lanes.some((l) => l.rewind && l.rewind.state !== 'resumed') && [
  !s.lanes.some((l) => l.rewind?.next) && button('Resume', `sink ${s.name}`, () => resume(s.name)),
  button('Undo rewind', `of sink ${s.name}`, () => undo(s.name)),
];

/** The progress of a sink, or of one of its lanes. */
export function rewindNote(s) {
  const all = (s.lanes ?? [s]).map((l) => l.rewind).filter(Boolean);
  const next = all.find((r) => r.next && r.state !== 'resumed')?.next;
  if (next) return `The repair is unfinished. Run \`${next}\` again, unless that command is still running.`;
  if (all.some((r) => r.state === 'incomplete')) return 'The sink is only partly rewound. Repeat the rewind, or undo it.';
  if (all.some((r) => r.state === 'waiting')) return 'The sink has been rewound, and is waiting for you to resume it.';
  return all.length ? `The sink has received ${count(sum(all, (r) => r.done))} of ${count(sum(all, (r) => r.batches))} rewound batches.` : '';
}
