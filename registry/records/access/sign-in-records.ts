// The links and sessions of the dashboard. access/login/DESIGN.md has the rules.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { withLease } from '../lifetimes.ts';

/** Stands before the stored kind of a record with roles. Otherwise, 0.4.0 would give its holder all keys. */
const limited = 'limited ';

/** A sign-in link or a session. One with a damaged field lets nobody in. */
export const signInRecords = declareRecord({
  key: '/rollcall-join/sign-ins/DIGEST',
  description:
    "a sign-in link or a session of the [dashboard](dashboard.md#signing-in); `DIGEST` is the hash of the link's or session's secret",
  writers: ['core', 'operator'],
  lifetime: withLease,
  secrets: ['user'],
  schema: v.object({
    kind: v.pipe(
      v.string(),
      v.transform((kind) => kind.replace(limited, '')),
      v.picklist(['link', 'session']),
    ),
    /** The person, for the history. */
    name: v.string(),
    mayWrite: field.flag,
    /** Named roles, which limit a link and its session. */
    roles: v.optional(v.array(v.string())),
    createdMs: field.number,
    expiresMs: v.number(),
    /** The user who showed a password, and a digest of the stored password. Absent for links and their sessions. */
    user: v.optional(v.object({ name: v.string(), passwordMark: v.string() })),
    /** The address of the browser. */
    from: field.optionalString,
  }),
  format: (record) => JSON.stringify({ ...record, kind: (record.roles === undefined ? '' : limited) + record.kind }),
  unreadable: 'absent',
});
export type SignInRecord = RecordOf<typeof signInRecords>;
