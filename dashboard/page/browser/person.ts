// Who uses this tab, and what must go when that is somebody else. ../DESIGN.md has the rules.

import { batch } from '@preact/signals';
import type { Hello } from '../../messages.ts';
import { emptyOverview } from '../model/overview.ts';
import { amend } from './address.ts';
import { dropDrafts } from './drafts.ts';
import { hello, overview, signIns } from './state.ts';

/** Whose drafts and address the tab has. Absent before anybody has signed in. */
const ownerKey = `rollcall-owner ${location.pathname}`;

/** Counts the owners. Each entry of the browser's history has this number as its state. */
const turnKey = `rollcall-turn ${location.pathname}`;

/** Those with which the page has read what it shows. */
let shownCredentials: string | undefined;

/** The server has accepted these credentials. No view is drawn for them before this call. */
export function greet(next: Hello, credentials: string): void {
  const [before, owner] = [sessionStorage.getItem(ownerKey) ?? '', next.account ?? credentials];
  batch(() => {
    if (before !== '' && before !== owner) forgetWork();
    hello.value = next;
    if (credentials !== (shownCredentials ?? credentials)) forgetViews();
  });
  sessionStorage.setItem(ownerKey, owner);
  shownCredentials = credentials;
}

/** The person has signed out, in this tab or in another. */
export function forgetPerson(): void {
  batch(() => {
    forgetWork();
    forgetViews();
    hello.value = undefined;
  });
  sessionStorage.removeItem(ownerKey);
}

/** An address may have the name of a draft, so Back shows only the view of an entry that an earlier owner has made. */
export function claimEntry(): void {
  const turn = Number(sessionStorage.getItem(turnKey));
  // Without a place in the address, the page chooses the first view by the person's rights.
  if ((history.state ?? turn) !== turn && location.hash !== '')
    amend({ item: '', filter: undefined, instance: undefined, at: undefined });
  history.replaceState(turn, '');
}

function forgetWork(): void {
  dropDrafts();
  claimEntry();
  sessionStorage.setItem(turnKey, String(history.state + 1));
  claimEntry();
}

function forgetViews(): void {
  overview.value = emptyOverview;
  signIns.value++;
}
