// `-w protobuf`: the message as received, without any framing. For structs of etcdctl's client
// library that embed a header (leases), etcdctl prints only that header, and so does this.

import * as m from '../../common/wire/api/generated/messages.ts';
import { type Codec, encode } from '../../common/wire/protobuf/codec.ts';
import { memberChangeTypes } from './names.ts';
import { type Printer, type PrinterOptions, unsupported } from './printer.ts';

export function createProtobufPrinter({ out }: PrinterOptions): Printer {
  const write = <T>(codec: Codec<T>, message: T): void => out.write(encode(codec, message));
  const message =
    <T>(codec: Codec<T>) =>
    (response: T): void =>
      write(codec, response);
  const headerOnly = ({ header }: { readonly header: m.ResponseHeader | undefined }): void =>
    write(m.ResponseHeader, header ?? m.ResponseHeader.create());
  const refuse = unsupported('protobuf');
  return {
    format: 'protobuf',
    get: message(m.RangeResponse),
    put: message(m.PutResponse),
    del: message(m.DeleteRangeResponse),
    txn: message(m.TxnResponse),
    // The client library does not expose the id of a watch, nor the server's message when it is
    // cancelled.
    watch: (response) => write(m.WatchResponse, { ...response, watchId: 0, cancelReason: '' }),
    leaseGrant: headerOnly,
    leaseRevoke: (_, response) => write(m.LeaseRevokeResponse, response),
    leaseKeepAlive: headerOnly,
    leaseTimeToLive: headerOnly,
    leaseList: headerOnly,
    memberList: message(m.MemberListResponse),
    memberChange: (change, _, response) => write(memberChangeTypes[change], response),
    alarms: message(m.AlarmResponse),
    endpointHealth: refuse,
    endpointStatus: refuse,
    endpointHashKv: refuse,
    roleGet: (_, response) => write(m.AuthRoleGetResponse, response),
    roleList: message(m.AuthRoleListResponse),
    plain: ({ type, response }) => write(type, response),
  };
}
