// Decides who may use the dashboard of a core node, and as whom its requests act: as the person of a session,
// or with the token or certificate that the API would accept.

import type { IncomingMessage } from 'node:http';
import { callToken } from '../../common/client/call-token.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { isLoopback } from '../../common/config/host-port.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import type { Guard, Guards } from '../../common/port/routes/routes.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { PageCaller } from '../../dashboard/dashboard.ts';
import { defaultPrefix, joinPrefix } from '../../registry/model/key-kinds.ts';
import { rootName } from '../auth/user-ranges.ts';
import type { CoreNode } from '../node/core-node.ts';
import { callAs, type LentCredentials, rightsOf } from './lent-credentials.ts';
import type { Person, Sessions } from './sessions.ts';

export interface DashboardGuards {
  readonly guards: Guards;
  /** For a request that has passed a guard. */
  callerOf(request: IncomingMessage): PageCaller;
}

export function dashboardGuards(node: CoreNode, sessions: Sessions, credentials: LentCredentials): DashboardGuards {
  const found = new WeakMap<IncomingMessage, Person | undefined>();
  const callOf = (request: IncomingMessage): Call => {
    const [call, session] = [new GatewayCall(request), found.get(request)];
    return session === undefined ? call : callAs(session.user ?? rootName, call.peer);
  };
  const check = async (request: IncomingMessage, { isChange = false } = {}): Promise<void> => {
    found.set(request, await sessions.of(request, { isChange }));
    const call = callOf(request);
    const range = { ...prefixRange(defaultPrefix), limit: 1, keysOnly: true, serializable: true };
    try {
      await node.service.range(RangeRequest.create(range), call);
    } catch (error) {
      throw refusalOf(error, call);
    }
    credentials.lend(call);
  };
  // The API itself is open without authentication; the dashboard need not be.
  const mayWrite = (request: IncomingMessage): boolean =>
    found.get(request)?.mayWrite ?? (node.hasUsers || isLoopback(request.socket.remoteAddress ?? ''));
  const read: Guard = ({ req }, proceed) => check(req).then(proceed);
  // The change is then made with the client's credentials.
  const write: Guard = async ({ req }, proceed) => {
    await check(req, { isChange: true });
    if (mayWrite(req)) return proceed();
    const problem = found.get(req) ? 'this session may only read' : 'changes need a browser on the same host';
    throw new ApiError(
      Status.PERMISSION_DENIED,
      `${problem}; "rollcall dashboard link --write" prints a link for changes`,
    );
  };
  const callerOf = (request: IncomingMessage): PageCaller => {
    const session = found.get(request);
    const isOfLink = session !== undefined && session.user === undefined;
    const who = session?.name ?? node.userOf(callOf(request)) ?? 'somebody';
    return {
      service: isOfLink ? withoutJoinRecords(node.service) : node.service,
      mayWrite: mayWrite(request),
      person: session?.name,
      name: `${who} at ${request.socket.remoteAddress}`,
      holder: [addressOf(new GatewayCall(request).peer), who],
      call: () => callOf(request),
      check: () => check(request),
      rights: () => rightsOf(callOf(request), node.service),
    };
  };
  return { guards: { read, write }, callerOf };
}

function refusalOf(error: unknown, call: Call): unknown {
  if (isApiError(error, 'permissionDenied')) {
    const advice = `the dashboard needs a user who may read ${defaultPrefix}, as with the role rollcall-reader`;
    return new ApiError(Status.PERMISSION_DENIED, `${messageOf(error)}: ${advice}`);
  }
  const isStranger = isApiError(error, 'userEmpty') && callToken(call.metadata) === undefined;
  return isStranger ? new ApiError(Status.UNAUTHENTICATED, messageOf(error)) : error;
}

/** A link acts as root, but must not show secrets that would outlive its session. */
function withoutJoinRecords(service: Service): Service {
  return {
    ...service,
    async range(request, call) {
      const response = await service.range(request, call);
      if (request.keysOnly || !response.kvs.some(({ key }) => key.toString().startsWith(joinPrefix))) return response;
      throw new ApiError(Status.PERMISSION_DENIED, `a link does not show the values below ${joinPrefix}`);
    },
  };
}
