// What moves in a spread cluster, and why a move, a drain or a repair waits, as far as CLUSTER STATUS tells.
// Each item has `what`, and either `progress` or `waits`. The nodes are those of cluster.js.
import { count, plural } from './format.js';

const isStuck = node => node && (node.tone === 'bad' || node.loading || node.leased === 0);
const goesAway = node => node.leaving || node.drained;

// What a node holds that it must give away to be empty.
export const holdings = node => node.copies || node.partitions;

// The map's leader tells why something waits; one of an older release does not.
const UNTOLD = "the map's leader does not say why; see its log";
const whyOf = (status, what, name = '') => status.rows(/wait/).find(it => what.test(it.what) && it.name === name)?.why;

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

function drains(status, nodes) {
  const givers = new Set(status.rows(/move|copy/).map(it => it.from));
  const told = node => whyOf(status, /drain|stop/, node.name);
  return nodes.filter(node => told(node) || (goesAway(node) && holdings(node) > 0)).map(node => ({
    what: `${node.drained ? 'Drain' : 'Stop'} of ${node.name}`,
    progress: `${plural(holdings(node), 'partition')} left`,
    waits: told(node) ?? (!givers.has(node.name) && (givers.size > 0 ? 'other moves come first' : UNTOLD)),
  }));
}

function repair(status) {
  const short = status.rows(/short/).length;
  return short === 0 ? [] : [{
    what: 'Repair',
    progress: `${plural(short, 'partition is', 'partitions are')} short of copies`,
    waits: whyOf(status, /repair/) ?? (status.rows(/copy/).length === 0 && UNTOLD),
  }];
}

const TASKS = {
  move: it => `Move of partition ${it.partition} to ${it.name}`,
  relief: it => `Relief of ${it.name}`,
  share: it => `Share of ${it.name}`,
};
const tasks = status => status.rows(/wait/).filter(it => it.what in TASKS).map(it => ({ what: TASKS[it.what](it), waits: it.why }));

// Those that wait come first.
export function movesOf(status, nodes) {
  return [...drains(status, nodes), ...repair(status), ...tasks(status),
    ...transfers(status, nodes, 'move', 'partition'), ...transfers(status, nodes, 'copy', 'copy', 'copies'),
  ].sort((a, b) => !a.waits - !b.waits);
}
