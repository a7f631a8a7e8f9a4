// `service deregister`: removes one instance from the registry. Several hosts may use the same id;
// then the last part of the key (`host-a~web-1~3s06d1go`) identifies the instance.

import { remove } from '../../common/wire/api/txn.ts';
import {
  holderText,
  type LeaseRecord,
  leaseRecordKey,
  leaseRecords,
} from '../../registry/records/leases/lease-record.ts';
import { syncHolder } from '../../registry/records/sync/sync-records.ts';
import { changeWithNote } from '../change-author.ts';
import { askCluster } from '../cluster-call.ts';
import type { ListedInstance } from '../reads/registry-read.ts';
import { usageError, withServiceName } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { findInstance } from './find-instance.ts';

export const serviceDeregister = defineVerb({
  name: 'service deregister',
  usage: 'NAME ID',
  summary: 'removes an instance from the registry',
  options: noOptions,
  async run({ args, session }) {
    const [service, id, ...more] = withServiceName(args);
    if (!service || !id || more.length > 0) {
      throw usageError('service deregister needs two arguments, the name of the service and the id of the instance');
    }
    const { key, slot, instances } = await findInstance(session, service, id);
    await changeWithNote(session, [remove(key)], 'rollcall service deregister');
    session.out.write(`deregistered ${service}/${id}\n`, { service, id });
    const holder = await holderOf(
      session,
      instances.find((listed) => listed.key === key),
    );
    if (holder !== undefined) session.out.complain(returnWarning(holder, slot === id ? slot : id));
    return 0;
  },
});

/** The process that keeps the instance registered; undefined if there is none. */
async function holderOf(session: Session, listed: ListedInstance | undefined): Promise<LeaseRecord | undefined> {
  if (listed === undefined || listed.lease === 0n) return undefined;
  const key = Buffer.from(leaseRecordKey(listed.instance.node, listed.lease));
  const { kvs } = await askCluster(session, 'range', { key });
  return kvs[0] === undefined ? undefined : leaseRecords.parse(kvs[0].value);
}

/** The most frequent complaint about registries: a removed service returns. */
function returnWarning(holder: LeaseRecord, id: string): string {
  if (holder.holder === syncHolder) {
    return `warning: ${holder.node} will register it again within a minute; drain it, or change it where it comes from`;
  }
  const returns = `warning: ${holderText(holder)} still runs and will register it again within a minute`;
  if (holder.holder !== 'agent') return `${returns}; stop that process instead`;
  const path = `/v1/agent/service/deregister/${encodeURIComponent(id)}`;
  return `${returns}; remove its definition file there, or send PUT ${path} to that agent`;
}
