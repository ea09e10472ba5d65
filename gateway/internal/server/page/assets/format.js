// Numbers, sizes and times as people read them. An unknown value is a dash.

export const UNKNOWN = '–';

const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const threeDigits = (n) => String(Number(n.toPrecision(3)));

export const count = (n) => (n == null ? UNKNOWN : whole.format(n));
export const rate = (n) => (n > 0 && n < 10 ? String(Number(n.toPrecision(2))) : count(n));
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;
export const sum = (items, of) => items.reduce((total, item) => total + (of(item) ?? 0), 0);

export function short(n) {
  if (n == null) return UNKNOWN;
  const [unit, size] = Object.entries({ G: 1e9, M: 1e6, k: 1e3 }).find(([, at]) => n >= at) ?? ['', 1];
  return threeDigits(n / size) + unit;
}

export function bytes(n) {
  if (n == null) return UNKNOWN;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let i = 0;
  for (; n >= 1000 && i < units.length - 1; i++) n /= 1024;
  return `${i ? threeDigits(n) : Math.round(n)} ${units[i]}`;
}

export function seconds(s) {
  if (s == null) return UNKNOWN;
  if (s === 0) return '0 s';
  if (s < 0.9995) return `${s < 0.01 ? Number((s * 1000).toFixed(1)) : Math.round(s * 1000)} ms`;
  if (s < 59.5) return `${Number(s.toFixed(s < 10 ? 1 : 0))} s`;
  const two = (n, size, large, small) => `${Math.floor(n / size)} ${large}${n % size ? ` ${n % size} ${small}` : ''}`;
  if (s < 3599.5) return two(Math.round(s), 60, 'min', 's');
  if (s < 48 * 3600) return two(Math.round(s / 60), 60, 'h', 'min');
  return two(Math.round(s / 3600), 24, 'd', 'h');
}

const pad = (n, width = 2) => String(n).padStart(width, '0');

/** The time of day in the browser's zone. */
export function clock(at, withSeconds = true) {
  const t = new Date(at);
  return `${pad(t.getHours())}:${pad(t.getMinutes())}${withSeconds ? `:${pad(t.getSeconds())}` : ''}`;
}

/** The time of day, with the date unless it is today. */
export function time(at, withMillis = false) {
  if (!at) return UNKNOWN;
  const t = new Date(at);
  const day = t.toDateString() === new Date().toDateString() ? '' : `${t.getFullYear()}-${pad(t.getMonth() + 1)}-${pad(t.getDate())} `;
  return day + clock(t) + (withMillis ? `.${pad(t.getMilliseconds(), 3)}` : '');
}

export const between = (from, to) => (from && to ? Math.max(Date.parse(to) - Date.parse(from), 0) / 1000 : null);

// A padded ID that is part of a file's name or of a quoted value must stay as it is.
const PADDED_BATCH = /(?<=^|[\s,(])(\d+)-(?=\d{20}(?![\w/-]|\.\w))0{1,19}/g;

/** Removes the leading zeros from a batch's ID, or from all IDs in a text. The commands accept that form. */
export const batchName = (text) => text.replace(PADDED_BATCH, '$1-');

/** Turns a name of the API, such as "outOfRange", into words. */
export const words = (name) => name.replace(/[A-Z]/g, (c) => ` ${c.toLowerCase()}`);
