// From the lines of CLUSTER FIGURES (../README.md) to a reading: the `nodes` by name, and the `whole`.
// A figure that is not known is NaN.
const COUNTERS = ['requests', 'commands', 'errors', 'hits', 'misses', 'input_bytes', 'output_bytes',
  'evicted', 'expired', 'cold_reads', 'cold_spills'];
const AMOUNTS = ['clients', 'memory', 'maxmemory', 'cold_keys', 'cold_used_bytes', 'cold_file_bytes'];

// The last line of each node that has ever answered.
const previous = new Map();

export const hasEverAnswered = name => previous.has(name);

// What maxmemory counts. An older release tells only what is allocated.
export const memoryOf = line => line.used_memory_counted ?? line.used_memory;

// "10/5+12/1" as [limit, count] pairs.
const bucketsOf = line => line.reply_usec ? line.reply_usec.split('+').map(it => it.split('/').map(Number)) : [];

// The limit of the bucket by which that share of the replies had left.
function percentile(buckets, share) {
  let left = share * buckets.reduce((total, [, count]) => total + count, 0);
  return buckets.toSorted((a, b) => a[0] - b[0]).find(([, count]) => (left -= count) <= 0)?.[0] ?? NaN;
}

const withLatency = figures => (
  { ...figures, median: percentile(figures.buckets, 0.5), p99: percentile(figures.buckets, 0.99) });

// Rates go by the node's own clock. A restart or CONFIG RESETSTAT leaves one reading without them.
function ofNode(line, before) {
  const goesOn = before?.run_id === line.run_id && line.uptime_usec > before.uptime_usec
    && !COUNTERS.some(name => line[name] < before[name]);
  const rate = name => goesOn ? 1e6 * (line[name] - before[name]) / (line.uptime_usec - before.uptime_usec) : NaN;
  const earlier = new Map(goesOn ? bucketsOf(before) : []);
  const buckets = (goesOn ? bucketsOf(line) : []).map(([limit, count]) => [limit, count - (earlier.get(limit) ?? 0)]);
  return withLatency({
    free_disk: NaN, backup_age_sec: NaN, ...line, ...Object.fromEntries(COUNTERS.map(name => [name, rate(name)])),
    memory: memoryOf(line),
    buckets: buckets.filter(([, count]) => count > 0),
  });
}

// The fullest disk is the one that stops writes. A node that has restarted knows of no backup, so the newest counts.
function ofWhole(nodes) {
  const combined = (name, combine) => {
    const known = nodes.map(node => node[name]).filter(Number.isFinite);
    return known.length > 0 ? known.reduce((a, b) => combine(a, b)) : NaN;
  };
  const summed = [...COUNTERS, ...AMOUNTS].map(name => [name, combined(name, (a, b) => a + b)]);
  return withLatency({
    ...Object.fromEntries(summed),
    ...nodes.some(node => node.maxmemory === 0) && { maxmemory: 0 },
    free_disk: combined('free_disk', Math.min),
    backup_age_sec: combined('backup_age_sec', Math.min),
    buckets: nodes.flatMap(node => node.buckets),
  });
}

// What some node has decides which charts and columns are shown.
export const featuresOf = nodes => ({
  evicts: nodes.some(it => it.evicts && it.maxmemory > 0),
  hasCold: nodes.some(it => it.cold_file_bytes > 0),
  hasLog: nodes.some(it => Number.isFinite(it.free_disk)),
});

// Each line has the `name` of its node.
export function read(lines) {
  const nodes = new Map(lines.map(line => [line.name, ofNode(line, previous.get(line.name))]));
  for (const line of lines) previous.set(line.name, line);
  return { time: Date.now(), nodes, whole: lines.length > 0 ? ofWhole([...nodes.values()]) : undefined };
}
