// Decides whether a secret admits a stranger, and counts the uses of tokens that have a limit. Pure.

import {
  type HostRecord,
  joinTokenRecords,
  type MachineKind,
  type TokenRecord,
} from '../../registry/records/access/join-records.ts';
import { tokenDigest, tokenState } from '../trust/join-records.ts';
import { JoinRefused, UnknownSecret } from '../trust/join-routes.ts';
import { tokenIdOf } from '../trust/join-token.ts';
import type { Change, KnownRecords } from './known-records.ts';

export interface Applicant {
  readonly kind: MachineKind;
  /** The digest of its key. */
  readonly key: string;
  /** The IP address that it has called from. */
  readonly from: string;
}

export interface ValidToken {
  readonly id: string;
  readonly record: TokenRecord;
  /** Belongs into the change that admits the machine, so that a use is counted exactly if it is made. */
  readonly spending: Change['writes'];
}

const keyChars = 16;
/** In a use, instead of a key: no second process may share it any more. */
const closed = '-';
const remedy = 'create another with "rollcall join-token create"';

/** Returns the refusal instead of throwing it: a machine that is known can do without. */
export function judgeToken(
  records: KnownRecords,
  secret: string,
  { from, key, kind }: Applicant,
  nowMs: number,
): ValidToken | JoinRefused {
  const id = tokenIdOf(secret);
  const record = records.tokens.get(id);
  if (record === undefined || record.digest !== tokenDigest(secret, record.isReader)) {
    return new UnknownSecret(`the cluster does not know this token; ${remedy}`);
  }
  // A token for core nodes also admits hosts.
  if (kind === 'core' && record.kind !== 'core')
    return new JoinRefused(`the token ${id} is for hosts, not for core nodes`);
  const usedBy = record.usedBy ?? [];
  // The core node and the host of a machine count once together.
  const shared =
    record.kind === 'core' ? usedBy.find((use) => use.from === from && use[kind] === undefined) : undefined;
  const others = usedBy.filter((use) => use !== shared);
  const problem = problemOf({ ...record, usedBy: others }, nowMs);
  if (problem !== undefined) return new JoinRefused(`the token ${id} ${problem}; ${remedy}`);
  const spent = { ...record, usedBy: [...others, { ...shared, from, [kind]: key.slice(0, keyChars) }] };
  return { id, record, spending: record.usesMax === undefined ? {} : { [joinTokenRecords.key(id)]: spent } };
}

/** The use of a removed host must not admit a core node at its address. */
export function closingUse(records: KnownRecords, { key, tokenId }: HostRecord): Change['writes'] {
  const token = records.tokens.get(tokenId);
  const open = token?.usedBy?.find(({ core, host }) => core === undefined && host === key.slice(0, keyChars));
  if (token?.kind !== 'core' || open === undefined) return {};
  const usedBy = token.usedBy!.map((use) => (use === open ? { ...use, core: closed } : use));
  return { [joinTokenRecords.key(tokenId)]: { ...token, usedBy } };
}

/** Whether this core node is among those that have used a token with a limit. */
export function hasUsed(token: TokenRecord | undefined, key: string): boolean {
  return token?.usedBy?.some(({ core }) => core === key.slice(0, keyChars)) ?? false;
}

function problemOf(token: TokenRecord, nowMs: number): string | undefined {
  const time = (ms = 0): string => new Date(ms).toISOString().replace(/\.\d+/, '');
  switch (tokenState(token, nowMs)) {
    case 'revoked':
      return `was revoked at ${time(token.revokedMs)}`;
    case 'expired':
      return `has expired at ${time(token.expiresMs)}`;
    case 'used up':
      return `is used up: ${token.usesMax === 1 ? 'one machine has' : `${token.usesMax} machines have`} joined with it`;
    case 'valid':
      return undefined;
  }
}
