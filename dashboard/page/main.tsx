// Starts the page.

import { effect } from '@preact/signals';
import { render } from 'preact';
import { linkPath } from '../../access/login/sign-in-link.ts';
// Drafts guard the tab in every view.
import './browser/drafts.ts';
import { connectAgain, follow } from './browser/follow.ts';
import { listenToKeys } from './browser/keyboard.ts';
import { land, listenToLinks } from './browser/landing.ts';
import { datacenter, sessionKey, signIn } from './browser/server.ts';
import { takeProvidersAnswer } from './browser/sign-on.ts';
import { hasOnlyKeys, homeLoader, place, signInProblem } from './browser/state.ts';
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
    ?.then(
      () => '',
      (error: Error) => error.message,
    )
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
};
addEventListener('hashchange', look);
look();
listenToKeys();
listenToLinks();
keepTitle();
homeLoader.load('data/home');
effect(() => {
  if (hasOnlyKeys.value && location.hash === '') location.replace(hashOf({ view: 'keys', item: '' }));
});
void Promise.resolve(signingIn).then(follow);
// Another tab has signed in or out.
addEventListener('storage', ({ key }) => key === sessionKey && connectAgain());
const root = document.getElementById('page')!;
root.replaceChildren();
render(<Page />, root);
