// The clients and the slow log.
import { call } from './api.js';
import { readable } from './bytes.js';
import { $, code, onSubmit, pager, panel, table } from './dom.js';
import { count, microseconds, plural, seconds, size } from './format.js';
import { askEach, gapNotes } from './nodes.js';
import { pairs } from './report.js';

const ROWS_MAX = 200;

export const showClients = panel('client-list', async () => {
  const clients = (await call(['CLIENT', 'LIST'])).split('\n')
    .filter(line => line && line.includes($('clients-filter').value))
    .map(line => Object.fromEntries(pairs(readable(line, Infinity), ' ')))
    .sort((a, b) => b['tot-mem'] - a['tot-mem']);
  const rows = clients.slice(0, ROWS_MAX).map(it => [it.id, it.addr, it.name, it.user, it.flags,
    code(it.cmd), seconds(it.age), seconds(it.idle), size(it['tot-mem'])]);
  return [table(['ID', 'Address', 'Name', 'User', 'Flags', 'Last command', '>Age', '>Idle', '>Memory'], rows),
    pager(`${count(rows.length)} of ${plural(clients.length, 'client')}, by memory`)];
});

export const showSlowLog = panel('slow-list', async () => {
  const { answers, gaps } = await askEach(['SLOWLOG', 'GET', ROWS_MAX]);
  const hasNames = answers.some(it => it.node);
  const entries = answers.flatMap(({ node, reply }) =>
    reply.map(([, time, took, words, address, name]) => ({ node, time, took, words, client: name || address })));
  const rows = entries.sort((a, b) => b.time - a.time).slice(0, ROWS_MAX).map(({ node, time, took, words, client }) => [
    code(words.map(word => readable(word)).join(' ')), microseconds(took), ...hasNames ? [node] : [],
    client === 'relay:0' ? 'of another node' : client, new Date(1000 * time).toLocaleString()]);
  return [...gapNotes(gaps), table(['Command', '>Took', ...hasNames ? ['Node'] : [], 'Client', '>When'], rows,
    'No command has taken longer than slowlog-log-slower-than.')];
});

onSubmit('clients-form', showClients);
onSubmit('slow-form', showSlowLog);
