// One key and its value, a page at a time.
import { call, inPairs, peek, peekAll, valueOf } from './api.js';
import { readable } from './bytes.js';
import { $, badge, button, cell, element, isConfirmed, keyName, note, pager, panel, table } from './dom.js';
import { plural, seconds, size } from './format.js';
import { treeContent } from './tree.js';

const PAGE_ITEMS = 100;
const PAGE_BYTES = 16384;
const DOCUMENT_BYTES = 262144;

// read(ask, at, length) returns the page that begins at `at`, and where the next one does. The
// first begins at 0. ask(command, ...words) runs a command on the key.
// A type with content(ask, at, show) lays itself out, and calls show(at) to turn to another page.
const facts = command => ({ content: async ask => [table(['Sketch', '>Value'], inPairs(await ask(command)))] });

export const TYPES = {
  string: {
    length: 'STRLEN',
    unit: ['byte'],
    async read(ask, at, length) {
      const bytes = await ask('GETRANGE', at, at + PAGE_BYTES + 2);
      const end = PAGE_BYTES + /^[\x80-\xbf]*/.exec(bytes.slice(PAGE_BYTES))[0].length; // of a character
      return [element('pre', readable(bytes.slice(0, end), end)), at + end < length && at + end];
    },
  },
  hash: {
    length: 'HLEN',
    unit: ['field'],
    async read(ask, at) {
      const [cursor, items] = await ask('HSCAN', at, 'COUNT', PAGE_ITEMS);
      return [table(['Field', 'Value'], inPairs(items.map(cell))), cursor !== '0' && cursor];
    },
  },
  list: {
    length: 'LLEN',
    unit: ['element'],
    async read(ask, at, length) {
      const end = at + PAGE_ITEMS;
      const items = await ask('LRANGE', at, end - 1);
      return [table(['Index', 'Element'], items.map((it, i) => [at + i, cell(it)])), end < length && end];
    },
  },
  set: {
    length: 'SCARD',
    unit: ['member'],
    async read(ask, at) {
      const [cursor, items] = await ask('SSCAN', at, 'COUNT', PAGE_ITEMS);
      return [table(['Member'], items.map(it => [cell(it)])), cursor !== '0' && cursor];
    },
  },
  zset: {
    length: 'ZCARD',
    unit: ['member'],
    async read(ask, at, length) {
      const end = at + PAGE_ITEMS;
      const items = await ask('ZRANGE', at, end - 1, 'WITHSCORES');
      return [table(['Member', '>Score'], inPairs(items.map(cell))), end < length && end];
    },
  },
  stream: {
    length: 'XLEN',
    unit: ['entry', 'entries'],
    async read(ask, at) {
      const entries = await ask('XREVRANGE', at || '+', '-', 'COUNT', PAGE_ITEMS + 1);
      const rows = entries.slice(0, PAGE_ITEMS).map(([id, fields]) => [id,
        element('div', ...inPairs(fields).map(pair => element('div', cell(pair.join(': ')))))]);
      return [table(['ID, newest first', 'Fields'], rows), entries[PAGE_ITEMS]?.[0]];
    },
  },
  array: {
    length: 'ARCOUNT',
    unit: ['element'],
    async read(ask, at) {
      const items = await ask('ARSCAN', at, '18446744073709551614', 'LIMIT', PAGE_ITEMS + 1);
      const rows = items.slice(0, PAGE_ITEMS).map(([index, value]) => [index, cell(value)]);
      return [table(['Index', 'Element'], rows), items[PAGE_ITEMS]?.[0]];
    },
  },
  'ReJSON-RL': {
    length: 'JSON.DEBUG MEMORY',
    unit: ['byte'],
    async read(ask, at, length) {
      if (length > DOCUMENT_BYTES) return [element('p.empty', 'This document is large. Read its paths with JSON.GET.')];
      const text = await ask('JSON.GET', 'INDENT', '  ', 'NEWLINE', '\n', 'SPACE', ' ');
      return [element('pre', readable(text, text.length))];
    },
  },
  'MBbloom--': {
    length: 'BF.CARD',
    unit: ['item'],
    async read(ask) {
      return [table(['Filter', '>Value'], inPairs((await ask('BF.INFO')).map(it => it ?? 'none')))];
    },
  },
  MBbloomCF: facts('CF.INFO'),
  'CMSk-TYPE': facts('CMS.INFO'),
  'TDIS-TYPE': facts('TDIGEST.INFO'),
  'TopK-TYPE': {
    async content(ask) {
      const top = (await ask('TOPK.LIST', 'WITHCOUNT')).slice(0, 2 * PAGE_ITEMS);
      return [table(['Most frequent', '>Count'], inPairs(top).map(([item, count]) => [cell(item), count]))];
    },
  },
  'TSDB-TYPE': {
    length: 'TS.INFO',
    unit: ['sample'],
    async read(ask, at) {
      const rows = await ask('TS.REVRANGE', '-', at ? at.slice(1) : '+', 'COUNT', PAGE_ITEMS + 1);
      return [table(['Time, newest first', '>Value'], rows.slice(0, PAGE_ITEMS)), rows[PAGE_ITEMS] && `@${rows[PAGE_ITEMS][0]}`];
    },
  },
  vectorset: {
    length: 'VCARD',
    unit: ['element'],
    async read(ask) {
      const [info, names] = await Promise.all([ask('VINFO'), ask('VRANGE', '-', '+', PAGE_ITEMS)]);
      return [element('div', table(['Vector set', '>Value'], inPairs(info ?? [])),
                      table(['First elements'], names.map(it => [cell(it)])))];
    },
  },
  trietype0: {
    length: 'FT.SUGLEN',
    unit: ['suggestion'],
    async read(ask) {
      const best = await ask('FT.SUGGET', '', 'MAX', PAGE_ITEMS, 'WITHPAYLOADS') ?? [];
      return [table(['Best suggestions', 'Payload'], inPairs(best.map(it => cell(it ?? ''))))];
    },
  },
  revtree: { content: treeContent },
};

export function typeBadge(type) {
  if (type instanceof Error) return badge('not readable', 'plain');
  return badge(type, type in TYPES ? type : 'plain');
}

async function content(db, key, type, at) {
  const ask = (command, ...words) => peek([...command.split(' '), key, ...words], db);
  if (type.content) return type.content(ask, at, next => showValue(db, key, next));
  const answer = await ask(type.length);
  const length = Array.isArray(answer) ? answer[1] : answer; // the first field of an INFO
  const [page, next] = await type.read(ask, at, length);
  return [page, pager(plural(length, ...type.unit), next && (() => showValue(db, key, next)))];
}

async function remove(db, key) {
  if (!await isConfirmed('Delete', 'Delete this key?', keyName(key), note(`In database ${db}. This cannot be undone.`))) return;
  await call(['DEL', key], db);
  await showValue(db, key);
  $('key').dispatchEvent(new Event('deleted'));
}

export const showValue = panel('key', async (db, key, at = 0) => {
  const [type, ttl, memory] = await peekAll([['TYPE', key], ['TTL', key], ['MEMORY', 'USAGE', key]], db);
  if (valueOf(type) === 'none') return [element('p.empty', 'This key does not exist.')];
  return [
    element('div.toolbar', element('h2.wide', keyName(key)), typeBadge(type),
      button(() => remove(db, key), 'Delete')),
    note(`${size(memory)} · ${ttl === -1 ? 'no expiry' : `expires in ${seconds(ttl)}`}`),
    ...type in TYPES ? await content(db, key, TYPES[type], at)
      : [element('p.empty', 'This type belongs to a module. Read it with the command line.')],
  ];
});
