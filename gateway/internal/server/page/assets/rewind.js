// The dialogs of a rewind: a preview, the rewind itself, and the resume or the undo.

import { confirm, sinkPath } from './actions.js';
import { h } from './dom.js';
import { bytes, count, plural, sum, time } from './format.js';
import { button, facts, prose } from './parts.js';
import { table } from './tables.js';

const warnings = (r) => r.warnings.map((text) => h('p', {}, prose(text)));

const summary = (r) => [
  facts([
    ['First batches', r.to],
    ['Comes again', `${plural(r.records, 'record')} in ${plural(r.batches, 'batch', 'batches')}`],
    r.since && ['Cut since', time(r.since)],
    r.refused > 0 && ['Refused, and stays out', plural(r.refused, 'record') + (r.retriable ? '. The command delivers them with --with-refused.' : '')],
    ['Room in the log', bytes(r.roomBytes)],
  ]),
  h('div.offsets', { tabindex: 0, role: 'group', 'aria-label': plural(r.partitions.length, 'partition') }, table('Offsets that come again', [
    ['Partition', (p) => `${p.topic}/${p.partition}`],
    ['First offset', (p) => count(p.first), 'number'],
    ['Last offset', (p) => count(p.last), 'number'],
  ], r.partitions, { key: (p) => `${p.topic}/${p.partition}` })),
  warnings(r),
];

const carryOut = (name, to, preview) => confirm({
  title: `Rewind sink ${name}?`, verb: 'Rewind', danger: true,
  text: 'The sink is paused and set back. It gets nothing until you resume it.',
  fields: summary(preview),
  run: async (request) => {
    const r = await request(sinkPath(name, 'rewind'), { to });
    return [
      h('p', {}, `Sink ${name} is paused and rewound to ${r.to}.`), warnings(r),
      r.statements.length > 0 && [h('p', {}, 'Delete the rows that come again:'), h('pre.statement', {}, r.statements.join('\n'))],
      h('p', {}, 'Correct the mapping in the file if it was wrong. Then resume the sink.'),
    ];
  },
});

const rewind = (name) => confirm({
  title: `Rewind sink ${name}`, verb: 'Preview',
  text: 'The sink gets batches again, through its current mapping. The preview changes nothing.',
  fields: h('label.field', {}, 'Back to', h('input', { name: 'to', required: true, autocomplete: 'off' }),
    h('small', {}, 'oldest, a time such as 2026-01-31T12:00:00Z, a duration ago such as 90m, or batches such as 0-42,1-40')),
  run: async (request, form) => {
    const to = form.get('to').trim();
    const preview = await request(sinkPath(name, 'rewind'), { to, dryRun: true });
    // A duration would move on while the operator reads, and the oldest batch may be released.
    return () => carryOut(name, /^(oldest|earliest)$/i.test(to) ? to : preview.to, preview);
  },
});

const resume = (name) => confirm({
  title: `Resume rewound sink ${name}?`, verb: 'Resume',
  text: 'It reads its mapping from the file, and gets the batches again.',
  fields: h('label.field', {}, 'If the destination may still have those records', h('select', { name: 'repeats' },
    h('option', { value: 'refuse' }, 'Stay paused'), h('option', { value: 'accept' }, 'Accept repeats'))),
  run: async (request, form) => {
    const r = await request(sinkPath(name, 'resume'), { acceptRepeats: form.get('repeats') === 'accept' });
    const text = `Sink ${name} goes on.`;
    return r.warnings ? [h('p', {}, text), warnings(r)] : text;
  },
});

const undo = (name) => confirm({
  title: `Undo the rewind of sink ${name}?`, verb: 'Undo', danger: true,
  text: 'The sink returns to where it stood, and stays paused. Any rows that you have deleted stay missing.',
  run: (request) => request(sinkPath(name, 'rewind'), { undo: true }).then((r) => `Sink ${name} is back at ${r.to}.`),
});

export const rewindButton = (s) => s.lanes.every((l) => l.configured) && button('Rewind', `sink ${s.name}`, () => rewind(s.name));

/** The buttons of a sink that a rewind holds, or false. */
export const rewoundActions = (s) => s.lanes.some((l) => l.rewind && l.rewind.state !== 'resumed') && [
  button('Resume', `sink ${s.name}`, () => resume(s.name)),
  button('Undo rewind', `of sink ${s.name}`, () => undo(s.name)),
];

/** The progress of a sink, or of one of its lanes. */
export function rewindNote(s) {
  const all = (s.lanes ?? [s]).map((l) => l.rewind).filter(Boolean);
  if (all.some((r) => r.state === 'incomplete')) return 'It is only partly rewound. Rewind again, or undo.';
  if (all.some((r) => r.state === 'waiting')) return 'It is rewound, and waits for its resume.';
  return all.length ? `It has got ${count(sum(all, (r) => r.done))} of ${count(sum(all, (r) => r.batches))} rewound batches.` : '';
}
