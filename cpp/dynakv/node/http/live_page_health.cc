// The live page's verdict on the cluster's health, and its members and buckets.
#include "dynakv/node/http/live_page.h"

namespace dynakv {

std::string_view live_page_health() {
  return R"page(
const WORDS = { alive: 'up', suspect: 'suspect', dead: 'down', left: 'left' };
const VERDICTS = {
  bad: 'The cluster is degraded',
  warn: 'The cluster needs attention',
  good: 'The cluster is healthy',
};
const SKEW_MS_MAX = 400;
const CERTIFICATE_DAYS_MIN = 14;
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
  return [WORDS[member.state], member.state];
}

/// Pairs of a level and a sentence, the most serious first.
function findingsOf(status, members, failures) {
  const counter = (name) => status.counters[name] ?? 0;
  const missing = members.filter((each) => stateOf(each)[1] !== 'alive');
  const named = missing.slice(0, 8).map((each) => `${each.name} (${stateOf(each)[0]})`).join(', ');
  const expiry = counter('node.certificate_expiry');
  return [
    [missing.length, 'bad', `Unreachable: ${named}${missing.length > 8 ? ' and others' : ''}.`],
    [counter('node.corrupt_files'), 'bad',
     `${status.name} has a corrupt file; dynakv status names the remedy.`],
    [status.disk_full, 'bad', `The disk of ${status.name} is full, so it refuses puts.`],
    [!status.ready && !status.disk_full, 'bad', `${status.name} is not ready for writes.`],
    [counter('node.store_background_errors'), 'bad', 'The storage engine reports errors.'],
    [failures, 'warn', `${counted(failures, 'request')} failed in the last 10 seconds.`],
    [counter('node.disk_low') && !status.disk_full, 'warn',
      `Less than 10 % of the disk of ${status.name} is free.`],
    [status.recovering, 'warn', `${status.name} is copying data from other owners.`],
    [counter('clock_skew_ms') > SKEW_MS_MAX, 'warn',
      `Clocks differ by ${number(counter('clock_skew_ms'))} ms.`],
    [expiry && expiry - Date.now() / 1000 < CERTIFICATE_DAYS_MIN * 86400, 'warn',
      `A certificate expires on ${new Date(expiry * 1000).toISOString().slice(0, 10)}.`],
    [status.moving, 'good', 'Slots are moving to new owners.'],
    [counter('hints_pending'), 'good',
      `${counted(counter('hints_pending'), 'write')} for other nodes awaiting delivery.`],
  ].filter(([applies]) => applies).map(([, ...finding]) => finding);
}

function showVerdict(level, verdict, sentences) {
  $('health').className = level;
  $('verdict').textContent = verdict;
  $('findings').replaceChildren(...sentences.map((each) => element('li', each)));
}

function showHealth(status, failures) {
  const members = membersOf(status);
  states = new Map(members.map((each) => [each.name, stateOf(each)]));
  const findings = findingsOf(status, members, failures);
  const level = findings[0]?.[0] ?? 'good';
  const up = members.filter((each) => stateOf(each)[1] === 'alive').length;
  if (status.layout_version === 0) {
    showVerdict('warn', 'This node has not joined a cluster', []);
  } else {
    showVerdict(level, VERDICTS[level],
      [`${up} of ${counted(members.length, 'member')} up.`, ...findings.map(([, text]) => text)]);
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
