// Reads the records of joining for the commands that manage it.

import type { Authority } from '../../common/join/authority.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { type JoinRecord, parseJoinRecord } from '../../registry/model/join-records.ts';
import { authorityKey } from '../../registry/model/key-kinds.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { readRows } from '../reads/registry-read.ts';
import type { Session } from '../session.ts';

export async function readRecord<T extends JoinRecord>(session: Session, key: string): Promise<T | undefined> {
  const { kvs } = await orExit(session.client.range(RangeRequest.create({ key: Buffer.from(key) }), session.call()));
  return parseJoinRecord<T>(kvs[0]?.value);
}

export async function readAuthority(session: Session): Promise<Authority> {
  const authority = await readRecord<Authority>(session, authorityKey);
  if (authority !== undefined) return authority;
  throw new ExitError(
    exitCodes.error,
    'this cluster has no CA of its own: start one core node with --init (docs/security.md); on etcd, use "rollcall cert create"',
  );
}

/** By the part of the key after the prefix. */
export async function readRecords<T extends JoinRecord>(session: Session, prefix: string): Promise<Map<string, T>> {
  const { rows } = await readRows(session, prefix);
  return new Map(
    rows.flatMap(({ key, value }) => {
      const record = parseJoinRecord<T>(value);
      return record === undefined ? [] : [[key.toString().slice(prefix.length), record] as const];
    }),
  );
}
