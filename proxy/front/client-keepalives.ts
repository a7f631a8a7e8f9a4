// The keepalive stream of one client: passes its requests to the shared stream, and holds answers
// back while the client does not read.

import type { Call, Inbound, Outbound } from '../../common/wire/api/call.ts';
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { SeenRevisions } from './seen-revisions.ts';
import type { LeaseOwner, SharedKeepalives } from './shared-keepalives.ts';
import type { RelayContext } from './watch-relay.ts';

/** How many requests of one stream may be without an answer; beyond that, the stream fails. */
const unansweredMax = 100_000;

export interface ClientKeepalivesOptions {
  readonly context: RelayContext;
  readonly seen: SeenRevisions;
  /** The stream that clients with these credentials share. */
  readonly shared: SharedKeepalives;
  /** The stream has ended, and no longer uses the shared one. */
  readonly closed: () => void;
}

export class ClientKeepalives implements Inbound<LeaseKeepAliveRequest>, LeaseOwner {
  readonly #options: ClientKeepalivesOptions;
  readonly #out: Outbound<LeaseKeepAliveResponse>;
  readonly #peer: string;
  /** By lease: the number of its requests that the cluster has not answered. */
  readonly #waiting = new Map<bigint, number>();
  /** Answers for a client that does not read. */
  #held: LeaseKeepAliveResponse[] = [];
  /** Requests whose answer the client has not been sent. */
  #unanswered = 0;
  #isBlocked = false;
  #ended = false;
  #over = false;

  constructor(options: ClientKeepalivesOptions, call: Call, out: Outbound<LeaseKeepAliveResponse>) {
    this.#options = options;
    this.#out = out;
    this.#peer = call.peer;
    options.shared.add(this);
    out.onDrain(() => this.#drained());
    options.context.metrics.leaseStreams.add(1);
  }

  message({ id }: LeaseKeepAliveRequest): void {
    if (this.#over) return;
    if (this.#unanswered >= unansweredMax) {
      const text = 'rollcall proxy: too many unanswered keepalives on one stream';
      this.failed(new ApiError(Status.RESOURCE_EXHAUSTED, text));
      return;
    }
    this.#unanswered++;
    this.#waiting.set(id, (this.#waiting.get(id) ?? 0) + 1);
    this.#options.shared.ask(id, this);
  }

  /** As in etcd, earlier requests are still answered before the stream ends. */
  end(): void {
    this.#ended = true;
    this.#endIfDone();
  }

  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    this.#held = [];
    const { shared, context, closed } = this.#options;
    shared.remove(this, this.#waiting.keys());
    context.metrics.leaseStreams.add(-1);
    closed();
  }

  answered(response: LeaseKeepAliveResponse): void {
    if (this.#over) return;
    const left = this.#waiting.get(response.id)! - 1;
    if (left === 0) this.#waiting.delete(response.id);
    else this.#waiting.set(response.id, left);
    if (this.#isBlocked) this.#held.push(response);
    else this.#send(response);
    this.#endIfDone();
  }

  failed(error: Error): void {
    if (this.#over) return;
    this.cancel();
    this.#out.fail(error);
  }

  #send(response: LeaseKeepAliveResponse): void {
    this.#unanswered--;
    this.#options.seen.saw(this.#peer, response.header?.revision ?? 0);
    if (!this.#out.send(response)) this.#isBlocked = true;
  }

  #drained(): void {
    if (this.#over) return;
    this.#isBlocked = false;
    let sent = 0;
    while (sent < this.#held.length && !this.#isBlocked) this.#send(this.#held[sent++]!);
    this.#held = this.#held.slice(sent);
    this.#endIfDone();
  }

  #endIfDone(): void {
    if (!this.#ended || this.#over || this.#unanswered > 0) return;
    this.cancel();
    this.#out.end();
  }
}
