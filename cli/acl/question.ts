// Reads the arguments of `acl explain`: a need, or a request whose path says what it needs. The routes of
// a host declare their own needs, and client commands cannot import them; a test compares both. Pure.

import { type Need, toRead, toWrite } from '../../access/acl/rights.ts';
import { labelledKinds, singleKinds } from '../../registry/records/access/acl-records.ts';
import { usageError } from '../service-arguments.ts';

export interface Question {
  readonly need: Need;
  /** What else the answer to the request depends on. */
  readonly note?: string;
  /** The name is that of a request, which may spell a service otherwise than its rules. */
  readonly isSpelling?: true;
  /** The one that the request names. */
  readonly datacenter?: string;
}

const examples = 'such as "key write shop/x", "acl read" or "PUT /v1/kv/shop/x"';

/** Throws an ExitError. */
export function questionOf(args: readonly string[]): Question {
  // A quoted question is one argument.
  const [first = '', second = '', ...rest] =
    args.length === 1 ? (/^(\S+) (\S+)(?: (.*))?$/s.exec(args[0]!)?.slice(1) ?? []) : args;
  const labels = rest.filter((label) => label !== undefined);
  if (second.startsWith('/') && labels.length === 0) {
    const datacenter = /[?&](?:dc|datacenter)=([^&]+)/.exec(second)?.[1];
    return { ...requestQuestion(first.toUpperCase(), second), ...(datacenter && { datacenter }) };
  }
  const kind = [...labelledKinds, ...singleKinds].find((each) => each === first);
  if (kind === undefined || (second !== 'read' && second !== 'write')) {
    const kinds = [...labelledKinds, ...singleKinds].join(', ');
    throw usageError(`acl explain needs a question, ${examples}; the kinds are ${kinds}`);
  }
  const hasLabel = labelledKinds.some((each) => each === kind);
  if (labels.length !== (hasLabel ? 1 : 0)) {
    throw usageError(`"${kind} ${second}" takes ${hasLabel ? 'one name' : 'no name'}`);
  }
  return { need: { kind, level: second, label: labels[0] ?? '' } };
}

function requestQuestion(method: string, target: string): Question {
  const [path = '', ...query] = target.split('?');
  const flags = new URLSearchParams(query.join('?'));
  const nameAfter = (route: RegExp): string | undefined =>
    route.test(path) ? decoded(path.replace(route, '')) : undefined;
  const key = nameAfter(/^\/v1\/kv\//);
  const service = nameAfter(/^\/v1\/(health|catalog)\/service\//);
  const node = nameAfter(/^\/v1\/(health|catalog)\/node\//);
  if (method === 'DELETE' && key !== undefined)
    return { need: { ...toWrite('key', key), isTree: flags.has('recurse') } };
  if (method === 'PUT' && key) return { need: toWrite('key', key) };
  if (method === 'GET' && key !== undefined) {
    if (!flags.has('recurse') && !flags.has('keys')) return { need: toRead('key', key) };
    const note = 'a list is never refused: it leaves out the keys that the token may not read';
    return { need: { ...toRead('key', key), isTree: true }, note };
  }
  if (method === 'GET' && service) {
    const note = 'an instance is listed only if the token may also read its node';
    return { need: toRead('service', service), note, isSpelling: true };
  }
  if (method === 'GET' && node) {
    return { need: toRead('node', node), note: 'its services are listed only if the token may also read them' };
  }
  const advice = 'ask for a need instead, such as "service write web"';
  throw usageError(`only requests for keys, and reads of one service or node, can be explained; ${advice}`);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw usageError('the path has a % that is not the escape of a character in UTF-8');
  }
}
