#include "dynakv/node/http/live_page.h"

#include "dynakv/domain/object/object.h"

namespace dynakv {

// Names come from other nodes and clients: they are only ever set as text.
const char kLivePage[] = R"page(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>DynaKV</title>
<style>
:root {
  color-scheme: light dark;
  --text: #1d2834; --dim: #586878; --ground: #ffffff; --card: #f2f5f8; --line: #cfd8e0;
  --alive: #2372ab; --suspect: #b26a00; --dead: #bb3a33; --left: #8a97a3;
}
@media (prefers-color-scheme: dark) {
  :root {
    --text: #e4eaf0; --dim: #9fb0bf; --ground: #12181f; --card: #1c242d; --line: #36424e;
    --alive: #5aa9dd; --suspect: #eba53c; --dead: #f0766e; --left: #788694;
  }
}
body { margin: 0 auto; max-width: 64rem; padding: 1.5rem; background: var(--ground);
       color: var(--text); font: 16px/1.5 system-ui, sans-serif; }
h1 { font-size: 1.6rem; margin: 0; }
h2 { font-size: 1.1rem; margin: 0 0 .5rem; }
p { margin: .25rem 0; }
.dim, caption { color: var(--dim); font-size: .9rem; text-align: left; }
main { display: grid; gap: 1rem; grid-template-columns: repeat(auto-fit, minmax(22rem, 1fr));
       margin-top: 1rem; }
section { background: var(--card); border-radius: .6rem; padding: 1rem; }
section.wide { grid-column: 1 / -1; }
svg { display: block; width: 100%; }
#ring { max-width: 15rem; margin: 0 auto; }
table { border-collapse: collapse; width: 100%; }
input, button { background: var(--ground); border: 1px solid var(--line); border-radius: .3rem;
        color: inherit; font: inherit; padding: .2rem .4rem; }
td, th { border-top: 1px solid var(--line); padding: .3rem .4rem; text-align: left;
         vertical-align: top; }
.number { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
.alive { color: var(--alive); } .suspect { color: var(--suspect); }
.dead { color: var(--dead); } .left { color: var(--left); }
.away main { opacity: .4; }
</style>
</head>
<body>
<h1 id="name">DynaKV</h1>
<p id="state">Loading …</p>
<main>
<section>
<h2>Data ownership</h2>
<svg id="ring" viewBox="0 0 120 120" role="img" aria-label="Share of slots per member"></svg>
<p class="dim">Each key hashes to one of 16,384 slots, and each slot is stored on several nodes.</p>
</section>
<section>
<h2>Members, as seen from this node</h2>
<table id="nodes"></table>
</section>
<section class="wide">
<h2>Key lookup</h2>
<p><label>Bucket <input id="bucket"></label> <label>Key <input id="key"></label>
<button id="read">Read</button></p>
<table id="owners"></table>
<p class="dim" id="slot"></p>
<p id="values"></p>
<svg id="versions" role="img" aria-label="Version history and siblings of the key"></svg>
<table id="events"></table>
</section>
<section class="wide">
<h2>Client requests to this node</h2>
<table id="requests"></table>
<svg id="past" viewBox="0 0 600 60" role="img" aria-label="Requests per second, last minute">
</svg>
<p class="dim" id="scale"></p>
</section>
<section class="wide">
<h2>Background activity</h2>
<table id="work"></table>
</section>
</main>
<script>
'use strict';
const WORK = [
  ['hints_pending', 'pending hints', 'Writes stored here for nodes that are down.'],
  ['read_repairs', 'read repairs', 'Stale replicas updated by a read.'],
  ['anti_entropy_sent', 'anti-entropy repairs', 'Objects sent because another owner lacked them.'],
  ['recovered_records', 'recovered', 'Objects copied here after data loss or a slot move.'],
  ['handed_over', 'handed over', 'Objects transferred to their new owners and removed here.'],
  ['tombstones_reaped', 'tombstones reaped', 'Deleted keys removed from all replicas.'],
  ['refused', 'refused', 'Requests rejected by admission control.'],
];
const WORDS = { alive: 'up', suspect: 'suspect', dead: 'down', left: 'left' };
/// What the events of a read mean; those that are not here speak for themselves.
const READING = {
  received: 'received the request', answered: 'returned its replica', sent: 'was queried',
  digest_equal: 'digest matches', digest_differs: 'digest differs', failed: 'failed',
  silent: 'no reply yet', skipped: 'skipped (down)',
  quorum_met: 'quorum reached',
};
const KEPT = 60;
const $ = (id) => document.getElementById(id);
const number = (value, digits = 0) =>
  value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
const samples = [];
/// What is said of each member, by its name.
let states = new Map();

function element(name, text, kind) {
  const made = document.createElement(name);
  made.textContent = text;
  if (kind) made.className = kind;
  return made;
}
function fill(id, rows) {
  $(id).replaceChildren(...rows.map((cells) => {
    const row = document.createElement('tr');
    row.append(...cells);
    return row;
  }));
}
function shape(name, attributes) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  return made;
}

function parse(text) {
  const found = new Map();
  for (const line of text.split('\n')) {
    const at = line.lastIndexOf(' ');
    if (at > 0 && line[0] !== '#') found.set(line.slice(0, at), Number(line.slice(at + 1)));
  }
  return found;
}
function sum(metrics, beginning) {
  let total = 0;
  for (const [name, value] of metrics) if (name.startsWith(beginning)) total += value;
  return total;
}
/// The time that this share of the requests took at most, by what the buckets counted in between.
function quantile(from, to, verb, share) {
  const beginning = `dynakv_request_duration_seconds_bucket{verb="${verb}",le="`;
  const buckets = [];
  for (const [name, value] of to) {
    if (!name.startsWith(beginning)) continue;
    const end = name.slice(beginning.length, -2);
    buckets.push([end === '+Inf' ? Infinity : Number(end), value - (from.get(name) ?? 0)]);
  }
  buckets.sort((a, b) => a[0] - b[0]);
  const all = buckets.length ? buckets[buckets.length - 1][1] : 0;
  if (!all) return '';
  const [seconds] = buckets.find(([, count]) => count >= share * all);
  if (seconds === Infinity) return 'off the scale';
  return `≤ ${number(seconds * 1000, seconds < 0.01 ? 1 : 0)} ms`;
}

function drawRing(members) {
  const total = members.reduce((all, each) => all + each.slots, 0) || 1;
  const parts = [];
  let begin = 0;
  for (const each of members) {
    const share = each.slots / total;
    const arc = shape('circle', {
      cx: 60, cy: 60, r: 46, fill: 'none', 'stroke-width': 16, pathLength: 100,
      stroke: `var(--${each.state})`, transform: 'rotate(-90 60 60)',
      'stroke-dasharray': `${Math.max(100 * share - 0.6, 0)} 100`,
      'stroke-dashoffset': -100 * begin,
    });
    const title = shape('title', {});
    title.textContent = `${each.name}: ${number(each.slots)} slots, ${number(100 * share, 1)} %`;
    arc.append(title);
    const turn = 2 * Math.PI * (begin + share / 2 - 0.25);
    parts.push(arc);
    if (share > 0.04) {
      const label = shape('text', {
        x: 60 + 30 * Math.cos(turn), y: 62 + 30 * Math.sin(turn), 'font-size': 7,
        'text-anchor': 'middle', fill: 'currentColor',
      });
      label.textContent = each.name;
      parts.push(label);
    }
    begin += share;
  }
  $('ring').replaceChildren(...parts);
}

function drawPast() {
  const rates = samples.slice(1).map((each, i) =>
    (each.requests - samples[i].requests) / Math.max(each.at - samples[i].at, 0.001));
  const most = Math.max(1, ...rates);
  const points = rates.map((rate, i) =>
    `${600 - (rates.length - 1 - i) * (600 / KEPT)},${58 - 54 * rate / most}`);
  $('past').replaceChildren(shape('polyline', {
    points: points.join(' '), fill: 'none', stroke: 'var(--alive)', 'stroke-width': 2 }));
  $('scale').textContent = `Last minute; peak ${number(most)} requests/s.`;
}

function show(status, metrics) {
  const self = { name: status.name, state: 'alive', slots: status.slots, is_self: true };
  const members = [self, ...status.peers.filter((each) => each.in_layout)];
  members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  document.title = `${status.name} – DynaKV`;
  $('name').textContent = status.name;
  const ready = status.recovering ? 'is ready and recovering data' : 'is ready';
  const notReady = status.disk_full ? 'refuses puts: its disk is full' : 'is not ready yet';
  $('state').textContent = `${status.address} ${status.ready ? ready : notReady}; ` +
    `layout version ${status.layout_version}, ${members.length} members`;
  drawRing(members);
  states = new Map(members.map((each) =>
    [each.name, [each.is_self ? 'this node' : WORDS[each.state], each.state]]));
  fill('nodes', members.map((each) => [
    element('th', each.name),
    element('td', ...states.get(each.name)),
    element('td', `${number(each.slots)} slots`, 'number'),
  ]));
  samples.push({ at: Date.now() / 1000, metrics, requests: sum(metrics, 'dynakv_requests_total') });
  if (samples.length > KEPT + 1) samples.shift();
  const first = samples[Math.max(0, samples.length - 11)];
  const last = samples[samples.length - 1];
  const seconds = Math.max(last.at - first.at, 1);
  fill('requests', ['get', 'put', 'delete'].map((verb) => {
    const name = `dynakv_requests_total{verb="${verb}"`;
    const all = sum(metrics, name);
    return [
      element('th', verb),
      element('td', `${number((all - sum(first.metrics, name)) / seconds, 1)}/s`, 'number'),
      element('td', `p50 ${quantile(first.metrics, metrics, verb, 0.5) || '–'}`, 'number'),
      element('td', `p99 ${quantile(first.metrics, metrics, verb, 0.99) || '–'}`, 'number'),
      element('td', `${number(all)} total`, 'number'),
    ];
  }));
  drawPast();
  fill('work', WORK.map(([counter, name, meaning]) => [
    element('th', name),
    element('td', number(status.counters[counter] ?? 0), 'number'),
    element('td', meaning, 'dim'),
  ]));
}

/// A line for each actor: the events that the object has seen, and its values where they came.
function drawVersions(found) {
  const parse = (run) => run.match(/^(\w+):(\d+)(?:-(\d+))?$/).slice(1);
  const runs = found.context.map(parse).map(([actor, first, last]) =>
    [actor, Number(first), Number(last ?? first)]);
  const actors = [...new Set(runs.map(([actor]) => actor))];
  const most = Math.max(1, ...runs.map(([, , last]) => last));
  const x = (count) => 90 + 160 * count / most;
  const y = (actor) => 14 + 24 * actors.indexOf(actor);
  const text = (at, height, words) => {
    const made = shape('text', { x: at, y: height + 4, 'font-size': 12, fill: 'currentColor' });
    made.textContent = words;
    return made;
  };
  const parts = actors.map((actor) => text(0, y(actor), actor));
  for (const [actor, first, last] of runs) {
    parts.push(shape('line', { x1: x(first - 1), x2: x(last), y1: y(actor), y2: y(actor),
      stroke: 'var(--line)', 'stroke-width': 4 }));
  }
  for (const value of found.siblings) {
    const [actor, count] = parse(value.event);
    parts.push(shape('circle', { cx: x(count), cy: y(actor), r: 6, fill: 'var(--alive)' }));
    const cut = value.bytes > value.text.length ? ' …' : '';
    parts.push(text(x(count) + 12, y(actor),
      value.deleted ? 'deleted' : `${value.text}${cut} (${number(value.bytes)} bytes)`));
  }
  $('versions').setAttribute('viewBox', `0 0 600 ${Math.max(1, 24 * actors.length)}`);
  $('versions').replaceChildren(...parts);
}

async function read() {
  const place = [$('bucket').value, $('key').value];
  if (place.includes('')) return;
  const answer = await fetch(`versions/${place.map(encodeURIComponent).join('/')}`);
  if (!answer.ok) {
    $('values').textContent = await answer.text();
    $('versions').replaceChildren();
    $('events').replaceChildren();
    return;
  }
  const found = await answer.json();
  const count = found.siblings.filter((each) => !each.deleted).length;
  const words = ['The key has no value.', 'The key has one value.'];
  $('values').textContent = words[count] ??
    `The key has ${count} siblings from concurrent writes. The next reader must merge them.`;
  drawVersions(found);
  fill('events', found.request.events.map((each) => [
    element('td', `after ${number(each.after_us / 1000, 2)} ms`, 'number'),
    element('th', each.node),
    element('td', (READING[each.what] ?? each.what.replace('_', ' ')) +
      (each.owner ? ` for ${each.owner}` : '')),
  ]));
}

async function lookUp() {
  const place = [$('bucket').value, $('key').value];
  if (place.includes('')) {
    $('owners').replaceChildren();
    $('slot').textContent = 'Enter a key to see its owners. The key does not have to exist.';
    return;
  }
  const found = await (await fetch(`owners/${place.map(encodeURIComponent).join('/')}`)).json();
  fill('owners', found.owners.map((name) =>
    [element('th', name), element('td', ...(states.get(name) ?? ['']))]));
  $('slot').textContent = `Owners of slot ${number(found.slot)}, in order of preference.`;
}

async function look() {
  try {
    const [status, metrics] = await Promise.all([fetch('status'), fetch('metrics')]);
    show(await status.json(), parse(await metrics.text()));
    await lookUp();
    document.body.className = '';
  } catch (error) {
    $('state').textContent = 'The node is not responding.';
    document.body.className = 'away';
  }
  setTimeout(look, 1000);
}
// A link can name the key: #bucket=default&key=cart
const asked = new URLSearchParams(location.hash.slice(1));
$('bucket').value = asked.get('bucket') ?? 'default';
$('key').value = asked.get('key') ?? '';
for (const id of ['bucket', 'key']) {
  $(id).addEventListener('input', () => lookUp().catch(() => {}));  // look() says who is away
}
$('read').addEventListener('click', () => read().catch(() => {}));
look();
read().catch(() => {});
</script>
</body>
</html>
)page";

}  // namespace dynakv
