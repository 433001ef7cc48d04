// The live page's key lookup: owners, versions and the trace of a read.
#include "dynakv/node/http/live_page.h"

namespace dynakv {

std::string_view live_page_lookup() {
  return R"page(
/// What the events of a read mean; those that are not here speak for themselves.
const READING = {
  received: 'received the request', answered: 'returned its replica', sent: 'was queried',
  digest_equal: 'digest matches', digest_differs: 'digest differs', failed: 'failed',
  silent: 'no reply yet', skipped: 'skipped (down)',
  quorum_met: 'quorum reached',
};

/// A line for each value, on the events of its actor that the object has seen; and one for each
/// actor without a value.
function drawVersions(found) {
  const parse = (run) => run.match(/^(\w+):(\d+)(?:-(\d+))?$/).slice(1);
  const runs = found.context.map(parse).map(([actor, first, last]) =>
    [actor, Number(first), Number(last ?? first)]);
  const lines = [...new Set(runs.map(([actor]) => actor))].flatMap((actor) => {
    const values = found.siblings.filter((value) => parse(value.event)[0] === actor);
    return (values.length ? values : [null]).map((value) => [actor, value]);
  });
  const most = Math.max(1, ...runs.map(([, , last]) => last));
  const x = (count) => 80 + 60 * count / most;
  const text = (at, height, words) => {
    const made = shape('text', { x: at, y: height + 4, 'font-size': 12, fill: 'currentColor' });
    made.textContent = words;
    return made;
  };
  const parts = [];
  lines.forEach(([actor, value], row) => {
    const y = 14 + 24 * row;
    parts.push(text(0, y, actor.slice(0, 8)));
    for (const [, first, last] of runs.filter(([of]) => of === actor)) {
      parts.push(shape('line', { x1: x(first - 1), x2: x(last), y1: y, y2: y,
        stroke: 'var(--line)', 'stroke-width': 4 }));
    }
    if (value === null) return;
    const at = x(parse(value.event)[1]);
    parts.push(shape('circle', { cx: at, cy: y, r: 6, fill: 'var(--alive)' }));
    // About as many characters as fit beside the line.
    const shown = value.text?.slice(0, Math.max(8, ($('lookup').clientWidth - 250) / 7));
    const size = `${number(value.bytes)} bytes`;
    // Without the data API, the node sends no text.
    const label = shown === undefined ? size
      : `${shown}${value.bytes > shown.length ? ' …' : ''} (${size})`;
    parts.push(text(x(most) + 12, y, value.deleted ? 'deleted' : label));
  });
  $('versions').setAttribute('height', 24 * lines.length + 4);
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
  const answer = await fetch(`owners/${place.map(encodeURIComponent).join('/')}`);
  if (!answer.ok) {
    $('owners').replaceChildren();
    $('slot').textContent = await answer.text();
    return;
  }
  const found = await answer.json();
  fill('owners', found.owners.map((name) =>
    [element('th', name), element('td', ...(states.get(name) ?? ['']))]));
  $('slot').textContent = `Owners of slot ${number(found.slot)}, in order of preference.`;
}


function startLookup() {
  // A link can name the key: #bucket=default&key=cart
  const asked = new URLSearchParams(location.hash.slice(1));
  $('bucket').value = asked.get('bucket') ?? 'default';
  $('key').value = asked.get('key') ?? '';
  // refresh() reports a node that does not respond.
  $('lookup').addEventListener('input', () => lookUp().catch(() => {}));
  $('lookup').addEventListener('submit', (event) => {
    event.preventDefault();
    read().catch(() => {});
  });
  read().catch(() => {});
}
)page";
}

}  // namespace dynakv
