// The key browser's list.
import { call, peekAll } from './api.js';
import { patternOf, patternText } from './bytes.js';
import { $, attempt, button, element, keyName, onSubmit, pager, panel } from './dom.js';
import { plural } from './format.js';
import { showValue, typeBadge, TYPES } from './value.js';

const PAGE_KEYS = 200;
const SCANS_MAX = 100; // for one page, however few keys match

async function scan(db, filter, cursor) {
  const keys = new Set();
  for (let i = 0; i < SCANS_MAX && keys.size < PAGE_KEYS; i++) {
    const [next, found] = await call(['SCAN', cursor, 'COUNT', PAGE_KEYS, ...filter], db);
    found.forEach(key => keys.add(key));
    cursor = next;
    if (cursor === '0') break;
  }
  return [cursor, [...keys].sort()];
}

const keyButton = (db, key, type) => button(chosen => {
  for (const it of chosen.parentNode.children) it.ariaCurrent = it === chosen || null;
  return showValue(db, key);
}, keyName(key), typeBadge(type));

let showAgain;

const showPage = panel('key-list', async (db, filter, cursor) => {
  const [next, keys] = await scan(db, filter, cursor);
  const types = await peekAll(keys.map(key => ['TYPE', key]), db);
  const hasMore = next !== '0';
  showAgain = () => showPage(db, filter, cursor);
  return [
    element('div.names', ...keys.map((key, i) => keyButton(db, key, types[i]))),
    pager(plural(keys.length, 'key') + (hasMore ? ', and more to search' : ''),
      hasMore && (() => showPage(db, filter, next))),
  ];
});

export function showKeys() {
  const filter = ['MATCH', patternOf($('pattern').value || '*')];
  if ($('type').value) filter.push('TYPE', $('type').value);
  return showPage($('keys-db').valueAsNumber, filter, '0');
}

export function browse(db, prefix) {
  $('pattern').value = patternText(prefix);
  $('type').value = '';
  $('keys-db').value = db;
  location.hash = '#keys';
}

$('key').addEventListener('deleted', () => attempt(showAgain));
$('type').append(...Object.keys(TYPES).map(type => element('option', type)));
onSubmit('search', showKeys);
