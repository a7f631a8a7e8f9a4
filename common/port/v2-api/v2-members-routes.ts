// `/v2/members` and `/v2/machines`: etcd's v2 members API (etcd v3.4
// etcdserver/api/v2http/client.go) on top of the Cluster calls of any `Service`, for tools of that
// time: `ETCDCTL_API=2 etcdctl member list|add|remove|update`, `cluster-health`.

import type { Context } from 'koa';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import type { Call, MaybePromise } from '../../wire/api/call.ts';
import { isApiError } from '../../wire/api/errors.ts';
import {
  type Member,
  MemberAddRequest,
  MemberListRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
  type ResponseHeader,
  StatusRequest,
} from '../../wire/api/generated/messages.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { ApiError } from '../../wire/api/status.ts';
import type { Routes } from '../routes/routes.ts';
import { BodyRefused, readBoundedBody } from './bounded-body.ts';
import { isUnauthorized } from './keys/v2-error.ts';
import { V2Credentials } from './v2-credentials.ts';

type MemberCalls = 'authenticate' | 'memberList' | 'memberAdd' | 'memberRemove' | 'memberUpdate' | 'status';

export interface V2MembersOptions {
  readonly service: Pick<Service, MemberCalls>;
  /**
   * Whether the id belonged to a removed member; v2 distinguishes it from an unknown id. Default:
   * never.
   */
  readonly isRemoved?: (id: bigint) => boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

const root = '/v2/members';
const methods = ['GET', 'POST', 'DELETE', 'PUT'] as const;
/** Enough for several hundred URLs. */
const bodyBounds = { what: 'body', bytesMax: 64 * 1024, withinMs: 30_000 } as const;

export function addV2MembersRoutes(router: Routes, options: V2MembersOptions): void {
  const api = new V2MembersApi(options);
  router.all(root, 'cluster', (context) => api.serve(context));
  router.all(`${root}/{*path}`, 'cluster', (context) => api.serve(context));
  router.get('/v2/machines', 'cluster', (context) => api.machines(context));
}

/** The response is `{"message":…}` (etcd httptypes.HTTPError). */
class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

class V2MembersApi {
  readonly #options: V2MembersOptions;
  readonly #credentials: V2Credentials;

  constructor(options: V2MembersOptions) {
    this.#options = options;
    this.#credentials = new V2Credentials(options.service);
  }

  async serve(context: Context): Promise<void> {
    const path = context.path.slice(root.length).replace(/^\//, '');
    try {
      switch (context.method) {
        case 'HEAD':
        case 'GET':
          return await this.#get(context, path);
        case 'POST':
          return await this.#add(context);
        case 'DELETE':
          return await this.#remove(context, path);
        case 'PUT':
          return await this.#update(context, path);
        default:
          return notAllowed(context, methods.join(', '));
      }
    } catch (error) {
      this.#refuse(context, error);
    }
  }

  /** Lists the client URLs of all members in one line. */
  async machines(context: Context): Promise<void> {
    try {
      const { members } = await this.#list(context);
      context.type = 'text/plain';
      context.body = members
        .flatMap(({ clientUrls }) => clientUrls)
        .sort()
        .join(', ');
    } catch (error) {
      this.#refuse(context, error);
    }
  }

  async #get(context: Context, path: string): Promise<void> {
    const { header, members } = await this.#list(context);
    setClusterId(context, header);
    if (path === '') {
      sendJson(context, 200, { members: members.map(v2Member) });
      return;
    }
    if (path !== 'leader') throw new HttpError(404, 'Not found');
    const { leader } = await this.#as(context, (call) => this.#options.service.status(StatusRequest.create(), call));
    const member = members.find(({ id }) => id === leader);
    if (member === undefined) throw new HttpError(503, 'During election');
    sendJson(context, 200, v2Member(member));
  }

  async #add(context: Context): Promise<void> {
    const peerUrls = await this.#readPeerUrls(context);
    const { header, member } = await this.#as(context, (call) =>
      this.#options.service.memberAdd(MemberAddRequest.create({ peerUrls }), call),
    );
    setClusterId(context, header);
    sendJson(context, 201, v2Member(member!));
  }

  async #remove(context: Context, path: string): Promise<void> {
    if (path === '') return notAllowed(context, 'GET, POST');
    const id = memberId(path);
    const { service } = this.#options;
    await this.#change(context, id, (call) => service.memberRemove(MemberRemoveRequest.create({ id }), call));
  }

  async #update(context: Context, path: string): Promise<void> {
    if (path === '') return notAllowed(context, 'GET, POST');
    const id = memberId(path);
    const peerUrls = await this.#readPeerUrls(context);
    const { service } = this.#options;
    await this.#change(context, id, (call) => service.memberUpdate(MemberUpdateRequest.create({ id, peerUrls }), call));
  }

  /** Changes the member `id`; if it does not exist, throws v2's error for that. */
  async #change(
    context: Context,
    id: bigint,
    change: (call: Call) => MaybePromise<{ header: ResponseHeader | undefined }>,
  ): Promise<void> {
    try {
      const { header } = await this.#as(context, change);
      setClusterId(context, header);
      context.status = 204;
    } catch (error) {
      if (isApiError(error, 'memberNotFound')) throw this.#absent(context, id);
      throw error;
    }
  }

  /**
   * The refusal was linearizable, so this member already knows whether the other one was removed.
   */
  #absent({ method }: Context, id: bigint): HttpError {
    const isGone = method === 'DELETE' && this.#options.isRemoved?.(id) === true;
    return isGone
      ? new HttpError(410, `Member permanently removed: ${hex(id)}`)
      : new HttpError(404, `No such member: ${hex(id)}`);
  }

  /** Lists the members that this member knows, without asking a quorum. */
  async #list(context: Context): Promise<{ header: ResponseHeader | undefined; members: Member[] }> {
    const request = MemberListRequest.create({ linearizable: false });
    return this.#as(context, (call) => this.#options.service.memberList(request, call));
  }

  #as<T>({ req }: Context, work: (call: Call) => MaybePromise<T>): Promise<T> {
    return this.#credentials.as(req, async (call) => work(call));
  }

  async #readPeerUrls({ req }: Context): Promise<string[]> {
    const type = (req.headers['content-type'] ?? '').split(';', 1)[0]!.trim().toLowerCase();
    if (type !== 'application/json') throw new HttpError(415, `Bad Content-Type ${type}, accept application/json`);
    const body = await readBoundedBody(req, this.#options.clock, bodyBounds);
    let value: unknown;
    try {
      value = JSON.parse(body.toString('utf8'));
    } catch (error) {
      throw new HttpError(400, (error as Error).message);
    }
    const urls = (value as { peerURLs?: unknown } | null)?.peerURLs;
    if (!Array.isArray(urls) || !urls.every((url) => typeof url === 'string')) {
      throw new HttpError(400, 'expected {"peerURLs":["http://host:port"]}');
    }
    return urls;
  }

  #refuse(context: Context, error: unknown): void {
    const refusal = httpError(error);
    if (refusal === undefined) {
      this.#options.log.error('a v2 request failed unexpectedly', {
        where: context.path,
        error: error instanceof Error ? error.stack : String(error),
      });
    }
    context.status = refusal?.status ?? 500;
    context.set('Content-Type', 'application/json');
    context.body = JSON.stringify({ message: refusal?.message ?? 'Internal Server Error' });
  }
}

/**
 * Returns undefined for errors that are not meant for clients. Where etcd reports "Internal Server
 * Error", this gives the reason.
 */
function httpError(error: unknown): HttpError | undefined {
  if (error instanceof HttpError) return error;
  if (error instanceof BodyRefused) return new HttpError(400, error.message);
  if (isUnauthorized(error)) return new HttpError(401, 'Insufficient credentials');
  if (isApiError(error, 'peerUrlsExist')) return new HttpError(409, 'membership: peerURL exists');
  if (isApiError(error, 'memberExists')) return new HttpError(409, 'membership: ID exists');
  if (isApiError(error, 'memberBadUrls')) return new HttpError(400, (error as ApiError).message);
  if (isApiError(error, 'readonlyProxy')) return new HttpError(501, (error as ApiError).message);
  return error instanceof ApiError ? new HttpError(500, error.message) : undefined;
}

function v2Member({ id, name, peerUrls, clientUrls }: Member): object {
  return { id: hex(id), name, peerURLs: peerUrls, clientURLs: clientUrls };
}

/** Formats an id like Go's types.ID. */
function hex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

function memberId(text: string): bigint {
  if (!/^[0-9a-fA-F]{1,16}$/.test(text)) throw new HttpError(404, `No such member: ${text}`);
  return BigInt(`0x${text}`);
}

function setClusterId(context: Context, header: ResponseHeader | undefined): void {
  if (header !== undefined) context.set('X-Etcd-Cluster-Id', hex(header.clusterId));
}

function sendJson(context: Context, status: number, value: object): void {
  context.status = status;
  context.set('Content-Type', 'application/json');
  context.body = `${JSON.stringify(value)}\n`;
}

function notAllowed(context: Context, allow: string): void {
  context.status = 405;
  context.set('Allow', allow);
  context.body = 'Method Not Allowed\n';
}
