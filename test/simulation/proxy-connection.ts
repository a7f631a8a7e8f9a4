// The proxy's connection to one member: a `GrpcClient` without bytes. Messages arrive late but in
// order, a slow reader holds the sender back, and the connection breaks when the member's process
// ends or is silent for too long.

import { type OutgoingCall, outgoingCall } from '../../common/client/outgoing-call.ts';
import type { OpenStream } from '../../common/client/service-stream.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { Inbound, Outbound } from '../../common/wire/api/call.ts';
import { deadlineExceeded } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { ClientStream, GrpcClient } from '../../common/wire/grpc/client.ts';
import type { CallOptions } from '../../common/wire/grpc/client-call.ts';
import type { ConnectionState } from '../../common/wire/grpc/client-connection.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import type { Caller, SimServer } from './caller.ts';
import type { SimProcess } from './process.ts';
import type { Timeline } from './timeline.ts';

const connectTimeoutMs = 1_000;
const keepAliveMs = 6_000;
const keepAliveTimeoutMs = 5_000;
/** Number of unread messages that fill a stream. */
const windowMax = 4;

export interface ProxyConnectionOptions {
  readonly timeline: Timeline;
  readonly caller: Caller;
  /** The process of the proxy. */
  readonly proxy: SimProcess;
  /** Messages in both directions wait while this is paused. */
  readonly link?: SimProcess;
  readonly member: SimServer | undefined;
}

type UnaryCall = (request: unknown, call: OutgoingCall) => unknown;

export class ProxyConnection implements GrpcClient {
  state: ConnectionState = 'connecting';
  readonly #options: ProxyConnectionOptions;
  readonly #readyListeners: (() => void)[] = [];
  readonly #closeListeners: ((error: Error | undefined) => void)[] = [];
  /** Each ends one running call with the error. */
  readonly #running = new Set<(error: Error) => void>();
  readonly #timers: Timer[];
  #server: SimProcess | undefined;
  #forget: () => void = () => {};
  #closeError: Error | undefined;
  #toServerMs = 0;
  #toProxyMs = 0;

  constructor(options: ProxyConnectionOptions) {
    this.#options = options;
    const { timeline, caller, proxy, member } = options;
    const lost = (what: string): void => this.#end(new TransportError(what, false));
    this.#timers = [
      proxy.after(connectTimeoutMs, () => {
        if (this.state === 'connecting') lost('connect timeout');
      }),
      proxy.every(keepAliveMs, () => this.#ping()),
    ];
    timeline.after(caller.delayMs(), () => {
      const process = member?.process;
      if (process?.isAlive !== true || member?.node === undefined) {
        this.#toProxy(() => lost('connection refused'));
        return;
      }
      this.#server = process;
      this.#forget = caller.onEnd(process, () => proxy.run(() => lost('connection lost')));
      this.#toServer(() => this.#toProxy(() => this.#ready()));
    });
  }

  get calls(): number {
    return this.#running.size;
  }

  onReady(listener: () => void): void {
    if (this.state === 'ready') listener();
    else this.#readyListeners.push(listener);
  }

  /** Members of the simulation end without GOAWAY. */
  onDrain(listener: () => void): void {
    this.onClose(listener);
  }

  onClose(listener: (error: Error | undefined) => void): void {
    if (this.state === 'closed') listener(this.#closeError);
    else this.#closeListeners.push(listener);
  }

  close(): void {
    this.#end(undefined);
  }

  /** Ends the connection as a reset from the network does. */
  reset(): void {
    this.#options.proxy.run(() => this.#end(new TransportError('connection lost', false)));
  }

  #ready(): void {
    if (this.state !== 'connecting') return;
    this.state = 'ready';
    for (const listener of this.#readyListeners) listener();
  }

  #ping(): void {
    if (this.#running.size === 0) return;
    let isAnswered = false;
    this.#toServer(() =>
      this.#toProxy(() => {
        isAnswered = true;
      }),
    );
    const timer = this.#options.proxy.after(keepAliveTimeoutMs, () => {
      if (!isAnswered) this.#end(new TransportError('no answer to a ping', false));
    });
    this.#timers.push(timer);
  }

  #end(error: Error | undefined): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.#closeError = error;
    this.#forget();
    for (const timer of this.#timers) timer.cancel();
    for (const fail of [...this.#running]) fail(error ?? new TransportError('the connection is closed', false));
    for (const listener of this.#closeListeners) listener(error);
  }

  // ---- transport

  #toServer(task: () => void): void {
    const { timeline, caller } = this.#options;
    this.#toServerMs = Math.max(this.#toServerMs, timeline.nowMs + caller.delayMs());
    timeline.at(this.#toServerMs, () => this.#pass(() => this.#server?.run(task)));
  }

  #toProxy(task: () => void): void {
    const { timeline, caller, proxy } = this.#options;
    this.#toProxyMs = Math.max(this.#toProxyMs, timeline.nowMs + caller.delayMs());
    timeline.at(this.#toProxyMs, () =>
      this.#pass(() =>
        proxy.run(() => {
          if (this.state !== 'closed') task();
        }),
      ),
    );
  }

  #pass(task: () => void): void {
    const { link } = this.#options;
    if (link === undefined) task();
    else link.run(task);
  }

  /**
   * Registers a call that ends once, with its outcome, its deadline, its signal or the connection.
   * `end`: gets the reason. Returns undefined if the connection takes no calls.
   */
  #begin({ signal, timeoutMs }: CallOptions, end: (error: Error) => void): (() => boolean) | undefined {
    if (this.state !== 'ready') return undefined;
    const fail = (error: Error): void => {
      if (finish()) end(error);
    };
    const deadline =
      timeoutMs === undefined ? undefined : this.#options.proxy.after(timeoutMs, () => fail(deadlineExceeded()));
    const abort = (): void => fail(new ApiError(Status.CANCELLED, 'context canceled'));
    signal?.addEventListener('abort', abort);
    const finish = (): boolean => {
      deadline?.cancel();
      signal?.removeEventListener('abort', abort);
      return this.#running.delete(fail);
    };
    this.#running.add(fail);
    return finish;
  }

  unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const call = outgoingCall({ ...options, peer: 'proxy' });
      const finish = this.#begin(options, (error) => {
        this.#toServer(() => call.cancel());
        reject(error);
      });
      if (finish === undefined) {
        reject(new TransportError('the connection is closed', true));
        return;
      }
      const answer = (settle: () => void): void => {
        if (this.#server?.isAlive !== true) return;
        this.#toProxy(() => {
          if (finish()) settle();
        });
      };
      this.#toServer(() => {
        const work = this.#method(method) as UnaryCall;
        (async () => work(request, call))().then(
          (response) => answer(() => resolve(response as Response)),
          (error: Error) => answer(() => reject(error)),
        );
      });
    });
  }

  #method({ name }: { readonly name: string }): unknown {
    return this.#options.member!.node!.service[name as keyof Service];
  }

  open<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    inbound: Inbound<Response>,
  ): ClientStream<Request> {
    const call = outgoingCall({ ...options, peer: 'proxy' });
    let server: Inbound<Request> | undefined;
    const cancel = (): void =>
      this.#toServer(() => {
        call.cancel();
        server?.cancel();
      });
    const finish = this.#begin(options, (error) => {
      cancel();
      inbound.cancel(error);
    });
    if (finish === undefined)
      queueMicrotask(() => inbound.cancel(new TransportError('the connection is closed', true)));
    const reader = new StreamReader<Response>({
      toProxy: (task) => this.#server?.isAlive === true && this.#toProxy(task),
      toServer: (task) => this.#toServer(task),
      message: (message) => inbound.message(message),
      end: (error) => {
        if (finish?.() !== true) return;
        if (error === undefined) inbound.end();
        else inbound.cancel(error);
      },
    });
    this.#toServer(() => {
      const openStream = this.#method(method) as OpenStream<Request, Response>;
      try {
        server = openStream(call, reader.outbound);
      } catch (error) {
        reader.outbound.fail(error as Error);
      }
    });
    const leave = (): void => {
      if (finish?.() !== true) return;
      reader.leave();
      cancel();
    };
    return {
      writable: true,
      send: (message) => {
        this.#toServer(() => server?.message(message));
        return true;
      },
      onDrain: () => {},
      end: () => this.#toServer(() => server?.end()),
      fail: leave,
      cancel: leave,
      pause: () => reader.pause(),
      resume: () => reader.resume(),
    };
  }
}

interface StreamReaderOptions<Response> {
  readonly toProxy: (task: () => void) => void;
  readonly toServer: (task: () => void) => void;
  readonly message: (message: Response) => void;
  readonly end: (error: Error | undefined) => void;
}

/** The messages of one stream on their way to the proxy, which may pause it. */
class StreamReader<Response> {
  readonly outbound: Outbound<Response>;
  readonly #drainListeners: (() => void)[] = [];
  /** Messages and the end, which have arrived and wait for the reader. */
  #held: (() => void)[] = [];
  #unread = 0;
  #isPaused = false;
  #isOver = false;

  constructor(options: StreamReaderOptions<Response>) {
    const reader = this;
    this.outbound = {
      get writable() {
        return reader.#unread < windowMax;
      },
      send: (message) => {
        this.#unread++;
        options.toProxy(() =>
          this.#take(() => {
            options.message(message);
            options.toServer(() => this.#read());
          }),
        );
        return this.#unread < windowMax;
      },
      onDrain: (listener) => void this.#drainListeners.push(listener),
      end: () => options.toProxy(() => this.#take(() => options.end(undefined))),
      fail: (error) => options.toProxy(() => this.#take(() => options.end(error))),
    };
  }

  #take(task: () => void): void {
    if (this.#isPaused || this.#held.length > 0) this.#held.push(task);
    else if (!this.#isOver) task();
  }

  /** The server learns that a message was read. */
  #read(): void {
    if (this.#unread-- === windowMax) for (const listener of this.#drainListeners) listener();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    while (this.#held.length > 0 && !this.#isPaused && !this.#isOver) this.#held.shift()!();
  }

  leave(): void {
    this.#isOver = true;
    this.#held = [];
  }
}
