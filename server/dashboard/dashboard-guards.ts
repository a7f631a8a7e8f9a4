// Finds out who uses the dashboard of a core node: the person of a session, or the user of a token or certificate
// that the API would accept. Each question about that person is decided by the permissions of its moment.

import type { IncomingMessage } from 'node:http';
import { type Access, accessOf, fullAccess, type Lack } from '../../access/acl/access.ts';
import { isFromThisHost } from '../../access/acl/operations-sight.ts';
import { wholeCatalog } from '../../access/acl/rights.ts';
import { namedRole } from '../../access/etcd-roles/people-roles.ts';
import { callToken } from '../../common/client/auth/call-token.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import type { Guard, Guards } from '../../common/port/routes/routes.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { PageCaller } from '../../dashboard/page-caller.ts';
import type { AuditOptions } from '../audit/audited-service.ts';
import type { UserRanges } from '../auth/user-ranges.ts';
import { keyBytes } from '../mvcc/key-range.ts';
import type { CoreNode } from '../node/core-node.ts';
import { withOwnCalls } from './own-calls.ts';
import { changesAnything, rangesOfLink, rulesOf } from './person-rules.ts';
import type { Person, Sessions } from './sessions.ts';

export interface DashboardGuards {
  readonly guards: Guards;
  /** For a request that has passed a guard. */
  callerOf(request: IncomingMessage): PageCaller;
}

const denied = (advice: string): ApiError =>
  new ApiError(Status.PERMISSION_DENIED, `${apiError('permissionDenied').message}: ${advice}`);

export function dashboardGuards(node: CoreNode, sessions: Sessions, audit?: AuditOptions): DashboardGuards {
  const callers = new WeakMap<IncomingMessage, PageCaller>();
  const check = async (request: IncomingMessage, { isChange = false } = {}): Promise<void> => {
    const call = new GatewayCall(request);
    const session = await sessions.of(request, { isChange });
    if (session === undefined && isChange) await node.replica.linearize();
    if (session === undefined && callToken(call.metadata) !== undefined) await node.requireUser(call);
    const user = session === undefined ? node.userOf(call) : undefined;
    const person = session ?? (user === undefined ? undefined : { name: user });
    const caller = callerFor(node, { audit, person, request });
    const hasRole = person?.link || node.users.find(person?.name ?? '')?.roles.some(namedRole);
    if (!hasRole && caller.access().lack(...wholeCatalog)) {
      if (person === undefined) throw new ApiError(Status.UNAUTHENTICATED, apiError('userEmpty').message);
      throw denied(
        'the dashboard needs a user with a role of "rollcall access grant", or with the role rollcall-reader',
      );
    }
    callers.set(request, { ...caller, person: session?.name, check: () => check(request) });
  };
  const read: Guard = ({ req }, proceed) => check(req).then(proceed);
  const write: Guard = async ({ req }, proceed) => {
    await check(req, { isChange: true });
    const { mayWrite, person } = callers.get(req)!;
    // With users, the route refuses, and the audit log then says what was tried.
    if (mayWrite || node.hasUsers) return proceed();
    const problem = person ? 'this session may only read' : 'changes need a browser on the same host';
    const advice = '"rollcall dashboard link --write" prints a link for changes';
    throw new ApiError(Status.PERMISSION_DENIED, `${problem}; ${advice}`);
  };
  return { guards: { read, write }, callerOf: (request) => callers.get(request)! };
}

interface Visit {
  readonly request: IncomingMessage;
  readonly person: Person | undefined;
  readonly audit: AuditOptions | undefined;
}

function callerFor(node: CoreNode, { audit, person, request }: Visit): PageCaller {
  const { certificateName, peer } = new GatewayCall(request);
  const [name, address] = [person?.name ?? 'somebody', request.socket.remoteAddress];
  const ofLink = person?.link && rangesOfLink(person.link);
  const subject = person?.link?.signOn?.subject;
  const origin = { isLink: subject === undefined ? ofLink && true : undefined, subject } as const;
  const ranges = (): UserRanges | undefined => ofLink ?? (person && node.users.rangesOf(person.name));
  const report = (lack: Lack): void => {
    const key = typeof lack === 'string' ? undefined : lack.stored && keyBytes(lack.stored.key);
    const who = { user: person?.name, link: origin.isLink, subject, certificate: certificateName, address: peer };
    audit?.log.add({ call: 'dashboard', ...who, key, result: 'PERMISSION_DENIED' });
  };
  const access = (): Access => {
    const now = ranges();
    return node.hasUsers || ofLink ? accessOf({ mode: 'enforce', rules: now && rulesOf(now), report }) : fullAccess;
  };
  // The API itself is open without authentication; the dashboard need not be.
  const mayWrite = ranges() ? changesAnything(ranges()!) : isFromThisHost(request);
  return {
    service: withOwnCalls(node.service, { certificateName, peer, person: person && { name, ...origin } }),
    call: () => outgoingCall(),
    mayWrite,
    name: `${name} at ${address}`,
    account: subject === undefined ? (ofLink ? undefined : person && `user ${name}`) : `subject ${subject}`,
    holder: [addressOf(peer), name],
    access,
    whenCurrent: async () => node.replica.linearize(),
    permit(...needs) {
      if (access().lack(...needs) === undefined) return;
      const isReader = !mayWrite && needs.some(({ stored }) => stored?.level === 'write');
      throw denied(isReader ? 'this session may only read' : 'your roles do not allow this');
    },
  };
}
