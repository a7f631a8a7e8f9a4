// `-w fields`: one `"Name" : value` per line, with strings quoted as in Go; for scripts without a
// JSON parser.

import { printableLine } from '../../common/printable-text.ts';
import type { KeyValue, LeaseKeepAliveResponse, ResponseHeader } from '../../common/wire/api/generated/messages.ts';
import { hex16, hexId } from '../format/go-number.ts';
import { goQuote } from '../format/go-quote.ts';
import { alarmName, eventName, permissionName } from './names.ts';
import { type Printer, type PrinterOptions, unsupported } from './printer.ts';

export function createFieldsPrinter({ hex, out }: PrinterOptions): Printer {
  const field = (name: string, value: string | number | bigint | boolean): void => out.write(`"${name}" : ${value}\n`);
  const clusterId = (id: bigint): string => (hex ? hexId(id) : String(id));
  const leaseId = (id: bigint): string => (hex ? hex16(id) : String(id));
  const blank = (): void => out.write('\n');

  const header = (head: ResponseHeader | undefined): void => {
    field('ClusterID', clusterId(head?.clusterId ?? 0n));
    field('MemberID', clusterId(head?.memberId ?? 0n));
    // Responses that are not about keys have no revision.
    if (head !== undefined && head.revision > 0) field('Revision', head.revision);
    field('RaftTerm', head?.raftTerm ?? 0);
  };
  const keyValue = (prefix: string, kv: KeyValue): void => {
    field(`${prefix}Key`, goQuote(kv.key));
    field(`${prefix}CreateRevision`, kv.createRevision);
    field(`${prefix}ModRevision`, kv.modRevision);
    field(`${prefix}Version`, kv.version);
    field(`${prefix}Value`, goQuote(kv.value));
    field(`${prefix}Lease`, leaseId(kv.lease));
  };
  const lease = (response: LeaseKeepAliveResponse): void => {
    header(response.header);
    field('ID', leaseId(response.id));
    field('TTL', response.ttl);
  };

  const refuse: () => never = unsupported('fields');

  const printer: Printer = {
    format: 'fields',
    get(response) {
      header(response.header);
      for (const kv of response.kvs) keyValue('', kv);
      field('More', response.more);
      field('Count', response.count);
    },
    put(response) {
      header(response.header);
      if (response.prevKv !== undefined) keyValue('Prev', response.prevKv);
    },
    del(response) {
      header(response.header);
      field('Deleted', response.deleted);
      for (const kv of response.prevKvs) keyValue('Prev', kv);
    },
    txn(response) {
      header(response.header);
      field('Succeeded', response.succeeded);
      for (const { responseRange, responsePut, responseDeleteRange, responseTxn } of response.responses) {
        if (responseRange !== undefined) printer.get(responseRange);
        else if (responsePut !== undefined) printer.put(responsePut);
        else if (responseDeleteRange !== undefined) printer.del(responseDeleteRange);
        else if (responseTxn !== undefined) printer.txn(responseTxn);
      }
    },
    watch(response) {
      header(response.header);
      for (const { type, kv, prevKv } of response.events) {
        field('Type', eventName(type));
        if (prevKv !== undefined) keyValue('Prev', prevKv);
        if (kv !== undefined) keyValue('', kv);
      }
    },
    leaseGrant: lease,
    leaseRevoke: (_, response) => header(response.header),
    leaseKeepAlive: lease,
    leaseTimeToLive(response) {
      lease(response);
      field('GrantedTTL', response.grantedTtl);
      for (const key of response.keys) field('Key', goQuote(key));
    },
    leaseList(response) {
      header(response.header);
      for (const { id } of response.leases) field('ID', leaseId(id));
    },
    memberList(response) {
      header(response.header);
      for (const member of response.members) {
        field('ID', clusterId(member.id));
        field('Name', goQuote(member.name));
        for (const url of member.peerUrls) field('PeerURL', goQuote(url));
        for (const url of member.clientUrls) field('ClientURL', goQuote(url));
        field('IsLearner', member.isLearner);
        blank();
      }
    },
    memberChange: refuse,
    alarms(response) {
      header(response.header);
      for (const { memberId, alarm } of response.alarms) {
        field('MemberID', clusterId(memberId));
        field('AlarmType', alarmName(alarm));
        blank();
      }
    },
    endpointHealth(health) {
      for (const { endpoint, healthy, took, error } of health) {
        field('Endpoint', goQuote(endpoint));
        field('Health', healthy);
        field('Took', took);
        field('Error', printableLine(error));
        blank();
      }
    },
    endpointStatus(answers) {
      for (const { endpoint, response } of answers) {
        header(response.header);
        field('Version', goQuote(response.version));
        field('StorageVersion', goQuote(response.storageVersion));
        field('DBSize', response.dbSize);
        field('DBSizeInUse', response.dbSizeInUse);
        field('DBSizeQuota', response.dbSizeQuota);
        field('Leader', response.leader);
        field('IsLearner', response.isLearner);
        field('RaftIndex', response.raftIndex);
        field('RaftTerm', response.raftTerm);
        field('RaftAppliedIndex', response.raftAppliedIndex);
        field('Errors', `[${response.errors.map(printableLine).join(' ')}]`);
        field('Endpoint', goQuote(endpoint));
        field('DowngradeTargetVersion', goQuote(response.downgradeInfo?.targetVersion ?? ''));
        field('DowngradeEnabled', response.downgradeInfo?.enabled ?? false);
        blank();
      }
    },
    endpointHashKv(answers) {
      for (const { endpoint, response } of answers) {
        header(response.header);
        field('Endpoint', goQuote(endpoint));
        field('Hash', response.hash);
        field('HashRevision', response.hashRevision);
        blank();
      }
    },
    roleGet(_, response) {
      header(response.header);
      for (const { permType, key, rangeEnd } of response.perm) {
        // Two spaces, like etcdctl.
        field('PermType', ` ${permissionName(permType)}`);
        field('Key', goQuote(key));
        field('RangeEnd', goQuote(rangeEnd));
      }
    },
    roleList(response) {
      header(response.header);
      out.write(`${['"Roles" :', ...response.roles.map((role) => goQuote(role))].join(' ')}\n`);
    },
    plain({ response, fields }) {
      if (fields === undefined) refuse();
      header(response.header);
    },
  };
  return printer;
}
