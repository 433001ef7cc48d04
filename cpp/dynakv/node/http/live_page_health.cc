// The live page's verdict on the cluster's health, and its members and buckets.
#include "dynakv/node/http/live_page.h"

namespace dynakv {

std::string_view live_page_health() {
  return R"page(
const WORDS = { alive: 'up', suspect: 'suspect', dead: 'down', left: 'left' };
/// The class of each level of the node's verdict.
const LEVELS = ['good', 'warn', 'bad'];
/// The text and the class of each member's state, by its name.
let states = new Map();

function membersOf(status) {
  const self = { ...status, state: 'alive', connected: true, is_self: true };
  const members = [self, ...status.peers.filter((each) => each.in_layout)];
  return members.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function stateOf(member) {
  if (member.is_self) return ['this node', 'alive'];
  if (member.state === 'alive' && !member.connected) return ['not connected', 'suspect'];
  if (member.state === 'alive' && member.symptom) return [`up, ${member.symptom}`, 'alive'];
  return [WORDS[member.state], member.state];
}

/// Facts that do not affect the verdict.
function notesOf(status, failures) {
  const hints = status.counters.hints_pending ?? 0;
  return [
    failures && `${counted(failures, 'request')} failed in the last 10 seconds`,
    status.moving && 'Slots are moving to new owners',
    hints && `${counted(hints, 'write')} for other nodes awaiting delivery`,
  ].filter(Boolean);
}

function showVerdict(level, verdict, sentences) {
  $('health').className = level;
  $('verdict').textContent = verdict;
  $('findings').replaceChildren(...sentences.map((each) => element('li', each)));
}

function showHealth(status, failures) {
  const members = membersOf(status);
  states = new Map(members.map((each) => [each.name, stateOf(each)]));
  const { level, verdict, findings } = status.health;
  const up = members.filter((each) => stateOf(each)[1] === 'alive').length;
  if (status.layout_version === 0) {
    showVerdict('warn', 'This node has not joined a cluster', []);
  } else {
    const count = `${up} of ${counted(members.length, 'member')} up`;
    showVerdict(LEVELS[level], verdict,
      [count, ...findings, ...notesOf(status, failures)].map((each) => `${each}.`));
  }
  document.title = `${status.name} – DynaKV`;
  $('state').textContent =
    `As seen from ${status.name} at ${status.address}; layout version ${status.layout_version}`;
  const total = members.reduce((all, each) => all + each.slots, 0) || 1;
  fill('nodes', members.map((each) => [
    element('th', each.name),
    element('td', ...stateOf(each)),
    element('td', each.address, 'dim extra'),
    element('td', `${number(100 * each.slots / total, 1)} %`, 'number'),
  ]));
}

function size(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  const unit = ['B', 'KiB', 'MiB', 'GiB', 'TiB'][power];
  return `${number(bytes / 1024 ** power, power ? 1 : 0)} ${unit}`;
}

function showDatabases(databases) {
  fill('databases', databases.map((each) => [
    element('th', each.name),
    element('td', each.proposer ?? 'no majority', each.proposer === null ? 'dead' : ''),
    element('td', each.owners.join(', '), 'dim extra'),
    element('td', each.lagging.join(', ') || 'none', each.lagging.length ? 'suspect' : 'dim'),
    element('td', each.keys === null ? '–' : number(each.keys), 'number'),
  ]));
  $('databases').closest('section').hidden = !databases.length;
}

function showBuckets(status) {
  const known = (value, format) => element('td', value === null ? '–' : format(value), 'number');
  const buckets = status.buckets.slice().sort((a, b) => b.bytes - a.bytes);
  fill('buckets', buckets.map((each) => [
    element('th', each.name),
    element('td', each.conflict),
    element('td', each.conflict === 'strong' ? `${each.n}, majority`
      : `${each.n}, ${each.r}, ${each.w}`, 'extra'),
    known(each.keys, number),
    known(each.bytes, size),
  ]));
  $('buckets').parentNode.hidden = !buckets.length;
  $('stored').textContent = !buckets.length ? 'This node stores no keys yet.'
    : `Keys and sizes count this node's replicas.${status.more_buckets
      ? ' There are more buckets; dynakv bucket list shows all.' : ''}`;
}
)page";
}

}  // namespace dynakv
