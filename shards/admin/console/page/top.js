// Hot keys from a short survey by HOTKEYS on all nodes, and big keys from a sample.
import { inPairs, sleep } from './api.js';
import { $, meter, onSubmit, pager, panel, table } from './dom.js';
import { finePercent, microseconds, perSecond, plural, size } from './format.js';
import { askEach, gapNotes } from './nodes.js';
import { sum } from './report.js';
import { cutName, grown, takeSample } from './sample.js';

const SHOWN = 20;
const SURVEY_S = 3;

// By the metric's name in HOTKEYS START: the fields of HOTKEYS GET, and the column.
const METRICS = {
  USES: { list: 'by-uses', total: 'total-uses', heading: '>Uses / s', format: perSecond },
  NET: { list: 'by-net-bytes', total: 'total-net-bytes', heading: '>Traffic / s', format: size },
  CPU: { list: 'by-cpu-time-us', total: 'all-commands-all-slots-us', heading: '>Time / s', format: microseconds },
};

// A node has one survey at a time. One that somebody else is running is neither shown nor stopped.
async function survey(metric) {
  const start = await askEach(['HOTKEYS', 'START', 'METRICS', 1, metric, 'COUNT', SHOWN, 'DURATION', SURVEY_S]);
  if (start.answers.length === 0) return start;
  await sleep(1000 * SURVEY_S);
  const end = await askEach(['HOTKEYS', 'GET']);
  if (start.gaps.every(it => it.node === undefined)) {
    await askEach(['HOTKEYS', 'STOP']);
    await askEach(['HOTKEYS', 'RESET']);
  }
  const hasStarted = ({ node }) => start.answers.some(it => it.node === node);
  const forgotten = end.answers.filter(it => !it.reply).map(({ node }) => ({ node, error: new Error('its survey was reset') }));
  return {
    answers: end.answers.filter(it => it.reply && hasStarted(it)),
    gaps: [...start.gaps, ...[...end.gaps, ...forgotten].filter(hasStarted)],
  };
}

// A key that followers serve is counted on several nodes.
function hottest(reports, list) {
  const keys = new Map();
  for (const { node, [list]: weights, seconds } of reports) {
    for (const [name, weight] of inPairs(weights)) {
      const { rate = 0, nodes = [] } = keys.get(name) ?? {};
      keys.set(name, { name, rate: rate + weight / seconds, nodes: [...nodes, node] });
    }
  }
  return [...keys.values()].sort((a, b) => b.rate - a.rate).slice(0, SHOWN);
}

const showHot = panel('hot', async metric => {
  const { list, total, heading, format } = METRICS[metric];
  const { answers, gaps } = await survey(metric);
  const reports = answers.map(({ node, reply }) => {
    const fields = Object.fromEntries(inPairs(reply[0]));
    const seconds = fields['collection-duration-ms'] / 1000;
    return { ...fields, node, seconds, rate: fields[total] / seconds };
  });
  const hasNames = reports.some(it => it.node);
  const rows = hottest(reports, list).map(({ name, rate, nodes }) => [cutName(name),
    ...hasNames ? [nodes.length > 1 ? plural(nodes.length, 'node') : nodes[0]] : [],
    meter(rate / sum(reports, 'rate')), format(rate)]);
  return [...gapNotes(gaps), table(['Key', ...hasNames ? ['Node'] : [], 'Share', heading], rows, 'No key was used.'),
    pager(`In ${SURVEY_S} seconds on ${plural(reports.length, 'node')}, in all databases`)];
});

const showBig = panel('big', async promisedSample => {
  const sample = await promisedSample;
  const top = sample.keys.map(it => ({ ...it, bytes: it.memory + it.disk })).sort((a, b) => b.bytes - a.bytes).slice(0, SHOWN);
  const hasDisk = top.some(it => it.disk > 0);
  const rows = top.map(({ name, bytes, disk }) => [cutName(name), ...hasDisk ? [disk > 0 ? 'on disk' : 'in memory'] : [],
    meter(bytes / top[0].bytes, 'violet', size(bytes))]);
  const keys = plural(sample.keys.length, 'key');
  return [table(['Key', ...hasDisk ? ['Value'] : [], '>Size'], rows, 'No key could be measured.'),
    pager(sample.isWhole ? `Among all ${keys}` : `Among ${keys}, ${finePercent(1 / sample.scale)} of all`,
      !sample.isWhole && (() => showBig(grown(sample))), 'Sample more')];
});

onSubmit('find-hot', () => showHot($('hot-metric').value));
onSubmit('find-big', () => showBig(takeSample($('big-db').valueAsNumber)));
