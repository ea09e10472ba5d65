// Timelines with histograms, in SVG. Places are percentages, so a chart fits any width without
// being measured. A null in the data is a hole in the line.

import { h } from './dom.js';
import { bytes, clock, count, rate, seconds, short, sum, time } from './format.js';
import { polled, redraw } from './node.js';
import { answered, card } from './parts.js';

// tick is the distance of the labels of the time axis, in minutes. everyMs is the time between two
// drawings, which are the dearest part of an update.
const SPANS = [
  { name: '5m', label: '5 min', tick: 1, everyMs: 3000 },
  { name: '30m', label: '30 min', tick: 5, everyMs: 5000 },
  { name: '1h', label: '1 h', tick: 10, everyMs: 5000 },
  { name: '6h', label: '6 h', tick: 60, everyMs: 15000 },
  { name: '24h', label: '24 h', tick: 240, everyMs: 15000 },
];
const BINS = 10;

let span = SPANS[0];
let cursor = null; // the time that the reader points at, in all charts

// Rounds up to a number whose half is round, too.
function roundUp(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  return power * [1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10].find((m) => m * power >= n * 0.9999);
}

const inUnits = (n, units) => {
  const unit = units.findLast((u) => n >= u) ?? 1;
  return Math.ceil(roundUp(n / unit) / (unit > 1 ? 2 : 1e-6)) * (unit > 1 ? 2 : 1e-6) * unit;
};

/** How a kind of quantity is written, and where its axis may end. */
export const UNITS = {
  rate: { value: rate, suffix: ' records/s', axis: short, top: (n) => roundUp(Math.max(n, 2)) },
  records: { value: count, suffix: ' records', axis: short, top: (n) => roundUp(Math.max(n, 2)) },
  bytes: { value: bytes, suffix: '', axis: bytes, top: (n) => inUnits(Math.max(n, 1024), [2 ** 10, 2 ** 20, 2 ** 30, 2 ** 40]) },
  seconds: { value: seconds, suffix: '', axis: seconds, top: (n) => inUnits(Math.max(n, 0.01), [60, 3600]) },
};

const largest = (values) => values.reduce((a, b) => Math.max(a, b ?? 0), 0);
const percent = (share) => `${(share * 100).toFixed(2)}%`;

// Splits values at their holes, and draws each run. A point is 2 units wide. The top is 0, and the
// bottom is 1000. Whole numbers are quicker to write and to parse.
function path(values, top, closed) {
  let d = '';
  values.forEach((value, i) => {
    if (value == null) return;
    const y = 1000 - Math.round(Math.min(value / top, 1) * 1000);
    if (values[i - 1] == null) d += closed ? `M${2 * i} 1000V${y}` : `M${2 * i} ${y}`;
    if (value !== values[i - 1] || value !== values[i + 1]) d += `L${2 * i + 1} ${y}`; // a level stretch needs only its ends
    if (values[i + 1] == null) d += `H${2 * i + 2}${closed ? 'V1000Z' : ''}`;
  });
  return d;
}

function timeAxis(start, length) {
  const tick = span.tick * 60000;
  const zone = new Date(start).getTimezoneOffset() * 60000;
  const labels = [];
  for (let t = Math.ceil((start - zone) / tick) * tick + zone; t < start + length; t += tick) {
    const at = (t - start) / length;
    labels.push(h('line.grid', { x1: percent(at), x2: percent(at), y2: '100%' }),
      at > 0.04 && at < 0.96 && h('text.x', { x: percent(at), y: '100%', dy: 15, class: Math.round((t - zone) / tick) % 2 ? 'odd' : null }, clock(t, false)));
  }
  return h('g', {}, labels);
}

// The histogram shares the timeline's vertical axis, as in Spark.
function histogram(title, known, top, unit) {
  const bins = Array(BINS).fill(0);
  for (const value of known) bins[Math.min(Math.floor((value / top) * BINS), BINS - 1)]++;
  const most = largest(bins);
  const says = (i) => `${Math.round((100 * bins[i]) / known.length)}% from ${unit.axis((top * i) / BINS)} to ${unit.axis((top * (i + 1)) / BINS)}`;
  const all = bins.map((n, i) => n && says(i)).filter(Boolean).join(', ');
  return h('svg.histogram', { role: 'img', 'aria-label': `Histogram of ${title}: ${all || 'no data'}` },
    h('line.axis', { y2: '100%' }),
    bins.map((n, i) => n > 0 && h('rect', { y: percent(1 - (i + 0.92) / BINS), height: percent(0.84 / BINS), width: percent(Math.max(n / most, 0.02)), x: 1, rx: 1 },
      h('title', {}, says(i)))),
    most > 0 && h('text', { x: '100%', y: '100%', dy: 15, 'text-anchor': 'end' }, `${Math.round((100 * most) / known.length)}%`));
}

const drawings = new WeakMap(); // by timeline: one that has not changed is not drawn again

function drawing(history, { title, name, unit, mark }) {
  const line = history.timelines[name];
  if (drawings.has(line)) return drawings.get(line);
  const known = line.mean.filter((v) => v != null);
  const peak = largest(line.max ?? line.mean);
  const marks = mark && (history.timelines[mark.name]?.mean ?? line.mean.map(() => mark.value));
  const marked = marks ? largest(marks) : 0;
  // A mark far above the data would flatten the line. It is then only named.
  const inReach = marked > 0 && marked <= Math.max(peak, 1e-9) * (mark.reach ?? 4);
  const top = unit.top(Math.max(peak, inReach ? marked : 0) * 1.02);
  const made = {
    peak: known.length ? peak : null, mean: known.length ? sum(known, (v) => v) / known.length : null,
    legend: marked > 0 && h('span.legend', {}, `${mark.label} ${unit.value(marks.findLast((v) => v != null))}`),
    histogram: histogram(title, known, top, unit),
    lines: h('g', {},
      [0, 0.5, 1].map((y) => [
        h('line', { class: y === 1 ? 'axis' : 'grid', x2: '100%', y1: percent(y), y2: percent(y) }),
        h('text.y', { x: -7, y: percent(y), dy: 3.5 }, y === 1 ? '0' : unit.axis(top * (1 - y)))]),
      timeAxis(Date.parse(history.start), line.mean.length * history.stepSeconds * 1000),
      h('svg', { viewBox: `0 0 ${2 * line.mean.length} 1000`, preserveAspectRatio: 'none' },
        h('path.area', { d: path(line.max ?? line.mean, top, true) }),
        inReach && h('path.mark', { d: path(marks, top) }),
        h('path.line', { d: path(line.mean, top) })),
      !known.length && h('text.x', { x: '50%', y: '32%' }, 'No data for this period')),
  };
  drawings.set(line, made);
  return made;
}

function chart(history, spec) {
  const { title, unit, about } = spec;
  const { mean: values } = history.timelines[spec.name];
  const made = drawing(history, spec);
  const [start, step, last] = [Date.parse(history.start), history.stepSeconds * 1000, values.length - 1];
  const newest = values.findLastIndex((v) => v != null);
  const within = (i) => Math.min(Math.max(Math.floor(i), 0), last);
  const at = cursor == null ? within(newest < 0 ? last : newest) : within((cursor - start) / step);
  const point = (i) => { cursor = i == null ? null : start + within(i) * step; redraw(); };
  const when = time(start + at * step);
  const onkeydown = (event) => {
    const to = { ArrowLeft: at - 1, ArrowDown: at - 1, ArrowRight: at + 1, ArrowUp: at + 1, PageDown: at - 20, PageUp: at + 20, Home: 0, End: last }[event.key];
    if (to == null || event.altKey || event.metaKey) return;
    event.preventDefault();
    point(to);
  };
  const onpointermove = (event) => {
    const box = event.currentTarget.getBoundingClientRect();
    point(((event.clientX - box.left) / box.width) * values.length);
  };
  const x = percent((at + 0.5) / values.length);
  return h('figure.chart', { key: spec.name, 'aria-label': title },
    h('figcaption', {},
      h('h3', { title: about }, title),
      h('p.value', {}, unit.value(values[at]), h('small', {}, unit.suffix)),
      h('p.dim', {}, h('span', {}, `at ${when}`), h('span', {}, `mean ${unit.value(made.mean)}, max ${unit.value(made.peak)}`), made.legend)),
    h('div.timeline', {
      role: 'slider', tabindex: 0, 'aria-label': `${title} over time`, 'aria-description': about, 'aria-valuemin': 0, 'aria-valuemax': last, 'aria-valuenow': at,
      'aria-valuetext': `${when}: ${values[at] == null ? 'no data' : unit.value(values[at]) + unit.suffix}`,
      onkeydown, onpointermove, onpointerleave: () => point(null), onfocus: () => point(at), onblur: () => point(null),
    }, h('svg', { 'aria-hidden': 'true' }, made.lines, cursor != null && h('line.cursor', { x1: x, x2: x, y2: '100%' }))),
    made.histogram);
}

// The history of the chosen span, for all sinks or for one.
function historyOf(sink = '') {
  return polled(`history ${sink}`, `page/history?span=${span.name}&sink=${encodeURIComponent(sink)}`, span.everyMs);
}

/** A card of charts. Each is {title, about, name, unit, mark}, and name is that of its timeline. */
export function timelines(title, charts, sink) {
  const spans = h('div.choice', { role: 'group', 'aria-label': 'Time range' }, SPANS.map((s) => (
    h('button', { 'aria-pressed': String(s === span), onclick: () => { span = s; redraw(); } }, s.label))));
  return card(title, spans, answered(historyOf(sink), (data) => charts.map((spec) => chart(data, spec))));
}

export const INPUT = {
  title: 'Input rate', name: 'input', unit: UNITS.rate, mark: { name: 'limit', label: 'limit' },
  about: 'Records written to the log per second, summed over all lanes',
};

/** The three delays of a batch, as Spark names them. */
export function delays(update) {
  const interval = largest(update.status.lanes.map((l) => l.batches.intervalSeconds));
  const mark = { value: interval, label: 'interval', reach: Infinity };
  return [
    { title: 'Scheduling delay', name: 'scheduling', unit: UNITS.seconds, about: 'Time from the cut of a batch until its delivery to a sink starts' },
    { title: 'Processing time', name: 'processing', unit: UNITS.seconds, mark, about: 'Time from the first delivery attempt until the sink has received the batch' },
    { title: 'Total delay', name: 'total', unit: UNITS.seconds, about: 'Time from the cut of a batch until the sink has received it, or until now if the sink is stalled' },
  ];
}
