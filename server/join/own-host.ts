// The token with which the host on a founder's machine joins. It admits one host, for an hour after the
// founding, so it is of no use to a host that has been removed or has narrower rights. The unit lets the
// host read the file.

import { dirname } from 'node:path';
import type { CoreState } from '../../access/identity/core-machine.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { digestOf } from '../../access/trust/authority.ts';
import { tokenState } from '../../access/trust/join-records.ts';
import { formatToken, secretDigest, tokenIdOf } from '../../access/trust/join-token.ts';
import { makeDirectory, removeFile, replaceFile } from '../../common/runtime/disk/durable-files.ts';
import { newSecret } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { joinTokenRecords, type TokenRecord } from '../../registry/records/access/join-records.ts';
import type { CoreIdentity } from './core-identity.ts';

const lifeMs = 3_600_000;

export function newOwnHost({ clock, random }: RoleEnvironment): CoreState['ownHost'] {
  return { secret: newSecret(random), createdMs: clock.wallMs() };
}

export interface OwnHostOffer {
  readonly path: string;
  readonly identity: CoreIdentity;
  /** `host:port` of this node. */
  readonly endpoint: string;
  readonly store: JoinStore;
  readonly nowMs: number;
}

/** Records the token once, so that its deletion is final. The file exists afterwards exactly if the token is valid. */
export async function offerToOwnHost({ endpoint, identity, nowMs, path, store }: OwnHostOffer): Promise<void> {
  const { authority, ownHost } = identity.state;
  if (ownHost === undefined || Math.abs(nowMs - ownHost.createdMs) >= lifeMs) return removeFile(path);
  const { createdMs, secret } = ownHost;
  const id = tokenIdOf(secret);
  const records = await store.read([joinTokenRecords.key(id)]);
  const known = records.tokens.get(id);
  if (known === undefined ? ownHost.isRecorded : tokenState(known, nowMs) !== 'valid') return removeFile(path);
  const terms = { services: ['*'], kv: false, createdMs, expiresMs: createdMs + lifeMs, usesMax: 1 };
  const record: TokenRecord = { kind: 'host', digest: secretDigest(secret), ...terms };
  if (known === undefined) await store.commit(records, { writes: { [joinTokenRecords.key(id)]: record } });
  if (!ownHost.isRecorded) await identity.keep({ ...identity.state, ownHost: { ...ownHost, isRecorded: true } });
  const proof = { cluster: authority.cluster, authority: digestOf(authority.lineage[authority.trusted - 1]!) };
  await makeDirectory(dirname(path));
  await replaceFile(path, `${formatToken({ kind: 'host', ...proof, secret, endpoints: [endpoint] })}\n`);
}
