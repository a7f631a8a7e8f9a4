// Reads what a provider's error says (RFC 6749 section 5.2), and what it proves. Pure.

import { printableLine } from '../../common/printable-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';

const reasonCharsMax = 400;

type Blame = 'client' | 'code' | 'request' | 'unclear';

/** The error for an answer with an error status. Only the token endpoint gets a POST. */
export function refusalOf({ method, url }: { method: string; url: URL }, status: number, text: string): Error {
  const { error, error_description } = objectIn(text) ?? {};
  // Gitea says unauthorized_client of a wrong code too, so only its description tells them apart.
  const isOfClient = status === 401 || error === 'invalid_client' || /secret|credentials/i.test(`${error_description}`);
  const other = error === 'invalid_request' ? 'request' : 'unclear';
  const blame: Blame = error === 'invalid_grant' ? 'code' : isOfClient ? 'client' : other;
  const fields = { error, error_description, blame: method === 'POST' ? blame : undefined };
  return Object.assign(new Error(`${url.pathname} has status ${status}`), fields);
}

/** What the token endpoint has refused. Undefined for any other error of the library. */
export const blameOf = (error: unknown): Blame | undefined => (error as { cause?: { blame?: Blame } }).cause?.blame;

/** Judges the error that a made-up code has caused. Returns its message if it proves nothing, and throws if it proves a fault. */
export function doubtIn(error: Error): string | undefined {
  if (blameOf(error) === undefined || blameOf(error) === 'client') throw error;
  return blameOf(error) === 'code' ? undefined : error.message;
}

/** The library's own messages are general, and their causes say what is wrong. None of them quotes a token. */
export function reasonOf(error: unknown): string {
  const { cause, error: code, error_description: text, message } = error as Readonly<Record<string, unknown>>;
  // authentik answers an unknown redirect URI like a wrong secret.
  if (blameOf(error) === 'client') return `it refuses the client's id, secret or redirect URI: ${reasonOf(cause)}`;
  if (cause instanceof Error) return reasonOf(cause);
  const issuer = (cause as { body?: { issuer?: unknown } } | undefined)?.body?.issuer;
  const status = cause instanceof Response ? ` (status ${cause.status})` : '';
  let reason = issuer ? `it calls itself ${issuer}` : `${message}${status}`;
  if (typeof code === 'string') reason = `it says ${code}${typeof text === 'string' ? ` (${text})` : ''}`;
  const advice = code === 'invalid_scope' ? '; "rollcall sign-on set --scopes" chooses the scopes' : '';
  return printableLine(reason).slice(0, reasonCharsMax) + advice;
}
