// The overview's charts, of the whole or of the node that is chosen. figures.js makes their readings.
import { Chart } from './chart.js';
import { $ } from './dom.js';
import { compact, finePercent, microseconds, perSecond, plural, seconds, size } from './format.js';

const READINGS_MAX = 300;

// Which of several nodes stands out: with the highest value, or with `sign` -1 the lowest.
function extreme(words, nodes, valueOf, sign = 1) {
  const known = nodes.filter(node => sign < 0 ? valueOf(node) >= 0 : valueOf(node) > 0);
  const node = known.sort((a, b) => sign * (valueOf(b) - valueOf(a)))[0];
  return nodes.length > 1 && node ? `${words} ${node.name}` : '';
}

const backupRemark = it => Number.isFinite(it.backup_age_sec) ? 'the newest one' : 'none since the start';
const onDisk = remark => (it, nodes) => Number.isFinite(it.free_disk) ? remark(it, nodes) : 'nothing is on disk';

// `remark` gets the figures that are shown, and those of the nodes that they are made of.
const CHARTS = [
  { title: 'Requests / s', tone: 'teal', format: perSecond, tick: compact, value: it => it.requests,
    remark: it => plural(it.clients, 'connection') },
  { title: 'Latency, 99th percentile', tone: 'blue', format: microseconds, leastTop: 100, value: it => it.p99,
    remark: it => Number.isFinite(it.median) ? `median ${microseconds(it.median)}` : 'no request on data' },
  { title: 'Errors / s', tone: 'bad', format: perSecond, tick: compact, value: it => it.errors,
    remark: (it, nodes) => extreme('most on', nodes, node => node.errors) },
  { title: 'Hit ratio', tone: 'good', format: finePercent, leastTop: 1, value: it => it.hits / (it.hits + it.misses),
    remark: it => `${perSecond(it.misses)} misses / s` },
  { title: 'Memory', tone: 'violet', format: size, value: it => it.used_memory,
    remark: it => it.maxmemory ? `of ${size(it.maxmemory)}` : 'no limit' },
  { title: 'Free disk', tone: 'warn', format: size, value: it => it.free_disk,
    remark: onDisk((it, nodes) => extreme('least, on', nodes, node => node.free_disk, -1)) },
  { title: 'Age of the backup', tone: 'plain', format: seconds, leastTop: 60, value: it => it.backup_age_sec,
    remark: onDisk(backupRemark) },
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

export function addReading(reading) {
  readings = [...readings, reading].slice(-READINGS_MAX);
  draw();
}

$('charts').replaceChildren(...CHARTS.map(row => row.chart.card));
$('scope').onchange = draw;
