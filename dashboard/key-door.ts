// What every route of the view Keys passes first. A route gets the cluster with the rights of the process, and
// must ask `KeyRights` about each key that it names, shows or changes. Keys in a query are in base64url.

import type { Context } from 'koa';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Handler, Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { isApiError } from '../common/wire/api/errors.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { type Need, toRead, toReadAll, toWrite } from '../registry/acl/rights.ts';
import { keyLabel, reads, wholeCatalog, writes } from '../registry/acl/route-needs.ts';
import { dataPrefix, defaultPrefix, eventsPrefix } from '../registry/model/key-kinds.ts';
import type { PageCaller } from './dashboard.ts';
import { entryName, scopeOf } from './key-scope.ts';

/** What Consul's ACLs let the client of one request do. */
export interface TokenRights {
  sees(need: Need): boolean;
  /** Asks without the report of a denial. */
  may(need: Need): boolean;
  /** Throws an ApiError unless all needs are met. */
  permit(needs: readonly Need[]): void;
}

/** A host uses the cluster with its own user, so it decides itself what its clients get. */
export interface HostKeys {
  /** Its clients use the keys of a real Consul. */
  readonly isForwarding: boolean;
  /** What to say if the cluster does not let the host use Consul's KV. */
  readonly withoutRight: string;
  /** Rejects with an ApiError. */
  rightsOf(context: Context): Promise<TokenRights>;
}

export interface KeyPort {
  readonly bodies: BodyReader;
  /** Absent on a core node, where etcd's permissions decide. */
  readonly host?: HostKeys;
}

export interface KeyRoutesOptions {
  readonly keys: KeyPort;
  readonly clock: Clock;
  readonly answer: (context: Context, read: (caller: PageCaller) => Promise<unknown>) => Promise<void>;
}

/** Keys are whole, as they are stored. */
export interface KeyRights {
  /** Whether the client may learn the name and the values of the key. */
  sees(key: Buffer): boolean;
  /** False only if it sees no key with this prefix, so a scan can skip them all. */
  maySeeBelow(prefix: Buffer): boolean;
  mayChange(key: Buffer): boolean;
  /** Throws an ApiError unless it may change the key. */
  permitChange(key: Buffer): void;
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

const allRights: TokenRights = { sees: () => true, may: () => true, permit: () => {} };

export function keyDoor(router: Routes, options: KeyRoutesOptions): KeyDoor {
  return {
    read(path, subject, handle) {
      const needs = (context: Context): readonly Need[] => {
        const key = keyIn(context, subject);
        return subject === 'any' || (subject === 'prefix' && entryName(key) !== undefined) ? [] : readNeeds(key);
      };
      router.get(path, reads(needs), handlerOf(options, subject, needs, handle));
    },
    change(path, subject, handle) {
      const needs = (context: Context): readonly Need[] =>
        subject === 'key' ? [writeNeed(keyIn(context, 'key'))] : [];
      router.post(path, writes(needs), handlerOf(options, subject, needs, handle));
    },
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
      if (host !== undefined && subject !== 'any') refuseOnHost(host, key);
      const token = (await host?.rightsOf(context)) ?? allRights;
      // The guard may have decided by the rules that the host had saved.
      token.permit(needs(context));
      const rights: KeyRights = {
        sees: (each) => readNeeds(each).every((need) => token.sees(need)),
        maySeeBelow: () => true,
        mayChange: (each) => scopeOf(each) !== 'own' && caller.mayWrite && token.may(writeNeed(each)),
        permitChange: (each) => token.permit([writeNeed(each)]),
      };
      return handle({ context, caller, key, rights }).catch((error: unknown) => {
        const lacksRight = host && isApiError(error, 'permissionDenied') && entryName(key) !== undefined;
        throw lacksRight ? new ApiError(Status.PERMISSION_DENIED, host.withoutRight) : error;
      });
    });
}

/** A host shows what a client can read in its API as well. */
function refuseOnHost({ isForwarding }: HostKeys, key: Buffer): void {
  const isInKv = entryName(key) !== undefined;
  if (isInKv && isForwarding) {
    throw new ApiError(Status.FAILED_PRECONDITION, "this host forwards keys to Consul: use Consul's page for them");
  }
  if (isInKv || key.toString('latin1').startsWith(defaultPrefix)) return;
  const message = `a host shows only keys below ${defaultPrefix} and ${dataPrefix}; the dashboard of a core node shows all`;
  throw new ApiError(Status.PERMISSION_DENIED, message);
}

export function keyIn(context: Context, name: string): Buffer {
  return Buffer.from(String(context.query[name] ?? ''), 'base64url');
}

/** Our own keys include the ACLs and the events. */
function readNeeds(key: Buffer): readonly Need[] {
  const name = entryName(key);
  if (name !== undefined) return [toRead('key', keyLabel(name))];
  const ofEvents = key.toString('latin1').startsWith(eventsPrefix) ? [toReadAll('event')] : [];
  return [...wholeCatalog, toRead('acl'), ...ofEvents];
}

/** A host changes no other keys than entries, whatever the token. */
function writeNeed(key: Buffer): Need {
  const name = entryName(key);
  return name === undefined ? toWrite('acl') : toWrite('key', keyLabel(name));
}
