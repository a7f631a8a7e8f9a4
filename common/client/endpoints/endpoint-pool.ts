// Decides which endpoint a call uses. The choice is sticky: the endpoint in use stays in use while
// it is ready, so that a caller's reads come from one member. If it fails, the pool moves on to the
// next endpoint that is ready; it connects others only when needed, one after another, and serves
// waiting calls in order. The random start spreads a fleet over the members. cluster-tracker.ts
// decides which endpoints there are, cluster-guard.ts whether one leads to the right cluster.

import type { Clock, Timer } from '../../runtime/clock.ts';
import type { TaskEnvironment } from '../../runtime/tasks/task.ts';
import type { GrpcClient } from '../../wire/grpc/client.ts';
import { TransportError } from '../../wire/grpc/transport-error.ts';
import { Endpoint, type EndpointOptions } from './endpoint.ts';
import type { EndpointAddress } from './endpoint-address.ts';

/**
 * While calls wait: the interval between connection attempts, and the pause before a failed
 * endpoint is tried again.
 */
const staggerMs = 200;
/**
 * Once an endpoint from the settings has been back for this long, it is preferred to one from the
 * member list.
 */
const returnAfterMs = 5_000;
/** A lost standby is not replaced before this time, or a fleet would add its handshakes to a failover. */
const standbyPatienceMs = 30_000;
/** How the error begins if no endpoint can be used. */
export const noEndpointText = 'no endpoint is available';
/** How many calls may wait for a connection at the same time; further calls fail at once. */
const waitersMax = 100_000;

export interface EndpointPoolOptions
  extends TaskEnvironment,
    Pick<EndpointOptions, 'dial' | 'failureWaitMs' | 'inspect' | 'metadata'> {
  /** The endpoints from the settings; `update` replaces them. */
  readonly addresses: readonly EndpointAddress[];
  /** Start with the first endpoint of the list instead of a random one. */
  readonly inOrder: boolean;
  /** An endpoint has changed its state. */
  readonly onChange?: (endpoint: Endpoint) => void;
}

/** A ready connection and its endpoint. */
export interface Connection {
  readonly endpoint: Endpoint;
  readonly client: GrpcClient;
}

/**
 * A call that wants a connection. Its callbacks run synchronously, so that each call counts before
 * the next one is assigned.
 */
export interface Acquirer {
  /** Accepts a connection that is still being inspected. */
  readonly takesInspected?: boolean;
  acquired(connection: Connection): void;
  /** Called with a TransportError (not sent) if no connection became ready in time. */
  unavailable(error: TransportError): void;
}

const isHeard = ({ silence }: Endpoint): boolean => !silence.isSilent;

export class EndpointPool {
  /** The endpoints from the settings in their order, followed by those from the member list. */
  endpoints: readonly Endpoint[] = [];
  /** The reason why there may be no endpoints. */
  emptyReason = 'none is known';
  readonly #options: EndpointPoolOptions;
  readonly #clock: Clock;
  #current = 0;
  /** Waiting calls, the oldest first, each with its timeout. */
  readonly #waiters = new Map<Acquirer, Timer>();
  #staggerTimer: Timer | undefined;
  /** From when on a standby may be connected; undefined while there is one. */
  #standbyAtMs: number | undefined = Number.NEGATIVE_INFINITY;
  #closed = false;

  constructor(options: EndpointPoolOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.update(options.addresses, []);
  }

  /**
   * Replaces the endpoints. A removed endpoint that is in use stays until its connections are lost,
   * and is dropped by the next update.
   */
  update(configured: readonly EndpointAddress[], learned: readonly EndpointAddress[]): void {
    if (this.#closed) return;
    const current = this.endpoints[this.#current];
    const before = new Map(this.endpoints.map((endpoint) => [endpoint.address.url, endpoint]));
    const next = new Map<string, Endpoint>();
    const add = (address: EndpointAddress, isLearned: boolean): void => {
      if (next.has(address.url)) return;
      const endpoint = before.get(address.url) ?? this.#create(address, isLearned);
      endpoint.isLearned = isLearned;
      next.set(address.url, endpoint);
    };
    for (const address of configured) add(address, false);
    for (const address of learned) add(address, true);
    for (const [url, endpoint] of before) {
      if (next.has(url)) continue;
      if (endpoint.state === 'ready') next.set(url, endpoint);
      else endpoint.close();
    }
    this.endpoints = [...next.values()];
    this.#current =
      current === undefined ? this.#first(configured.length) : Math.max(0, this.endpoints.indexOf(current));
    if (this.#waiters.size > 0) this.#tryNext();
  }

  /** The endpoint that calls use while it is ready. */
  get inUse(): Endpoint | undefined {
    return this.endpoints[this.#current];
  }

  /** The member in use may have died unnoticed, and there are others. */
  get isUnproven(): boolean {
    return this.endpoints.length > 1 && this.inUse?.state === 'ready' && this.inUse.silence.isUnproven;
  }

  #first(count: number): number {
    return this.#options.inOrder || count === 0 ? 0 : this.#options.random.below(count);
  }

  #create(address: EndpointAddress, isLearned: boolean): Endpoint {
    const onChange = (endpoint: Endpoint): void => this.#changed(endpoint);
    const endpoint: Endpoint = new Endpoint({
      ...this.#options,
      address,
      isLearned,
      onChange,
      onSuspect: () => this.#lookForOther(),
      onHeard: () => this.#moveCallsTo(endpoint),
    });
    return endpoint;
  }

  /** Keeps one other endpoint of the settings connected, a random one. Call this now and then. */
  keepStandby(): void {
    const others = this.endpoints.filter((endpoint) => endpoint !== this.inUse && !endpoint.isLearned);
    const ready = others.filter(({ silence, state }) => state === 'ready' && !silence.isSilent);
    if (ready.length > 0) {
      this.#standbyAtMs = undefined;
      ready.splice(this.#first(ready.length), 1)[0]!.isStandby = true;
      if (this.inUse?.state === 'ready') for (const surplus of ready) surplus.release();
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#standbyAtMs ??= nowMs + standbyPatienceMs;
    if (nowMs < this.#standbyAtMs) return;
    const usable = others.filter(({ state }) => state === 'idle' || state === 'connecting');
    const standby = usable[this.#first(usable.length)];
    if (standby === undefined) return;
    standby.isStandby = true;
    standby.connect();
  }

  /** An idle connection proves nothing: its member may have lost power too. */
  #lookForOther(): void {
    for (const endpoint of this.endpoints) {
      if (endpoint.state !== 'ready') endpoint.connect();
      else if (!endpoint.silence.shouldBeLeft) endpoint.silence.confirm();
    }
  }

  /**
   * Moves calls from members that keep them waiting to one that has just answered. The old
   * connections stay open, because a write may still get its answer.
   */
  #moveCallsTo(endpoint: Endpoint): void {
    const suspects = this.endpoints.filter(({ silence }) => silence.shouldBeLeft);
    const index = this.endpoints.indexOf(endpoint);
    if (suspects.length === 0 || index === -1 || endpoint.state !== 'ready' || suspects.includes(endpoint)) return;
    const { silence: current } = this.inUse!;
    if (current.shouldBeLeft || current.isAsked) this.#current = index;
    for (const { silence } of suspects) silence.moveRequests();
  }

  /** The index of the first suitable endpoint that is ready, starting with the one in use. */
  #nextReady(isSuitable: (endpoint: Endpoint) => boolean): number | undefined {
    for (let step = 0; step < this.endpoints.length; step++) {
      const index = (this.#current + step) % this.endpoints.length;
      const endpoint = this.endpoints[index]!;
      if (endpoint.state === 'ready' && isSuitable(endpoint)) return index;
    }
    return undefined;
  }

  /**
   * Moves new calls from an endpoint of the member list back to one of the settings (a load
   * balancer, for example) that has recovered.
   */
  preferConfigured(): void {
    if (this.endpoints[this.#current]?.isLearned !== true) return;
    const stableSinceMs = this.#clock.monotonicMs() - returnAfterMs;
    const back = this.endpoints.findIndex(
      ({ isLearned, silence, state, readyAtMs }) =>
        !isLearned && state === 'ready' && !silence.isSilent && readyAtMs <= stableSinceMs,
    );
    if (back >= 0) this.#current = back;
  }

  /**
   * Supplies a connection at once if one is ready, otherwise as soon as one is, for at most
   * `waitMs`.
   */
  acquire(waitMs: number, acquirer: Acquirer): void {
    const ready = this.#waiters.size === 0 ? this.#connectionFor(acquirer) : undefined;
    if (ready !== undefined) {
      acquirer.acquired(ready);
    } else if (this.#closed) {
      acquirer.unavailable(new TransportError('the client is closed', true));
    } else if (this.#waiters.size >= waitersMax) {
      acquirer.unavailable(new TransportError('too many calls wait for a connection', true));
    } else {
      const timer = this.#clock.after(waitMs, () => {
        this.#waiters.delete(acquirer);
        acquirer.unavailable(this.#noneAvailable());
      });
      this.#waiters.set(acquirer, timer);
      if (this.#staggerTimer === undefined) this.#tryNext();
    }
  }

  #connectionFor({ takesInspected }: Acquirer): Connection | undefined {
    const ready = this.#ready();
    if (ready !== undefined || takesInspected !== true) return ready;
    const endpoint = this.#inspected();
    return endpoint && { endpoint, client: endpoint.inspected! };
  }

  #inspected(): Endpoint | undefined {
    return this.endpoints.find(({ inspected }) => inspected !== undefined);
  }

  /**
   * The connection for a new call, if one is ready. If the endpoint in use is merely full, calls
   * wait for it instead of moving on.
   */
  #ready(): Connection | undefined {
    const index = this.#nextReady(isHeard) ?? this.#nextReady(() => true);
    if (index === undefined) return undefined;
    this.#current = index;
    const endpoint = this.endpoints[index]!;
    const { client } = endpoint;
    return client === undefined ? undefined : { endpoint, client };
  }

  /**
   * The member at this endpoint cannot serve (it has no leader, for example), so the next call goes
   * to another one if possible.
   */
  moveOn(from: Endpoint): void {
    if (this.endpoints[this.#current] !== from || this.endpoints.length === 1) return;
    const standby = this.#nextReady((endpoint) => endpoint.isStandby && endpoint !== from);
    this.#current = standby ?? (this.#current + 1) % this.endpoints.length;
    this.endpoints[this.#current]!.connect();
  }

  close(): void {
    this.#closed = true;
    for (const endpoint of this.endpoints) endpoint.close();
    for (const [acquirer, timer] of this.#waiters) {
      timer.cancel();
      acquirer.unavailable(new TransportError('the client is closed', true));
    }
    this.#waiters.clear();
    this.#stopTrying();
  }

  #changed(endpoint: Endpoint): void {
    if (this.#closed) return;
    this.#options.onChange?.(endpoint);
    this.#moveCallsTo(endpoint);
    if (this.#waiters.size === 0) return;
    // The inspection of the chosen endpoint may have waited for this one, and then ends in this turn.
    // If calls took this one, a fleet would gather at the first member of its list.
    if (endpoint.state === 'ready' && endpoint !== this.inUse && this.inUse?.inspected !== undefined) {
      this.#clock.atTurnEnd(() => this.#serveAfter(endpoint));
    } else {
      this.#serveAfter(endpoint);
    }
  }

  #serveAfter(changed: Endpoint): void {
    this.#serveWaiters();
    if (this.#waiters.size === 0) this.#stopTrying();
    else if (changed.state === 'failed') this.#tryNext();
  }

  #serveWaiters(): void {
    for (const [acquirer, timer] of this.#waiters) {
      const connection = this.#connectionFor(acquirer);
      if (connection !== undefined) {
        timer.cancel();
        this.#waiters.delete(acquirer);
        acquirer.acquired(connection);
      } else if (this.#inspected() === undefined) {
        return;
      }
    }
  }

  #stopTrying(): void {
    this.#staggerTimer?.cancel();
    this.#staggerTimer = undefined;
  }

  /**
   * Serves the waiting calls that it can, starts one more connection attempt, and repeats after a
   * short pause while calls wait.
   */
  #tryNext(): void {
    this.#stopTrying();
    this.#serveWaiters();
    if (this.#waiters.size === 0) return;
    if (this.endpoints[this.#current]?.state !== 'ready') this.#connectNext();
    // A dial that fails synchronously may have started the next attempt, or left no calls waiting.
    if (this.#waiters.size > 0) this.#staggerTimer ??= this.#clock.after(staggerMs, () => this.#tryNext());
  }

  #connectNext(): void {
    const triedBeforeMs = this.#clock.monotonicMs() - staggerMs;
    for (let step = 0; step < this.endpoints.length; step++) {
      const endpoint = this.endpoints[(this.#current + step) % this.endpoints.length]!;
      if (
        endpoint.isProbe ||
        endpoint.state === 'idle' ||
        (endpoint.state === 'failed' && endpoint.failedAtMs <= triedBeforeMs)
      ) {
        endpoint.connect();
        return;
      }
    }
  }

  #noneAvailable(): TransportError {
    if (this.endpoints.length === 0) return new TransportError(`${noEndpointText}: ${this.emptyReason}`, true);
    const reasons = this.endpoints.map(
      ({ address, state, error }) => `${address.url}: ${error?.message ?? (state === 'idle' ? 'not tried' : state)}`,
    );
    return new TransportError(`${noEndpointText} (${reasons.join('; ')})`, true);
  }
}
