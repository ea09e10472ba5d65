// The dialogs of a skip: the record at which a sink stands, and then its parking.

import { confirm, recordFacts, recordName, sinkPath } from './actions.js';
import { h } from './dom.js';
import { count, plural } from './format.js';
import { button, facts, prose } from './parts.js';

const park = (name, { obstacle, reason, record }) => confirm({
  title: `Park ${recordName(obstacle)}?`, verb: 'Park', danger: true,
  text: `Delivery to sink ${name} resumes without this record. The log retains the record until you redrive or discard it.`,
  fields: [
    facts([...recordFacts(record), ['Reason', prose(reason)]]),
    obstacle.evidence === 'untested' && h('p', {}, 'Forebay had no other record with which to test the destination, so the server may be at fault rather than the record.'),
    obstacle.count > 1 && h('label.field', {}, 'Records to park', h('select', { name: 'which' },
      h('option', { value: 'one' }, 'Only this record'), h('option', { value: 'all' }, `All ${count(obstacle.count)} failing records in this batch`))),
  ],
  run: async (request, form) => {
    const done = await request(sinkPath(name, 'skip'), { lane: obstacle.lane, expect: obstacle, all: form.get('which') === 'all' });
    return `Parked ${plural(done.parked, 'record')}, and resumed delivery to sink ${name}.`;
  },
});

const skip = (name, obstacle) => confirm({
  title: `Skip the record that is blocking sink ${name}`, verb: 'Show',
  text: `The sink is blocked by ${recordName(obstacle)}. Review the record first; nothing changes until you confirm in the next step.`,
  run: async (request) => {
    const shown = await request(sinkPath(name, 'skip'), { lane: obstacle.lane, dryRun: true });
    return () => park(name, shown);
  },
});

/** The button for the first lane in which a sink stands at a record, or false. */
export function skipButton(s) {
  const obstacle = s.lanes.find((l) => l.obstacle)?.obstacle;
  return Boolean(obstacle) && button('Skip', `the record that is blocking sink ${s.name}`, () => skip(s.name, obstacle));
}
