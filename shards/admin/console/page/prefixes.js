// The tree of prefixes, with what a sample says about their keys; and deleting by prefix.
import { call } from './api.js';
import { fromText, spelled } from './bytes.js';
import { $, button, element, isConfirmed, keyName, meter, note, onSubmit, pager, panel, table } from './dom.js';
import { count, finePercent, plural, size } from './format.js';
import { browse } from './keys.js';
import { sum } from './report.js';
import { grown, takeSample } from './sample.js';

const BRANCHES_SHOWN = 20;
const SAMPLED_MIN = 3; // with fewer of its keys in the sample, a prefix is probably just one key's id

const opened = new Set();

// The prefix of `name` that has one more separator than `prefix`; or null.
function nextPrefix(name, prefix, separators) {
  const ends = separators.map(it => [name.indexOf(it, prefix.length), it.length])
    .filter(([at]) => at >= 0).map(([at, length]) => at + length);
  return ends.length > 0 ? name.slice(0, Math.min(...ends)) : null;
}

const branchOf = (prefix, keys) => ({ prefix, keys, memory: sum(keys, 'memory'), disk: sum(keys, 'disk') });

// The largest branches below one, and the `rest` of its keys.
function divide({ prefix, keys }, { separators, sample }) {
  const groups = new Map();
  for (const key of keys) {
    const next = nextPrefix(key.name, prefix, separators);
    (groups.get(next) ?? groups.set(next, []).get(next)).push(key);
  }
  const branches = [...groups].filter(([next, its]) => next !== null && (sample.isWhole || its.length >= SAMPLED_MIN))
    .map(group => branchOf(...group)).sort((a, b) => b.memory + b.disk - a.memory - a.disk).slice(0, BRANCHES_SHOWN);
  for (const branch of branches) groups.delete(branch.prefix);
  return { branches, rest: branchOf(null, [...groups.values()].flat()) };
}

// Further digits of an estimate would be noise.
const scaled = (value, sample) => sample.isWhole ? value : Number((value * sample.scale).toPrecision(2));
const marked = (text, sample) => sample.isWhole ? text : `≈ ${text}`;

async function remove({ prefix, keys }, sample) {
  const about = plural(scaled(keys.length, sample), 'key');
  if (!await isConfirmed('Delete', 'Delete all keys with this prefix?', keyName(prefix),
    note(`About ${about} in database ${sample.db}, on all nodes. This cannot be undone.`))) return;
  $('deletion').replaceChildren('Deleting ', keyName(prefix), ' …');
  try {
    const removed = await call(['DELKEYS', 'PREFIX', prefix], sample.db, Infinity);
    $('deletion').replaceChildren(`Deleted ${plural(removed, 'key')} with the prefix `, keyName(prefix));
  } catch (error) {
    $('deletion').replaceChildren('Some keys with the prefix ', keyName(prefix), ' may be left.');
    throw error;
  }
  await showTree(takeSample(sample.db));
}

function toggle(prefix, sample, label) {
  const it = button(async () => {
    if (!opened.delete(prefix)) opened.add(prefix);
    await showTree(sample);
    [...$('prefix-tree').querySelectorAll('[aria-expanded]')].find(other => other.value === it.value)?.focus();
  }, label);
  return Object.assign(it, { value: spelled(prefix), ariaExpanded: opened.has(prefix) });
}

function rowOf(branch, label, depth, { sample, root }) {
  const name = element('div.branch', label);
  const bytes = value => marked(size(value * sample.scale), sample);
  name.style.setProperty('--depth', depth);
  return [name, marked(count(scaled(branch.keys.length, sample)), sample),
    meter(branch.memory / root.memory, 'violet', bytes(branch.memory)),
    ...root.disk > 0 ? [meter(branch.disk / root.disk, 'warn', bytes(branch.disk))] : [],
    branch.prefix ? element('div.actions', button(() => browse(sample.db, branch.prefix), 'Keys'),
      button(() => remove(branch, sample), 'Delete')) : ''];
}

function rowsBelow({ branches, rest }, depth, view) {
  const rows = branches.flatMap(branch => {
    const below = divide(branch, view);
    const name = keyName(branch.prefix);
    if (below.branches.length === 0) return [rowOf(branch, name, depth, view)];
    return [rowOf(branch, toggle(branch.prefix, view.sample, name), depth, view),
      ...opened.has(branch.prefix) ? rowsBelow(below, depth + 1, view) : []];
  });
  return rest.keys.length === 0 ? rows : [...rows, rowOf(rest, element('span.note', 'other keys'), depth, view)];
}

const showTree = panel('prefix-tree', async promisedSample => {
  const sample = await promisedSample;
  const root = branchOf('', sample.keys);
  const view = { sample, root, separators: Array.from($('separators').value, fromText) };
  const rows = sample.keys.length === 0 ? []
    : [rowOf(root, element('strong', 'All keys'), 0, view), ...rowsBelow(divide(root, view), 0, view)];
  const keys = plural(sample.keys.length, 'key');
  const basis = sample.isWhole ? `From all ${keys}. The sizes of large collections are estimates.`
    : `Estimates from a random ${finePercent(1 / sample.scale)} of all keys (${keys}). They can miss a few huge ones.`;
  return [table(['Prefix', '>Keys', '>Memory', ...root.disk > 0 ? ['>On disk'] : [], ''], rows, 'No key could be measured.'),
    pager(`${basis} Copies are not counted.`, !sample.isWhole && (() => showTree(grown(sample))), 'Sample more')];
});

export const showPrefixes = () => showTree(takeSample($('prefixes-db').valueAsNumber));

onSubmit('prefixes-form', showPrefixes);
