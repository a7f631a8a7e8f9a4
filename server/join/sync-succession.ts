// What happens when a sync joins with another token than before. The newer token wins for good, and the
// sync keeps its user, so that it can go on renewing the lease of its instances.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { JoinDelayed, JoinRefused } from '../../common/join/join-routes.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { agentUser } from '../../registry/etcd-roles/wanted-access.ts';
import { instancePrefix } from '../../registry/model/instance-slot.ts';
import { allowsService, type HostRecord, type TokenRecord, tokenRecordKey } from '../../registry/model/join-records.ts';
import { queriesPrefix } from '../../registry/model/key-kinds.ts';
import { copiedQueriesPrefix } from '../../registry/model/routing-keys.ts';
import { isSyncNode, syncNode } from '../../registry/model/sync-records.ts';
import type { JoinStore } from './join-store.ts';

export interface Succession {
  readonly node: string;
  readonly token: TokenRecord;
  /** Undefined if the sync is new, or its token was revoked. */
  readonly before: HostRecord | undefined;
  readonly nowMs: number;
}

/** The names of syncs are only for their own tokens. Throws JoinRefused. */
export function refuseOtherUse({ sync }: TokenRecord, node: string): void {
  if (sync !== undefined && node !== syncNode(sync)) throw new JoinRefused(`this token is only for the sync "${sync}"`);
  if (sync === undefined && isSyncNode(node)) {
    const command = 'rollcall join-token create --sync';
    throw new JoinRefused(`the name "${node}" is that of a sync, which needs a token of "${command}"`);
  }
}

/** Can be repeated after an interruption. Rejects with JoinRefused or JoinDelayed. */
export async function succeedSync(store: JoinStore, succession: Succession): Promise<void> {
  const { before, node, nowMs, token } = succession;
  const key = tokenRecordKey(before?.tokenId ?? '');
  const { record: last, revision } = await store.read<TokenRecord>(key);
  if (last !== undefined && last.revokedMs === undefined) {
    if (last.createdMs > token.createdMs) throw new JoinRefused(`${node} has joined with a newer token than this one`);
    if (!(await store.swap(key, revision, { ...last, revokedMs: nowMs })))
      throw new JoinDelayed('another request is changing the token of this sync');
  }
  await dropOtherServices(store, succession);
  if (token.queries !== true) await dropQueriesRight(store, node);
}

/** Its copies go too, for the reason and in the order of `dropOtherServices`. */
async function dropQueriesRight(store: JoinStore, node: string): Promise<void> {
  const [role, range] = [agentUser(node), prefixRange(queriesPrefix())];
  const granted = (await store.permissionsOf(role)) ?? [];
  if (!granted.some(({ key }) => key.equals(range.key))) return;
  const copies = m.DeleteRangeRequest.create(prefixRange(copiedQueriesPrefix(node)));
  await store.service.deleteRange(copies, store.call());
  await store.revoke(role, granted.length, [range]);
  await store.service.deleteRange(copies, store.call());
}

/** A single key that the sync may not write would keep it from renewing its lease. */
async function dropOtherServices(store: JoinStore, { node, token }: Succession): Promise<void> {
  const granted = await store.servicesOf(node);
  const ranges = granted.filter((it) => !allowsService(token, it)).map((it) => prefixRange(instancePrefix(it, node)));
  const deleteAll = async (): Promise<void> => {
    for (const range of ranges) await store.service.deleteRange(m.DeleteRangeRequest.create(range), store.call());
  };
  // Before, because only the rights show a repeated attempt what is left. After, because the old copy may still write.
  await deleteAll();
  await store.revoke(agentUser(node), granted.length, ranges);
  await deleteAll();
}
