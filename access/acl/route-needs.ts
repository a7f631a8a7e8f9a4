// What a route of a host needs under Consul's ACLs. It is declared with the route's right, and the guard
// of the port enforces it. A route that declares only its right needs `acl = "write"`.

import type { RouterContext } from '@koa/router';
import type { Access } from '../../common/runtime/route-declaration.ts';
import type { Need } from './rights.ts';

/**
 * - A function: what the request names in its path or query.
 * - `per row`: the handler leaves out what the caller may not see.
 * - `per change`: the handler requires what it is about to change, when it has read the body and the state.
 * - `nothing`: also a request with an unknown token gets an answer.
 */
export type RouteNeeds = ((context: RouterContext) => readonly Need[]) | 'per row' | 'per change' | 'nothing';

export const reads = (needs: RouteNeeds): Access => ({ right: 'read', needs });
export const writes = (needs: RouteNeeds): Access => ({ right: 'write', needs });

/** Keys are in latin1 inside the store, and rules are text. */
export function keyLabel(key: string): string {
  return /[\x80-\xff]/.test(key) ? Buffer.from(key, 'latin1').toString() : key;
}
