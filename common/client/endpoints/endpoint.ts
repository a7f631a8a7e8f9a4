// One endpoint: its connections, and whether it is usable. After a failure, it pauses, longer each
// time, and then reconnects on its own, so that the client knows it is back before it needs it. One
// connection carries all calls until there are many. endpoint-pool.ts decides which endpoint a call
// uses, cluster-guard.ts to which cluster it may lead.

import { type Backoff, createBackoff } from '../../runtime/backoff.ts';
import type { Timer } from '../../runtime/clock.ts';
import type { TaskEnvironment } from '../../runtime/tasks/task.ts';
import { StatusRequest, type StatusResponse } from '../../wire/api/generated/messages.ts';
import { methods } from '../../wire/api/generated/service.ts';
import type { GrpcClient } from '../../wire/grpc/client.ts';
import type { Dial } from './dial.ts';
import type { EndpointAddress } from './endpoint-address.ts';
import { SilenceCheck } from './silence-check.ts';

/** `idle`: no connection, and none needed yet. `failed`: waiting for the next attempt. */
export type EndpointState = 'idle' | 'connecting' | 'ready' | 'failed';

/** The first pause of a failed endpoint. */
const restMinMs = 100;
/**
 * If an endpoint fails sooner than this after it became ready, its back-off continues where it was.
 */
const stableMs = 2_000;
/**
 * Another connection is opened once each has this many calls, because servers limit the streams of
 * a connection (ours to 4096).
 */
export const callsPerConnection = 1_000;
/**
 * While another connection is being opened, new calls wait for it if each existing one has this
 * many.
 */
const callsWhileGrowing = 2_000;
/**
 * How many connections to open to one endpoint. Beyond that, they fill up to the server's limit.
 */
export const connectionsMax = 32;

/** Why an endpoint that answers is not used. The code that refuses it also logs the reason. */
export class EndpointRefusal extends Error {}

/** Resolves with the reason not to use this connection, or undefined if it may take calls. */
export type Inspect = (endpoint: Endpoint, client: GrpcClient) => Promise<Error | undefined>;

export interface EndpointOptions extends TaskEnvironment {
  readonly address: EndpointAddress;
  /** From the member list, not from the settings; connected only when needed. */
  readonly isLearned: boolean;
  readonly dial: Dial;
  /** The longest pause of a failed endpoint. */
  readonly failureWaitMs: number;
  /** Checks each connection before it takes calls. */
  readonly inspect: Inspect;
  /** Metadata for the endpoint's own calls. */
  readonly metadata: ReadonlyMap<string, string>;
  readonly onChange: (endpoint: Endpoint) => void;
  /** Its member keeps calls waiting. */
  readonly onSuspect: () => void;
  /** Its member has just answered for its status. */
  readonly onHeard: () => void;
}

export class Endpoint {
  readonly address: EndpointAddress;
  readonly silence: SilenceCheck;
  readonly #options: EndpointOptions;
  readonly #backoff: Backoff;
  isLearned: boolean;
  state: EndpointState = 'idle';
  /** The error of the last failure; undefined once the endpoint is ready again. */
  error: Error | undefined;
  /** When it last failed, on the monotonic clock. */
  failedAtMs = Number.NEGATIVE_INFINITY;
  /** When it last became ready, on the monotonic clock. */
  readyAtMs = 0;
  /** Connections that take calls, the oldest first. Empty exactly when the state is not `ready`. */
  #clients: readonly GrpcClient[] = [];
  #connecting: GrpcClient | undefined;
  /** The connection that is being inspected. */
  inspected: GrpcClient | undefined;
  /** The connection in progress is only for an inspection; no call needs it. */
  isProbe = false;
  /** It is connected only in case another is lost. If its own connection ends, it becomes idle and stays so. */
  isStandby = false;
  /** When an additional connection last failed to open; the server may not allow more. */
  #growthFailedAtMs = Number.NEGATIVE_INFINITY;
  /** Connections that take no new calls but still finish earlier ones. */
  readonly #draining = new Set<GrpcClient>();
  #restTimer: Timer | undefined;
  #closed = false;

  constructor(options: EndpointOptions) {
    this.address = options.address;
    this.isLearned = options.isLearned;
    this.#options = options;
    this.#backoff = createBackoff({
      minMs: Math.min(restMinMs, options.failureWaitMs),
      maxMs: options.failureWaitMs,
      random: options.random,
    });
    this.silence = new SilenceCheck({ ...options, status: () => this.#status() });
  }

  async #status(): Promise<StatusResponse | undefined> {
    const { metadata } = this.#options;
    return this.#clients[0]?.unary(methods.status, StatusRequest.create(), { metadata }).catch(() => undefined);
  }

  /**
   * The connection for a new call; undefined if the endpoint is not `ready`, or if all are full
   * while another is being opened.
   */
  get client(): GrpcClient | undefined {
    this.isStandby = false;
    const oldest = this.#clients[0];
    return oldest === undefined || oldest.calls < callsPerConnection ? oldest : this.#clientWithRoom();
  }

  /**
   * The oldest connection with room, so that the others become idle again. If none has room, the
   * least busy one.
   */
  #clientWithRoom(): GrpcClient | undefined {
    const withRoom = this.#clients.find(({ calls }) => calls < callsPerConnection);
    if (withRoom !== undefined) return withRoom;
    const growing = this.#grow();
    const leastBusy = this.#clients.reduce((least, client) => (client.calls < least.calls ? client : least));
    return growing && leastBusy.calls >= callsWhileGrowing ? undefined : leastBusy;
  }

  /** Opens another connection; returns true while one is being opened. */
  #grow(): boolean {
    if (this.#connecting !== undefined) return true;
    const sinceFailureMs = this.#options.clock.monotonicMs() - this.#growthFailedAtMs;
    if (this.#clients.length >= connectionsMax || sinceFailureMs < this.#options.failureWaitMs) return false;
    this.#dial();
    return this.#connecting !== undefined;
  }

  /** Inspects an idle endpoint without keeping the connection. */
  probe(): void {
    if (this.state !== 'idle') return;
    this.connect();
    this.isProbe = true;
  }

  /** Closes the connections of a ready endpoint, unless they have calls. */
  release(): void {
    const clients = this.#clients;
    if (this.state !== 'ready' || this.#connecting !== undefined || clients.some(({ calls }) => calls > 0)) return;
    this.#clients = [];
    this.#rest();
    for (const client of clients) client.close();
  }

  /** Starts connecting, unless a connection is ready or in progress. */
  connect(): void {
    this.isProbe = false;
    if (this.#closed || this.state === 'connecting' || this.state === 'ready') return;
    this.#restTimer?.cancel();
    this.state = 'connecting';
    if (this.#connecting === undefined) this.#dial();
  }

  #dial(): void {
    const client = this.#options.dial(this.address);
    this.#connecting = client;
    client.onClose((error) => this.#gone(client, error ?? new Error('connection closed')));
    client.onReady(() => this.#inspect(client));
    client.onDrain(() => {
      if (client.state !== 'closed') this.#drained(client);
    });
  }

  #inspect(client: GrpcClient): void {
    if (client !== this.#connecting) return;
    this.inspected = client;
    this.#options.inspect(this, client).then((refusal) => {
      if (client !== this.#connecting) return;
      if (refusal === undefined) {
        this.#connected(client);
      } else {
        this.#remove(client, refusal);
        client.close();
      }
    });
    this.#options.onChange(this);
  }

  #connected(client: GrpcClient): void {
    this.#connecting = undefined;
    this.inspected = undefined;
    if (this.isProbe && this.state === 'connecting') {
      this.state = 'idle';
      this.error = undefined;
      client.close();
      this.#options.onChange(this);
      return;
    }
    this.#clients = [...this.#clients, client];
    if (this.state === 'ready') {
      this.#options.onChange(this);
      return;
    }
    this.silence.connected();
    const wasFailed = this.error !== undefined;
    this.state = 'ready';
    this.error = undefined;
    this.readyAtMs = this.#options.clock.monotonicMs();
    if (wasFailed) this.#options.log.info('endpoint is back', { endpoint: this.address.url });
    this.#options.onChange(this);
  }

  /**
   * GOAWAY: the server is shutting down or wants a new connection. Calls in progress finish on the
   * old one.
   */
  #drained(client: GrpcClient): void {
    if (this.#closed || this.#draining.has(client)) return;
    this.#draining.add(client);
    this.#remove(client, new Error('the server is closing the connection'));
  }

  #gone(client: GrpcClient, error: Error): void {
    if (!this.#draining.delete(client) && !this.#closed) this.#remove(client, error);
  }

  #remove(client: GrpcClient, error: Error): void {
    if (client !== this.#connecting && !this.#clients.includes(client)) return;
    if (client === this.#connecting) {
      this.#connecting = undefined;
      this.inspected = undefined;
      this.#growthFailedAtMs = this.#options.clock.monotonicMs();
    }
    this.#clients = this.#clients.filter((other) => other !== client);
    if (this.#clients.length > 0 || this.state === 'failed') return;
    // A full port closes idle connections first. If they returned at once, each would push out another.
    if (this.isStandby && this.state === 'ready') this.#rest();
    else this.#failed(error);
  }

  #rest(): void {
    this.state = 'idle';
    this.#options.onChange(this);
  }

  /** The endpoint answers but must not get calls: closes all its connections. */
  refuse(error: EndpointRefusal): void {
    if (this.state !== 'ready' && this.state !== 'connecting') return;
    const clients = [...this.#clients, ...(this.#connecting === undefined ? [] : [this.#connecting])];
    this.#clients = [];
    this.#connecting = undefined;
    this.inspected = undefined;
    this.#failed(error);
    for (const client of clients) client.close();
  }

  #failed(error: Error): void {
    const { clock, log } = this.#options;
    if (this.error === undefined && !(error instanceof EndpointRefusal)) {
      // An address from the member list may well be unreachable from here, which is no cause for
      // alarm.
      const level = this.isLearned && this.readyAtMs === 0 ? 'info' : 'warn';
      log[level]('endpoint failed', { endpoint: this.address.url, error: error.message });
    }
    if (this.state === 'ready' && clock.monotonicMs() - this.readyAtMs >= stableMs) this.#backoff.reset();
    this.state = 'failed';
    this.error = error;
    this.failedAtMs = clock.monotonicMs();
    if (!this.isLearned) this.#restTimer = clock.after(this.#backoff.nextMs(), () => this.connect());
    this.#options.onChange(this);
  }

  close(): void {
    this.#closed = true;
    this.state = 'idle';
    this.silence.close();
    this.#restTimer?.cancel();
    for (const client of [...this.#draining, ...this.#clients]) client.close();
    const connecting = this.#connecting;
    this.#connecting = undefined;
    connecting?.close();
    this.#clients = [];
  }
}
