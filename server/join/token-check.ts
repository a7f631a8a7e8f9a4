// Decides whether a secret lets a machine in, and counts the uses of tokens that have a limit.

import { JoinDelayed, JoinRefused } from '../../common/join/join-routes.ts';
import { type MachineKind, secretDigest, tokenIdOf } from '../../common/join/join-token.ts';
import { type TokenRecord, type TokenUse, tokenRecordKey, tokenState } from '../../registry/model/join-records.ts';
import type { JoinStore } from './join-store.ts';

/** The caller has shown nothing that the cluster knows, and may be guessing. */
export class UnknownSecret extends JoinRefused {}

export interface AcceptedToken {
  readonly id: string;
  readonly record: TokenRecord;
  /** Call it when nothing else speaks against the machine. The same key counts once. */
  spend(): Promise<void>;
}

export interface Applicant {
  readonly kind: MachineKind;
  readonly secret: string;
  /** The digest of its key. */
  readonly key: string;
  /** The IP address that it has called from. */
  readonly from: string;
}

const keyChars = 16;
const remedy = 'create another with "rollcall join-token create"';

/** Rejects with JoinRefused. A token for core nodes also admits hosts. */
export async function acceptToken(
  store: JoinStore,
  { from, key, kind, secret }: Applicant,
  nowMs: number,
): Promise<AcceptedToken> {
  const id = tokenIdOf(secret);
  const { record, revision } = await store.read<TokenRecord>(tokenRecordKey(id));
  if (record?.digest !== secretDigest(secret))
    throw new UnknownSecret(`the cluster does not know this token; ${remedy}`);
  if (kind === 'core' && record.kind !== 'core')
    throw new JoinRefused(`the token ${id} is for hosts, not for core nodes`);
  const user = key.slice(0, keyChars);
  const usedBy = record.usedBy ?? [];
  // The core node and the host of a machine count once together.
  const isSameMachine = (use: TokenUse): boolean => use.from === from && use[kind] === undefined;
  const own = usedBy.find((use) => use[kind] === user) ?? usedBy.find(isSameMachine);
  const others = usedBy.filter((use) => use !== own);
  const problem = problemOf({ ...record, usedBy: others }, nowMs);
  if (problem !== undefined) throw new JoinRefused(`the token ${id} ${problem}; ${remedy}`);
  return {
    id,
    record,
    async spend() {
      if (record.usesMax === undefined || own?.[kind] === user) return;
      const next = { ...record, usedBy: [...others, { ...own, from, [kind]: user }] };
      const isCounted = await store.swap(tokenRecordKey(id), revision, next);
      if (!isCounted) throw new JoinDelayed('another machine is using the same token');
    },
  };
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
