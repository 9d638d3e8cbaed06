// Keys and values need not be UTF-8, so the page holds them as strings of one character per byte.
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const ESCAPES = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

const hex = byte => byte.charCodeAt(0).toString(16).padStart(2, '0');

export const fromText = text =>
  Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join('');

// Returns null unless the bytes are UTF-8.
function toText(bytes) {
  try {
    return decoder.decode(Uint8Array.from(bytes, byte => byte.charCodeAt(0)));
  } catch {
    return null;
  }
}

// At most `limit` bytes as text. Binary data and invisible characters appear as \xff.
export function readable(bytes, limit = 1024) {
  if (bytes.length > limit)
    return `${readable(bytes.slice(0, limit).replace(/[\xc2-\xf4][\x80-\xbf]{0,3}$/, ''), limit)}…`;
  const escaped = raw => raw.replace(/[^ -~]/g, byte => `\\x${hex(byte)}`);
  return toText(bytes)?.replace(/(?![\n\t]|\r\n)[\p{Cc}\p{Cf}]/gu, it => escaped(fromText(it)))
    ?? escaped(bytes);
}

const SPELLINGS = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

// A key or a prefix on one line. A backslash is doubled, so that the text \xff differs from that byte.
export const spelled = (bytes, limit = 1024) =>
  readable(bytes.replaceAll('\\', '\\\\'), limit).replace(/[\n\r\t]/g, it => SPELLINGS[it]) || '""';

// A pattern as it is typed, in which \xff is that byte; and the one for all keys with a prefix.
export const patternOf = text => fromText(text).replace(/\\(?:x([\da-f]{2})|.)/gis,
  (it, digits) => digits ? `\\${String.fromCharCode(parseInt(digits, 16))}` : it);
export const patternText = prefix => `${readable(prefix.replace(/[\\*?[\]]/g, '\\$&'), Infinity)
  .replace(/[\n\r\t]/g, byte => `\\x${hex(byte)}`)}*`;

const unescaped = quoted => quoted.replace(/\\(?:x([\da-fA-F]{2})|(.))/g, (_, digits, letter) =>
  digits ? String.fromCharCode(parseInt(digits, 16)) : ESCAPES[letter] ?? letter);

// The words of a line that is quoted as for redis-cli, or by MONITOR.
export function split(text) {
  const line = fromText(text.trim());
  const word = /(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)'|([^ \t"'][^ \t]*))(?:[ \t]+|$)/y;
  const words = [];
  while (word.lastIndex < line.length) {
    const match = word.exec(line);
    if (!match) throw new Error('A quote is not closed, or no space follows it.');
    const [, double, single, bare] = match;
    words.push(bare ?? single?.replaceAll("\\'", "'") ?? unescaped(double));
  }
  return words;
}
