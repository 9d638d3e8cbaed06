// The overview's charts, of the whole or of the node that is chosen. figures.js makes their readings.
import { Chart } from './chart.js';
import { $ } from './dom.js';
import { featuresOf } from './figures.js';
import { compact, finePercent, microseconds, percent, perSecond, plural, seconds, size } from './format.js';
import { coldShare } from './judge.js';

const READINGS_MAX = 300;

// Which of several nodes stands out: with the highest value, or with `sign` -1 the lowest.
function extreme(words, nodes, valueOf, sign = 1) {
  const known = nodes.filter(node => sign < 0 ? valueOf(node) >= 0 : valueOf(node) > 0);
  const node = known.sort((a, b) => sign * (valueOf(b) - valueOf(a)))[0];
  return nodes.length > 1 && node ? `${words} ${node.name}` : '';
}

const backupRemark = it => Number.isFinite(it.backup_age_sec) ? 'the newest one' : 'none since the start';
const memoryRemark = it => it.maxmemory ? `${percent(it.memory / it.maxmemory)} of ${size(it.maxmemory)}` : 'no limit';
const coldRemark = it => it.cold_file_bytes > 0 ? `${plural(it.cold_keys, 'key')}, ${percent(coldShare(it))} full` : 'no cold-size';

// `remark` gets the figures that are shown, and those of the nodes that they are made of. A chart that `needs`
// a feature (figures.js) is hidden without it.
const CHARTS = [
  { title: 'Requests / s', tone: 'teal', format: perSecond, tick: compact, value: it => it.requests,
    remark: it => plural(it.clients, 'connection') },
  { title: 'Latency, 99th percentile', tone: 'blue', format: microseconds, leastTop: 100, value: it => it.p99,
    remark: it => Number.isFinite(it.median) ? `median ${microseconds(it.median)}` : 'no request on data' },
  { title: 'Errors / s', tone: 'bad', format: perSecond, tick: compact, value: it => it.errors,
    remark: (it, nodes) => extreme('most on', nodes, node => node.errors) },
  { title: 'Hit ratio', tone: 'good', format: finePercent, leastTop: 1, value: it => it.hits / (it.hits + it.misses),
    remark: it => `${perSecond(it.misses)} misses / s` },
  { title: 'Memory', tone: 'violet', format: size, value: it => it.memory, remark: memoryRemark },
  { title: 'Evictions / s', tone: 'violet', format: perSecond, tick: compact, value: it => it.evicted,
    remark: it => `${perSecond(it.expired)} expiries / s` },
  { title: 'Values on disk', needs: 'hasCold', tone: 'warn', format: size, value: it => it.cold_used_bytes, remark: coldRemark },
  { title: 'Reads from disk / s', needs: 'hasCold', tone: 'warn', format: perSecond, tick: compact, value: it => it.cold_reads,
    remark: it => `${perSecond(it.cold_spills)} values / s go there` },
  { title: 'Free disk', needs: 'hasLog', tone: 'warn', format: size, value: it => it.free_disk,
    remark: (it, nodes) => extreme('least, on', nodes, node => node.free_disk, -1) },
  { title: 'Age of the backup', needs: 'hasLog', tone: 'plain', format: seconds, leastTop: 60, value: it => it.backup_age_sec,
    remark: backupRemark },
  { title: 'Network / s', tone: 'blue', format: size, value: it => it.input_bytes + it.output_bytes,
    remark: it => `${size(it.output_bytes)} of it sent` },
].map(row => ({ ...row, chart: new Chart(row) }));

let readings = [];
let names = [];

function draw() {
  const chosen = $('scope').value;
  const shownOf = reading => chosen ? reading.nodes.get(chosen) : reading.whole;
  const { nodes } = readings.at(-1);
  const parts = chosen ? [] : [...nodes.values()];
  for (const { chart, value, remark } of CHARTS) {
    chart.show(readings.map(reading => {
      const it = shownOf(reading);
      const isLast = reading === readings.at(-1);
      return { time: reading.time, value: it ? value(it) : NaN, remark: it && isLast ? remark(it, parts) : 'no figures' };
    }));
  }
  const lacks = !chosen && nodes.size < names.length;
  $('coverage').textContent = lacks ? `Only ${nodes.size} of ${names.length} nodes are in these figures.` : '';
}

export function chooseNode(name) {
  $('scope').value = name;
  draw();
  $('scope-bar').scrollIntoView({ block: 'nearest' });
}

// The options are replaced only when they change, because that closes an open list.
export function offerNodes(fresh) {
  const chosen = $('scope').value;
  if (String(fresh) === String(names)) return;
  names = fresh;
  $('scope').replaceChildren(new Option(`All ${names.length} nodes`, ''), ...names.map(name => new Option(name, name)));
  $('scope').value = names.includes(chosen) ? chosen : '';
  $('scope-bar').hidden = names.length < 2;
}

function chooseCharts(features) {
  for (const { chart, needs } of CHARTS) chart.card.hidden = Boolean(needs) && !features[needs];
  $('charts').classList.toggle('threes', CHARTS.filter(it => !it.chart.card.hidden).length % 3 === 0);
}

export function addReading(reading) {
  if (reading.whole) chooseCharts(featuresOf([...reading.nodes.values()]));
  readings = [...readings, reading].slice(-READINGS_MAX);
  draw();
}

$('charts').replaceChildren(...CHARTS.map(row => row.chart.card));
chooseCharts({});
$('scope').onchange = draw;
