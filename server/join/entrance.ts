// The join routes of a core node (common/join/join-routes.ts): reads and checks requests, limits how
// many are in progress, and turns refusals into responses. The admissions decide.

import type { KeyObject } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { TLSSocket } from 'node:tls';
import { keyDigest } from '../../common/join/authority.ts';
import * as join from '../../common/join/join-routes.ts';
import { type BodyProblem, BodyReader } from '../../common/port/gateway/request-body.ts';
import { type Guard, Routes } from '../../common/port/routes/routes.ts';
import { smallBodyBytesMax } from '../../common/port/serve/small-sides.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import { segmentProblem } from '../../registry/model/key-layout.ts';
import { nodeNameProblem } from '../../registry/model/node-name.ts';
import { isPeerUrl } from '../peer/peer-target.ts';
import { UnknownSecret } from './token-check.ts';

/** Further callers come back later, so that a fleet that joins leaves room for other work. */
const requestsMax = 128;
/** Only the caller with a wrong secret waits, and meanwhile it takes nobody's turn. */
const wrongSecretDelayMs = 1_000;
const listMax = 200;

/** A request with the IP address of its caller. */
export type Received<Request> = Request & { readonly from: string };

export interface EntranceOptions extends RoleEnvironment {
  /** PEM, the newest first. */
  readonly certificates: () => readonly string[];
  /** Why this node cannot decide now; undefined if it can. */
  readonly whyNotReady: () => string | undefined;
  readonly host: (request: Received<join.HostRequest>, key: KeyObject) => Promise<join.HostAnswer>;
  readonly rights: (request: join.RightsRequest, key: KeyObject) => Promise<join.RightsAnswer>;
  readonly core: (request: Received<join.CoreRequest>, key: KeyObject) => Promise<join.CoreAnswer>;
}

type Fields = Readonly<Record<string, unknown>>;

export function openEntrance(options: EntranceOptions): { readonly routes: Routes; close(): void } {
  const { clock, log } = options;
  const bodies = new BodyReader(clock, smallBodyBytesMax);
  const refusals = new ThrottledLog(log, clock, { burst: 20, perSecond: 0.2 });
  /** A key has one request for each route at a time, so no machine takes the turns of the others. */
  const inProgress = new Set<string>();
  const decide = async <Answer>(turn: string, work: () => Promise<Answer>): Promise<Answer> => {
    if (inProgress.has(turn)) throw new join.JoinDelayed('it is still working on the last request of this machine');
    const problem = inProgress.size >= requestsMax ? 'many machines are joining' : options.whyNotReady();
    if (problem !== undefined) throw new join.JoinDelayed(problem);
    inProgress.add(turn);
    try {
      return await work();
    } finally {
      inProgress.delete(turn);
    }
  };
  const machine: Guard = async (context, proceed) => {
    try {
      if (keyOf(context.req) === undefined) throw new join.JoinRefused('this route needs a client certificate');
      await proceed();
    } catch (error) {
      const isRefused = error instanceof join.JoinRefused;
      if (!isRefused && !(error instanceof join.JoinDelayed || error instanceof ApiError)) throw error;
      if (isRefused) refusals.warn(`refused a machine: ${error.message}`, { peer: context.req.socket.remoteAddress });
      if (error instanceof UnknownSecret)
        await new Promise<void>((resolve) => clock.after(wrongSecretDelayMs, resolve));
      context.status = isRefused ? 403 : 503;
      context.body = { error: messageOf(error), ask: (error as join.JoinDelayed).ask } satisfies join.RefusalBody;
    }
  };
  const routes = new Routes({ machine });
  const post = <Request>(
    path: string,
    read: (fields: Fields) => Request,
    answer: (request: Received<Request>, key: KeyObject) => Promise<object>,
  ) => {
    routes.post(path, 'machine', async (context) => {
      const key = keyOf(context.req)!;
      const body = await new Promise<Buffer | BodyProblem>((resolve) => bodies.read(context.req, resolve));
      const fields = typeof body === 'string' ? undefined : objectIn(body);
      if (fields === undefined) throw new join.JoinRefused('the request must be a JSON object of at most 64 KiB');
      const request = {
        ...read(fields as Fields),
        from: context.req.socket.remoteAddress?.replace(/^::ffff:/, '') ?? '',
      };
      context.body = await decide(`${path} ${keyDigest(key)}`, () => answer(request, key));
    });
  };
  routes.get(join.joinPaths.authorities, 'public', (context) => {
    context.body = { certificates: options.certificates(), nowMs: clock.wallMs() } satisfies join.AuthoritiesAnswer;
  });
  post(join.joinPaths.host, hostRequest, options.host);
  post(join.joinPaths.rights, rightsRequest, options.rights);
  post(join.joinPaths.core, coreRequest, options.core);
  return { routes, close: () => bodies.close() };
}

/** The handshake has proved that the caller has the private half. */
function keyOf({ socket }: IncomingMessage): KeyObject | undefined {
  return (socket as Partial<TLSSocket>).getPeerX509Certificate?.()?.publicKey;
}

type Check = (text: string) => string | undefined;

const anyText: Check = () => undefined;
const nodeName: Check = (text) => nodeNameProblem('the name', text);

function text(value: unknown, field: string, check = anyText): string {
  const problem = typeof value === 'string' ? check(value) : 'expected text';
  if (problem !== undefined) throw new join.JoinRefused(`${field}: ${problem}`);
  return value as string;
}

function optional(value: unknown, field: string, check = anyText): string | undefined {
  return value === undefined ? undefined : text(value, field, check);
}

function list(value: unknown, field: string, check: Check): string[] {
  if (Array.isArray(value) && value.length > 0 && value.length <= listMax)
    return value.map((each) => text(each, field, check));
  throw new join.JoinRefused(`${field}: expected a list of 1 to ${listMax} entries`);
}

function hostRequest(fields: Fields): join.HostRequest {
  return {
    node: text(fields.node, 'node', nodeName),
    formerNode: optional(fields.formerNode, 'formerNode', nodeName),
    isFormerOver: fields.isFormerOver === true,
    secret: optional(fields.secret, 'secret'),
    user: optional(fields.user, 'user'),
    password: optional(fields.password, 'password'),
  };
}

function rightsRequest(fields: Fields): join.RightsRequest {
  return {
    node: text(fields.node, 'node', nodeName),
    services: list(fields.services, 'services', (name) => segmentProblem('service', name)),
  };
}

function coreRequest({ name, peerUrls, secret }: Fields): join.CoreRequest {
  return {
    name: text(name, 'name', (given) => segmentProblem('member', given)),
    secret: optional(secret, 'secret'),
    peerUrls:
      peerUrls === undefined
        ? undefined
        : list(peerUrls, 'peerUrls', (url) => (isPeerUrl(url) ? undefined : 'expected a URL')),
  };
}
