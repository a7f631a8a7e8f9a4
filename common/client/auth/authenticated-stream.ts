// One streaming call of a client with a user: waits for the token, opens the stream with it and
// passes both directions on. If the server refuses the token, the stream is opened again with a new
// one, and the requests without a response are repeated. A watch that has begun cannot be repeated
// here: it ends with `TokenEnded`, and its owner resumes it.

import type { Call, Inbound, Outbound } from '../../wire/api/call.ts';
import { apiError } from '../../wire/api/errors.ts';
import type {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  WatchResponse,
} from '../../wire/api/generated/messages.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import { cancelReasonError, TokenEnded } from '../stream-errors.ts';
import { withToken } from './call-token.ts';
import { isTokenRefusal, TokenRenewals, type TokenRenewalsOptions } from './token-keeper.ts';

/** How many requests are kept for a stream that is not open, or that must be opened again. */
const keptRequestsMax = 10_000;

export interface AuthenticatedStreamOptions extends TokenRenewalsOptions {
  readonly open: (call: Call, out: Outbound<unknown>) => Inbound<unknown>;
  /** The name of the method. */
  readonly name: string;
  readonly call: Call;
  readonly out: Outbound<unknown>;
}

export class AuthenticatedStream implements Inbound<unknown> {
  readonly #options: AuthenticatedStreamOptions;
  readonly #renewals: TokenRenewals;
  readonly #startMs: number;
  #token: string | undefined;
  /** Undefined while no stream is open. */
  #inbound: Inbound<unknown> | undefined;
  /** Counts the streams, so that the responses of an earlier one are ignored. */
  #opened = 0;
  /** The requests to repeat on another stream; undefined if that is not possible any more. */
  #unanswered: unknown[] | undefined = [];
  #hasEnded = false;
  #over = false;

  constructor(options: AuthenticatedStreamOptions) {
    this.#options = options;
    this.#renewals = new TokenRenewals(options);
    this.#startMs = options.clock.monotonicMs();
  }

  start(): void {
    const { keeper, name } = this.#options;
    // A lease must not wait for a login only because another call was refused: its member may accept the token.
    const triesLast = name === 'leaseKeepAlive' && this.#opened === 0;
    try {
      const token = (triesLast ? keeper.lastToken : undefined) ?? keeper.token();
      if (!(token instanceof Promise)) this.#open(token);
      else
        token.then(
          (found) => this.#open(found),
          (error: Error) => this.#fail(error),
        );
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #open(token: string | undefined): void {
    if (this.#over) return;
    const { open, call, clock } = this.#options;
    this.#token = token;
    const mine = ++this.#opened;
    const inbound = open(withToken(call, token, clock.monotonicMs() - this.#startMs), this.#responses(mine));
    // The service may refuse the stream before it returns.
    if (this.#over || mine !== this.#opened) return;
    this.#inbound = inbound;
    for (const message of [...(this.#unanswered ?? [])]) inbound.message(message);
    if (this.#hasEnded) inbound.end();
  }

  // ---- requests

  message(message: unknown): void {
    if (this.#over) return;
    if (this.#unanswered !== undefined) this.#keep(message);
    this.#inbound?.message(message);
  }

  #keep(message: unknown): void {
    if (this.#unanswered!.length < keptRequestsMax) this.#unanswered!.push(message);
    else if (this.#inbound === undefined) this.#fail(apiError('tooManyRequests'));
    else this.#unanswered = undefined;
  }

  end(): void {
    if (this.#over) return;
    this.#hasEnded = true;
    this.#inbound?.end();
  }

  cancel(error?: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#inbound?.cancel(error);
  }

  // ---- responses

  #responses(mine: number): Outbound<unknown> {
    const { out } = this.#options;
    const isCurrent = (): boolean => !this.#over && mine === this.#opened;
    return {
      get writable() {
        return out.writable;
      },
      onDrain: (listener) => out.onDrain(listener),
      send: (message) => isCurrent() && this.#send(message),
      end: () => {
        if (!isCurrent()) return;
        this.#over = true;
        out.end();
      },
      fail: (error) => {
        if (!isCurrent()) return;
        if (isTokenRefusal(error, this.#token)) this.#refused(error);
        else this.#fail(error);
      },
    };
  }

  #send(message: unknown): boolean {
    const { name, out } = this.#options;
    const refusal = name === 'watch' ? watchRefusal(message as WatchResponse) : undefined;
    if (refusal !== undefined && isTokenRefusal(refusal, this.#token)) {
      const refused = this.#inbound;
      this.#refused(refusal);
      refused?.cancel();
      return false;
    }
    this.#renewals.reset();
    if (name === 'leaseKeepAlive') this.#answered(message as LeaseKeepAliveResponse);
    else this.#unanswered = undefined;
    return out.send(message);
  }

  /** Each keepalive has one response, and a proxy may change their order. */
  #answered({ id }: LeaseKeepAliveResponse): void {
    const index = this.#unanswered?.findIndex((request) => (request as LeaseKeepAliveRequest).id === id) ?? -1;
    if (index >= 0) this.#unanswered?.splice(index, 1);
  }

  #refused(refusal: Error): void {
    this.#inbound = undefined;
    this.#opened++;
    const renewed = this.#renewals.after(this.#token);
    if (this.#unanswered === undefined) this.#fail(new TokenEnded(refusal));
    else if (renewed === undefined) this.#fail(new ApiError(Status.UNAVAILABLE, refusal.message, { cause: refusal }));
    else void renewed.then(() => this.start());
  }

  #fail(error: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#options.out.fail(error);
  }
}

function watchRefusal({ canceled, cancelReason }: WatchResponse): Error | undefined {
  return canceled && cancelReason !== '' ? cancelReasonError(cancelReason) : undefined;
}
