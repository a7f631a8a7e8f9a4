// The direct clients that ask the agent's API again and again: Traefik, `service resolve --watch`, `run --uses`
// and the SDK. They have no connection that lasts, so a client that stays away counts as silent, and later as gone.

import { hash } from 'node:crypto';
import type { Context } from 'koa';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { shortText } from '../../common/runtime/limits/holder-names.ts';
import type { ClientFacts, DirectClient, LoadReports } from '../../registry/direct/direct-client.ts';
import type { DirectClients } from '../../registry/direct/direct-clients.ts';
import type { Target } from '../../registry/direct/direct-list.ts';
import { type Holding, listOf } from '../../registry/direct/holding.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { Refusal } from '../refusal.ts';
import { first } from '../requests/read-query.ts';
import { clientOf } from '../requests/request-holder.ts';
import type { ProgramCaller } from './program-callers.ts';

const clientsMax = 2_000;
/** A silent client may be paused, or poll rarely. */
const silentMsMax = 900_000;

/** What a client gets for one name. */
export interface Delivery {
  readonly name: string;
  readonly service: string;
  readonly targets: readonly Target[];
  /** Those that it may use or still have calls at, if they are not just the targets. */
  readonly instances?: readonly Instance[];
}

/** `label` tells programs apart that ask for one `subject` from one address. */
type Asker = Readonly<Record<'label' | 'subject', string>>;

interface PollingOptions {
  readonly directClients: DirectClients;
  readonly clock: Clock;
}

export class PollingClient {
  /** When it last asked, on the monotonic clock; undefined during its first request. */
  askedMs: number | undefined;
  /** That of the last list that it was sent, if it has one. */
  hash: string | undefined;
  /** Present once it has said as which caller it acts. */
  caller: ProgramCaller | undefined;
  readonly #options: PollingOptions;
  readonly #client: DirectClient;
  readonly #names = new Map<string, Delivery & { readonly holding: Holding }>();
  readonly #onEnd: () => void;
  #expiry: Timer | undefined;
  #isClosed = false;

  constructor(facts: ClientFacts, options: PollingOptions, onEnd: () => void) {
    this.#options = options;
    this.#client = options.directClients.add(facts);
    this.#onEnd = onEnd;
  }

  /** What it was last sent for this name. */
  lastOf(name: string): Delivery | undefined {
    return this.#names.get(name);
  }

  /** It is sent these names, and no others. Its first request says nothing about the lists that it has already. */
  offer(deliveries: readonly Delivery[]): void {
    const { clock, directClients } = this.#options;
    const before = new Map(this.#names);
    this.#names.clear();
    for (const delivery of deliveries) {
      const holding = before.get(delivery.name)?.holding ?? directClients.hold(this.#client, delivery.service, true);
      directClients.offer(
        holding,
        delivery.service,
        listOf(delivery.instances ?? delivery.targets.map(({ instance }) => instance)),
      );
      this.#names.set(delivery.name, { ...delivery, holding });
    }
    for (const [name, { holding }] of before) if (!this.#names.has(name)) holding.release(clock.monotonicMs());
  }

  /** It uses what it was last sent. */
  accept(): void {
    for (const { holding } of this.#names.values()) holding.accept(this.#options.clock.monotonicMs());
  }

  /** It has said what it has open since it has accepted its list. */
  report(calls: Pick<LoadReports, 'idle' | 'isPartial' | 'open'>): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#client.reports.clear();
    this.#client.reports.add({ ...calls, sinceMs: nowMs, lastMs: nowMs });
  }

  /** It counts as silent unless it asks again within this time. */
  expectWithin(ms: number): void {
    const { clock } = this.#options;
    this.#expiry?.cancel();
    if (this.#isClosed) return;
    this.#client.isSilent = false;
    this.#expiry = clock.after(ms, () => {
      this.#client.isSilent = true;
      this.caller?.withdraw();
      this.#expiry = clock.after(silentMsMax, () => this.end());
    });
  }

  /** The agent stops, and the client stays known to the next one. */
  close(): void {
    this.#expiry?.cancel();
    this.#isClosed = true;
  }

  end(): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.directClients.remove(this.#client);
    this.#onEnd();
    this.caller?.withdraw();
  }
}

/** Undefined unless the request is that of a direct client. A person who looks with curl must not delay drains. */
export function labelOf(context: Context): string | undefined {
  const [, route] = /^\/v1\/rollcall\/(traefik|resolve|copy)\b/i.exec(context.path) ?? [];
  // Traefik has the name of Go's library.
  const isTraefik = route === 'traefik' && /^(?:Go-http-client|Traefik)/i.test(context.get('user-agent'));
  return route && (first(context.query.client) || (isTraefik ? 'Traefik' : undefined));
}

/** Has operators told of a direct client that is refused again and again. */
export function noteOutcome(context: Context, refusal: Refusal | undefined, directClients: DirectClients): void {
  const label = labelOf(context);
  if (label === undefined) return;
  const { id, name } = factsOf(context, { label, subject: `${context.path} ${context.query.service}` });
  if (refusal === undefined) directClients.admit(id);
  else directClients.refuse(name, refusal.message, id);
}

function factsOf(context: Context, { label, subject }: Asker): ClientFacts {
  const address = context.req.socket.remoteAddress ?? 'a Unix socket';
  const id = hash('sha256', JSON.stringify([address, label, subject])).slice(0, 16);
  return { id, name: `${shortText(label)} at ${address}` };
}

export class PollingClients {
  readonly limit = new FairShare({ name: 'polling clients', max: clientsMax });
  readonly #options: PollingOptions;
  /** By id. */
  readonly #clients = new Map<string, PollingClient>();

  constructor(options: PollingOptions) {
    this.#options = options;
  }

  /** The client of a request, if it has been sent a list. It still has that list if its request is refused. */
  known(context: Context, asker: Asker): PollingClient | undefined {
    return this.#clients.get(factsOf(context, asker).id);
  }

  /** The client of a request that is allowed. Throws a Refusal if a new one would be too many. */
  of(context: Context, asker: Asker): PollingClient {
    const facts = factsOf(context, asker);
    return this.#clients.getOrInsertComputed(facts.id, () => {
      const release = this.limit.take(clientOf(context));
      if (release === undefined)
        throw new Refusal(429, `${clientsMax} programs already follow services through this agent`);
      return new PollingClient(facts, this.#options, () => {
        this.#clients.delete(facts.id);
        release();
      });
    });
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}
