// The first view. It goes on polling behind the other views, so that the charts keep their history.
import { pipeline, SignInError, valueOf } from './api.js';
import { Chart } from './chart.js';
import { describe, isSpread } from './cluster.js';
import { $, code, element, meter, note, replaceTable, table } from './dom.js';
import { count, finePercent, microseconds, plural, seconds, size } from './format.js';
import { lastBackup, NEARLY_FULL, ownFaults, ownWarnings } from './judge.js';
import { parse, sum } from './report.js';

const POLL_MS = 2000;
const COMMANDS_SHOWN = 5;

const charts = {
  commands: new Chart('Commands / s', 'teal', count),
  hits: new Chart('Hit ratio', 'good', finePercent),
  memory: new Chart('Memory', 'violet', size),
  network: new Chart('Network / s', 'blue', size),
};
let previous = {};

function showHealth(title, tone, reasons, summary) {
  document.title = `${title} · go-fish`;
  $('health').className = `card ${tone}`;
  $('health').replaceChildren(element('h1', title),
    element('ul', ...reasons.map(reason => element('li', reason))), note(summary));
}

function showCharts(info) {
  const elapsed = (info.server_time_usec - previous.server_time_usec) / 1e6;
  const rate = field => info.run_id === previous.run_id && info[field] >= previous[field]
    ? (info[field] - previous[field]) / elapsed : NaN;
  const [hits, misses] = [rate('keyspace_hits'), rate('keyspace_misses')];
  const [received, sent] = [rate('total_net_input_bytes'), rate('total_net_output_bytes')];
  charts.commands.add(rate('total_commands_processed'), plural(info.connected_clients, 'client'));
  charts.hits.add(hits / (hits + misses), `${count(misses)} misses / s`);
  charts.memory.add(info.used_memory, info.maxmemory ? `of ${size(info.maxmemory)}` : 'no limit');
  charts.network.add(received + sent, `${size(sent)} of it sent`);
  previous = info;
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

function showFacts(info) {
  const facts = {
    Version: `${info.gofish_version}, ${info.io_driver}`,
    Uptime: seconds(info.uptime_in_seconds),
    Keys: count(sum(info.rows(/db\d+/), 'keys')),
    'Expired / evicted': `${count(info.expired_keys)} / ${count(info.evicted_keys)}`,
    Durability: info.durability,
    'Log on disk': size(info.aof_current_size),
    'Last backup': lastBackup(info),
  };
  $('facts').replaceChildren(...Object.entries(facts).flatMap(
    ([name, value]) => [element('dt', name), element('dd', value)]));
}

async function refresh() {
  const [text, health] = await pipeline([['INFO', 'everything'], ['HEALTH']]);
  const info = parse(valueOf(text));
  const [status] = isSpread(info) ? await pipeline([['CLUSTER', 'STATUS']]) : [''];
  const cluster = describe(info, parse(status instanceof Error ? '' : status));
  const faults = [...ownFaults(info, health), ...cluster.faults];
  const reasons = [...faults, ...cluster.warnings, ...ownWarnings(info)];
  if (status instanceof Error) reasons.push(`The state of the nodes is unknown: ${status.message}`);
  if (faults.length > 0) showHealth('Unhealthy', 'bad', reasons, cluster.summary);
  else if (reasons.length > 0) showHealth('Needs attention', 'warn', reasons, cluster.summary);
  else showHealth('Healthy', 'good', [], cluster.summary);
  replaceTable('nodes', cluster.nodes);
  showCharts(info);
  showLoad(info);
  showFacts(info);
}

// Polls until the server refuses the password.
export async function watch() {
  $('charts').replaceChildren(...Object.values(charts).map(chart => chart.card));
  for (;;) {
    const failure = await refresh().catch(error => error);
    if (failure instanceof SignInError) return;
    $('view-overview').classList.toggle('stale', Boolean(failure));
    if (failure) {
      showHealth('No figures', 'bad', [failure.message], 'The console keeps trying.');
      for (const chart of Object.values(charts)) chart.add(NaN, '');
    }
    await new Promise(resolve => setTimeout(resolve, POLL_MS));
  }
}
