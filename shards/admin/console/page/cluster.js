// What the overview says about the nodes, for each kind of cluster: a `summary`, the `nodes`, the `moves`,
// and sentences about `faults`, which make requests fail, and `warnings`.
//
// A node has a `name`, a `state` with its `tone`, and `cells` for the further `headings` of its kind.
import { meter } from './dom.js';
import { hasEverAnswered } from './figures.js';
import { count, plural, seconds } from './format.js';
import { refusal } from './judge.js';
import { holdings, movesOf } from './moves.js';
import { sum } from './report.js';

// The flags of docs/runbook.md that do not read well after "is".
const TROUBLES = {
  incomplete: 'is still getting the data',
  'half-restored': 'has only a part of a restore',
  'bad-disk': 'has a disk that is full or hangs',
  'slow-disk': 'has a far slower disk than its peers',
  'full-memory': 'has reached maxmemory, and applies no entries',
  'over-memory': 'is above maxmemory',
  'refuses-writes': 'refuses writes',
  broken: 'cannot apply the log',
  'other-password': 'has another password',
  'other-modules': 'has other modules',
  uncallable: 'cannot be called by a peer',
  contested: 'is the name of two processes',
  rival: 'was split off by a recovery',
  twin: 'hears of another cluster with the same founders',
};

const ownName = info => `${location.hostname}:${info.tcp_port}`;
const seatsOf = info => info.rows(/node\d+/).map(node => ({ ...node, name: `${node.host}:${node.port}` }));

// [word, tone] for a node that is missing in CLUSTER FIGURES. An older release is missing from the start.
const muteState = name => hasEverAnswered(name) ? ['silent', 'bad'] : ['no figures', 'warn'];
const NO_FIGURES = 'sends no figures: it hangs, or runs an older release';

function single(info) {
  const [state, tone] = info.loading ? ['loading', 'warn'] : ['serving', 'good'];
  return {
    summary: 'A single node.',
    headings: ['>Keys'],
    nodes: [{ name: ownName(info), state, tone, cells: [count(sum(info.rows(/db\d+/), 'keys'))] }],
    moves: [],
    faults: [],
    warnings: [],
  };
}

function troublesOf(node) {
  if (!node.connected) return [`has been down for ${seconds(node.since_seconds)}`];
  if (node.flags !== 'none') return node.flags.split('+').map(flag => TROUBLES[flag] ?? `is ${flag}`);
  if (node.isMute) return [hasEverAnswered(node.name) ? 'is silent' : NO_FIGURES];
  return node.votes ? [] : ['has no vote'];
}

function seatState(node, leader) {
  if (!node.connected) return ['down', 'bad'];
  if (node.isMute && hasEverAnswered(node.name)) return muteState(node.name);
  if (node === leader) return ['leader', 'good'];
  return [node.witness ? 'witness' : 'follower', troublesOf(node).length ? 'warn' : 'plain'];
}

function withLeader(info, isMute) {
  const nodes = seatsOf(info).map(node => ({ ...node, isMute: isMute(node.name) }));
  const leader = nodes[info.leader_node];
  const since = seconds(info.leader_since_seconds);
  return {
    summary: leader ? `${leader.name} has led for ${since}.` : `No leader for ${since}.`,
    headings: ['Votes', '>Behind', '>Lag'],
    nodes: nodes.map(node => {
      const [state, tone] = seatState(node, leader);
      const cells = [node.votes ? 'yes' : 'no', count(node.behind), node.connected ? `${count(node.lag_ms)} ms` : '–'];
      return { name: node.name, state, tone, cells };
    }),
    moves: [],
    faults: leader ? [] : ['Writes fail until a majority of the nodes elects a leader.'],
    warnings: nodes.flatMap(node => troublesOf(node).map(trouble => `${node.name} ${trouble}.`)),
  };
}

// [word, tone] for a node of a spread cluster, whose `report` is missing if it has not answered.
function spreadState(node, report, isMute) {
  if (node.down) return ['down', 'bad'];
  if (node.cut_off) return ['cut off', 'bad'];
  if (!report || (isMute && hasEverAnswered(node.name))) return ['silent', 'bad'];
  if (report.flags?.includes('broken')) return ['broken', 'bad'];
  if (report.flags?.includes('twin')) return ['twin', 'bad'];
  if (node.loading) return ['loading', 'warn'];
  if (!report.leased) return ['without a lease', 'warn'];
  if (node.full) return ['full', 'warn'];
  if (node.drained) return [holdings(node) > 0 ? 'draining' : 'drained', 'plain'];
  if (node.leaving) return ['leaving', 'plain'];
  return isMute ? muteState(node.name) : ['serving', 'good'];
}

function spreadNodes(status, isMute) {
  const reports = new Map(status.rows(/report/).map(report => [report.name, report]));
  const founders = status.rows(/founder/).map(({ name }) => ({ name, down: 1, partitions: 0 }));
  const nodes = new Map([...founders, ...status.rows(/node/)].map(node => [node.name, node]));
  return [...nodes.values()].map(node => {
    const report = reports.get(node.name);
    const [state, tone] = spreadState(node, report, isMute(node.name));
    return { ...report, ...node, state, tone };
  }).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

const SENTENCES = { broken: TROUBLES.broken, twin: TROUBLES.twin, 'no figures': NO_FIGURES };

const limitWarnings = nodes => nodes.filter(node => node.maxmemory === 0 && nodes.some(other => other.maxmemory > 0))
  .map(node => `${node.name} has no memory limit, unlike other nodes.`);

function spread(info, status, isMute) {
  const [map = {}] = status.rows(/map/);
  const nodes = spreadNodes(status, isMute);
  const ifCopies = it => map.copies > 1 ? [it] : [];
  const partitions = (n, what) => n > 0 ? [`${plural(n, 'partition is', 'partitions are')} ${what}.`] : [];
  return {
    summary: [`${plural(info.partitions, 'partition')} on ${plural(nodes.length || info.cluster_nodes, 'node')}`
      + `${map.copies > 1 ? `, with ${map.copies} copies each` : ''}.`,
    ...partitions(status.rows(/move|copy/).length, 'moving')].join(' '),
    headings: ['Share', '>Keys', ...ifCopies('>Lag')],
    nodes: nodes.map(node => ({ ...node, cells: [meter(node.partitions / map.partitions), count(node.keys),
      ...ifCopies('lag_ms' in node ? `${count(node.lag_ms)} ms` : '–')] })),
    moves: movesOf(status, nodes),
    faults: [...partitions(info.partitions_without_majority, 'without a majority'),
      ...nodes.map(node => refusal(node.name, node.refuses_writes)).filter(Boolean)],
    warnings: [
      ...nodes.filter(node => ['bad', 'warn'].includes(node.tone))
        .map(node => `${node.name} ${SENTENCES[node.state] ?? `is ${node.state}`}.`),
      ...limitWarnings(nodes),
      ...partitions(info.partitions_short_of_copies, 'short of copies')],
  };
}

export const isSpread = info => 'cluster_map_version' in info;
export const isCluster = info => isSpread(info) || 'leader_node' in info;

// The lines of INFO figures or CLUSTER FIGURES in `report`, each with the `name` of its node.
export function figuresOf(info, report) {
  const seats = seatsOf(info);
  const nameOf = node => isSpread(info) ? node : seats[node]?.name ?? ownName(info);
  return report.rows(/figures/).map(line => ({ ...line, name: nameOf(line.node) }));
}

// isMute(name) tells whether that node was asked for its figures in vain.
export function describe(info, status, isMute = () => false) {
  if (isSpread(info)) return spread(info, status, isMute);
  return isCluster(info) ? withLeader(info, isMute) : single(info);
}
