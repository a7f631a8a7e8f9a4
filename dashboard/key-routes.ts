// The routes of the view Keys, and what each needs under Consul's ACLs. Keys are in base64url, and a
// value is the whole body of its request or response.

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
import { changeKey, type KeyAction } from './key-changes.ts';
import { latestEdits } from './key-edits.ts';
import { valueAt } from './key-history.ts';
import type { ShownKey } from './key-messages.ts';
import { readKey, readLevel, readRevision } from './key-reader.ts';
import { contentOf, entryName, scopeOf } from './key-scope.ts';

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

interface KeyRequest {
  readonly context: Context;
  readonly caller: PageCaller;
  readonly rights: TokenRights;
  readonly key: Buffer;
}

const allRights: TokenRights = { sees: () => true, may: () => true, permit: () => {} };

export function addKeyRoutes(router: Routes, options: KeyRoutesOptions): void {
  const { answer, clock, keys } = options;
  const toReadKey = (context: Context): readonly Need[] => readNeeds(keyIn(context, 'key'));
  const read = (path: string, handle: (request: KeyRequest) => Promise<unknown>): void =>
    router.get(path, reads(toReadKey), aboutKey(options, 'key', toReadKey, handle));
  const toList = (context: Context): readonly Need[] => {
    const prefix = keyIn(context, 'prefix');
    return entryName(prefix) === undefined ? readNeeds(prefix) : [];
  };
  router.get(
    '/ui/data/keys',
    reads(toList),
    aboutKey(options, 'prefix', toList, ({ caller, context, key, rights }) =>
      readLevel(caller, key, keyIn(context, 'after'), (each) => sees(rights, each)),
    ),
  );
  router.get('/ui/data/keys/edits', reads('per row'), (context) =>
    answer(context, async (caller) => {
      const { host } = keys;
      if (host === undefined) return latestEdits(caller, ['entry', 'plain'], () => true);
      const rights = await host.rightsOf(context);
      const isShown = (key: Buffer): boolean => scopeOf(key) === 'entry' && sees(rights, key);
      return latestEdits(caller, host.isForwarding ? [] : ['entry'], isShown);
    }),
  );
  read('/ui/data/key', async ({ caller, key, rights }): Promise<ShownKey> => {
    const details = await readKey(caller, key);
    return { ...details, mayWrite: details.scope !== 'own' && caller.mayWrite && rights.may(writeNeed(key)) };
  });
  read('/ui/data/key/revision', ({ caller, key }) => readRevision(caller, key));
  read('/ui/data/key/value', async ({ caller, context, key }) => {
    const { value } = contentOf(await valueAt(caller, key, revisionIn(context, 'at', 1)));
    // A browser must never run what somebody has stored.
    context.set({ 'Content-Security-Policy': 'sandbox', 'Content-Disposition': 'attachment' });
    context.type = 'application/octet-stream';
    context.body = value;
  });
  const toChange = (context: Context): readonly Need[] => [writeNeed(keyIn(context, 'key'))];
  for (const verb of ['save', 'delete', 'put-back'] as const) {
    const handler = aboutKey(options, 'key', toChange, async ({ caller, context, key }) => {
      const revision = revisionIn(context, 'revision', 0);
      const action = await actionOf(verb, context, keys.bodies);
      return changeKey(caller, { key, revision, action, by: caller.name, nowMs: clock.wallMs() });
    });
    router.post(`/ui/data/key/${verb}`, writes(toChange), handler);
  }
}

/** The handler of a route about the key or folder in one parameter. */
function aboutKey(
  { answer, keys: { host } }: KeyRoutesOptions,
  parameter: 'key' | 'prefix',
  needs: (context: Context) => readonly Need[],
  handle: (request: KeyRequest) => Promise<unknown>,
): Handler {
  return (context) =>
    answer(context, async (caller) => {
      const key = keyIn(context, parameter);
      const text = String(context.query[parameter] ?? '');
      // The decoder skips what it cannot read, which would name another key.
      if (!/^[\w+/-]*={0,2}$/.test(text) || (parameter === 'key' && key.length === 0)) {
        throw new ApiError(Status.INVALID_ARGUMENT, `${parameter}: expected a name in base64url`);
      }
      if (host === undefined) return handle({ context, caller, key, rights: allRights });
      refuseOnHost(host, key);
      const rights = await host.rightsOf(context);
      // The guard may have decided by the rules that the host had saved.
      rights.permit(needs(context));
      return handle({ context, caller, key, rights }).catch((error: unknown) => {
        const lacksRight = isApiError(error, 'permissionDenied') && entryName(key) !== undefined;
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

function keyIn(context: Context, name: string): Buffer {
  return Buffer.from(String(context.query[name] ?? ''), 'base64url');
}

function revisionIn(context: Context, name: string, least: number): number {
  const text = String(context.query[name]);
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw new ApiError(Status.INVALID_ARGUMENT, `${name}: expected a revision`);
}

async function actionOf(verb: KeyAction['verb'], context: Context, bodies: BodyReader): Promise<KeyAction> {
  if (verb === 'delete') return { verb };
  if (verb === 'put-back') return { verb, readAt: revisionIn(context, 'at', 1) };
  return new Promise((resolve, reject) => {
    bodies.read(context.req, (body) => {
      if (typeof body !== 'string') resolve({ verb, value: body });
      else if (body === 'too large') reject(new ApiError(Status.INVALID_ARGUMENT, 'the value is too large'));
      else reject(new ApiError(Status.DEADLINE_EXCEEDED, 'the value did not arrive in time'));
    });
  });
}

/** Other keys than entries are shown all or not at all. */
function sees(rights: TokenRights, key: Buffer): boolean {
  const name = entryName(key);
  return name === undefined || rights.sees(toRead('key', keyLabel(name)));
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
