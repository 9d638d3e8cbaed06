// A random part of a database's keys on all nodes, by MEMORY SAMPLE. It can grow until it has all keys.
import { call } from './api.js';
import { keyName } from './dom.js';

const SLICE_KEYS = 2000;
const SLICES_AT_ONCE = 10;
const NAME_BYTES = 256; // the server cuts longer names, also in HOTKEYS

export const cutName = bytes => keyName(bytes, bytes.length < NAME_BYTES ? Infinity : NAME_BYTES - 1);

// Each of its `keys` has a `name`, and bytes in `memory` and on `disk`. It stands for `scale` keys.
export async function grown({ db, slices, taken, keys }) {
  const end = Math.min(taken + SLICES_AT_ONCE, slices);
  for (; taken < end; taken++) {
    const rows = await call(['MEMORY', 'SAMPLE', taken, slices], db);
    keys = keys.concat(rows.map(([name, memory, disk]) => ({ name, memory, disk })));
  }
  return { db, slices, taken, keys, scale: slices / taken, isWhole: taken === slices };
}

export const takeSample = async db =>
  grown({ db, slices: Math.ceil(await call(['DBSIZE'], db) / SLICE_KEYS) || 1, taken: 0, keys: [] });
