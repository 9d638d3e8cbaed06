// What moves in a spread cluster, and why a move, a drain or a repair waits, as far as CLUSTER STATUS tells.
// Each item has `what`, and either `progress` or `waits`. The nodes are those of cluster.js.
import { count, plural } from './format.js';

const NAMES_MAX = 3;

function namesOf(nodes) {
  const more = nodes.length > NAMES_MAX ? ` and ${nodes.length - NAMES_MAX} more` : '';
  return nodes.slice(0, NAMES_MAX).map(node => node.name).join(', ') + more;
}

const areSo = (nodes, word) => nodes.length > 0 && `${namesOf(nodes)} ${nodes.length > 1 ? 'are' : 'is'} ${word}`;
const isStuck = node => node && (node.tone === 'bad' || node.loading || node.leased === 0);
const hindrance = nodes => areSo(nodes.filter(node => node.full), 'full') || areSo(nodes.filter(isStuck), 'not serving');
const goesAway = node => node.leaving || node.drained;

// What a node holds that it must give away to be empty.
export const holdings = node => node.copies || node.partitions;

// Why no node can take a further partition or copy; or false.
function lackOfTakers(nodes, copies) {
  const staying = nodes.filter(node => !goesAway(node) && !node.down);
  if (staying.length < copies)
    return copies > 1 ? `${copies} copies need ${copies} nodes that run and stay; add a node` : 'no other node stays';
  return staying.filter(node => !node.full && !isStuck(node)).length < copies && hindrance(staying);
}

// The reply does not tell whether this is the cause.
function unplanned(nodes) {
  const hint = hindrance(nodes.filter(node => !goesAway(node)));
  return `no move is planned${hint ? `, and ${hint}` : "; see the log of the map's leader"}`;
}

function progressOf(kind, from, to) {
  if (kind === 'move' && from?.move_keys > 0) return `${count(from.move_keys_sent)} of ${count(from.move_keys)} keys sent`;
  if (kind === 'copy' && to?.copy_entries_goal > 0)
    return `${count(to.copy_entries)} of ${count(to.copy_entries_goal)} entries have arrived`;
  return 'under way';
}

// One item for each pair of nodes. A copy comes from its partition's leader, so the node that gives it up may be down.
function transfers(status, nodes, kind, one, many) {
  const lost = new Set(status.rows(/lost/).map(it => it.partition));
  const pairs = new Map();
  for (const it of status.rows(new RegExp(kind))) {
    const key = `${it.from} ${it.to}`;
    pairs.set(key, [...pairs.get(key) ?? [], it]);
  }
  return [...pairs.values()].map(all => {
    const [from, to] = [all[0].from, all[0].to].map(name => nodes.find(node => node.name === name));
    const stuck = [to, kind === 'move' && from].find(isStuck);
    return {
      what: `${plural(all.length, one, many)}${from ? ` from ${from.name}` : ''}${to ? ` to ${to.name}` : ''}`,
      progress: progressOf(kind, from, to),
      waits: all.some(it => lost.has(it.partition)) ? 'a partition has no majority'
        : stuck ? `${stuck.name} is ${stuck.state}` : to?.full ? `${to.name} is full` : false,
    };
  });
}

function drains(status, nodes, copies) {
  const givers = new Set(status.rows(/move|copy/).map(it => it.from));
  return nodes.filter(node => goesAway(node) && holdings(node) > 0).map(node => ({
    what: `${node.drained ? 'Drain' : 'Stop'} of ${node.name}`,
    progress: `${plural(holdings(node), 'partition')} left`,
    waits: !givers.has(node.name) && (lackOfTakers(nodes, copies) || (givers.size > 0 ? 'other moves come first' : unplanned(nodes))),
  }));
}

function repair(status, nodes, copies) {
  const short = status.rows(/short/).length;
  const awaited = nodes.filter(node => node.down && !node.given_up && !node.drained && node.copies > 0);
  const mayReturn = awaited.length > 0 && `${namesOf(awaited)} may return until cluster-replace-after is over`;
  return short === 0 ? [] : [{
    what: 'Repair',
    progress: `${plural(short, 'partition is', 'partitions are')} short of copies`,
    waits: status.rows(/copy/).length === 0 && (mayReturn || lackOfTakers(nodes, copies) || unplanned(nodes)),
  }];
}

// Those that wait come first.
export function movesOf(status, nodes, copies) {
  return [...drains(status, nodes, copies), ...repair(status, nodes, copies),
    ...transfers(status, nodes, 'move', 'partition'), ...transfers(status, nodes, 'copy', 'copy', 'copies'),
  ].sort((a, b) => !a.waits - !b.waits);
}
