// Hot keys from a sample of MONITOR, and big keys from a scan.
import { call, monitor, pipeline } from './api.js';
import { fromText, readable, split, toText } from './bytes.js';
import { $, code, meter, onSubmit, pager, panel, table } from './dom.js';
import { count, plural, size } from './format.js';

const SHOWN = 20;
const SAMPLE_MS = 3000;
const SAMPLE_BYTES = 512 * 1024;
const SCAN_KEYS = 20000; // for one click

const largest = entries => [...entries].sort((a, b) => b[1] - a[1]).slice(0, SHOWN);

const showHot = panel('hot', async () => {
  const lines = await monitor(SAMPLE_MS, SAMPLE_BYTES);
  const commands = lines.map(line => /^[\d.]+ \[(\d+) .*?\] (".*)/.exec(line)).filter(Boolean);
  // Encoded once more, binary words are UTF-8 too, so that all commands fit into one request.
  const keys = await pipeline(commands.map(([, , words]) => ['COMMAND', 'GETKEYS', ...split(words).map(fromText)]));
  const uses = new Map();
  commands.forEach(([, db], i) => {
    for (const key of new Set(Array.isArray(keys[i]) ? keys[i] : [])) {
      const id = JSON.stringify([db, toText(key)]);
      uses.set(id, (uses.get(id) ?? 0) + 1);
    }
  });
  const rows = largest(uses).map(([id, n]) => {
    const [db, key] = JSON.parse(id);
    return [code(readable(key)), db, meter(n / commands.length), count(n)];
  });
  return [table(['Key', 'DB', 'Share', '>Uses'], rows, 'No key was used.'),
    pager(`In a sample of ${plural(commands.length, 'command')}`)];
});

// The second argument is how far an earlier call has come.
const showBig = panel('big', async (db, { cursor = '0', top = [], scanned = 0 } = {}) => {
  const goal = scanned + SCAN_KEYS;
  do {
    const [next, keys] = await call(['SCAN', cursor, 'COUNT', 500], db);
    const sizes = await pipeline(keys.map(key => ['MEMORY', 'USAGE', key]), db);
    const measured = keys.map((key, i) => [key, sizes[i]]).filter(([, bytes]) => bytes > 0);
    top = largest(new Map([...top, ...measured]));
    scanned += keys.length;
    cursor = next;
  } while (cursor !== '0' && scanned < goal);
  const rows = top.map(([key, bytes]) => [code(readable(key)), meter(bytes / top[0][1], 'violet', size(bytes))]);
  return [table(['Key', '>Memory'], rows, 'No key could be measured.'),
    pager(`Among ${cursor === '0' ? 'all' : 'the first'} ${plural(scanned, 'key')}`,
      cursor !== '0' && (() => showBig(db, { cursor, top, scanned })))];
});

onSubmit('find-hot', showHot);
onSubmit('find-big', () => showBig($('big-db').valueAsNumber));
