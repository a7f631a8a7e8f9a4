// The routes of the view Keys that are about one key and its history. key-door.ts decides who gets them.
// A value is the whole body of its request or response.

import type { Context } from 'koa';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { deletedKeys } from '../registry/kv/deleted-keys.ts';
import { purgeKeys } from '../registry/kv/kept-store.ts';
import { contentOf } from '../registry/kv/key-access.ts';
import { changeKey, type KeyAction } from '../registry/kv/key-changes.ts';
import { type EditedScope, latestEdits } from '../registry/kv/key-edits.ts';
import { valueAt } from '../registry/kv/key-history.ts';
import type { ShownKey } from '../registry/kv/key-messages.ts';
import { readKey, readRevision } from '../registry/kv/key-reader.ts';
import { entryName, scopeOf } from '../registry/records/key-owner.ts';
import { type KeyRoutesOptions, keyDoor } from './key-door.ts';

export function addKeyRoutes(router: Routes, options: KeyRoutesOptions): void {
  const { clock, keys } = options;
  const door = keyDoor(router, options);
  const scopes = (): readonly EditedScope[] =>
    keys.host === undefined ? ['entry', 'plain'] : keys.host.isForwarding ? [] : ['entry'];
  door.read('/ui/data/keys/edits', 'any', ({ caller, rights }) => latestEdits(caller, scopes(), rights.sees));
  door.read('/ui/data/keys/deleted', 'any', ({ caller, context, rights }) => {
    const text = Buffer.from(String(context.query.text ?? '')).toString('latin1');
    const isWanted = (key: Buffer): boolean =>
      (entryName(key) ?? key.toString('latin1')).includes(text) && rights.sees(key);
    return deletedKeys(caller, scopes(), isWanted, clock.wallMs());
  });
  door.read('/ui/data/key', 'key', async ({ caller, context, key, rights }): Promise<ShownKey> => {
    const reading = { sees: rights.sees, nowMs: clock.wallMs(), wantsAll: context.query.earlier === 'all' };
    return { ...(await readKey(caller, key, reading)), mayWrite: rights.mayChange(key) };
  });
  door.read('/ui/data/key/revision', 'key', ({ caller, key }) => readRevision(caller, key));
  door.read('/ui/data/key/value', 'key', async ({ caller, context, key }) => {
    const { value } = contentOf(await valueAt(caller, key, revisionIn(context, 'at', 1), { nowMs: clock.wallMs() }));
    // A browser must never run what somebody has stored.
    context.set({ 'Content-Security-Policy': 'sandbox', 'Content-Disposition': 'attachment' });
    context.type = 'application/octet-stream';
    context.body = value;
  });
  door.change('/ui/data/key/purge', 'key', async ({ caller, key }) => {
    if (scopeOf(key) === 'own') throw new ApiError(Status.PERMISSION_DENIED, "Rollcall's own keys are read-only");
    return purgeKeys(caller, [key], clock.wallMs());
  });
  for (const verb of ['save', 'delete', 'put-back'] as const) {
    door.change(`/ui/data/key/${verb}`, 'key', async ({ caller, context, key }) => {
      const revision = revisionIn(context, 'revision', 0);
      const action = await actionOf(verb, context, keys.bodies);
      return changeKey(caller, { key, revision, action, by: caller.name, nowMs: clock.wallMs() });
    });
  }
}

function revisionIn(context: Context, name: string, least: number): number {
  const text = String(context.query[name]);
  if (/^\d{1,15}$/.test(text) && Number(text) >= least) return Number(text);
  throw new ApiError(Status.INVALID_ARGUMENT, `${name}: expected a revision`);
}

function flagsIn({ query: { flags } }: Context): { readonly flags?: bigint } {
  if (flags === undefined) return {};
  if (typeof flags === 'string' && /^\d{1,20}$/.test(flags) && BigInt(flags) < 2n ** 64n)
    return { flags: BigInt(flags) };
  throw new ApiError(Status.INVALID_ARGUMENT, 'flags: expected a number of 64 bits');
}

async function actionOf(verb: KeyAction['verb'], context: Context, bodies: BodyReader): Promise<KeyAction> {
  if (verb === 'delete') return { verb };
  if (verb === 'put-back') return { verb, readAt: revisionIn(context, 'at', 1) };
  const flags = flagsIn(context);
  return new Promise((resolve, reject) => {
    bodies.read(context.req, (body) => {
      if (typeof body !== 'string') resolve({ verb, value: body, ...flags });
      else if (body === 'too large') reject(new ApiError(Status.INVALID_ARGUMENT, 'the value is too large'));
      else reject(new ApiError(Status.DEADLINE_EXCEEDED, 'the value did not arrive in time'));
    });
  });
}
