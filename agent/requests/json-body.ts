// Reads a request body, as it is or as JSON, with a size limit. A refusal says what is wrong and
// where.

import type { IncomingMessage } from 'node:http';
import type { BodyReader } from '../../common/port/gateway/request-body.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Refusal } from '../refusal.ts';

/** In bytes. The largest registration that definition-limits allows fits. */
export const requestBytesMax = 512 * 1024;

/** Functions that look at a value call themselves for each level. */
const nestingMax = 100;
/** Shorter texts are not nested deep enough to matter. */
const shortTextMax = 2000;

/** Rejects with a Refusal. */
export function readBody(bodies: BodyReader, request: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    bodies.read(request, (body) => {
      if (body === 'too large') reject(new Refusal(413, `request body: larger than ${requestBytesMax} bytes`));
      else if (body === 'too slow') reject(new Refusal(408, 'request body: did not arrive in time'));
      else resolve(body);
    });
  });
}

/**
 * Half of a surrogate pair becomes a replacement character, as in Go. No URL can have one, so a
 * service with such an id could never be removed.
 */
function parseWellFormed(text: string): unknown {
  const value: unknown = JSON.parse(text);
  return /\\u[dD][89a-fA-F]/.test(text) ? wellFormed(value) : value;
}

/** How deep the lists and objects of a JSON text are nested. */
function nesting(text: string): number {
  let depth = 0;
  let deepest = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const mark = text[at];
    if (mark === '"') isInString = !isInString;
    else if (isInString) at += mark === '\\' ? 1 : 0;
    else if (mark === '[' || mark === '{') deepest = Math.max(deepest, ++depth);
    else if (mark === ']' || mark === '}') depth--;
  }
  return deepest;
}

function wellFormed(value: unknown): unknown {
  if (typeof value === 'string') return Buffer.from(value).toString();
  if (Array.isArray(value)) return value.map(wellFormed);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [wellFormed(name), wellFormed(each)]));
}

/** Rejects with a Refusal. Returns undefined for an empty body. */
export async function readJsonBody(
  bodies: BodyReader,
  request: IncomingMessage,
  parse?: (text: string) => unknown,
): Promise<unknown> {
  const body = await readBody(bodies, request);
  return body.length === 0 ? undefined : parseJsonBody(body.toString('utf8'), parse);
}

/** Throws a Refusal. */
export function parseJsonBody(text: string, parse: (text: string) => unknown = parseWellFormed): unknown {
  try {
    if (text.length > shortTextMax && nesting(text) > nestingMax)
      throw new Error(`is nested deeper than ${nestingMax}`);
    return parse(text);
  } catch (error) {
    throw new Refusal(400, `request body: is not valid JSON: ${messageOf(error)}`);
  }
}
