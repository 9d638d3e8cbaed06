// Signing in, and the choice of the view by the address's fragment.
import { showClients, showSlowLog } from './activity.js';
import { signIn, SignInError } from './api.js';
import { $, attempt, onSubmit } from './dom.js';
import { showIndexes } from './indexes.js';
import { showKeys } from './keys.js';
import { watch } from './overview.js';
import { showPrefixes } from './prefixes.js';
import { showShell } from './shell.js';
import './top.js';

const ON_OPEN = {
  '#keys': showKeys, '#prefixes': showPrefixes, '#indexes': showIndexes, '#clients': showClients, '#slow': showSlowLog,
  '#shell': showShell,
};

function showView() {
  const tabs = [...$('tabs').children];
  const chosen = tabs.find(tab => tab.hash === location.hash) ?? tabs[0];
  for (const tab of tabs) {
    tab.ariaCurrent = tab === chosen ? 'page' : null;
    $(tab.hash.replace('#', 'view-')).hidden = tab !== chosen;
  }
  attempt(() => ON_OPEN[chosen.hash]?.());
}

// The password and all that was read with it are only in the page's memory.
function signOut() {
  location.hash = '#signed-out';
  location.reload();
}

function askForPassword() {
  $('sign-in').hidden = false;
  $('password').focus();
}

async function enter(user, password) {
  await signIn(user, password);
  if (location.hash === '#signed-out') history.replaceState(null, '', '#overview');
  $('sign-in').remove();
  $('tabs').hidden = false;
  $('sign-out').hidden = false;
  window.onhashchange = showView;
  watch().then(signOut);
  showView();
}

$('sign-out').onclick = signOut;
onSubmit('sign-in', () => enter($('user').value, $('password').value));
if (location.hash === '#signed-out') askForPassword();
else attempt(() => enter('', '').catch(error => {
  if (!(error instanceof SignInError)) throw error;
  askForPassword();
}));
