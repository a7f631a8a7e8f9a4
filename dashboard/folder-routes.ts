// The routes of the view Keys that are about many keys. key-door.ts decides who gets them. None of them
// changes a key: the page imports and deletes a folder key by key, through key-routes.ts.

import type { BodyProblem } from '../common/port/gateway/request-body.ts';
import type { Routes } from '../common/port/routes/routes.ts';
import { ApiError, Status } from '../common/wire/api/status.ts';
import { type KeyRoutesOptions, keyDoor, keyIn } from './key-door.ts';
import { entriesMax, searchCharsMax } from './keys/folder-messages.ts';
import { readFolder, readLevel, readNamed, searchKeys } from './keys/folder-reader.ts';

export function addFolderRoutes(router: Routes, options: KeyRoutesOptions): void {
  const door = keyDoor(router, options);
  door.read('/ui/data/keys', 'prefix', ({ caller, context, key, rights }) =>
    readLevel(caller, key, keyIn(context, 'after'), rights.sees, rights.maySeeBelow),
  );
  door.read('/ui/data/keys/search', 'prefix', async ({ caller, context, key: prefix, rights }) => {
    const words = String(context.query.words ?? '');
    if (words.length > searchCharsMax) {
      throw new ApiError(Status.INVALID_ARGUMENT, `words: expected at most ${searchCharsMax} characters`);
    }
    return searchKeys(caller, { prefix, after: keyIn(context, 'after'), rights }, words);
  });
  door.read('/ui/data/keys/folder', 'prefix', ({ caller, context, key: prefix, rights }) =>
    readFolder(caller, { prefix, after: keyIn(context, 'after'), rights }, context.query.values === 'true'),
  );
  // The review of an import. Its names do not fit into a query.
  door.change('/ui/data/keys/named', 'prefix', async ({ caller, context, key: prefix, rights }) => {
    const body = await new Promise<Buffer | BodyProblem>((resolve) => options.keys.bodies.read(context.req, resolve));
    if (typeof body === 'string') throw new ApiError(Status.INVALID_ARGUMENT, `the request is ${body}`);
    const ids = body.toString().split('\n', entriesMax + 1);
    if (ids.length > entriesMax || !ids.every((id) => /^[\w-]{2,}$/.test(id))) {
      throw new ApiError(Status.INVALID_ARGUMENT, `expected 1 to ${entriesMax} lines, each a name in base64url`);
    }
    const keys = ids.map((id) => Buffer.from(id, 'base64url'));
    return readNamed(caller, { prefix, rights }, keys);
  });
}
