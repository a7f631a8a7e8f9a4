// Requests to the process that served this page. A token stays in this tab. A session ends by itself, so all tabs
// share it. Neither is a cookie, which the browser would send for other sites, and to every port of the machine.

import { sessionHeader } from '../../messages.ts';

const tokenKey = 'rollcall-token';
/** A reverse proxy may serve several clusters at different paths. */
export const sessionKey: string = `rollcall-session ${location.pathname}`;
/** Its value changes with each sign-out, which tells the other tabs. A session that merely ends leaves their drafts. */
export const signOutKey: string = `rollcall-sign-outs ${location.pathname}`;

/** The other datacenter that the page shows; empty for its own. */
export const datacenter: string = new URLSearchParams(location.search).get('datacenter') ?? '';

export function storeToken(token: string): void {
  if (token === '') sessionStorage.removeItem(tokenKey);
  else sessionStorage.setItem(tokenKey, token);
}

export function hasToken(): boolean {
  return sessionStorage.getItem(tokenKey) !== null;
}

/** Differs after every sign-in and sign-out. */
export function credentials(): string {
  return sessionStorage.getItem(tokenKey) ?? localStorage.getItem(sessionKey) ?? '';
}

/** The server has said why it does not carry the request out. */
export class Declined extends Error {}

export class Refused extends Error {
  /** A core node has users with passwords; an agent has only tokens. */
  readonly hasUsers: boolean;

  constructor(message: string, hasUsers: boolean) {
    super(message);
    this.hasUsers = hasUsers;
  }
}

/** Browsers have their own words for a request without an answer. */
export function problemText(error: unknown): string {
  if (error instanceof TypeError || error instanceof DOMException) return 'The server did not answer';
  return error instanceof Error ? error.message : String(error);
}

/** Shows the server that no other origin has made the request. */
const ownPage = { 'X-Rollcall-Page': '1' };

/**
 * `path` is relative to the page. Rejects with `Refused` if the token is missing or not sufficient.
 */
export async function ask(path: string, options: RequestInit = {}): Promise<Response> {
  const token = sessionStorage.getItem(tokenKey);
  const session = localStorage.getItem(sessionKey);
  const proof = token !== null ? { Authorization: `Bearer ${token}` } : { [sessionHeader]: session ?? '' };
  const place = datacenter === '' ? '' : `${path.includes('?') ? '&' : '?'}site=${encodeURIComponent(datacenter)}`;
  const response = await fetch(path + place, { ...options, headers: { ...ownPage, ...proof }, cache: 'no-store' });
  if (response.ok) return response;
  const error = await errorOf(response);
  // The next attempt may need none, as on a cluster without users.
  if (/session has ended/.test(error.message) && localStorage.getItem(sessionKey) === session)
    localStorage.removeItem(sessionKey);
  throw error;
}

async function errorOf(response: Response): Promise<Error> {
  const { headers, status } = response;
  const [type, text] = [headers.get('Content-Type') ?? '', await response.text()];
  if (type.includes('html')) return new Error(`a proxy has answered with status ${status} ${response.statusText}`);
  const isJson = type.includes('json');
  const said = isJson ? (JSON.parse(text) as { readonly message: string }).message : text;
  const message = said.replace(/^(?:etcdserver|rollcall): /, '');
  // A core node that is still joining says this too, so the page tries again.
  if (/^a valid client certificate is required;/.test(message)) return new Declined(message);
  if (status === 401 || status === 403) return new Refused(message, isJson);
  return isJson && status < 500 ? new Declined(message) : new Error(message);
}

export async function askJson<T>(path: string, signal?: AbortSignal): Promise<T> {
  return (await (await ask(path, signal === undefined ? {} : { signal })).json()) as T;
}

/** One step of a sign-in, without credentials. */
export async function post<T>(path: string, fields: Readonly<Record<string, string>>): Promise<T> {
  const response = await fetch(path, { method: 'POST', headers: ownPage, body: JSON.stringify(fields) });
  if (!response.ok) {
    const { message } = await errorOf(response);
    throw new Error(response.status < 500 ? message : `${message}; signing in needs a majority of the core nodes`);
  }
  return (await response.json()) as T;
}

/** Exchanges a link's secret, a name and a password, or the code of a provider for a session. Rejects if they are wrong. */
export async function signIn(proof: Readonly<Record<string, string>>, path = 'session'): Promise<void> {
  const { session } = await post<{ readonly session: string }>(path, proof);
  const replaced = localStorage.getItem(sessionKey);
  storeToken('');
  localStorage.setItem(sessionKey, session);
  // Nobody could sign out of that one any more.
  await endSession(replaced).catch((error: unknown) => {
    throw new Error(`The cluster still has the session that this browser had before: ${problemText(error)}`);
  });
}

/** Rejects if the cluster cannot end the session. The browser has then forgotten it nevertheless. */
export async function signOut(): Promise<void> {
  storeToken('');
  const session = localStorage.getItem(sessionKey);
  if (session === null) return;
  localStorage.removeItem(sessionKey);
  localStorage.setItem(signOutKey, String(Number(localStorage.getItem(signOutKey)) + 1));
  await endSession(session);
}

async function endSession(session: string | null): Promise<void> {
  if (session === null) return;
  const response = await fetch('session', {
    method: 'DELETE',
    headers: { ...ownPage, [sessionHeader]: session },
    keepalive: true,
  });
  if (!response.ok) throw await errorOf(response);
}
