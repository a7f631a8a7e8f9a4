// Records what an operator grants to a joined host, so that another token does not take it away.

import { unless } from '../../common/wire/api/errors.ts';
import { type HostPermissions, hostRecords } from '../../registry/records/access/join-records.ts';
import { combined } from '../identity/host-permissions.ts';
import type { Change, KnownRecords } from '../identity/known-records.ts';
import { changeRecords } from './end-access.ts';
import type { JoinStore } from './join-store.ts';

/** `rights.services` are names. Does nothing for a host that has not joined. */
export async function noteGrant(store: JoinStore, node: string, rights: HostPermissions): Promise<void> {
  const decide = ({ hosts }: KnownRecords): Change | undefined => {
    const host = hosts.get(node);
    return host && { writes: { [hostRecords.key(node)]: { ...host, granted: combined(host.granted, rights) } } };
  };
  // A full cluster still changes roles, and the role shows most grants by itself.
  await unless(['noSpace'], () => changeRecords(store, [hostRecords.key(node)], decide));
}
