#include "dynakv/node/http/live_page.h"

namespace dynakv {
namespace {

constexpr std::string_view kDocument = R"page(<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>DynaKV</title>
<style>
:root {
  color-scheme: light dark;
  --text: #1d2834; --dim: #586878; --ground: #ffffff; --card: #f2f5f8; --line: #cfd8e0;
  --rate: #2372ab;
  --alive: #1b7a43; --suspect: #9a5b00; --dead: #bb3a33; --left: #8a97a3;
}
@media (prefers-color-scheme: dark) {
  :root {
    --text: #e4eaf0; --dim: #9fb0bf; --ground: #12181f; --card: #1c242d; --line: #36424e;
    --rate: #5aa9dd;
    --alive: #5cc689; --suspect: #eba53c; --dead: #f0766e; --left: #788694;
  }
}
body { margin: 0 auto; max-width: 64rem; padding: 1rem; background: var(--ground);
       color: var(--text); font: 16px/1.5 system-ui, sans-serif; }
h1 { font-size: 1.5rem; line-height: 1.25; margin: 0; color: var(--level); }
h2 { font-size: 1.1rem; margin: 0 0 .5rem; }
h3 { font-size: .9rem; margin: 0; }
p, ul { margin: .25rem 0; padding: 0; list-style: none; }
header, section { background: var(--card); border-radius: .6rem; padding: 1rem; min-width: 0; }
header { --level: var(--dim); border-left: .4rem solid var(--level); }
header.good { --level: var(--alive); }
header.warn { --level: var(--suspect); }
header.bad { --level: var(--dead); }
main, #tiles { display: grid; gap: 1rem; }
main { margin-top: 1rem; }
#tiles { grid-template-columns: repeat(auto-fit, minmax(14rem, 1fr)); }
#tiles b { font-size: 1.8rem; line-height: 1.2; font-variant-numeric: tabular-nums; }
#tiles svg { height: 2.2rem; }
#tiles .off b { color: var(--dim); font-weight: normal; }
#tiles .off svg, #tiles .off span { display: none; }
polyline { fill: none; stroke: var(--rate); stroke-width: 2; vector-effect: non-scaling-stroke; }
polygon { fill: var(--rate); opacity: .15; }
svg { display: block; width: 100%; }
table { border-collapse: collapse; width: 100%; }
#tiles + table { margin-top: .75rem; }
td, th { padding: .3rem .4rem; text-align: left; vertical-align: top; }
tbody td, tbody th { border-top: 1px solid var(--line); }
tbody th { overflow-wrap: anywhere; }
form { display: flex; flex-wrap: wrap; gap: .5rem; align-items: end; margin-bottom: .5rem; }
label { flex: 1 1 6rem; }
input, button { background: var(--ground); border: 1px solid var(--line); border-radius: .3rem;
                color: var(--text); font: 16px/1.5 system-ui, sans-serif; padding: .3rem .6rem; }
input { box-sizing: border-box; width: 100%; }
.dim, label, thead th { color: var(--dim); font-size: .9rem; font-weight: normal; }
.number { text-align: right; font-variant-numeric: tabular-nums; white-space: nowrap; }
.alive { color: var(--alive); } .suspect { color: var(--suspect); }
.dead { color: var(--dead); } .left { color: var(--left); }
.away main { opacity: .4; }
p:empty, svg:empty:not([viewBox]) { display: none; }
@media (max-width: 36rem) {
  body { padding: .5rem; }
  header, section { padding: .75rem; }
  main { gap: .5rem; margin-top: .5rem; }
  table { font-size: .9rem; }
  td, th { padding: .3rem .25rem; }
  .extra { display: none; }
}
</style>
</head>
<body>
<header id="health">
<h1 id="verdict" aria-live="polite">DynaKV</h1>
<ul id="findings"></ul>
<p class="dim" id="state">Loading …</p>
</header>
<main>
<section>
<h2>Traffic at this node</h2>
<div id="tiles">
<div id="all"><h3>Reads and writes</h3><b>…</b> <span>per second</span>
<svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true"></svg>
<p class="dim"></p></div>
<div id="redis"><h3>Redis commands</h3><b>…</b> <span>per second</span>
<svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true"></svg>
<p class="dim"></p></div>
<div id="http"><h3>HTTP API requests</h3><b>…</b> <span>per second</span>
<svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true"></svg>
<p class="dim"></p></div>
</div>
<table hidden><thead><tr><th>Operation<th class="number">Per second<th class="number">Median
<th class="number">p99<th class="number extra">Total</thead><tbody id="requests"></tbody></table>
</section>
<section>
<h2>Members</h2>
<table><thead><tr><th>Name<th>State<th class="extra">Address<th class="number">Share of data</thead>
<tbody id="nodes"></tbody></table>
</section>
<section>
<h2>Buckets</h2>
<table hidden><thead><tr><th>Name<th>Kind<th class="extra">N, R, W<th class="number">Keys
<th class="number">Size</thead><tbody id="buckets"></tbody></table>
<p class="dim" id="stored"></p>
</section>
<section hidden>
<h2>Strong databases</h2>
<table><thead><tr><th>Name<th>Proposer<th class="extra">Owners<th>Lagging<th class="number">Keys
</thead><tbody id="databases"></tbody></table>
</section>
<section>
<h2>Key lookup</h2>
<form id="lookup"><label>Bucket <input id="bucket" autocapitalize="none"></label>
<label>Key <input id="key" autocapitalize="none"></label> <button>Read</button></form>
<table><tbody id="owners"></tbody></table>
<p class="dim" id="slot"></p>
<p id="values"></p>
<svg id="versions" role="img" aria-label="Version history and siblings of the key"></svg>
<table><tbody id="events"></tbody></table>
</section>
<section>
<h2>Background activity</h2>
<table><tbody id="work"></tbody></table>
<p class="dim" id="idle">No hints, repairs or transfers since this node started.</p>
</section>
</main>
<script>
'use strict';
const $ = (id) => document.getElementById(id);
const number = (value, digits = 0) =>
  value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? '' : 's'}`;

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
)page";

constexpr std::string_view kMainLoop = R"page(
async function refresh() {
  try {
    // A node that hangs keeps its connections open.
    const load = (path) => fetch(path, { signal: AbortSignal.timeout?.(5000) });
    const [status, metrics] = await Promise.all([
      load('status').then((answer) => answer.json()),
      load('metrics').then((answer) => answer.text()),
    ]);
    addSample(parse(metrics));
    showHealth(status, recentFailures());
    showTraffic(status);
    showBuckets(status);
    document.body.className = '';
    lookUp().catch(() => {});
    load('databases').then((answer) => answer.json()).then(showDatabases).catch(() => {});
  } catch (error) {
    showVerdict('bad', 'This node is not responding', ['Open the page of another member.']);
    document.body.className = 'away';
  }
  // A rate needs two samples, so the second one follows at once.
  setTimeout(refresh, samples.length === 1 && !document.body.className ? 250 : 1000);
}
startLookup();
refresh();
</script>
</body>
</html>
)page";

}  // namespace

const std::string& live_page() {
  static const std::string kPage = std::string(kDocument)
                                       .append(live_page_health())
                                       .append(live_page_traffic())
                                       .append(live_page_lookup())
                                       .append(kMainLoop);
  return kPage;
}

}  // namespace dynakv
