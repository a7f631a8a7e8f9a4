// The routes of the view Keys that are about one key and its history. key-door.ts decides who gets them.
// A value is the whole body of its request or response.

import type { Context } from 'koa';
import type { BodyReader } from '../common/port/gateway/request-body.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { changeKey, type KeyAction } from './key-changes.ts';
import { type KeyRoutesOptions, keyDoor } from './key-door.ts';
import { latestEdits } from './key-edits.ts';
import { valueAt } from './key-history.ts';
import type { ShownKey } from './key-messages.ts';
import { readKey, readRevision } from './key-reader.ts';
import { contentOf } from './key-scope.ts';

export function addKeyRoutes(router: Routes, options: KeyRoutesOptions): void {
  const { clock, keys } = options;
  const door = keyDoor(router, options);
  door.read('/ui/data/keys/edits', 'any', ({ caller, rights }) =>
    latestEdits(
      caller,
      keys.host === undefined ? ['entry', 'plain'] : keys.host.isForwarding ? [] : ['entry'],
      rights.sees,
    ),
  );
  door.read('/ui/data/key', 'key', async ({ caller, key, rights }): Promise<ShownKey> => {
    return { ...(await readKey(caller, key)), mayWrite: rights.mayChange(key) };
  });
  door.read('/ui/data/key/revision', 'key', ({ caller, key }) => readRevision(caller, key));
  door.read('/ui/data/key/value', 'key', async ({ caller, context, key }) => {
    const { value } = contentOf(await valueAt(caller, key, revisionIn(context, 'at', 1)));
    // A browser must never run what somebody has stored.
    context.set({ 'Content-Security-Policy': 'sandbox', 'Content-Disposition': 'attachment' });
    context.type = 'application/octet-stream';
    context.body = value;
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
