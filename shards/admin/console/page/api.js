// Commands over the REST API. Words and replies are the strings of bytes.js.
import { fromText, hex, readable, toText } from './bytes.js';

const TIMEOUT_MS = 20000;

export class SignInError extends Error {}

let token = '';

async function post(path, body, signal = AbortSignal.timeout(TIMEOUT_MS)) {
  const headers = { Authorization: `Bearer ${token}`, 'Upstash-Response-Format': 'resp2' };
  const response = await fetch(path, { method: 'POST', headers, body, signal }).catch(() => {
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

// JSON cannot carry words that are not UTF-8, but a query can. No SELECT can come before it.
async function binaryCall(words, db) {
  if (db !== 0) return new Error('The console can send binary keys and values only to database 0.');
  const [name, ...rest] = words.map(word => String(word).replace(/\W/g, byte => `%${hex(byte)}`));
  return (await repliesOf(await post(`./${name}?${rest.map(word => `${word}&`).join('')}`)))[0];
}

// The replies to commands. Those with binary words run last, each in a session of its own.
export async function pipeline(commands, db = 0) {
  const select = db === 0 ? [] : [['SELECT', db]];
  if (db !== 0) await call(...select); // after a refused SELECT, the commands would run in database 0
  const texts = commands.map(words => words.map(word => toText(String(word))));
  const body = JSON.stringify([...select, ...texts.filter(words => !words.includes(null))]);
  const replies = body === '[]' ? [] : (await repliesOf(await post('pipeline', body))).slice(select.length);
  for (const [i, words] of texts.entries())
    if (words.includes(null)) replies.splice(i, 0, await binaryCall(commands[i], db));
  return replies;
}

export function valueOf(reply) {
  if (reply instanceof Error) throw reply;
  return reply;
}

export const inPairs = list => list.flatMap((item, i) => i % 2 ? [] : [[item, list[i + 1]]]);

export const call = async (words, db) => valueOf((await pipeline([words], db))[0]);

// A read that is no use of its key, unless the key is binary or the user may not send NO-TOUCH.
export const peek = async (words, db) => valueOf((await pipeline([['CLIENT', 'NO-TOUCH', 'ON'], words], db))[1]);

// A user without a password gets in with any. With neither, the browser's certificate may choose the user.
export function signIn(user, password) {
  token = fromText(`${user || (password && 'default')}:${password}`);
  return pipeline([['HEALTH']]);
}

// The lines of MONITOR, until either limit is reached.
export async function monitor(ms, bytesMax) {
  const reader = (await post('monitor')).body.pipeThrough(new TextDecoderStream()).getReader();
  const timer = setTimeout(() => reader.cancel(), ms);
  let text = '';
  try {
    for (let piece; text.length < bytesMax && !(piece = await reader.read()).done;) text += piece.value;
  } finally {
    clearTimeout(timer);
  }
  await reader.cancel();
  return text.slice(0, bytesMax).split('\n\n').slice(0, -1).map(event => event.replace('data: ', ''));
}
