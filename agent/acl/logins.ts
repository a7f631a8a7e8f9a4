// Logs workloads in and out, within the limits of a host. access/login decides about the JWT, and
// access/acl/host-logins.ts keeps the tokens. access/login/DESIGN.md has the rules.

import type { Stored } from '../../access/acl/acl-table.ts';
import type { HostAcls } from '../../access/acl/host-acls.ts';
import { loginsMax } from '../../access/acl/host-logins.ts';
import type { BoundLinks } from '../../access/login/binding.ts';
import type { FetchKeys } from '../../access/login/fetch-keys.ts';
import { LoginJudge } from '../../access/login/judge-login.ts';
import { jwtCharsMax } from '../../access/login/jwt-verifier.ts';
import type { LoginRefusal } from '../../access/login/login-refusal.ts';
import { JsonFields } from '../../common/consul/json-fields.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { hiddenName, shownName } from '../../common/runtime/limits/holder-names.ts';
import { TokenBucket } from '../../common/runtime/limits/token-bucket.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import type { AuthMethod, Token } from '../../registry/records/access/acl-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import type { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import type { ConsulUpstream } from '../forward/consul-upstream.ts';
import { Refusal } from '../refusal.ts';
import { unknownToken } from '../requests/caller.ts';
import { type Shape, tokenShape } from './acl-shapes.ts';
import type { AclStore } from './acl-store.ts';
import { deleteInConsul, logInToConsul, logOutOfConsul, type TokenIds } from './consul-logins.ts';

/** For each method, so that a slow issuer leaves room for the others. */
const runningMax = 1_024;
const metaCharsMax = 1_024;
const loggedRefusals = { burst: 100, perSecond: 2 } as const;
/** The middle of the accessors that hosts make. With it, a host can tell another host's login from a deleted token. */
const accessorMark = '-0000-8000-8000-';

/** A host with more tokens than these removes the dead ones only at some logins, so that a login stays cheap. */
const looksPerLogin = 100;

export interface LoginsOptions extends RoleEnvironment {
  readonly acls: HostAcls;
  readonly store: AclStore;
  readonly datacenter: string;
  readonly upstream?: ConsulUpstream | undefined;
  readonly problems: ProblemList;
  readonly fetchKeys: FetchKeys;
}

/** Its methods reject with a Refusal or a FieldProblem. */
export class Logins {
  readonly #options: LoginsOptions;
  readonly #judge: LoginJudge;
  /** By the name of the method, in lower case. */
  readonly #running = new Map<string, { readonly share: FairShare; readonly unlist: (() => void) | undefined }>();
  readonly #logged: TokenBucket;
  /** The logins since all tokens were last looked at. */
  #sinceSweep = 0;

  constructor(options: LoginsOptions) {
    const { acls, clock } = options;
    this.#options = options;
    this.#judge = new LoginJudge({ ...options, table: () => acls.rules.table });
    this.#logged = new TokenBucket(loggedRefusals, clock.monotonicMs());
    options.limitList?.add(acls.logins.limit((token) => acls.isOver(token)));
  }

  /** `by`: the client, for the log. */
  async logIn(body: unknown, by: string, client: Holder): Promise<Shape> {
    const { acls } = this.#options;
    const request = JsonFields.read(body, requestIn);
    const holder = [...client, hiddenName('JWT', request.jwt)] as const;
    const end = this.#begin(request.methodName.toLowerCase(), holder);
    try {
      const judgement = await this.#judge.judge(request.methodName, request.jwt);
      if ('refusal' in judgement) throw this.#refused(judgement.refusal, { method: request.methodName, by });
      await this.#makeRoom();
      // Before Consul makes a token that nobody would get.
      this.#refuseIfFull(this.#tokenOf({ id: '', secret: '' }, judgement, ''));
      const ids = await this.#idsFor(judgement.method, body, holder);
      const token = this.#tokenOf(ids, judgement, request.description);
      this.#refuseIfFull(token);
      await this.#saved(acls.logins.add(token));
      this.#options.problems.set('login file', []);
      this.#options.log.info('a client has logged in', { method: judgement.method.name, accessor: token.id, by });
      return { ...tokenShape(token, acls.rules.table), SecretID: ids.secret };
    } finally {
      end();
    }
  }

  async logOut(secret: string | undefined): Promise<true> {
    const { acls, log, store, upstream } = this.#options;
    if (secret === undefined) throw new Refusal(401, 'Supplied token does not exist');
    const token = acls.holderOf(secret)?.token;
    if (token === undefined) throw new Refusal(403, unknownToken);
    if (token.login === undefined) throw new Refusal(403, "Permission denied: token wasn't created via login");
    const { id } = token;
    if (upstream !== undefined && this.#isInConsul(token)) await logOutOfConsul(upstream, secret);
    const isStored = (each: string): boolean => acls.rules.table.get('tokens', each) !== undefined;
    await this.#saved(isStored(id) ? acls.logins.logOut(id, isStored) : acls.logins.remove([id]));
    log.info('a client has logged out', { accessor: id });
    if (isStored(id)) {
      await store
        .change(['logouts'], () => (isStored(id) ? [{ list: 'tokens', remove: id }] : []))
        .catch((error: unknown) => {
          log.warn('an imported token has logged out only on this host', { accessor: id, error: messageOf(error) });
        });
    }
    return true;
  }

  /**
   * Deletes any token for a client with `acl = "write"`, wherever it is: here, in the cluster by `removeStored`, and in
   * Consul. `secret` is that of the client.
   */
  async revoke(id: string, secret: string | undefined, removeStored: () => Promise<unknown>): Promise<true> {
    const { acls, log, upstream } = this.#options;
    const [own, stored] = [acls.logins.get(id), acls.rules.table.get('tokens', id)];
    if (own === undefined && stored === undefined && id.includes(accessorMark)) {
      throw new Refusal(
        404,
        'Cannot find token to delete: only the host of a login has its token, and this one has not',
      );
    }
    if (own !== undefined) {
      await this.#saved(acls.logins.remove([id]));
      log.info('a client has deleted the token of a login', { accessor: id, by: acls.holderOf(secret)?.token.id });
    }
    if (own === undefined || stored !== undefined) await removeStored();
    if (upstream !== undefined && this.#isInConsul(own ?? stored)) {
      await deleteInConsul(upstream, id, secret ?? acls.secretFor('default')).catch((error: unknown) => {
        throw new Refusal(500, `the token is deleted here, but you must delete it in Consul too: ${messageOf(error)}`);
      });
    }
    return true;
  }

  /** Counts a running login, until the result is called. */
  #begin(method: string, client: Holder): () => void {
    const share = this.#running.get(method)?.share ?? new FairShare({ name: 'running logins', max: runningMax });
    const release = share.take([shownName('method', method), ...client]);
    if (release === undefined) throw new Refusal(429, `${runningMax} logins with this method are already waiting`);
    if (share.used === 1) this.#running.set(method, { share, unlist: this.#options.limitList?.add(share) });
    return () => {
      release();
      if (share.used > 0) return;
      this.#running.get(method)!.unlist?.();
      this.#running.delete(method);
    };
  }

  #isInConsul(token: Token | undefined): boolean {
    return token?.login !== undefined && !token.id.includes(accessorMark);
  }

  async #saved(change: Promise<void>): Promise<void> {
    await change.catch((error: unknown) => {
      const reason = codeOf(error) || messageOf(error);
      // Only the next login that is saved ends this problem.
      this.#options.problems.set('login file', [`--data-dir: cannot save logins (${reason}), so it refuses them`]);
      throw new Refusal(500, `nothing was changed, because this host cannot save it: ${reason}`);
    });
  }

  async #idsFor(method: AuthMethod, body: unknown, holder: Holder): Promise<TokenIds> {
    const { random, upstream } = this.#options;
    const theirs =
      upstream !== undefined && method.isImported ? await logInToConsul(upstream, body, holder) : undefined;
    return theirs ?? { id: newUuid(random).replace(/-.{4}-.{4}-.{4}-/, accessorMark), secret: newUuid(random) };
  }

  #tokenOf(
    { consulIndex, id, secret }: TokenIds,
    { links, method, subject }: { readonly links: BoundLinks; readonly method: AuthMethod; readonly subject: string },
    description: string,
  ): Stored<Token> {
    const [createdMs, { revision }] = [this.#options.clock.wallMs(), this.#options.acls.rules.table];
    return {
      id,
      description,
      digest: digestOf(secret),
      ...links,
      isLocal: true,
      createdMs,
      ...(method.tokenLifeMs > 0 && { expiresMs: createdMs + method.tokenLifeMs }),
      login: {
        method: method.id,
        methodName: method.name,
        subject: hiddenName('subject', subject),
        ...(consulIndex !== undefined && { consulIndex }),
      },
      createRevision: revision,
      modRevision: revision,
    };
  }

  async #makeRoom(): Promise<void> {
    const { acls, clock } = this.#options;
    if (acls.logins.size < loginsMax && ++this.#sinceSweep * looksPerLogin < acls.logins.size) return;
    this.#sinceSweep = 0;
    const wallMs = clock.wallMs();
    const dead = acls.logins.all().flatMap((token) => (acls.rules.table.isDead(token, wallMs) ? token.id : []));
    await this.#saved(acls.logins.remove(dead));
  }

  #refuseIfFull(token: Token): void {
    if (this.#options.acls.logins.admits(token)) return;
    throw new Refusal(429, `this host already has ${loginsMax} tokens from logins; delete those that are not used`);
  }

  #refused({ check, message }: LoginRefusal, fields: { readonly method: string; readonly by: string }): Refusal {
    const reason = check === 'keys' ? `cannot get the keys of the issuer: ${message}` : message;
    const { clock, log } = this.#options;
    if (this.#logged.take(clock.monotonicMs())) log.warn('a login was refused', { ...fields, check, reason });
    // A stranger does not learn what the issuer's server says.
    if (check === 'keys')
      return new Refusal(500, "this host cannot get the keys of the issuer; the host's log says why");
    return new Refusal(403, `${check === 'method' ? unknownToken : 'Permission denied'}: ${reason}`);
  }
}

function requestIn(fields: JsonFields): Record<'methodName' | 'jwt' | 'description', string> {
  const pairs = Object.entries(fields.pairs('Meta')).sort(([a], [b]) => (a < b ? -1 : 1));
  const meta = pairs.length === 0 ? '' : `: ${JSON.stringify(Object.fromEntries(pairs))}`;
  if (meta.length > metaCharsMax) throw fields.problem('Meta', `has more than ${metaCharsMax} characters`);
  const [methodName, jwt] = [fields.text('AuthMethod', 128), fields.text('BearerToken', jwtCharsMax)];
  return { methodName, jwt, description: `token created via login${meta}` };
}
