// The links and sessions of the dashboard, and its single sign-on. dashboard/DESIGN.md and access/sign-on/DESIGN.md have the rules.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareRecord } from '../declaration.ts';
import { untilDeleted, withLease } from '../lifetimes.ts';

/** Stands before the stored kind of a record with roles. Otherwise, 0.4.0 would give its holder all keys. */
const limited = 'limited ';

/** A sign-in link, a session, or a code for `rollcall login`. One with a damaged field lets nobody in. */
export const signInRecords = declareRecord({
  key: '/rollcall-join/sign-ins/DIGEST',
  description:
    'a sign-in link or a session of the [dashboard](dashboard.md#signing-in), or a code for `rollcall login`; `DIGEST` is the hash of its secret',
  writers: ['core', 'operator'],
  lifetime: withLease,
  secrets: ['user'],
  schema: v.object({
    kind: v.pipe(
      v.string(),
      v.transform((kind) => kind.replace(limited, '')),
      v.picklist(['link', 'session', 'code']),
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
    /** The provider's `sub`, the groups that have given the roles, and the digest of the sign-in's verifier. */
    signOn: v.optional(v.object({ subject: v.string(), groups: v.array(v.string()), attempt: v.string() })),
    /** Of a code: the id of its session. */
    session: field.optionalString,
    /** The address of the browser. */
    from: field.optionalString,
  }),
  format: (record) => JSON.stringify({ ...record, kind: (record.roles === undefined ? '' : limited) + record.kind }),
  unreadable: 'absent',
});
export type SignInRecord = RecordOf<typeof signInRecords>;

/** Whether nobody on the network can read or change what is sent there. */
export function isProtectedUrl(text: string): boolean {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isLocal = /^(?:localhost|127\.[\d.]+|\[::1\])$/.test(url?.hostname ?? '');
  return url?.protocol === 'https:' || (url?.protocol === 'http:' && isLocal);
}

export const signOnRecord = declareRecord({
  key: '/rollcall-join/sign-on',
  description: 'the provider for [single sign-on](sign-on.md)',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'named',
  secrets: ['clientSecret'],
  schema: v.object({
    issuer: v.pipe(
      v.string(),
      v.check(isProtectedUrl, 'expected an HTTPS URL'),
      // For the URL of a discovery document, the library would accept any issuer.
      v.check(
        (url) => !/[?#@]|\/\.well-known\//.test(url),
        'expected the issuer itself, without /.well-known/ or a query',
      ),
    ),
    clientId: v.pipe(v.string(), v.nonEmpty()),
    /** Empty for a public client. */
    clientSecret: v.string(),
    /** PEM. Empty for the public CAs. */
    ca: v.string(),
    /** The redirect URIs. */
    urls: v.pipe(v.array(v.string()), v.nonEmpty('expected an address of the dashboard')),
    groupsClaim: v.pipe(v.string(), v.nonEmpty('expected the name of a claim')),
    /** Empty for the default. */
    scopes: v.array(v.string()),
  }),
  unreadable: 'absent',
});
export type SignOnRecord = RecordOf<typeof signOnRecord>;

export const groupRecords = declareRecord({
  key: '/rollcall-join/groups/GROUP',
  description: 'the roles that a group of the provider gives at a [single sign-on](sign-on.md)',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'named',
  schema: v.object({ roles: v.array(v.string()) }),
  unreadable: 'absent',
});
