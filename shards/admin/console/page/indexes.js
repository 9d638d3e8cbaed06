// The search indexes. FT.INFO is a query on all cores, so the list is read on demand, piece by piece.
import { call, inPairs, pipeline } from './api.js';
import { fromText, readable } from './bytes.js';
import { $, badge, code, element, note, onSubmit, pager, table } from './dom.js';
import { count, percent, plural, size } from './format.js';

const PAGE_ROWS = 50;
const PIECE_INDEXES = 8; // of one request, which times out after 20 s; each may take 2 s
const NAME_BYTES = 200;
const HEADINGS = ['Index', 'State', '>Documents', '>Memory', '>Pending documents', '>Unlinked vectors', '>Failures', 'Last failure'];

// The largest comes first.
const ORDERS = {
  failures: it => it.error ? Infinity : it.failures,
  backlog: it => (it.pending ?? 0) + (it.unlinked ?? 0) + it.isBuilding,
  memory: it => it.memory,
  documents: it => it.documents,
};

let latest = 0; // counts the readings; an earlier one stops

// An older node reports no backlog.
function figuresOf(reply) {
  if (reply instanceof Error) return { error: reply.message };
  const info = Object.fromEntries(inPairs(reply));
  const errors = Object.fromEntries(inPairs(info['Index Errors']));
  return {
    documents: info.num_docs, memory: info.total_index_memory_sz_mb * 2 ** 20,
    pending: info.pending_documents, unlinked: info.unlinked_vectors,
    isBuilding: info.indexing > 0, progress: info.percent_indexed,
    failures: errors['indexing failures'], failure: errors['last indexing error'], key: errors['last indexing error key'],
  };
}

function stateOf(it) {
  if (it.error) return it.error.startsWith('NOPERM') ? badge('no rights', 'plain') : badge('no figures', 'bad');
  if (it.isBuilding) return badge(`building, ${percent(it.progress)}`, 'warn');
  return ORDERS.backlog(it) > 0 ? badge('catching up', 'blue') : badge('up to date', 'good');
}

function failureOf(it) {
  if (it.error) return note(it.error);
  return it.failures > 0 ? element('div', code(readable(it.key, NAME_BYTES)), note(readable(it.failure))) : '';
}

const rowOf = it => [code(readable(it.name, NAME_BYTES)), stateOf(it), count(it.documents), size(it.memory),
  count(it.pending), count(it.unlinked), it.failures > 0 ? badge(count(it.failures), 'bad') : count(it.failures), failureOf(it)];

// Adds their figures to the indexes. Returns false if another reading has begun.
async function read(indexes) {
  const reading = ++latest;
  for (let at = 0; at < indexes.length && reading === latest; at += PIECE_INDEXES) {
    const piece = indexes.slice(at, at + PIECE_INDEXES);
    if (at >= PAGE_ROWS) $('index-list').replaceChildren(element('p.empty', `Reading: ${count(at)} of ${count(indexes.length)}`));
    const replies = await pipeline(piece.map(it => ['FT.INFO', it.name]));
    piece.forEach((it, i) => Object.assign(it, figuresOf(replies[i]), { isRead: true }));
  }
  return reading === latest;
}

async function showPage(indexes, first) {
  const page = indexes.slice(first, first + PAGE_ROWS);
  const end = first + page.length;
  if (!await read(page.filter(it => !it.isRead))) return;
  $('index-list').replaceChildren(table(HEADINGS, page.map(rowOf), 'No index is found.'), end === 0 ? '' :
    pager(`${count(first + 1)} to ${count(end)} of ${plural(indexes.length, 'index', 'indexes')}`,
      end < indexes.length && (() => showPage(indexes, end))));
}

// An order by a figure needs the figures of all.
export async function showIndexes() {
  const filter = fromText($('indexes-filter').value);
  const figure = ORDERS[$('indexes-order').value];
  const indexes = (await call(['FT._LIST'])).filter(name => name.includes(filter)).sort().map(name => ({ name }));
  if (figure && !await read(indexes)) return;
  if (figure) indexes.sort((a, b) => (figure(b) || 0) - (figure(a) || 0));
  await showPage(indexes, 0);
}

$('indexes-order').append(...Object.keys(ORDERS).map(order => element('option', order)));
$('indexes-order').onchange = () => $('indexes-form').requestSubmit();
onSubmit('indexes-form', showIndexes);
