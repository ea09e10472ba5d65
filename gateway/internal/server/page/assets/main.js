// The frame of the page: the views, the state of the connection, the theme.

import { editToken, tokenField } from './actions.js';
import { batchesView } from './batches.js';
import { clusterView } from './cluster.js';
import { fieldText, h, render } from './dom.js';
import { batchName, plural, time } from './format.js';
import { intakeView } from './intake.js';
import { gapsView, logView, parkedView } from './log.js';
import { follow, hasToken, setToken, state, stored, sweep } from './node.js';
import { overview } from './overview.js';
import { badge, card, empty, link } from './parts.js';
import { codeOf, collapseProblems, problemList } from './problems.js';
import { sinksView } from './sinks.js';
import { topicsView } from './topics.js';

/** @type {[path: string, name: string, view: Function][]} */
const VIEWS = [
  ['', 'Overview', overview], ['intake', 'Ingestion', intakeView], ['topics', 'Topics', topicsView], ['batches', 'Batches', batchesView],
  ['sinks', 'Sinks', sinksView], ['log', 'Log', logView], ['gaps', 'Gaps', gapsView], ['parked', 'Parked', parkedView], ['cluster', 'Cluster', clusterView],
];

const byId = (id) => document.getElementById(id);

function route() {
  const [, path = '', item = '', ...place] = location.hash.split('/');
  const [, name, view] = VIEWS.find(([p]) => p === path) ?? [];
  try {
    return { path, name, view, item: decodeURIComponent(item), place };
  } catch {
    return { path, name, view: null, item: '', place };
  }
}

function signIn() {
  const onsubmit = (event) => {
    event.preventDefault();
    setToken(fieldText(event.target, 'token'));
  };
  return h('div.narrow', { key: 'sign in' }, card('This node requires a token', null, h('form', { onsubmit },
    tokenField('Token', 'Enter the value of node.readToken for read-only access, or node.token for full access. The browser stores the token until you close this tab.'),
    h('p.failure', { role: 'alert' }, hasToken() && 'The node rejected this token.'),
    h('div.buttons', {}, h('button.primary', { type: 'submit' }, 'Sign in')))));
}

function lostNotice({ update, lost, heardAt }) {
  if (!lost) return null;
  const others = update?.cluster?.members.map((m) => m.node).filter((node) => node !== update.status.node) ?? [];
  return h('p', {},
    h('strong', {}, update ? `Lost the connection to node ${update.status.node}: ${lost}.` : `Cannot connect to the node: ${lost}.`),
    update && ` The data below was last updated at ${time(heardAt)}.`, ' The web UI will reconnect automatically.',
    others.length > 0 && ` In the meantime, you can open the web UI of ${others.join(' or ')}, which shows the same cluster.`);
}

function content({ path, view, item, place }) {
  if (state.locked) return signIn();
  if (!state.update) return !state.lost && empty('Connecting to the node…');
  return h('div.stack', { key: `${path}/${item}` }, view ? view(state.update, item, place) : empty('This view does not exist. ', link('', 'Go to the overview.')));
}

let announced = '';

// Tells a screen reader when a problem comes or goes, and not when only its figures change.
function announce(problems) {
  const current = problems.map((p) => `${codeOf(p)} ${p.subject}`).sort().join();
  if (current === announced) return;
  announced = current;
  render(byId('said'), problems.length ? `${plural(problems.length, 'problem')}. ${batchName(problems[0].text)}` : 'All problems are resolved.');
}

function draw() {
  const at = route();
  const { update, lost, locked } = state;
  const status = update?.status;
  render(byId('nav'), VIEWS.map(([path, name]) => h('a', { href: `#/${path}`, 'aria-current': path === at.path && 'page' }, name)));
  const gateway = status?.gateway !== 'forebay' && status?.gateway; // the default tells nothing
  render(byId('gateway'), gateway);
  render(byId('link'), lost ? badge('disconnected', 'error') : status && h('span.badge.good', {}, `connected to ${status.node}`));
  render(byId('lost'), lostNotice(state));
  // An outdated "No problems" would be misleading.
  render(byId('problems'), update && (!lost || status.problems.length > 0) && problemList(update, at.view === overview));
  render(byId('view'), content(at));
  render(byId('footer'), status && `Forebay ${status.version} on ${status.node}. Times are shown in the ${ZONE} time zone.`);
  document.body.classList.toggle('stale', Boolean(lost));
  document.body.classList.toggle('overview', at.view === overview);
  const alarm = lost ? 'Disconnected' : locked ? 'Token required' : status?.problems.length > 0 && plural(status.problems.length, 'problem');
  const title = [alarm, batchName(at.item) || at.name, gateway, 'Forebay'].filter(Boolean).join(' · ');
  if (document.title !== title) document.title = title;
  if (status) announce(status.problems);
  if (status && !performance.getEntriesByName('drawn').length) performance.mark('drawn');
  sweep();
}

const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

// Changes that come within one frame are drawn together.
let drawing = false;
function drawSoon() {
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    draw();
  });
}

const THEMES = ['', 'light', 'dark'];

function setTheme(theme) {
  document.documentElement.dataset.theme = theme;
  render(byId('theme'), `Theme: ${theme || 'auto'}`);
  byId('theme').onclick = () => {
    const next = THEMES[(THEMES.indexOf(theme) + 1) % THEMES.length];
    stored('localStorage', 'forebay.theme', next);
    setTheme(next);
  };
}

setTheme(stored('localStorage', 'forebay.theme'));
byId('token').onclick = editToken;
byId('skip').onclick = () => byId('main').focus();
window.addEventListener('hashchange', () => {
  collapseProblems();
  draw();
  window.scrollTo(0, 0);
  if (!byId('nav').contains(document.activeElement)) byId('main').focus({ preventScroll: true });
});
follow(drawSoon);
draw();
