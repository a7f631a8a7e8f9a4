// The keepalives of all clients with the same credentials, on one upstream stream. A lease has at
// most one request in transit. A client that asks during that time gets the answer to the next
// request, because the lease must live for its whole TTL after each question. Every answer comes
// from the cluster, and no lease is renewed for a client that has left.

import { createReopeningStream, type ReopeningStream } from '../../common/client/reopening-stream.ts';
import { isLasting } from '../../common/client/stream-errors.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { LeaseKeepAliveRequest, type LeaseKeepAliveResponse } from '../../common/wire/api/generated/messages.ts';
import { forwardedMetadata } from '../forwarded-call.ts';
import { createLeaderGrace, type LeaderGrace } from './leader-grace.ts';
import type { RelayContext } from './watch-relay.ts';

export interface LeaseOwner {
  answered(response: LeaseKeepAliveResponse): void;
  failed(error: Error): void;
}

/** Who waits for the answers to a lease's keepalives; an owner that asked twice is there twice. */
interface Pending {
  /** They get the answer to the request in transit. */
  asked: LeaseOwner[];
  /** They asked later, and get the answer to the next request. */
  next: LeaseOwner[];
}

export class SharedKeepalives {
  readonly #context: RelayContext;
  readonly #owners = new Set<LeaseOwner>();
  readonly #pending = new Map<bigint, Pending>();
  readonly #stream: ReopeningStream<LeaseKeepAliveRequest>;
  readonly #grace: LeaderGrace;

  /** `metadata`: of the clients, with their path through proxies. */
  constructor(context: RelayContext, metadata: ReadonlyMap<string, string>) {
    this.#context = context;
    const forwarded = forwardedMetadata(metadata, context.name);
    this.#grace = createLeaderGrace(context.clock, forwarded, () => this.#fail(apiError('noLeader')));
    this.#stream = createReopeningStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>({
      open: (call, out) => context.upstream.leaseKeepAlive(call, out),
      clock: context.clock,
      random: context.random,
      metadata: forwarded,
      peer: 'proxy',
      opened: () => this.#opened(),
      message: (response) => this.#received(response),
      lost: (error) => this.#lost(error),
    });
  }

  add(owner: LeaseOwner): void {
    this.#owners.add(owner);
  }

  /** `leases`: those for which it still waits. */
  remove(owner: LeaseOwner, leases: Iterable<bigint>): void {
    this.#owners.delete(owner);
    for (const id of leases) {
      const pending = this.#pending.get(id);
      if (pending === undefined) continue;
      pending.asked = pending.asked.filter((other) => other !== owner);
      pending.next = pending.next.filter((other) => other !== owner);
    }
    if (this.#owners.size > 0) return;
    this.#grace.close();
    this.#pending.clear();
    this.#stream.suspend();
  }

  ask(id: bigint, owner: LeaseOwner): void {
    const pending = this.#pending.get(id);
    if (pending !== undefined) {
      pending.next.push(owner);
      return;
    }
    this.#pending.set(id, { asked: [owner], next: [] });
    if (this.#stream.isOpen) this.#send(id);
    else this.#stream.open();
  }

  #send(id: bigint): void {
    this.#context.metrics.keepalivesSent.increment();
    this.#stream.send(LeaseKeepAliveRequest.create({ id }));
  }

  /** A request in transit may be lost, so it is sent again if a client still waits for it. */
  #opened(): void {
    for (const [id, { asked, next }] of [...this.#pending]) {
      if (asked.length + next.length === 0) {
        this.#pending.delete(id);
      } else {
        this.#pending.set(id, { asked: [...asked, ...next], next: [] });
        this.#send(id);
      }
    }
  }

  #received(response: LeaseKeepAliveResponse): void {
    this.#grace.found();
    this.#stream.healthy();
    const pending = this.#pending.get(response.id);
    if (pending === undefined) return;
    const { asked, next } = pending;
    if (next.length === 0) {
      this.#pending.delete(response.id);
    } else {
      this.#pending.set(response.id, { asked: next, next: [] });
      this.#send(response.id);
    }
    for (const owner of asked) owner.answered(response);
  }

  #lost(error: Error | undefined): void {
    if (isLasting(error)) {
      this.#fail(error as Error);
      return;
    }
    this.#context.metrics.leaseStreamsLost.increment();
    if (this.#pending.size === 0) this.#stream.suspend();
    else this.#grace.lost();
  }

  #fail(error: Error): void {
    this.#pending.clear();
    this.#stream.suspend();
    for (const owner of [...this.#owners]) owner.failed(error);
  }
}
