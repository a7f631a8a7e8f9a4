// Starts the page.

import { effect } from '@preact/signals';
import { render } from 'preact';
import { linkPath } from '../../access/login/sign-in-link.ts';
import { place } from './browser/address.ts';
import { keepFocus } from './browser/focus.ts';
import { connectAgain, follow } from './browser/follow.ts';
import { listenToKeys } from './browser/keyboard.ts';
import { land, listenToLinks } from './browser/landing.ts';
import { claimEntry, forgetPerson } from './browser/person.ts';
import { datacenter, problemText, sessionKey, signIn, signOutKey } from './browser/server.ts';
import { takeProvidersAnswer } from './browser/sign-on.ts';
import { ignoreRepeats } from './browser/slips.ts';
import { hasOnlyKeys, homeLoader, signInProblem } from './browser/state.ts';
import { joinTabs } from './browser/tabs.ts';
import { keepTitle } from './browser/title.ts';
import { hashOf, ownViews, placeOf } from './model/place.ts';
import { Page } from './views/page.tsx';

/** Takes the secret out of the address and the browser's history before it is used. */
const takeLink = (): Promise<void> | undefined => {
  if (!location.hash.startsWith(`#${linkPath}`)) return undefined;
  const link = location.hash.slice(linkPath.length + 1);
  history.replaceState(null, '', location.pathname + location.search);
  return signIn({ link });
};
const showingProblem = (signingIn: Promise<void> | undefined): Promise<void> | undefined =>
  signingIn
    ?.then(() => '', problemText)
    .then((problem) => {
      signInProblem.value = problem;
    });
const signingIn = showingProblem(takeProvidersAnswer() ?? takeLink());
const look = (): void => {
  void showingProblem(takeLink())?.then(connectAgain);
  const wanted = placeOf(location.hash);
  const next = datacenter !== '' && ownViews.has(wanted.view) ? placeOf('') : wanted;
  land(next);
  place.value = next;
  claimEntry();
};
addEventListener('hashchange', look);
look();
ignoreRepeats();
listenToKeys();
listenToLinks();
joinTabs();
keepTitle();
homeLoader.load('data/home');
effect(() => {
  if (hasOnlyKeys.value && location.hash === '') location.replace(hashOf({ view: 'keys', item: '' }));
});
void Promise.resolve(signingIn).then(follow);
// Another tab has signed in or out.
addEventListener('storage', ({ key }) => {
  if (key === signOutKey) forgetPerson();
  if (key === signOutKey || key === sessionKey) connectAgain();
});
const root = document.getElementById('page')!;
root.replaceChildren();
keepFocus(root);
render(<Page />, root);
