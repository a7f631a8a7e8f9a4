// Signs people in to the dashboard of a core node, with a link or a password, and finds the session of a
// request. A session counts only below /ui. ../../dashboard/DESIGN.md has the rules.

import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import {
  type Basis,
  hasEnded,
  type NewSignIn,
  passwordMarkOf,
  type SignIn,
  SignIns,
} from '../../access/login/sign-ins.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { parseHostPort } from '../../common/config/host-port.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import { type BodyProblem, BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError, isApiError } from '../../common/wire/api/errors.ts';
import { AuthenticateRequest } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { type LoginCode, sessionHeader } from '../../dashboard/messages.ts';
import { signInRecords } from '../../registry/records/access/sign-in-records.ts';
import type { LoginLanes } from '../auth/login-lanes.ts';
import type { Requester } from '../commands/generated/commands.ts';
import { keyRange } from '../mvcc/key-range.ts';
import type { CoreNode } from '../node/core-node.ts';
import { ownCall } from './own-calls.ts';
import { changesAnything } from './person-rules.ts';

const bodyBytesMax = 4_096;
/** Anybody can cause such a read, and it counts against the limits of root. */
const lookupsMax = 64;
/** Hosts that join change the users all the time. */
const sweepAfterMs = 500;
const codeTtlMs = 300_000;

const ended = new ApiError(Status.UNAUTHENTICATED, 'your session has ended: sign in again');
const deadLink = new ApiError(
  Status.UNAUTHENTICATED,
  'this link was used, has expired or was revoked: "rollcall dashboard link" prints a new one',
);

export interface SessionsOptions extends Pick<RoleEnvironment, 'clock' | 'limitList' | 'log' | 'random'> {
  readonly node: Pick<CoreNode, 'alarms' | 'onUsersChange' | 'requireUser' | 'service' | 'store' | 'users'>;
  readonly lanes: LoginLanes;
  readonly ttlMs: number;
  /** Makes the text for `rollcall login` from its secret. Undefined if this node cannot sign certificates. */
  readonly codeWriter: () => ((secret: string) => string) | undefined;
}

/** Marks the token of etcd's API that stands in for a session while the cluster has no space for one. */
const withoutSpace = 'full:';

export interface Person {
  readonly name: string;
  /** The session of a link or a single sign-on, which has its own rights. Absent for a user. */
  readonly link?: Pick<SignIn, 'mayWrite' | 'roles' | 'signOn'>;
}

interface Admission {
  readonly session: string;
}

export class Sessions {
  readonly #options: SessionsOptions;
  readonly #signIns: SignIns;
  readonly #bodies: BodyReader;
  readonly #lookups = new FairShare({ name: 'session lookups', max: lookupsMax });
  readonly #sweep: Task;
  readonly #listed: readonly ((() => void) | undefined)[];

  constructor(options: SessionsOptions) {
    this.#options = options;
    this.#signIns = new SignIns({ ...options, service: options.node.service, call: () => ownCall() });
    this.#bodies = new BodyReader(options.clock, bodyBytesMax);
    const { key, rangeEnd } = signInRecords.range;
    const stored = this.#signIns.limit(() => options.node.store.keys.count(keyRange(key, rangeEnd)));
    this.#listed = [this.#lookups, stored].map((limit) => options.limitList?.add(limit));
    this.#sweep = new Task(options, { name: 'delete ended sessions', isPatient: true, run: () => this.#deleteEnded() });
    options.node.onUsersChange(() => void (stored.used > 0 && this.#sweep.want(sweepAfterMs)));
  }

  /**
   * Undefined if the request names no session; rejects if that has ended. Only a change asks the majority, so an
   * open page outlives it.
   */
  async of(request: IncomingMessage, { isChange = false } = {}): Promise<Person | undefined> {
    const secret = String(request.headers[sessionHeader] ?? '');
    if (secret === '') return undefined;
    if (secret.startsWith(withoutSpace)) return this.#ofToken(secret.slice(withoutSpace.length));
    const session = await this.#sessionOf(request, isChange);
    return session.user === undefined ? { name: session.name, link: session } : { name: session.user.name };
  }

  /** Undefined if the basis is gone. */
  async begin(person: Omit<NewSignIn, 'kind' | 'ttlMs'>, peer: string, basis?: Basis): Promise<Admission | undefined> {
    const { log, ttlMs } = this.#options;
    const { name, signOn, user } = person;
    const from = parseHostPort(peer)?.host ?? 'a socket';
    const session = await this.#signIns.add({ ...person, kind: 'session', from, ttlMs }, basis);
    if (session === undefined) return undefined;
    const way = signOn ? { with: 'sign-on', subject: signOn.subject } : { with: user ? 'password' : 'link' };
    log.info('somebody has signed in to the dashboard', { name, from, ...way });
    return { session };
  }

  addRoutes(router: Routes): void {
    router.post('/ui/session', 'public', async (context) => {
      context.set('Cache-Control', 'no-store');
      context.body = await this.#signIn(context);
    });
    router.delete('/ui/session', 'public', async (context) => {
      const session = await this.#lookUp(String(context.get(sessionHeader)), new GatewayCall(context.req).peer);
      if (session !== undefined) await this.#signIns.end(session);
      context.body = {};
    });
    router.post('/ui/session/code', 'public', async (context) => {
      context.set('Cache-Control', 'no-store');
      const secret = String(context.get(sessionHeader));
      if (secret === '') throw new ApiError(Status.INVALID_ARGUMENT, 'only a session of the dashboard gets a code');
      if (secret.startsWith(withoutSpace)) throw apiError('noSpace');
      context.body = await this.#codeFor(await this.#sessionOf(context.req, true));
    });
  }

  close(): void {
    for (const unlist of this.#listed) unlist?.();
    this.#bodies.close();
    void this.#sweep.stop();
  }

  async #sessionOf(request: IncomingMessage, isChange: boolean): Promise<SignIn> {
    const secret = String(request.headers[sessionHeader] ?? '');
    const known = isChange ? undefined : await this.#signIns.find(secret, { serializable: true });
    // Another member may have made it a moment ago.
    const session = known ?? (await this.#lookUp(secret, new GatewayCall(request).peer));
    if (session?.kind !== 'session' || hasEnded(session, this.#options.node.users)) throw ended;
    return session;
  }

  async #codeFor({ id, name }: SignIn): Promise<LoginCode> {
    const write = this.#options.codeWriter();
    if (write === undefined)
      throw new ApiError(Status.FAILED_PRECONDITION, '"rollcall login" needs a cluster that was set up with --init');
    const secret = await this.#signIns.add({ kind: 'code', name, mayWrite: false, session: id, ttlMs: codeTtlMs });
    return { command: `rollcall login ${write(secret!)}` };
  }

  /** They are refused anyway, but commands cannot know that, and would list them. */
  async #deleteEnded(): Promise<void> {
    const { users } = this.#options.node;
    for (const session of await this.#signIns.list()) if (hasEnded(session, users)) await this.#signIns.end(session);
  }

  /** Nobody could revoke it, so it ends when there is space again. */
  async #ofToken(token: string): Promise<Person> {
    const { node } = this.#options;
    if (!node.alarms.noSpace) throw ended;
    // Whatever is wrong with the token, the person must sign in again.
    const user = await this.#userWith(token).catch(() => undefined);
    if (user === undefined) throw ended;
    return { name: user };
  }

  /** Rejects if the token is not valid. */
  async #userWith(token: string): Promise<string | undefined> {
    const call = outgoingCall({ metadata: new Map([['token', token]]) });
    return ((await this.#options.node.requireUser(call)) as Requester | undefined)?.user;
  }

  /** Asks the majority. */
  async #lookUp(secret: string, peer: string): Promise<SignIn | undefined> {
    const release = this.#lookups.take([addressOf(peer), `connection ${peer}`]);
    if (release === undefined) throw apiError('tooManyRequests');
    return this.#signIns.find(secret).finally(release);
  }

  async #signIn({ req, res }: Context): Promise<Admission> {
    const body = await new Promise<Buffer | BodyProblem>((resolve) => this.#bodies.read(req, resolve));
    const { link, name, password } = (typeof body === 'string' ? undefined : objectIn(body)) ?? {};
    const { peer } = new GatewayCall(req);
    if (typeof link === 'string') return this.#withLink(link, peer);
    if (typeof name === 'string' && typeof password === 'string') {
      const call = outgoingCall({ peer });
      // A login that nobody waits for must not hold up its lane.
      res.once('close', () => call.cancel());
      return this.#withPassword({ name, password }, call);
    }
    throw new ApiError(Status.INVALID_ARGUMENT, 'expected JSON with "link", or with "name" and "password"');
  }

  async #withLink(secret: string, peer: string): Promise<Admission> {
    const link = await this.#lookUp(secret, peer);
    if (link?.kind !== 'link') throw deadLink;
    const admission = await this.begin({ name: link.name, mayWrite: link.mayWrite, roles: link.roles }, peer, { link });
    if (admission === undefined) throw deadLink;
    return admission;
  }

  async #withPassword(login: Pick<AuthenticateRequest, 'name' | 'password'>, call: Call): Promise<Admission> {
    const { lanes, node } = this.#options;
    const { name } = login;
    const { token } = await lanes.run(login, call, () =>
      node.service.authenticate(AuthenticateRequest.create(login), call),
    );
    const user = { name, passwordMark: passwordMarkOf(name, node.users) };
    // A new password ends the token, so the mark is that of the password that was shown.
    await this.#userWith(token);
    const ranges = node.users.rangesOf(name);
    const mayWrite = ranges !== undefined && changesAnything(ranges);
    return this.begin({ name, mayWrite, user }, call.peer).then(
      (admission) => admission!,
      (error: unknown) => (isApiError(error, 'noSpace') ? { session: withoutSpace + token } : Promise.reject(error)),
    );
  }
}
