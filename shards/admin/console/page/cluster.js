// What the overview says about the nodes, for each kind of cluster: a `summary`, a table of `nodes`,
// and sentences about `faults`, which make requests fail, and `warnings`.
import { badge, element, meter, table } from './dom.js';
import { count, plural, seconds, size } from './format.js';
import { refusal } from './judge.js';
import { sum } from './report.js';

// The flags of docs/runbook.md that do not read well after "is".
const TROUBLES = {
  incomplete: 'is still getting the data',
  'bad-disk': 'has a disk that is full or hangs',
  'over-memory': 'is above maxmemory',
  'refuses-writes': 'refuses writes',
  broken: 'cannot apply the log',
  'other-password': 'has another password',
  'other-modules': 'has other modules',
  uncallable: 'cannot be called by a peer',
  contested: 'is the name of two processes',
  rival: 'was split off by a recovery',
};

function single(info) {
  return {
    summary: 'A single node.',
    nodes: table(['Node', 'State', 'Share', '>Keys', '>Memory'], [[
      `${location.hostname}:${info.tcp_port}`, info.loading ? badge('loading', 'warn') : badge('serving', 'good'),
      meter(1), count(sum(info.rows(/db\d+/), 'keys')), size(info.used_memory)]]),
    faults: [],
    warnings: [],
  };
}

function troublesOf(node) {
  if (!node.connected) return [`has been down for ${seconds(node.since_seconds)}`];
  if (node.flags !== 'none') return node.flags.split('+').map(flag => TROUBLES[flag] ?? `is ${flag}`);
  return node.votes ? [] : ['has no vote'];
}

function withLeader(info) {
  const nodes = info.rows(/node\d+/).map(node => ({ ...node, name: `${node.host}:${node.port}` }));
  const leader = nodes[info.leader_node];
  const own = nodes[info.own_node];
  const since = seconds(info.leader_since_seconds);
  const state = node => {
    if (!node.connected) return badge('down', 'bad');
    if (node === leader) return badge('leader', 'good');
    return badge(node.witness ? 'witness' : 'follower', troublesOf(node).length ? 'warn' : 'plain');
  };
  const hint = own === leader ? '' : ' Commands that this node passes on are counted there.';
  return {
    summary: leader ? `${leader.name} has led for ${since}.${hint}` : `No leader for ${since}.`,
    nodes: table(['Node', 'State', 'Votes', '>Entries behind', '>Lag'], nodes.map(node => [
      element('span', node.name, element('span.note', node === own ? ' · this node' : '')), state(node),
      node.votes ? 'yes' : 'no', count(node.behind), node.connected ? `${count(node.lag_ms)} ms` : '–'])),
    faults: leader ? [] : ['Writes fail until a majority of the nodes elects a leader.'],
    warnings: nodes.flatMap(node => troublesOf(node).map(trouble => `${node.name} ${trouble}.`)),
  };
}

// [word, tone] for a node of a spread cluster, whose `report` is missing if it has not answered.
function spreadState(node, report) {
  if (node.down) return ['down', 'bad'];
  if (node.cut_off) return ['cut off', 'bad'];
  if (!report) return ['silent', 'bad'];
  if (report.flags?.includes('broken')) return ['cannot apply the log', 'bad'];
  if (node.loading) return ['loading', 'warn'];
  if (!report.leased) return ['without a lease', 'warn'];
  if (node.full) return ['full', 'warn'];
  if (node.leaving || node.drained) return [node.drained ? 'drained' : 'leaving', 'plain'];
  return ['serving', 'good'];
}

function spreadNodes(status) {
  const reports = new Map(status.rows(/report/).map(report => [report.name, report]));
  const founders = status.rows(/founder/).map(({ name }) => ({ name, down: 1, partitions: 0 }));
  const nodes = new Map([...founders, ...status.rows(/node/)].map(node => [node.name, node]));
  return [...nodes.values()].map(node => {
    const report = reports.get(node.name);
    const [state, tone] = spreadState(node, report);
    return { ...report, ...node, state, tone };
  });
}

function spread(info, status) {
  const [map = {}] = status.rows(/map/);
  const nodes = spreadNodes(status);
  const partitions = (n, what) => n > 0 ? [`${plural(n, 'partition is', 'partitions are')} ${what}.`] : [];
  return {
    summary: [`${plural(info.partitions, 'partition')} on ${plural(nodes.length || info.cluster_nodes, 'node')}`
      + `${map.copies > 1 ? `, with ${map.copies} copies each` : ''}.`,
    ...partitions(status.rows(/move|copy/).length, 'moving')].join(' '),
    nodes: table(['Node', 'State', 'Share', '>Keys', '>Memory', '>Entries to copy', '>Lag'], nodes.map(node => [
      node.name, badge(node.state, node.tone), meter(node.partitions / map.partitions), count(node.keys),
      size(node.used_memory), count(Math.max(node.copy_entries_goal - node.copy_entries, 0)),
      'lag_ms' in node ? `${count(node.lag_ms)} ms` : '–'])),
    faults: [...partitions(info.partitions_without_majority, 'without a majority'),
      ...nodes.map(node => refusal(node.name, node.refuses_writes)).filter(Boolean)],
    warnings: [
      ...nodes.filter(node => ['bad', 'warn'].includes(node.tone)).map(node => `${node.name} is ${node.state}.`),
      ...partitions(info.partitions_short_of_copies, 'short of copies')],
  };
}

export const isSpread = info => 'cluster_map_version' in info;

export function describe(info, status) {
  if (isSpread(info)) return spread(info, status);
  return 'leader_node' in info ? withLeader(info) : single(info);
}
