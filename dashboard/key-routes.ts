// The routes of the view Keys, and what each needs under Consul's ACLs.

import type { Context } from 'koa';
import type { Routes } from '../common/port/routes/routes.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { type Need, toRead, toReadAll } from '../registry/acl/rights.ts';
import { keyLabel, reads, wholeCatalog } from '../registry/acl/route-needs.ts';
import { dataPrefix, defaultPrefix, eventsPrefix } from '../registry/model/key-kinds.ts';
import type { Dashboard, PageCaller } from './dashboard.ts';
import { readKey, readLevel } from './key-reader.ts';

/** What a client that may read the agent's API can read there as well. */
const agentPrefixes = [defaultPrefix, dataPrefix];

export interface KeyRoutesOptions {
  readonly dashboard: Dashboard;
  readonly answer: (context: Context, read: (caller: PageCaller) => Promise<unknown>) => Promise<void>;
}

export function addKeyRoutes(router: Routes, { answer, dashboard }: KeyRoutesOptions): void {
  const keyOf = (context: Context, name: string): Buffer => Buffer.from(String(context.query[name] ?? ''), 'base64url');
  const refuseOthers = (key: Buffer): void => {
    if (dashboard.hello.showsAllKeys || agentPrefixes.some((prefix) => key.toString().startsWith(prefix))) return;
    const message = `an agent shows only keys below ${agentPrefixes.join(' and ')}; the dashboard of a core node shows all`;
    throw new ApiError(Status.PERMISSION_DENIED, message);
  };
  router.get(
    '/ui/data/keys',
    reads((context) => keyNeeds(keyOf(context, 'prefix'), true)),
    (context) =>
      answer(context, async (caller) => {
        const prefix = keyOf(context, 'prefix');
        refuseOthers(prefix);
        return readLevel(caller, prefix, keyOf(context, 'after'));
      }),
  );
  router.get(
    '/ui/data/key',
    reads((context) => keyNeeds(keyOf(context, 'key'), false)),
    (context) =>
      answer(context, async (caller) => {
        const key = keyOf(context, 'key');
        refuseOthers(key);
        const details = await readKey(caller, key);
        if (details === undefined) throw new ApiError(Status.NOT_FOUND, 'the key does not exist any more');
        return details;
      }),
  );
}

/** Our own keys include the ACLs and the events. */
function keyNeeds(key: Buffer, isTree: boolean): readonly Need[] {
  const name = key.toString('latin1');
  const ofEvents = name.startsWith(eventsPrefix) ? [toReadAll('event')] : [];
  if (!name.startsWith(dataPrefix)) return [...wholeCatalog, toRead('acl'), ...ofEvents];
  return [{ ...toRead('key', keyLabel(name.slice(dataPrefix.length))), isTree }];
}
