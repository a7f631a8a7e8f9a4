// A core that is too busy for one machine: it refuses calls, or they take long. Streams that are
// open stay open, as on a real member, so leases may be renewed while every write fails.

import type { Random } from '../../../common/runtime/random.ts';
import type { Inbound } from '../../../common/wire/api/call.ts';
import { apiError, deadlineExceeded } from '../../../common/wire/api/errors.ts';
import type { Method } from '../../../common/wire/api/method.ts';
import type { ClientStream } from '../../../common/wire/grpc/client.ts';
import type { CallOptions } from '../../../common/wire/grpc/client-call.ts';
import { Caller } from '../caller.ts';
import type { SimProcess } from '../process.ts';
import { ProxyConnection, type ProxyConnectionOptions } from '../proxy-connection.ts';

export type Overload =
  /** This share of the calls gets "too many requests". */
  | { readonly kind: 'refused'; readonly share: number; readonly onlyReads: boolean }
  /** Every message takes up to this long. The order stays. */
  | { readonly kind: 'slow messages'; readonly msMax: number }
  /** Answers take up to this long, so events and later answers overtake them. */
  | { readonly kind: 'slow answers'; readonly msMax: number };

const reads = ['range', 'leaseTimeToLive'];

export function drawOverload(kind: 'refused' | 'slow', random: Random): Overload {
  if (kind === 'refused') return { kind, share: [0.3, 0.8, 1][random.below(3)]!, onlyReads: random.below(2) === 0 };
  const msMax = [80, 500, 2_500][random.below(3)]!;
  return { kind: random.below(2) === 0 ? 'slow messages' : 'slow answers', msMax };
}

export interface BusyConnectionOptions extends ProxyConnectionOptions {
  readonly random: Random;
  readonly overload: () => Overload | undefined;
}

export class BusyConnection extends ProxyConnection {
  readonly #options: BusyConnectionOptions;

  constructor(options: BusyConnectionOptions) {
    super({ ...options, caller: new SlowCaller(options) });
    this.#options = options;
  }

  override unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions = {},
  ): Promise<Response> {
    const { caller, overload, random } = this.#options;
    if (this.#refuses(method)) return this.#wait(caller.delayMs()).then(refuse);
    const answer = super.unary(method, request, options);
    const load = overload();
    if (load?.kind !== 'slow answers') return answer;
    const { timeoutMs = Number.POSITIVE_INFINITY } = options;
    const delayMs = random.next() * load.msMax;
    return Promise.all([answer, this.#wait(Math.min(delayMs, timeoutMs))]).then(([response]) =>
      delayMs < timeoutMs ? response : Promise.reject(deadlineExceeded()),
    );
  }

  override open<Request, Response>(
    method: Method<Request, Response>,
    options: CallOptions,
    inbound: Inbound<Response>,
  ): ClientStream<Request> {
    if (!this.#refuses(method)) return super.open(method, options, inbound);
    const { caller, proxy } = this.#options;
    const refusal = proxy.after(caller.delayMs(), () => inbound.cancel(apiError('tooManyRequests')));
    const [cancel, ignore] = [() => refusal.cancel(), () => {}];
    const rest = { onDrain: ignore, end: ignore, pause: ignore, resume: ignore };
    return { writable: true, send: () => true, fail: cancel, cancel, ...rest };
  }

  #refuses({ name }: { readonly name: string }): boolean {
    const load = this.#options.overload();
    if (load?.kind !== 'refused' || this.state !== 'ready') return false;
    return (!load.onlyReads || reads.includes(name)) && this.#options.random.next() < load.share;
  }

  #wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.#options.proxy.after(ms, resolve));
  }
}

function refuse(): never {
  throw apiError('tooManyRequests');
}

class SlowCaller extends Caller {
  readonly #options: BusyConnectionOptions;

  constructor(options: BusyConnectionOptions) {
    super(options.timeline, options.random);
    this.#options = options;
  }

  override delayMs(): number {
    const load = this.#options.overload();
    return load?.kind === 'slow messages' ? this.#options.random.next() * load.msMax : super.delayMs();
  }

  override onEnd(process: SimProcess, broken: () => void): () => void {
    return this.#options.caller.onEnd(process, broken);
  }
}
