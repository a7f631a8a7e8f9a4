// What the audit log tells about each call: which keys, leases, users or members it was about.
// Never values, passwords or tokens: only the fields that are named here are logged.

import {
  type AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  type AuthenticateRequest,
  type AuthRoleAddRequest,
  type AuthRoleDeleteRequest,
  type AuthRoleGrantPermissionRequest,
  type AuthRoleRevokePermissionRequest,
  type AuthUserGrantRoleRequest,
  type AuthUserRevokeRoleRequest,
  type CampaignRequest,
  type CampaignResponse,
  type CompactionRequest,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type DowngradeRequest,
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LockRequest,
  type LockResponse,
  type MemberAddRequest,
  type MemberAddResponse,
  type MoveLeaderRequest,
  PermissionType,
  type ProclaimRequest,
  type PutRequest,
  type RequestOp,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
  type WatchRequest,
} from '../../common/wire/api/generated/messages.ts';
import type { MethodName } from '../../common/wire/api/generated/service.ts';
import { isReadOnly } from '../service/request-checks.ts';

/** The bytes of a key, or of another name that a client has chosen. */
export type Details = Readonly<Record<string, unknown>>;

export interface CallKind<Request = never, Response = never> {
  /** Reads are logged only if that was asked for, or if they were refused. */
  readonly isRead: boolean | ((request: Request) => boolean);
  /** `response` is undefined if the call has failed. */
  readonly details: (request: Request, response: Response | undefined) => Details;
}

/** A transaction lists this many operations, and the number of the others. */
export const operationsMax = 128;

const nothing = (): Details => ({});
const write = <Request, Response = unknown>(details: CallKind<Request, Response>['details']) => ({
  isRead: false,
  details,
});
const read = <Request = unknown>(details: (request: Request) => Details = nothing) => ({ isRead: true, details });

interface Range {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

const range = ({ key, rangeEnd }: Range): Details => (rangeEnd.length === 0 ? { key } : { key, rangeEnd });
const leaseId = (id: bigint): Details => (id === 0n ? {} : { lease: id.toString(16) });
const memberId = (id: bigint): Details => ({ targetMember: id.toString(16) });
const lease = ({ id }: { id: bigint }): Details => leaseId(id);
const member = ({ id }: { id: bigint }): Details => memberId(id);
const targetUser = ({ name }: { name: string }): Details => ({ targetUser: name });
const name = ({ name }: { name: Buffer }): Details => ({ name });
const nameOf = (names: Readonly<Record<string, number>>, value: number): string =>
  Object.keys(names).find((each) => names[each] === value) ?? String(value);

export const callKinds: { readonly [name in MethodName]: CallKind } = {
  range: read(range),
  rangeStream: read(range),
  watch: read(({ createRequest }: WatchRequest) => (createRequest === undefined ? {} : range(createRequest))),
  put: write((request: PutRequest) => ({ key: request.key, ...leaseId(request.lease) })),
  deleteRange: write((request: DeleteRangeRequest, response: DeleteRangeResponse | undefined) => ({
    ...range(request),
    ...(response === undefined ? {} : { deleted: response.deleted }),
  })),
  txn: { isRead: isReadOnly, details: txn },
  compact: write(({ revision }: CompactionRequest) => ({ compactRevision: revision })),

  leaseGrant: write((request: LeaseGrantRequest, response: LeaseGrantResponse | undefined) => ({
    ...leaseId(response?.id ?? request.id),
    ttl: response?.ttl ?? request.ttl,
  })),
  leaseRevoke: write(lease),
  leaseKeepAlive: read(lease),
  leaseTimeToLive: read(lease),
  leaseLeases: read(),

  lock: write((request: LockRequest, response: LockResponse | undefined) => ({
    name: request.name,
    ...leaseId(request.lease),
    ...(response === undefined ? {} : { key: response.key }),
  })),
  unlock: write(({ key }: { key: Buffer }) => ({ key })),
  campaign: write((request: CampaignRequest, response: CampaignResponse | undefined) => ({
    name: request.name,
    ...leaseId(request.lease),
    ...(response?.leader === undefined ? {} : { key: response.leader.key }),
  })),
  proclaim: write(({ leader }: Pick<ProclaimRequest, 'leader'>) => (leader === undefined ? {} : { key: leader.key })),
  resign: write(({ leader }: Pick<ProclaimRequest, 'leader'>) => (leader === undefined ? {} : { key: leader.key })),
  leader: read(name),
  observe: read(name),

  memberAdd: write(({ peerUrls, isLearner }: MemberAddRequest, response: MemberAddResponse | undefined) => ({
    ...(response?.member === undefined ? {} : member(response.member)),
    peerUrls,
    isLearner,
  })),
  memberRemove: write(member),
  memberUpdate: write(({ id, peerUrls }: { id: bigint; peerUrls: string[] }) => ({ ...memberId(id), peerUrls })),
  memberPromote: write(member),
  memberList: read(),
  moveLeader: write(({ targetId }: MoveLeaderRequest) => memberId(targetId)),

  alarm: {
    isRead: ({ action }: AlarmRequest) => action === AlarmRequestAlarmAction.GET,
    details: (request: AlarmRequest) => ({
      action: nameOf(AlarmRequestAlarmAction, request.action),
      alarm: nameOf(AlarmType, request.alarm),
      ...memberId(request.memberId),
    }),
  },
  status: read(),
  hash: read(),
  hashKv: read(),
  defragment: write(nothing),
  // It reads, but everything, password hashes included.
  snapshot: write(nothing),
  downgrade: write(({ version }: DowngradeRequest) => ({ version })),

  authEnable: write(nothing),
  authDisable: write(nothing),
  authStatus: read(),
  authenticate: write(({ name }: AuthenticateRequest) => ({ targetUser: name })),
  userAdd: write(targetUser),
  userGet: read(targetUser),
  userList: read(),
  userDelete: write(targetUser),
  userChangePassword: write(targetUser),
  userGrantRole: write(({ user, role }: AuthUserGrantRoleRequest) => ({ targetUser: user, role })),
  userRevokeRole: write(({ name, role }: AuthUserRevokeRoleRequest) => ({ targetUser: name, role })),
  roleAdd: write(({ name }: AuthRoleAddRequest) => ({ role: name })),
  roleGet: read(({ role }: { role: string }) => ({ role })),
  roleList: read(),
  roleDelete: write(({ role }: AuthRoleDeleteRequest) => ({ role })),
  roleGrantPermission: write(({ name, perm }: AuthRoleGrantPermissionRequest) => ({
    role: name,
    ...(perm === undefined ? {} : { permission: nameOf(PermissionType, perm.permType), ...range(perm) }),
  })),
  roleRevokePermission: write((request: AuthRoleRevokePermissionRequest) => ({
    role: request.role,
    ...range(request),
  })),
};

/** The operations that were carried out; if the transaction has failed, those of both branches. */
function txn(request: TxnRequest, response: TxnResponse | undefined): Details {
  const all = [...operations(request, response)];
  const left = all.length - operationsMax;
  return {
    ...(response === undefined ? {} : { succeeded: response.succeeded }),
    operations: all.slice(0, operationsMax),
    ...(left > 0 ? { operationsNotLogged: left } : {}),
  };
}

function* operations({ success, failure }: TxnRequest, response: TxnResponse | undefined): Generator<Details> {
  const branch = response === undefined ? [...success, ...failure] : response.succeeded ? success : failure;
  for (const [at, op] of branch.entries()) yield* operation(op, response?.responses[at]);
}

function* operation(op: RequestOp, response: ResponseOp | undefined): Generator<Details> {
  const { requestPut: put, requestDeleteRange, requestRange, requestTxn } = op;
  if (put !== undefined) yield { put: put.key, ...leaseId(put.lease) };
  else if (requestDeleteRange !== undefined) yield named('deleteRange', requestDeleteRange);
  else if (requestRange !== undefined) yield named('range', requestRange);
  else if (requestTxn !== undefined) yield* operations(requestTxn, response?.responseTxn);
}

function named(call: string, { key, rangeEnd }: Range): Details {
  return rangeEnd.length === 0 ? { [call]: key } : { [call]: key, rangeEnd };
}
