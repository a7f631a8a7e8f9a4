// Reads the ACLs from the cluster once, for commands. Hosts follow them instead (followed-acls.ts).

import type { Service } from '../../common/wire/api/generated/service.ts';
import { readTree } from '../../registry/kv/kv-reads.ts';
import { aclRecords, tokenUseRecords } from '../../registry/records/access/acl-records.ts';
import { AclTable } from './acl-table.ts';

export async function readAcls(service: Service): Promise<AclTable> {
  const { rows } = await readTree(service, aclRecords.prefix);
  return new AclTable(rows.map((row) => ({ ...row, value: row.value.toString() })));
}

/** By accessor: the day on which a token was last used. */
export async function readLastUses(service: Service): Promise<ReadonlyMap<string, string>> {
  const prefix = tokenUseRecords.key('');
  const { rows } = await readTree(service, prefix);
  return new Map(rows.map(({ key, value }) => [key.slice(prefix.length), value.toString()]));
}
