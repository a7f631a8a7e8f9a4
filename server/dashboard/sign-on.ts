// Signs people in to the dashboard of a core node through the cluster's OpenID Connect provider.
// access/sign-on/DESIGN.md has the rules.

import { hash } from 'node:crypto';
import type { Context } from 'koa';
import { groupsIn, nameIn, withoutRoleText } from '../../access/sign-on/claims.ts';
import type { OpenProvider, Provider } from '../../access/sign-on/provider.ts';
import { GatewayCall } from '../../common/port/gateway/gateway-call.ts';
import { type BodyProblem, BodyReader } from '../../common/port/gateway/request-body.ts';
import type { Routes } from '../../common/port/routes/routes.ts';
import type { RecordStore, StoredRecord } from '../../common/records/record-keys.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { objectIn } from '../../common/runtime/json-in.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { newSecret } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { isUnchanged } from '../../common/wire/api/txn.ts';
import type { SignOnOffer, SignOnStart } from '../../dashboard/messages.ts';
import { groupRecords, type SignOnRecord, signOnRecord } from '../../registry/records/access/sign-in-records.ts';
import type { Sessions } from './sessions.ts';

/** Some providers have codes of several kilobytes. */
const bodyBytesMax = 16_384;
/** Anybody can cause requests to the provider. */
const attemptsMax = 32;
/** One transaction compares them all. */
const grantsMax = 100;

export interface SignOnOptions extends Pick<RoleEnvironment, 'clock' | 'limitList' | 'log' | 'random'> {
  /** With the rights of root. */
  readonly store: RecordStore;
  readonly sessions: Sessions;
  readonly openProvider: OpenProvider;
}

interface Step {
  readonly settings: StoredRecord<SignOnRecord>;
  readonly provider: Provider;
  readonly redirectUri: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly peer: string;
}

export class SignOn {
  readonly #options: SignOnOptions;
  readonly #bodies: BodyReader;
  readonly #attempts = new FairShare({ name: 'sign-ons', max: attemptsMax, reserve: attemptsMax / 4 });
  readonly #refusals: ThrottledLog;
  readonly #unlist: (() => void) | undefined;

  constructor(options: SignOnOptions) {
    this.#options = options;
    this.#bodies = new BodyReader(options.clock, bodyBytesMax);
    this.#refusals = new ThrottledLog(options.log, options.clock, { burst: 20, perSecond: 0.2 });
    this.#unlist = options.limitList?.add(this.#attempts);
  }

  addRoutes(router: Routes): void {
    router.get('/ui/data/sign-on', 'public', async (context) => {
      const settings = await signOnRecord.get(this.#options.store, '', { serializable: true });
      context.set('Cache-Control', 'no-store');
      context.body = { provider: settings && new URL(settings.record.issuer).host } satisfies SignOnOffer;
    });
    router.post('/ui/sign-on/begin', 'public', (context) => this.#serve(context, (step) => this.#begin(step)));
    router.post('/ui/sign-on/finish', 'public', (context) => this.#serve(context, (step) => this.#finish(step)));
  }

  close(): void {
    this.#unlist?.();
    this.#bodies.close();
  }

  async #serve(context: Context, take: (step: Step) => Promise<object>): Promise<void> {
    const { clock, openProvider, store } = this.#options;
    const body = await new Promise<Buffer | BodyProblem>((resolve) => this.#bodies.read(context.req, resolve));
    if (typeof body === 'string') throw new ApiError(Status.INVALID_ARGUMENT, `this sign-on request is ${body}`);
    const fields = objectIn(body);
    if (fields === undefined) throw new ApiError(Status.INVALID_ARGUMENT, 'expected a JSON object');
    const { peer } = new GatewayCall(context.req);
    const release = this.#attempts.take([addressOf(peer), `connection ${peer}`]);
    if (release === undefined) throw apiError('tooManyRequests');
    try {
      const settings = await signOnRecord.get(store);
      if (settings === undefined) throw new ApiError(Status.FAILED_PRECONDITION, 'this cluster has no single sign-on');
      const { urls } = settings.record;
      const redirectUri = urls.find((url) => url === fields.redirectUri);
      if (redirectUri === undefined) {
        const advice = '"rollcall sign-on set --url" sets the addresses';
        throw new ApiError(Status.INVALID_ARGUMENT, `single sign-on works only at ${urls.join(' and ')}; ${advice}`);
      }
      context.set('Cache-Control', 'no-store');
      context.body = await take({
        settings,
        provider: openProvider(settings.record, clock),
        redirectUri,
        fields,
        peer,
      });
    } finally {
      release();
    }
  }

  async #begin(step: Step): Promise<SignOnStart> {
    const { random } = this.#options;
    const verifier = newSecret(random) + newSecret(random);
    const url = await step.provider.begin({ redirectUri: step.redirectUri, verifier }).catch((error: unknown) => {
      throw this.#refusal(`the provider cannot be used: ${messageOf(error)}; passwords and links still work`, step);
    });
    return { url, verifier };
  }

  async #finish(step: Step): Promise<object> {
    const { fields, peer, provider, redirectUri, settings } = step;
    const { sessions, store } = this.#options;
    const { query, verifier } = fields;
    if (typeof query !== 'string' || typeof verifier !== 'string' || !/^[\w-]{43,128}$/.test(verifier))
      throw new ApiError(Status.INVALID_ARGUMENT, 'expected JSON with "redirectUri", "query" and "verifier"');
    const claims = await provider.finish({ redirectUri, verifier }, query).catch((error: unknown) => {
      throw this.#refusal(`the sign-in at the provider has failed: ${messageOf(error)}`, step);
    });
    const arrived = new Set(groupsIn(claims, settings.record.groupsClaim));
    const grants = (await groupRecords.list(store)).filter(({ name }) => arrived.has(name));
    if (grants.length > grantsMax)
      throw this.#refusal(`more than ${grantsMax} groups of ${nameIn(claims)} have roles`, step);
    const roles = [...new Set(grants.flatMap(({ record }) => record.roles))];
    if (roles.length === 0) throw this.#refusal(withoutRoleText(claims, settings.record.groupsClaim), step);
    const signOn = { subject: claims.sub, groups: grants.map(({ name }) => name), attempt: hash('sha256', verifier) };
    const person = { name: nameIn(claims), roles, mayWrite: roles.some((role) => role !== 'viewer'), signOn };
    const compare = [settings, ...grants].map(({ key, modRevision }) => isUnchanged(key, modRevision));
    const admission = await sessions.begin(person, peer, { compare });
    if (admission === undefined)
      throw this.#refusal('this sign-in was used already, or its roles have just changed', step);
    return admission;
  }

  #refusal(reason: string, { peer }: Step): ApiError {
    this.#refusals.warn('refused a single sign-on', { reason, peer });
    return new ApiError(Status.UNAUTHENTICATED, reason);
  }
}
