// Gives `rollcall login` a user and a certificate for the code of a session, and deletes that user when the session
// ends. access/sign-on/DESIGN.md has the rules.

import type { KeyObject } from 'node:crypto';
import type { WantedAccess } from '../../access/etcd-roles/wanted-access.ts';
import { JoinStore } from '../../access/join/join-store.ts';
import { hasEnded, type SignIn, SignIns } from '../../access/login/sign-ins.ts';
import { type LoginUser, loginMark, loginUserName, loginUserOf } from '../../access/sign-on/login-user.ts';
import { keyDigest, signed, trustedPem } from '../../access/trust/authority.ts';
import { JoinRefused, type LoginAnswer, UnknownSecret } from '../../access/trust/join-routes.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { unless } from '../../common/wire/api/errors.ts';
import { AuthUserAddRequest, AuthUserDeleteRequest } from '../../common/wire/api/generated/messages.ts';
import { ownCall } from '../dashboard/own-calls.ts';
import { accessOfLink } from '../dashboard/person-rules.ts';
import type { CoreNode } from '../node/core-node.ts';
import type { CoreIdentity } from './core-identity.ts';
import type { LoginConnections } from './login-connections.ts';

const loginsOfSessionMax = 10;
/** Hosts that join change the users all the time. */
const sweepRestMs = 100;
/** A watch of a deleted user is first told why it ends. Otherwise, its client would keep trying to connect. */
const closeAfterMs = 1_000;

export interface LoginsOptions extends RoleEnvironment {
  readonly node: Pick<CoreNode, 'hasUsers' | 'onUsersChange' | 'replica' | 'service' | 'users'>;
  readonly identity: CoreIdentity;
  readonly connections: LoginConnections;
  readonly foreignPrefixes: readonly string[];
  readonly endpoints: () => string[];
  /** Whether a password opens etcd's API. If not, it must not open it by way of the dashboard either. */
  readonly acceptsPasswords: () => boolean;
}

export class Logins {
  readonly #options: LoginsOptions;
  readonly #store: JoinStore;
  readonly #signIns: SignIns;
  readonly #sweep: Task;
  /** The users of logins that have connected to this member. */
  readonly #known = new Set<string>();

  constructor(options: LoginsOptions) {
    const { clock, connections, log, node } = options;
    this.#options = options;
    this.#store = new JoinStore(node.service, () => ownCall(), log);
    this.#signIns = new SignIns({ ...options, ...this.#store });
    this.#sweep = new Task(options, { name: 'end the logins of sessions', isPatient: true, run: () => this.#endOld() });
    connections.isUser = async (name) => {
      // It may have been made at another member a moment ago.
      if (node.users.find(name) === undefined) await node.replica.linearize();
      if (node.users.find(name) !== undefined) this.#known.add(name);
      return this.#known.has(name);
    };
    node.onUsersChange(() => {
      const deleted = new Set([...this.#known].filter((name) => node.users.find(name) === undefined));
      for (const name of deleted) this.#known.delete(name);
      if (deleted.size > 0) clock.after(closeAfterMs, () => connections.end(deleted));
      this.review();
    });
  }

  /** A session or a user may have changed. */
  review(): void {
    this.#sweep.want();
  }

  /** Rejects with JoinRefused or an ApiError. */
  async logIn(secret: unknown, publicKey: KeyObject, from: string): Promise<LoginAnswer> {
    const { clock, endpoints, identity, log, node } = this.#options;
    if (!node.hasUsers) throw new JoinRefused('authentication is off, so a certificate would allow everything');
    const code = typeof secret === 'string' ? await this.#signIns.find(secret) : undefined;
    const session = code?.kind === 'code' ? (await this.#sessions()).get(code.session ?? '') : undefined;
    if (session?.user !== undefined && !this.#options.acceptsPasswords())
      throw new JoinRefused('this cluster accepts no passwords for commands; sign in to the dashboard in another way');
    if (session !== undefined && this.#logins().filter((it) => it.session === session.id).length >= loginsOfSessionMax)
      throw new JoinRefused(
        `a session has at most ${loginsOfSessionMax} logins; sign out of the dashboard to end them`,
      );
    if (session === undefined || !(await this.#signIns.useUp(code!)))
      throw new UnknownSecret(
        'this code was used or has expired, or its session has ended; the dashboard shows a new one',
      );
    const user = loginUserName(session, keyDigest(publicKey));
    const wanted = this.#accessOf(session, user);
    const creation = AuthUserAddRequest.create({ name: user, options: { noPassword: true } });
    // The audit log then says whose user it is.
    const person = { name: session.name, isLink: undefined, subject: session.signOn?.subject };
    await unless(['userAlreadyExists'], () => node.service.userAdd(creation, ownCall({ peer: from, person })));
    await this.#store.grant(wanted);
    log.info('somebody has logged in to the command line', { name: session.name, user, from });
    const { expiresMs, name } = session;
    const subject = { organization: loginMark, commonName: user, publicKey, names: [], usages: ['client'] } as const;
    const nowMs = clock.wallMs();
    const certificate = signed(subject, identity.signer, { nowMs, lifeMs: expiresMs - nowMs });
    const roles = wanted.users.map(({ role }) => role);
    return {
      certificate,
      trusted: trustedPem(identity.state.authority),
      endpoints: endpoints(),
      name,
      roles,
      expiresMs,
    };
  }

  /** Ends the logins of this key, if it has any. */
  async logOut(publicKey: KeyObject): Promise<object> {
    await this.#options.node.replica.linearize();
    const digest = keyDigest(publicKey);
    for (const login of this.#logins()) if (digest.startsWith(login.key)) await this.#delete(login);
    return {};
  }

  close(): void {
    void this.#sweep.stop();
  }

  #logins(): LoginUser[] {
    return this.#options.node.users.userNames().flatMap((name) => loginUserOf(name) ?? []);
  }

  /** By id. Asks the majority. */
  async #sessions(): Promise<Map<string, SignIn>> {
    const all = await this.#signIns.list();
    const valid = all.filter((each) => each.kind === 'session' && !hasEnded(each, this.#options.node.users));
    return new Map(valid.map((session) => [session.id, session]));
  }

  #accessOf(session: SignIn, name: string): WantedAccess {
    const { foreignPrefixes, node } = this.#options;
    const own = session.user && (node.users.find(session.user.name)?.roles ?? []);
    const roles = own ? new Map() : accessOfLink(session, foreignPrefixes);
    return { roles, users: (own ?? [...roles.keys()]).map((role) => ({ name, role })) };
  }

  /** Resolves with the time until the next session with a login expires. */
  async #endOld(): Promise<number | undefined> {
    const { acceptsPasswords, clock } = this.#options;
    this.#sweep.rest(sweepRestMs);
    const logins = this.#logins();
    if (logins.length === 0) return undefined;
    const sessions = await this.#sessions();
    let endMs = Number.POSITIVE_INFINITY;
    for (const login of logins) {
      const session = sessions.get(login.session);
      if (session === undefined || (session.user !== undefined && !acceptsPasswords())) await this.#delete(login);
      else if (session.user !== undefined) await this.#copyRoles(session.user.name, login.name);
      endMs = Math.min(endMs, session?.expiresMs ?? endMs);
    }
    return Math.min(60_000, endMs - clock.wallMs());
  }

  /** Other members do the same, and it never creates a user. */
  async #copyRoles(person: string, name: string): Promise<void> {
    const { service, users } = this.#options.node;
    const [wanted = [], held = []] = [users.find(person)?.roles, users.find(name)?.roles];
    const raced = ['userNotFound', 'roleNotFound', 'roleNotGranted'] as const;
    for (const role of held.filter((each) => !wanted.includes(each)))
      await unless(raced, () => service.userRevokeRole({ name, role }, ownCall()));
    for (const role of wanted.filter((each) => !held.includes(each)))
      await unless(raced, () => service.userGrantRole({ user: name, role }, ownCall()));
  }

  async #delete({ name }: LoginUser): Promise<void> {
    const { service } = this.#options.node;
    await unless(['userNotFound'], () => service.userDelete(AuthUserDeleteRequest.create({ name }), ownCall()));
  }
}
