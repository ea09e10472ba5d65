// The dialogs of a skip: the record at which a sink stands, and then its parking.

import { confirm, recordFacts, recordName, sinkPath } from './actions.js';
import { h } from './dom.js';
import { count, plural } from './format.js';
import { button, facts, prose } from './parts.js';

const park = (name, { obstacle, reason, record }) => confirm({
  title: `Park ${recordName(obstacle)}?`, verb: 'Park', danger: true,
  text: `Sink ${name} goes on without it. The record stays in the log until you redrive or discard it.`,
  fields: [
    facts([...recordFacts(record), ['Reason', prose(reason)]]),
    obstacle.evidence === 'untested' && h('p', {}, 'No other record has shown that the server works.'),
    obstacle.count > 1 && h('label.field', {}, 'Records to park', h('select', { name: 'which' },
      h('option', { value: 'one' }, 'Only this one'), h('option', { value: 'all' }, `All ${count(obstacle.count)} that fail in this batch`))),
  ],
  run: async (request, form) => {
    const done = await request(sinkPath(name, 'skip'), { lane: obstacle.lane, expect: obstacle, all: form.get('which') === 'all' });
    return `${plural(done.parked, 'record')} parked. Sink ${name} goes on.`;
  },
});

const skip = (name, obstacle) => confirm({
  title: `Skip a record of sink ${name}`, verb: 'Show',
  text: `The sink stands at ${recordName(obstacle)}. This reads the record from the log, and changes nothing yet.`,
  run: async (request) => {
    const shown = await request(sinkPath(name, 'skip'), { lane: obstacle.lane, dryRun: true });
    return () => park(name, shown);
  },
});

/** The button for the first lane in which a sink stands at a record, or false. */
export function skipButton(s) {
  const obstacle = s.lanes.find((l) => l.obstacle)?.obstacle;
  return Boolean(obstacle) && button('Skip', `the record of sink ${s.name}`, () => skip(s.name, obstacle));
}
