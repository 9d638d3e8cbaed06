// The command line.
import { call } from './api.js';
import { readable, split } from './bytes.js';
import { $, code, element, isConfirmed, onSubmit } from './dom.js';
import { count } from './format.js';

const COMMANDS_KEPT = 100;
const ITEMS_MAX = 1000;
const BYTES_MAX = 65536;
const NEEDS_CONFIRMATION = /^(flushall|flushdb|delkeys|shutdown)$/i;

let typed = [];
let position = 0; // in `typed`

function render(reply, indent = '') {
  if (reply === null) return '(nil)';
  if (reply instanceof Error) return `(error) ${reply.message}`;
  if (typeof reply === 'string') return readable(reply, BYTES_MAX) || '""';
  if (!Array.isArray(reply)) return `(integer) ${reply}`;
  const width = String(reply.length).length + 2;
  const lines = reply.slice(0, ITEMS_MAX).map(
    (item, i) => `${i + 1}) `.padStart(width) + render(item, indent + ' '.repeat(width)));
  if (reply.length > ITEMS_MAX) lines.push(`… and ${count(reply.length - ITEMS_MAX)} more`);
  return lines.join(`\n${indent}`) || '(empty array)';
}

function print(selector, text) {
  const transcript = $('transcript');
  transcript.append(element(selector, text));
  if (transcript.children.length > 2 * COMMANDS_KEPT) transcript.firstElementChild.remove();
  transcript.scrollTop = transcript.scrollHeight;
}

async function run(line) {
  const words = split(line);
  const isGrave = NEEDS_CONFIRMATION.test(words[0]);
  if (isGrave && !await isConfirmed('Run', 'Run this command?', code(line))) return '(not run)';
  const reply = await call(words, $('shell-db').valueAsNumber, isGrave ? Infinity : undefined);
  if (/^select$/i.test(words[0])) $('shell-db').value = words[1];
  return reply;
}

onSubmit('prompt', async () => {
  const line = $('line').value.trim();
  if (!line) return;
  typed = [...typed, line].slice(-COMMANDS_KEPT);
  position = typed.length;
  $('line').value = '';
  print('pre.asked', `› ${line}`);
  const reply = await run(line).catch(error => error);
  print(reply instanceof Error ? 'pre.reply.bad' : 'pre.reply', render(reply));
});

$('line').onkeydown = event => {
  const step = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!step) return;
  event.preventDefault();
  position = Math.max(0, Math.min(position + step, typed.length));
  $('line').value = typed[position] ?? '';
};

export const showShell = () => $('line').focus();
