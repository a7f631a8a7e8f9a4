// Consul's reading of a path: it decodes the path first, and then redirects one that has dot
// segments or double slashes.

import { posix } from 'node:path';
import type { Context } from 'koa';
import { Refusal } from '../refusal.ts';

const kvRoot = '/v1/kv/';

/** Returns `path` decoded, one character for each byte, or sets a redirect. Throws a Refusal. */
export function cleanPathOrRedirect(context: Context, path: string): string | undefined {
  if (/%(?![0-9a-f]{2})/i.test(path)) throw new Refusal(400, 'Invalid path: a "%" without two hexadecimal digits');
  const decoded = path.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  const clean = decoded === kvRoot.slice(0, -1) ? kvRoot : posix.normalize(decoded);
  if (clean === decoded) return decoded;
  const place = clean.replace(/[^\w./~-]/g, (character) => `%${character.charCodeAt(0).toString(16).padStart(2, '0')}`);
  context.status = 301;
  context.set('Location', place + context.search);
  context.type = 'text/html';
  context.body = `<a href="${place}">Moved Permanently</a>.\n`;
  return undefined;
}
