// A tree of the REV commands: its figures, a page of its paths, its locks and its leases.
import { inPairs } from './api.js';
import { fromText } from './bytes.js';
import { attempt, cell, element, note, pager, table } from './dom.js';
import { count, microseconds, plural, seconds, size } from './format.js';

const PAGE_PATHS = 20; // a value can have a megabyte
const ROWS_MAX = 100;
const WAITERS_MAX = 5;

const duration = ms => ms < 1000 ? microseconds(1000 * ms) : seconds(ms / 1000);

function prefixForm(prefix, show) {
  const field = Object.assign(element('input.wide'), {
    value: prefix, placeholder: 'A prefix of paths', ariaLabel: 'Prefix', autocapitalize: 'off', spellcheck: false });
  const form = element('form.toolbar.pages', field, element('button', 'Show'));
  form.onsubmit = event => {
    event.preventDefault();
    attempt(() => show({ prefix: field.value }));
  };
  return form;
}

const queue = leases => element('div', ...leases.slice(0, WAITERS_MAX).map(id => element('div', id)),
  leases.length > WAITERS_MAX ? note(`and ${count(leases.length - WAITERS_MAX)} more`) : '');

const listing = (noun, total, headings, rows) => rows.length === 0 ? [] : [
  element('h2.pages', (total > ROWS_MAX ? `The first ${ROWS_MAX} of ` : '') + plural(total, noun)),
  table(headings, rows)];

export async function treeContent(ask, { prefix = '', after }, show) {
  const [figures, [, entries], locks, leases] = await Promise.all([
    ask('REV.INFO'),
    ask('REV.GET', fromText(prefix), 'PREFIX', 'COUNT', PAGE_PATHS + 1, ...after ? ['AFTER', after] : []),
    ask('REV.INFO', 'LOCKS', 'COUNT', ROWS_MAX),
    ask('REV.INFO', 'LEASES', 'COUNT', ROWS_MAX)]);
  if (!figures) throw new Error('This key does not exist.');
  const tree = Object.fromEntries(inPairs(figures));
  const usage = name => `${name} ${size(tree[name])} of ${size(tree[`${name}-limit`])}`;
  const page = entries.slice(0, PAGE_PATHS);
  return [element('div.tree',
    note(`revision ${tree.revision} · ${usage('size')} · ${usage('history')}`),
    prefixForm(prefix, show),
    table(['Path', 'Value', 'Revision', 'Lease'],
      page.map(([path, value, revision, , lease]) => [cell(path), cell(value), revision, lease || '']), 'No paths.'),
    pager(`${plural(tree.paths, 'path')} in the tree`,
      entries.length > PAGE_PATHS && (() => show({ prefix, after: page.at(-1)[0] }))),
    ...listing('lock', tree.locks, ['Path', 'Holder', 'Token', 'Waiting leases'],
      locks.map(([path, value, token, lease, waiters]) =>
        [cell(path), element('div', element('div', lease), cell(value)), token, queue(waiters)])),
    ...listing('lease', tree.leases, ['Lease', '>Granted for', '>Time left', '>Paths'],
      leases.map(([id, granted, left, paths]) => [id, duration(granted), duration(left), count(paths)])))];
}
