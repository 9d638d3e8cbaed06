// Building blocks of the views. Strings only ever become text nodes, never markup.
import { readable, spelled } from './bytes.js';
import { percent } from './format.js';

export const $ = id => document.getElementById(id);

// element('p.note', ...children) is a <p class="note">.
export function element(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const it = document.createElement(tag);
  it.classList.add(...classes);
  it.append(...children);
  return it;
}

export const code = text => element('code', text);
export const cell = bytes => code(readable(bytes));
export const keyName = (bytes, limit) => code(spelled(bytes, limit));
export const note = text => element('p.note', text);
export const badge = (text, tone) => element(`span.badge.${tone}`, text);

// `share` is from 0 to 1.
export function meter(share, tone = 'teal', text = percent(share)) {
  const fill = element('div');
  fill.style.width = `${100 * share}%`;
  return element(`div.meter.${tone}`, element('div.track', fill), element('span', text));
}

// A heading that begins with > aligns its column to the right.
export function table(headings, rows, ifEmpty = 'Nothing here.') {
  if (rows.length === 0) return element('p.empty', ifEmpty);
  const row = (tag, cells) => element('tr', ...cells.map(
    (it, i) => element(headings[i].startsWith('>') ? `${tag}.right` : tag, it)));
  return element('div.scroll', element('table',
    element('thead', row('th', headings.map(text => text.replace('>', '')))),
    element('tbody', ...rows.map(cells => row('td', cells)))));
}

// Keeps the position to which the old table was scrolled.
export function replaceTable(id, fresh) {
  const left = $(id).firstChild?.scrollLeft ?? 0;
  $(id).replaceChildren(fresh);
  fresh.scrollLeft = left;
}

// Runs what the user has asked for, and shows its failure. `control` is disabled meanwhile.
export async function attempt(action, control = {}) {
  $('failure').hidden = true;
  control.disabled = true;
  try {
    await action();
  } catch (error) {
    $('failure').textContent = error.message;
    $('failure').hidden = false;
  }
  control.disabled = false;
}

export function button(action, ...children) {
  const it = element('button', ...children);
  it.type = 'button';
  it.onclick = () => attempt(() => action(it));
  return it;
}

// Asks before something that cannot be undone. `verb` labels the button that agrees.
export function isConfirmed(verb, question, ...details) {
  const dialog = $('confirm');
  $('question').replaceChildren(element('h1', question), ...details);
  $('agree').textContent = verb;
  dialog.returnValue = '';
  dialog.showModal();
  return new Promise(resolve => dialog.onclose = () => resolve(dialog.returnValue === 'yes'));
}

export function onSubmit(id, action) {
  $(id).onsubmit = event => {
    event.preventDefault();
    attempt(action, $(id).querySelector('button'));
  };
}

// Returns a function that fills the element with what `build` returns, unless it has been called
// again in the meantime.
export function panel(id, build) {
  let latest = 0;
  return async (...args) => {
    const call = ++latest;
    const children = await build(...args);
    if (call === latest) $(id).replaceChildren(...children);
  };
}

// The line below one page of a longer list. `next` is false on the last page.
export const pager = (text, next, label = 'Next') => element('div.toolbar.pages',
  element('p.note.wide', text), next ? button(next, label) : '');
