// Two endpoints that report the same member are either two addresses of one process, or two
// clusters with equal ids: ids are computed from peer URLs, so all servers started with the default
// URL have the same ones. The logs distinguish them, because the log of one member never gets
// shorter. While both may be the same member, one of them is enough.
//
//   first    5   9   9      first    5   9   9
//   second     3              second   7   9
//
// The left ones are twins; the right ones may be one member.

import type { Clock } from '../../runtime/clock.ts';
import { StatusRequest } from '../../wire/api/generated/messages.ts';
import { methods } from '../../wire/api/generated/service.ts';
import type { GrpcClient } from '../../wire/grpc/client.ts';
import { type Endpoint, EndpointRefusal } from './endpoint.ts';

/**
 * Pauses between comparisons of logs of equal length: sooner or later a client writes to one of
 * them.
 */
const compareMinMs = 4_000;
const compareMaxMs = 300_000;

/** The facts that a status response reports about its member. */
export interface MemberSighting {
  readonly memberId: bigint;
  readonly logIndex: number;
}

interface Sighting extends MemberSighting {
  /**
   * `only`: no other endpoint has reported this member. `same`: another one has, and their logs
   * grew together. `doubtful`: another one has, and the logs have not grown yet. `twin`: the other
   * endpoint belongs to another cluster.
   */
  readonly kind: 'only' | 'same' | 'doubtful' | 'twin';
}

export interface TwinCheckOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly endpoints: () => readonly Endpoint[];
  /** Whether calls should go to the first of these endpoints instead of staying with the second. */
  readonly takesPrecedence: (endpoint: Endpoint, other: Endpoint) => boolean;
  /**
   * The two endpoints are two clusters with the same ids. Returns the reason to refuse the first of
   * them.
   */
  readonly refuse: (endpoint: Endpoint, other: Endpoint) => EndpointRefusal;
}

export class TwinCheck {
  readonly #options: TwinCheckOptions;
  readonly #seen = new Map<Endpoint, Sighting>();
  #pauseMs = compareMinMs;
  #nextMs = 0;

  constructor(options: TwinCheckOptions) {
    this.#options = options;
  }

  /** Resolves with the reason not to use the endpoint, or undefined. */
  async inspect(endpoint: Endpoint, sighting: MemberSighting): Promise<Error | undefined> {
    const { memberId, logIndex } = sighting;
    const before = this.#seen.get(endpoint);
    // The member was wiped or restored at the same address, so nothing known about it is valid
    // anymore.
    if (before?.memberId === memberId && logIndex < before.logIndex) this.#forget(memberId);
    const other = this.#otherOf(endpoint, memberId);
    if (other === undefined) {
      this.#seen.set(endpoint, { ...sighting, kind: 'only' });
      return undefined;
    }
    const order = await this.#compare(endpoint, other, logIndex);
    if (order === 'apart' || before?.kind === 'twin') return this.#refuseOne(endpoint, other, sighting);
    if (order === 'shorter') {
      return new EndpointRefusal(`its log is shorter than that of ${other.address.url}, which has the same ids`);
    }
    const hasGrown = before !== undefined && before.kind !== 'only' && logIndex > before.logIndex;
    this.#seen.set(endpoint, { ...sighting, kind: hasGrown || before?.kind === 'same' ? 'same' : 'doubtful' });
    return spare(endpoint, other);
  }

  /** Periodically compares endpoints that may be twins again. */
  compareAgain(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#nextMs) return;
    const doubtful = this.#options.endpoints().filter((endpoint) => this.#seen.get(endpoint)?.kind === 'doubtful');
    if (doubtful.length === 0) return;
    this.#nextMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(compareMaxMs, this.#pauseMs * 2);
    for (const endpoint of doubtful) endpoint.probe();
  }

  #refuseOne(endpoint: Endpoint, other: Endpoint, sighting: MemberSighting): Error | undefined {
    const { refuse, takesPrecedence } = this.#options;
    if (!takesPrecedence(endpoint, other)) {
      this.#seen.set(endpoint, { ...sighting, kind: 'twin' });
      return refuse(endpoint, other);
    }
    this.#seen.set(endpoint, { ...sighting, kind: 'only' });
    this.#seen.set(other, { ...this.#seen.get(other)!, kind: 'twin' });
    other.refuse(refuse(other, endpoint));
    return undefined;
  }

  #forget(memberId: bigint): void {
    for (const [endpoint, seen] of this.#seen) if (seen.memberId === memberId) this.#seen.delete(endpoint);
  }

  /**
   * Another endpoint that has reported the same member. An endpoint from the member list never
   * excludes one from the settings.
   */
  #otherOf(endpoint: Endpoint, memberId: bigint): Endpoint | undefined {
    const endpoints = this.#options.endpoints();
    for (const known of this.#seen.keys()) if (!endpoints.includes(known)) this.#seen.delete(known);
    return endpoints.find((each) => {
      const seen = this.#seen.get(each);
      const isRival = each !== endpoint && (endpoint.isLearned || !each.isLearned);
      return isRival && seen?.memberId === memberId && seen.kind !== 'twin';
    });
  }

  /** `apart`: proven to be two logs. `shorter`: possibly, but the other member cannot be asked. */
  async #compare(endpoint: Endpoint, other: Endpoint, logIndex: number): Promise<'apart' | 'shorter' | 'fits'> {
    const seen = this.#seen.get(other)!;
    const isShorter = logIndex < seen.logIndex;
    const client = other.state === 'ready' ? other.client : undefined;
    if (client === undefined) return isShorter ? 'shorter' : 'fits';
    if (isShorter) return this.#compareShorter(endpoint, seen.logIndex);
    try {
      const raftIndex = await this.#logIndexOf(client);
      // For the next comparison: a log that has been written to since is longer than its twin's.
      this.#seen.set(other, { ...seen, logIndex: raftIndex });
      return logIndex > raftIndex ? 'apart' : 'fits';
    } catch {
      return 'fits';
    }
  }

  /**
   * Two inspections may overlap, so that the answer with the shorter log is merely the older one.
   * Only an answer to a later question is proof.
   */
  async #compareShorter({ inspected }: Endpoint, knownIndex: number): Promise<'apart' | 'shorter' | 'fits'> {
    const logIndex = inspected && (await this.#logIndexOf(inspected).catch(() => undefined));
    if (logIndex === undefined) return 'shorter';
    return logIndex < knownIndex ? 'apart' : 'fits';
  }

  async #logIndexOf(client: GrpcClient): Promise<number> {
    const { timeoutMs } = this.#options;
    return (await client.unary(methods.status, StatusRequest.create(), { timeoutMs })).raftIndex;
  }
}

/** While the other endpoint works, this one is only a spare path to the same member. */
function spare(endpoint: Endpoint, other: Endpoint): Error | undefined {
  // The other endpoint has failed, and may be reconnecting at this moment.
  if (other.error !== undefined) return undefined;
  if (other.state !== 'ready') {
    other.connect();
    return new EndpointRefusal(`it is the same member as ${other.address.url}`);
  }
  if (endpoint.state === 'connecting') endpoint.isProbe = true;
  return undefined;
}
