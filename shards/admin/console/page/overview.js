// The first view. It goes on polling behind the other views, so that the charts keep their history.
import { pipeline, SignInError, sleep, valueOf } from './api.js';
import { addReading, chooseNode, offerNodes } from './charts.js';
import { describe, figuresOf, isCluster, isSpread } from './cluster.js';
import { $, badge, button, code, element, meter, note, replaceTable, table } from './dom.js';
import { featuresOf, memoryOf, read } from './figures.js';
import { count, microseconds, percent, perSecond, seconds, size } from './format.js';
import { coldShare, destinations, lastBackup, marginWarnings, NEARLY_FULL, ownFaults, ownWarnings, votersNote } from './judge.js';
import { parse, sum } from './report.js';

const POLL_MS = 2000;
const ANSWER_MS = 4000; // then this node counts as hung
const STATUS_MS = 1200; // then the previous CLUSTER STATUS is shown
const COMMANDS_SHOWN = 5;
const LINES_SHOWN = 6;

let names = [];
let latestRefresh;

// The nodes that the overview knows, also those that are down. There are none if it may not ask.
export const nodeNames = async () => names.length > 0 ? names : latestRefresh.then(() => names);

// Returns a function that gives the replies, or `ifLate()` after `ms`. No second request follows one that is late.
function poller(commands, ms, ifLate) {
  let pending = null;
  let latest;
  return () => {
    pending ??= pipeline(commands).then(replies => latest = replies).finally(() => pending = null);
    return Promise.race([pending, sleep(ms)]).then(replies => replies ?? ifLate(latest));
  };
}

function giveUp() {
  throw new Error('The server does not answer.');
}

const askNode = poller([['INFO', 'everything', 'figures'], ['HEALTH']], ANSWER_MS, giveUp);
const askFigures = poller([['CLUSTER', 'FIGURES']], ANSWER_MS, giveUp);
// It waits two election timeouts for a node that hangs, and those may be long.
const askStatus = poller([['CLUSTER', 'STATUS']], STATUS_MS,
  latest => latest ?? [new Error('a node keeps CLUSTER STATUS waiting.')]);

const firstOf = lines => lines.length <= LINES_SHOWN ? lines
  : [...lines.slice(0, LINES_SHOWN - 1), element('li.note', `and ${lines.length - LINES_SHOWN + 1} more`)];

function showHealth(title, tone, reasons, summary) {
  document.title = `${title} · go-fish`;
  $('health').className = `card ${tone}`;
  $('health').replaceChildren(element('h1', title),
    element('ul', ...firstOf(reasons.map(reason => element('li', reason)))), note(summary));
}

function showMoves(moves) {
  $('moves-card').hidden = moves.length === 0;
  $('moves').replaceChildren(...firstOf(moves.map(({ what, progress, waits }) => element('li',
    waits ? badge('waits', 'warn') : badge('runs', 'teal'),
    element('span', `${what}: `, waits ? `${waits}.` : element('span.note', progress))))));
}

// Full memory is a cache's usual state. It stands out only where writes would fail.
function memoryCell(it) {
  const tone = it.maxmemory_full_perc > 100 * NEARLY_FULL ? 'span.high' : 'span.note';
  return element('span', size(memoryOf(it)), it.maxmemory > 0 ? element(tone, ` · ${percent(memoryOf(it) / it.maxmemory)}`) : '');
}

// [heading, cell, the feature that it needs]. Of a node without figures, a spread cluster may still know the memory.
const COLUMNS = [
  ['>Requests / s', it => perSecond(it.requests)],
  ['>Runs / s', it => perSecond(it.commands)],
  ['>Latency', it => microseconds(it.p99)],
  ['>Errors / s', it => perSecond(it.errors)],
  ['>Hits', it => percent(it.hits / (it.hits + it.misses)), 'evicts'],
  ['>Memory', (it, node) => memoryCell({ ...node, ...it })],
  ['>Evictions / s', it => perSecond(it.evicted), 'evicts'],
  ['>On disk', it => size(it.cold_used_bytes), 'hasCold'],
  ['>Disk reads / s', it => perSecond(it.cold_reads), 'hasCold'],
  ['>Free disk', it => size(it.free_disk), 'hasLog'],
  ['>Room', it => size(it.disk_room), 'hasLog'],
  ['>Backup', it => seconds(it.backup_age_sec), 'hasLog'],
];

function showNodes(cluster, reading, own) {
  const features = featuresOf([...reading.nodes.values()]);
  const columns = COLUMNS.filter(([, , needs]) => !needs || features[needs]);
  const label = name => cluster.nodes.length === 1 ? name
    : button(() => chooseNode(name), name, element('span.note', name === own ? ' · this' : ''));
  replaceTable('nodes', table(['Node', 'State', ...columns.map(([heading]) => heading), ...cluster.headings],
    cluster.nodes.map(node => [label(node.name), badge(node.state, node.tone),
      ...columns.map(([, cell]) => cell(reading.nodes.get(node.name) ?? {}, node)), ...node.cells])));
}

function showLoad(info) {
  const commands = info.rows(/cmdstat_(.+)/).sort((a, b) => b.usec - a.usec);
  const total = sum(commands, 'usec') || 1;
  replaceTable('cores', table(['Core', 'Busy', '>Commands / s'], info.rows(/core(\d+)/).map(core => [
    core.id, meter(Math.min(core.busy, 1), core.busy > NEARLY_FULL ? 'warn' : 'teal'), count(core.ops_per_sec)])));
  replaceTable('commands', table(['Command', 'Time', '>Calls', '>Each'],
    commands.slice(0, COMMANDS_SHOWN).map(it => [code(it.id.toUpperCase().replace('|', ' ')),
      meter(it.usec / total, 'blue'), count(it.calls), microseconds(it.usec_per_call)])));
}

function showHints(info) {
  const headings = ['For', '>Keys', '>Memory', 'Of the limit', '>Lag', '>Delivered', '>Conflicts', 'Error'];
  const rows = destinations(info).map(it => [it.name, count(it.keys), size(it.bytes),
    meter(Math.min(it.bytes / it.limit, 1), it.isNearlyFull ? 'warn' : 'teal'), seconds(it.lag_ms / 1000),
    count(it.delivered), count(it.conflicts), it.error]);
  $('hints-card').hidden = rows.length === 0;
  replaceTable('hints', table(headings, rows));
}

function evictionFacts(info) {
  if (!Number(info.evicted_keys)) return {};
  const idle = { 'Idle when evicted': seconds(info.evicted_idle_seconds) };
  if (!info.maxmemory_policy.endsWith('-hits')) return idle;
  const saved = Math.min(info.evicted_keys_returned, info.keyspace_misses); // a key can return without a miss
  return {
    ...idle,
    'Evicted unused': percent(info.evicted_unused_keys / info.evicted_keys),
    'Twice the memory': `would save about ${count(saved)} of ${count(info.keyspace_misses)} misses`,
  };
}

const coldFacts = info => info.cold_file_bytes > 0 && {
  'Values on disk': `${count(info.cold_keys)}, ${size(info.cold_used_bytes)}, ${percent(coldShare(info))} full`,
  'Read / sent to disk': `${count(info.cold_reads)} / ${count(info.cold_spills)}`,
};

function showFacts(info) {
  const facts = {
    Version: `${info.gofish_version}, ${info.io_driver}`,
    Uptime: seconds(info.uptime_in_seconds),
    Keys: count(sum(info.rows(/db\d+/), 'keys')),
    'Expired / evicted': `${count(info.expired_keys)} / ${count(info.evicted_keys)}`,
    ...evictionFacts(info),
    ...coldFacts(info),
    Durability: info.durability,
    ...info.aof_enabled && { 'Log on disk': size(info.aof_current_size), 'Last backup': lastBackup(info) },
  };
  $('facts').replaceChildren(...Object.entries(facts).flatMap(
    ([name, value]) => [element('dt', name), element('dd', value)]));
}

async function refresh() {
  const [text, health] = await askNode();
  const info = parse(valueOf(text));
  const [[figures], [status]] = await Promise.all([
    isCluster(info) ? askFigures() : [text], isSpread(info) ? askStatus() : ['']]);
  const hasAll = !(figures instanceof Error);
  const reading = read(figuresOf(info, hasAll ? parse(figures) : info));
  const cluster = describe(info, parse(status instanceof Error ? '' : status), name => hasAll && !reading.nodes.has(name));
  const nodes = [...reading.nodes.values()];
  const summary = `${cluster.summary} ${votersNote(nodes)}`.trim();
  const faults = [...ownFaults(info, health), ...cluster.faults];
  const reasons = [...faults, ...cluster.warnings, ...marginWarnings(nodes), ...ownWarnings(info)];
  if (status instanceof Error) reasons.push(`The state of the nodes is unknown: ${status.message}`);
  if (!hasAll) reasons.push(`The figures are only this node's: ${figures.message}`);
  if (faults.length > 0) showHealth('Unhealthy', 'bad', reasons, summary);
  else if (reasons.length > 0) showHealth('Needs attention', 'warn', reasons, summary);
  else showHealth('Healthy', 'good', [], summary);
  showMoves(cluster.moves);
  showNodes(cluster, reading, figuresOf(info, info)[0]?.name);
  names = cluster.nodes.map(node => node.name);
  offerNodes(names);
  addReading(reading);
  showHints(info);
  showLoad(info);
  showFacts(info);
}

// Polls until the server refuses the password.
export async function watch() {
  for (;;) {
    latestRefresh = refresh().catch(error => error);
    const failure = await latestRefresh;
    if (failure instanceof SignInError) return;
    $('view-overview').classList.toggle('stale', Boolean(failure));
    if (failure) {
      showHealth('No figures', 'bad', [failure.message], 'The console keeps trying.');
      addReading(read([]));
    }
    await sleep(POLL_MS);
  }
}
