// What every route of the view Keys passes first. A route gets the cluster with the rights of the process, and
// must ask `KeyRights` about each key that it names, shows or changes. Keys in a query are in base64url.

import type { Context } from 'koa';
import { type Need, toWrite } from '../access/acl/rights.ts';
import { reads, writes } from '../access/acl/route-needs.ts';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Handler, Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import type { KeyRights } from '../registry/kv/key-access.ts';
import { defaultPrefix } from '../registry/records/declaration.ts';
import { entryName, scopeOf } from '../registry/records/key-owner.ts';
import { kvRecords } from '../registry/records/kv/kv-records.ts';
import type { PageCaller } from './page-caller.ts';
import { toChangeKey, toSeeAnyBelow, toSeeKey } from './page-needs.ts';

export interface HostKeys {
  /** Its clients use the keys of a real Consul. */
  readonly isForwarding: boolean;
  /** What to say if the cluster does not let the host use Consul's KV. */
  readonly withoutRight: string;
}

export interface KeyPort {
  readonly bodies: BodyReader;
  /** Absent on a core node. */
  readonly host?: HostKeys;
}

export interface KeyRoutesOptions {
  readonly keys: KeyPort;
  readonly clock: Clock;
  readonly answer: (context: Context, read: (caller: PageCaller) => Promise<unknown>) => Promise<void>;
}

export interface KeyRequest {
  readonly context: Context;
  readonly caller: PageCaller;
  readonly rights: KeyRights;
  /** The key or prefix of the query. Empty for a route about `any`. */
  readonly key: Buffer;
}

/**
 * - `key`: the door refuses a client that may not read, or change, the key in this parameter.
 * - `prefix`: the route is about the keys below this parameter, and asks for each of them.
 * - `any`: the route asks for each key.
 */
type Subject = 'key' | 'prefix' | 'any';
type AddRoute = (path: string, subject: Subject, handle: (request: KeyRequest) => Promise<unknown>) => void;

export interface KeyDoor {
  /** Adds a GET route. The result of `handle` is sent as JSON, unless it is undefined. */
  readonly read: AddRoute;
  /** Adds a POST route. */
  readonly change: AddRoute;
}

export function keyDoor(router: Routes, options: KeyRoutesOptions): KeyDoor {
  const add =
    (method: 'get' | 'post', needsOf: (subject: Subject, key: Buffer) => readonly Need[]): AddRoute =>
    (path, subject, handle) => {
      const needs = (context: Context): readonly Need[] => {
        const key = keyIn(context, subject);
        // The handler refuses what is not offered, whatever the rights.
        return subject === 'any' || isOffered(options.keys.host, key) ? needsOf(subject, key) : [];
      };
      router[method](path, (method === 'get' ? reads : writes)(needs), handlerOf(options, subject, needs, handle));
    };
  // As in Consul's API, a list of entries is filtered, and never refused.
  const toList = (prefix: Buffer): readonly Need[] =>
    options.keys.host === undefined ? [toSeeAnyBelow(prefix)] : entryName(prefix) === undefined ? toSeeKey(prefix) : [];
  return {
    read: add('get', (subject, key) => (subject === 'any' ? [] : (subject === 'key' ? toSeeKey : toList)(key))),
    change: add('post', (subject, key) =>
      subject === 'key' ? toChangeKey(key) : [{ ...toWrite('key'), isAny: true }],
    ),
  };
}

function handlerOf(
  { answer, keys: { host } }: KeyRoutesOptions,
  subject: Subject,
  needs: (context: Context) => readonly Need[],
  handle: (request: KeyRequest) => Promise<unknown>,
): Handler {
  return (context) =>
    answer(context, async (caller) => {
      const key = keyIn(context, subject);
      // The decoder skips what it cannot read, which would name another key.
      if (!/^[\w+/-]*={0,2}$/.test(String(context.query[subject] ?? '')) || (subject === 'key' && key.length === 0)) {
        throw new ApiError(Status.INVALID_ARGUMENT, `${subject}: expected a name in base64url`);
      }
      if (subject !== 'any' && !isOffered(host, key)) throw notOffered(key);
      await caller.whenCurrent();
      // The guard may have decided by the rules that a host had saved.
      caller.permit(...needs(context));
      return handle({ context, caller, key, rights: keyRights(caller, host) }).catch((error: unknown) => {
        const lacksRight = host && isApiError(error, 'permissionDenied') && entryName(key) !== undefined;
        throw lacksRight ? new ApiError(Status.PERMISSION_DENIED, host.withoutRight) : error;
      });
    });
}

function keyRights(caller: PageCaller, host: HostKeys | undefined): KeyRights {
  const { may, sees } = caller.access();
  return {
    sees: (key) => isOffered(host, key) && toSeeKey(key).every(sees),
    maySeeBelow(prefix) {
      const isOwn = scopeOf(prefix) === 'own' && !kvRecords.prefix.startsWith(prefix.toString('latin1'));
      return isOwn ? toSeeKey(prefix).every(may) : may(toSeeAnyBelow(prefix));
    },
    mayChange: (key) =>
      isOffered(host, key) && scopeOf(key) !== 'own' && caller.mayWrite && toChangeKey(key).every(may),
  };
}

/** A host shows what a client can read in its API as well. */
function isOffered(host: HostKeys | undefined, key: Buffer): boolean {
  if (host === undefined) return true;
  return entryName(key) === undefined ? key.toString('latin1').startsWith(defaultPrefix) : !host.isForwarding;
}

function notOffered(key: Buffer): ApiError {
  if (entryName(key) !== undefined) {
    return new ApiError(Status.FAILED_PRECONDITION, "this host forwards keys to Consul: use Consul's page for them");
  }
  const message = `a host shows only keys below ${defaultPrefix} and ${kvRecords.prefix}; the dashboard of a core node shows all`;
  return new ApiError(Status.PERMISSION_DENIED, message);
}

export function keyIn(context: Context, name: string): Buffer {
  return Buffer.from(String(context.query[name] ?? ''), 'base64url');
}
