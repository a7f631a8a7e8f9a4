// Requests to the process that served this page. A token stays in this tab. A session ends by itself, so all tabs
// share it. Neither is a cookie, which the browser would send for other sites, and to every port of the machine.

import { sessionHeader } from '../../dashboard/messages.ts';

const tokenKey = 'rollcall-token';
/** A reverse proxy may serve several clusters at different paths. */
export const sessionKey: string = `rollcall-session ${location.pathname}`;

/** The other datacenter that the page shows; empty for its own. */
export const datacenter: string = new URLSearchParams(location.search).get('datacenter') ?? '';

export function storeToken(token: string): void {
  if (token === '') sessionStorage.removeItem(tokenKey);
  else sessionStorage.setItem(tokenKey, token);
}

export function hasToken(): boolean {
  return sessionStorage.getItem(tokenKey) !== null;
}

/** The server has said why it cannot answer. */
export class Declined extends Error {}

export class Refused extends Error {
  /** A core node has users with passwords; an agent has only tokens. */
  readonly hasUsers: boolean;

  constructor(message: string, hasUsers: boolean) {
    super(message);
    this.hasUsers = hasUsers;
  }
}

/**
 * `path` is relative to the page. Rejects with `Refused` if the token is missing or not sufficient.
 */
export async function ask(path: string, options: RequestInit = {}): Promise<Response> {
  const token = sessionStorage.getItem(tokenKey);
  const session = localStorage.getItem(sessionKey);
  const headers =
    token !== null ? { Authorization: `Bearer ${token}` } : session !== null ? { [sessionHeader]: session } : {};
  const place = datacenter === '' ? '' : `${path.includes('?') ? '&' : '?'}site=${encodeURIComponent(datacenter)}`;
  const response = await fetch(path + place, { ...options, headers, cache: 'no-store' });
  if (response.ok) return response;
  // The next attempt may need none, as on a cluster without users.
  if (response.status === 401 && localStorage.getItem(sessionKey) === session) localStorage.removeItem(sessionKey);
  const text = await response.text();
  const isJson = response.headers.get('Content-Type')?.includes('json') === true;
  const message = isJson ? (JSON.parse(text) as { readonly message: string }).message : text;
  // etcd reports a missing token as a wrong argument.
  const isRefused = response.status === 401 || response.status === 403 || /user name is empty/.test(message);
  throw isRefused ? new Refused(message, isJson) : isJson ? new Declined(message) : new Error(message);
}

export async function askJson<T>(path: string, signal?: AbortSignal): Promise<T> {
  return (await (await ask(path, signal === undefined ? {} : { signal })).json()) as T;
}

/** Exchanges a link's secret, or a name and a password, for a session. Rejects if they are wrong. */
export async function signIn(proof: Readonly<Record<string, string>>): Promise<void> {
  const response = await fetch('session', { method: 'POST', body: JSON.stringify(proof) });
  const answer = (await response.json().catch(() => ({}))) as Partial<Record<'session' | 'token' | 'message', string>>;
  if (!response.ok) throw new Error(answer.message ?? `this server cannot sign you in (status ${response.status})`);
  storeToken(answer.token ?? '');
  if (answer.session !== undefined) localStorage.setItem(sessionKey, answer.session);
}

/** Rejects if the cluster cannot end the session. The browser has then forgotten it nevertheless. */
export async function signOut(): Promise<void> {
  storeToken('');
  if (localStorage.getItem(sessionKey) === null) return;
  await ask('session', { method: 'DELETE' }).finally(() => localStorage.removeItem(sessionKey));
}
