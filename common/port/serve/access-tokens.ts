// The tokens that an HTTP API accepts, and what each of them allows. A file has one per line:
//
//     write sha256:9b74c9897bac770ffc029102a200c5de9f0c5e5a7b4e4a2b0f5ad1c1b0f6e3a1 deploy
//     read  0b4a1f0e-6d0c-4a0c-9d53-8a2f6f7c5e10 dashboard
//
// `rollcall token create` adds lines with digests, so that the file is no secret. A token of
// another system can also be written as it is.

import { createHash, timingSafeEqual } from 'node:crypto';

export type AccessScope = 'read' | 'write';

interface AccessToken {
  /** `write` includes `read`. */
  readonly scope: AccessScope;
  readonly digest: Buffer;
}

/** Every request with a token is compared with all of them. */
const tokensMax = 1000;
/** Shorter tokens could be guessed. Consul's have 36 characters. */
const secretCharsMin = 16;
const digestPrefix = 'sha256:';

export class AccessTokens {
  readonly #tokens: readonly AccessToken[];

  constructor(tokens: readonly AccessToken[]) {
    this.#tokens = tokens;
  }

  /** What a request with this token may do; undefined if the token is unknown. */
  scopeOf(secret: string): AccessScope | undefined {
    const digest = digestOf(secret);
    let scope: AccessScope | undefined;
    // Takes equally long for every token: a guess must not learn how close it was.
    for (const token of this.#tokens) if (timingSafeEqual(token.digest, digest)) scope = token.scope;
    return scope;
  }
}

/** The line that accepts a token, for its file. `name` helps the operator to recognize it. */
export function tokenLine(secret: string, scope: AccessScope, name: string): string {
  return `${scope} ${digestPrefix}${digestOf(secret).toString('hex')} ${name}`.trimEnd();
}

/**
 * Parses the contents of a file. Throws an Error that names the line and the problem, but never the
 * token.
 */
export function readTokenLines(text: string): AccessToken[] {
  const lineOf = new Map<string, number>();
  const tokens: AccessToken[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const words = line.replace(/(^|\s)#.*/, '').trim();
    if (words === '') continue;
    const fail = (problem: string): Error => new Error(`line ${index + 1}: ${problem}`);
    const [scope, secret = ''] = words.split(/\s+/);
    if (scope !== 'read' && scope !== 'write') throw fail('expected "read TOKEN" or "write TOKEN"');
    const token = tokenOf(scope, secret);
    if (typeof token === 'string') throw fail(token);
    const earlier = lineOf.get(token.digest.toString('hex'));
    if (earlier !== undefined) throw fail(`the same token as in line ${earlier}`);
    lineOf.set(token.digest.toString('hex'), index + 1);
    tokens.push(token);
    if (tokens.length > tokensMax) throw fail(`more than ${tokensMax} tokens`);
  }
  return tokens;
}

/** Returns the problem if the text cannot be a token. */
export function tokenOf(scope: AccessScope, text: string): AccessToken | string {
  if (!text.startsWith(digestPrefix)) {
    if (text.length < secretCharsMin) return `a token needs at least ${secretCharsMin} characters`;
    return { scope, digest: digestOf(text) };
  }
  const hex = text.slice(digestPrefix.length);
  if (!/^[0-9a-f]{64}$/i.test(hex)) return `expected 64 hexadecimal digits after ${digestPrefix}`;
  return { scope, digest: Buffer.from(hex, 'hex') };
}

function digestOf(secret: string): Buffer {
  return createHash('sha256').update(secret).digest();
}
