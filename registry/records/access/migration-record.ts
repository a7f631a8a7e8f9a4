// The mark with which core nodes migrate the roles only once for each release (server/node/migrate-roles.ts).

import * as v from 'valibot';
import { declareRecord } from '../declaration.ts';
import { untilDeleted } from '../lifetimes.ts';

export const migrationRecord = declareRecord({
  key: 'registry/migrated',
  description: 'the `release` whose permissions the roles have been given',
  writers: ['core'],
  lifetime: untilDeleted,
  schema: v.object({ release: v.string() }),
  unreadable: 'absent',
});
