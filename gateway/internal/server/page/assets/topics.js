// The topics: a table of all, and a view of one with its records.

import { h } from './dom.js';
import { UNKNOWN, count, plural } from './format.js';
import { partitionCard } from './intake.js';
import { polled } from './node.js';
import { answered, badge, card, dim, empty, facts, few, link, sinkLink, topicLink } from './parts.js';
import { newestRecords } from './records.js';
import { searchCard } from './search.js';
import { Listing, table } from './tables.js';
import { lookupCard } from './trace.js';
import { lastRecord, rateOf, trafficFacts } from './traffic.js';

const ROWS = 50; // of one answer
const listing = new Listing();

// Only a topic that is read from Kafka has partitions and a lag.
const ofKafka = (t, n) => (t.partitions ? count(n) : dim(UNKNOWN));
const notRead = (t) => (t.troubled ? badge(count(t.troubled), 'error') : ofKafka(t, 0));
const sinksOf = (t, most) => (t.sinks.length ? few(t.sinks.map(sinkLink), most) : dim('none'));

/** The card of all topics, or of those that a sink gets. */
export function topicCard(sink = '') {
  const { answer, rows, matching, extent, buttons } = listing.about(sink).ask('topics', ROWS, { sink });
  return card('Topics', [extent, listing.field('Topic or sink', matching)], answered(answer, () => [
    table('Topics', [
      ['Topic', (t) => topicLink(t.topic), null, 'topic'],
      ['Records/s', rateOf, 'number', 'rate'],
      ['Last record', lastRecord, 'number', 'lastRecord'],
      ['Lag', (t) => ofKafka(t, t.lag), 'number', 'lag'],
      ['Partitions', (t) => ofKafka(t, t.partitions), 'number', 'partitions'],
      ['Not being consumed', notRead, 'number', 'troubled'],
      ['Sinks', (t) => sinksOf(t, 4), 'wide', 'sinks'],
    ], rows, { listing, key: (t) => t.topic, none: sink ? 'The log contains none of this sink’s topics.' : 'The log contains no topics yet.' }),
    buttons,
  ]));
}

export function topicsView(update, name, place) {
  if (!name) return [searchCard(''), topicCard()];
  const answer = polled(`topic ${name}`, `page/topics?topic=${encodeURIComponent(name)}`);
  const topic = answer.data?.rows[0];
  return [
    card(`Topic ${name}`, link('topics', 'All topics'), answered(answer, () => (topic ? facts([
      ...trafficFacts(topic),
      topic.partitions > 0 && ['Consumer lag', plural(topic.lag, 'record')],
      topic.partitions > 0 && ['Partitions', [count(topic.partitions), topic.troubled > 0 && h('span', {}, ', ', badge(`${count(topic.troubled)} not being consumed`, 'error'))]],
      ['Sinks', sinksOf(topic, Infinity)],
    ]) : empty('The log does not contain this topic.')))),
    topic && [searchCard(name), lookupCard(name, place), newestRecords(name), topic.partitions > 0 && partitionCard(name)],
  ];
}
