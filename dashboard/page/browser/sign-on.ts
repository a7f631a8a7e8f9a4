// The tab's part of a single sign-on: it leaves for the provider, and comes back with a code. Only this tab knows the
// verifier, so no other page can sign it in as somebody else.

import type { SignOnStart } from '../../messages.ts';
import { post, signIn } from './server.ts';

const attemptKey = `rollcall-sign-on ${location.pathname}`;
const redirectUri = location.origin + location.pathname;

interface Attempt {
  readonly verifier: string;
  /** The query and the fragment of the page that the person wanted. */
  readonly place: string;
}

export async function leaveForProvider(): Promise<void> {
  const { url, verifier } = await post<SignOnStart>('sign-on/begin', { redirectUri });
  const attempt: Attempt = { verifier, place: location.search + location.hash };
  sessionStorage.setItem(attemptKey, JSON.stringify(attempt));
  location.assign(url);
}

/** Undefined unless the provider has sent the browser here. Takes the code out of the address before it is used. */
export function takeProvidersAnswer(): Promise<void> | undefined {
  const query = location.search;
  const fields = new URLSearchParams(query);
  if (!fields.has('code') && !fields.has('error')) return undefined;
  const attempt = JSON.parse(sessionStorage.getItem(attemptKey) ?? 'null') as Attempt | null;
  sessionStorage.removeItem(attemptKey);
  history.replaceState(null, '', location.pathname + (attempt?.place ?? ''));
  if (attempt === null) return Promise.reject(new Error('this sign-in has not begun in this tab; try again'));
  const signingIn = signIn({ redirectUri, query, verifier: attempt.verifier }, 'sign-on/finish');
  // The page reads its datacenter only when it is loaded.
  return location.search === '' ? signingIn : signingIn.then(() => location.reload());
}
