// Decides which parts of an HTTP check may be secret, and keeps them out of the texts that others
// read. Servers like to repeat in their errors what they were sent. Pure.

import { attempt } from '../../common/runtime/attempt.ts';
import { maskUrls } from '../../common/runtime/mask-urls.ts';
import { plainHeaders } from '../../registry/records/instances/hold-terms.ts';

export interface CheckRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly body: string;
}

const mask = '***';
/** Shorter values, such as `true` or `json`, are also ordinary words of a response. */
const secretCharsMin = 6;

/** The URL for people: without user, password, query values, and tokens in its path. */
export function shownUrl({ origin, pathname, search }: URL): string {
  const path = pathname.split('/').map((segment) => (isToken(segment) ? mask : segment));
  return maskUrls(origin + path.join('/') + search);
}

/** Whether the request has nothing that might be a secret. */
export function isPublic({ url, headers, body }: CheckRequest): boolean {
  const { username, password, pathname, search } = new URL(url);
  const hasOwnHeaders = Object.keys(headers).some((name) => !plainHeaders.includes(name.toLowerCase()));
  return username + password + search + body === '' && !hasOwnHeaders && !pathname.split('/').some(isToken);
}

/** The header for the user and password of a URL; undefined if it has none. */
export function basicAuthorization({ username, password }: URL): string | undefined {
  if (username + password === '') return undefined;
  return `Basic ${Buffer.from(`${decoded(username)}:${decoded(password)}`).toString('base64')}`;
}

/** Returns a function that masks whatever a text repeats of the request's secrets. */
export function secretMasker({ url: href, headers, body }: CheckRequest): (text: string) => string {
  const url = new URL(href);
  const own = Object.entries(headers).filter(([name]) => !plainHeaders.includes(name.toLowerCase()));
  const parameters = url.search.slice(1).split('&');
  const encoded = [
    url.username,
    url.password,
    url.search.slice(1),
    ...url.pathname.split('/').filter(isToken),
    ...parameters.map((parameter) => parameter.slice(parameter.indexOf('=') + 1)),
  ];
  const wholes = [...own.flatMap(([, values]) => values), basicAuthorization(url) ?? '', body];
  // The parts without the names before them: `Bearer TOKEN`, `id=TOKEN`, `{"key":"TOKEN"}`.
  const parts = wholes.flatMap((whole) => whole.split(/[\s"',;&{}[\]]+/).flatMap((word) => [word, ...word.split('=')]));
  const names = new Set([
    'Bearer',
    ...wholes.flatMap((whole) => whole.match(/(?<![\w-])[\w-]+(?="\s*:|=[^=])/g) ?? []),
  ]);
  const secrets = [
    ...new Set([...encoded, ...encoded.map(decoded), ...wholes, ...parts.filter((it) => !names.has(it))]),
  ]
    .filter(({ length }) => length >= secretCharsMin)
    .sort((a, b) => b.length - a.length);
  return (text) => secrets.reduce((masked, secret) => masked.replaceAll(secret, mask), text);
}

/** A run of letters and digits that is no word: eight with a digit among them, or twenty. */
function isToken(segment: string): boolean {
  return segment.split(/[^A-Za-z0-9]/).some((run) => run.length >= (/\d/.test(run) ? 8 : 20));
}

function decoded(text: string): string {
  return attempt(() => decodeURIComponent(text)) ?? text;
}
