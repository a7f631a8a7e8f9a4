// What every output format of `-w` implements: a method for each kind of response, which prints it
// or rejects it as unsupported. test/cli compares the output with etcdctl's byte for byte.

import type * as m from '../../common/wire/api/generated/messages.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { ExitError, exitCodes } from '../exit-error.ts';
import type { Output } from '../terminal/output.ts';

export interface EndpointHealth {
  readonly endpoint: string;
  readonly healthy: boolean;
  /** In Go's duration format. */
  readonly took: string;
  /** Empty when healthy. */
  readonly error: string;
}

export interface EndpointAnswer<T> {
  readonly endpoint: string;
  readonly response: T;
}

/** The release of Rollcall for each row of a list, where it is known. */
export type Releases = readonly (string | undefined)[];

export type OutputFormat = 'simple' | 'json' | 'table' | 'fields' | 'protobuf';
export type MemberChange = 'added' | 'removed' | 'updated' | 'promoted';

/** A response with a text of its own in the simple format; the other formats print the message. */
export interface PlainAnswer<T extends MessageWithHeader> {
  readonly type: MessageType<T>;
  readonly response: T;
  /** Lines of the simple format, without the last line end. */
  readonly text: string;
  /** What `fields` prints: the header. If absent, it rejects the response, like etcdctl. */
  readonly fields?: 'header';
}

interface MessageWithHeader {
  readonly header: m.ResponseHeader | undefined;
}

export interface Printer {
  readonly format: OutputFormat;
  /** `valueOnly` omits the keys; for the simple format only. */
  get(response: m.RangeResponse, valueOnly?: boolean): void;
  put(response: m.PutResponse): void;
  del(response: m.DeleteRangeResponse): void;
  txn(response: m.TxnResponse): void;
  watch(response: m.WatchResponse): void;
  leaseGrant(response: m.LeaseGrantResponse): void;
  leaseRevoke(id: bigint, response: m.LeaseRevokeResponse): void;
  leaseKeepAlive(response: m.LeaseKeepAliveResponse): void;
  leaseTimeToLive(response: m.LeaseTimeToLiveResponse, keys: boolean): void;
  leaseList(response: m.LeaseLeasesResponse): void;
  memberList(response: m.MemberListResponse, releases?: Releases): void;
  memberChange(change: MemberChange, id: bigint, response: MemberChangeResponse): void;
  alarms(response: m.AlarmResponse): void;
  endpointHealth(health: readonly EndpointHealth[]): void;
  endpointStatus(answers: readonly EndpointAnswer<m.StatusResponse>[], releases?: Releases): void;
  endpointHashKv(answers: readonly EndpointAnswer<m.HashKVResponse>[]): void;
  roleGet(role: string, response: m.AuthRoleGetResponse): void;
  roleList(response: m.AuthRoleListResponse): void;
  plain<T extends MessageWithHeader>(answer: PlainAnswer<T>): void;
}

export type MemberChangeResponse =
  m.MemberAddResponse | m.MemberRemoveResponse | m.MemberUpdateResponse | m.MemberPromoteResponse;

export interface PrinterOptions {
  readonly hex: boolean;
  readonly out: Output;
}

/** The method of a format for responses that it does not support. */
export function unsupported(format: OutputFormat): () => never {
  return () => {
    throw new ExitError(exitCodes.badFeature, `${format} not supported as output format`);
  };
}
