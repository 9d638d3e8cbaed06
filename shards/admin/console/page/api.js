// Commands over the REST API. Words and replies are the strings of bytes.js.
import { fromText, readable } from './bytes.js';

const TIMEOUT_MS = 20000;

export class SignInError extends Error {}

let token = '';

async function post(body, timeoutMs) {
  const signal = timeoutMs < Infinity ? AbortSignal.timeout(timeoutMs) : null;
  const headers = { Authorization: `Bearer ${token}`, 'Upstash-Response-Format': 'resp2' };
  const response = await fetch('pipeline?latin1', { method: 'POST', headers, body, signal }).catch(() => {
    throw new Error('The server does not answer.');
  });
  if (response.status === 401) throw new SignInError('The user or the password is wrong.');
  const type = response.headers.get('Content-Type');
  if (response.ok || type === 'application/octet-stream') return response;
  throw new Error(type === 'application/json' ? (await response.json()).error : `HTTP ${response.status}`);
}

// Each is null, a number, a string, an Error, or an array of those.
async function repliesOf(response) {
  const octets = new Uint8Array(await response.arrayBuffer());
  const text = new TextDecoder('utf-16le').decode(new Uint16Array(octets));
  const replies = [];
  let at = 0;
  const take = end => text.slice(at, (at = end + 2) - 2);
  const next = () => {
    const kind = text[at++];
    const end = text.indexOf('\r\n', at);
    if (end < 0) throw new Error('The reply is cut off.');
    const line = take(end);
    const number = Number(line);
    if (kind === '+') return line;
    if (kind === '-') return new Error(readable(line));
    if (kind === ':') return Number.isSafeInteger(number) ? number : BigInt(line);
    if (!(number >= 0)) return null;
    return kind === '$' ? take(at + number) : Array.from({ length: number }, next);
  };
  while (at < text.length) replies.push(next());
  return replies;
}

// The replies to commands. With a `timeoutMs` of Infinity, it waits for as long as they take.
export async function pipeline(commands, db = 0, timeoutMs = TIMEOUT_MS) {
  if (commands.length === 0) return [];
  const select = db === 0 ? [] : [['SELECT', db]];
  if (db !== 0) await call(...select); // after a refused SELECT, the commands would run in database 0
  const body = JSON.stringify([...select, ...commands].map(words => words.map(String)));
  return (await repliesOf(await post(body, timeoutMs))).slice(select.length);
}

export function valueOf(reply) {
  if (reply instanceof Error) throw reply;
  return reply;
}

export const inPairs = list => list.flatMap((item, i) => i % 2 ? [] : [[item, list[i + 1]]]);

export const call = async (words, db, timeoutMs) => valueOf((await pipeline([words], db, timeoutMs))[0]);

// Reads that are no uses of their keys, unless the user may not send NO-TOUCH.
export const peekAll = async (commands, db) => (await pipeline([['CLIENT', 'NO-TOUCH', 'ON'], ...commands], db)).slice(1);
export const peek = async (words, db) => valueOf((await peekAll([words], db))[0]);

export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

// A user without a password gets in with any. With neither, the browser's certificate may choose the user.
export function signIn(user, password) {
  token = fromText(`${user || (password && 'default')}:${password}`);
  return pipeline([['HEALTH']]);
}
