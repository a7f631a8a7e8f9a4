// The instances that one direct client may still use under one name: those of the last list that it was sent, and
// those that earlier lists had. direct-client.ts decides when it is done with one of the latter. Pure.

import type { Instance } from '../records/instances/instance.ts';
import { reportedKey } from '../records/reports/proxy-reports.ts';

/** A client that accepts no list collects former instances. Beyond this, the oldest are forgotten. */
const formerMax = 1_000;

/** By `reportedKey`. All clients that get the same list share one. */
export type InstanceList = ReadonlyMap<string, Instance>;

export function listOf(instances: readonly Instance[]): InstanceList {
  return new Map(instances.map((instance) => [reportedKey(instance), instance]));
}

export interface FormerInstance {
  readonly instance: Instance;
  /** When the client accepted a list without it, on the monotonic clock. */
  acceptedMs?: number;
  /** When it was first noticed that the client has not. */
  laggingSinceMs?: number;
  /** The client's load reports no longer cover it. */
  isUnseen?: boolean;
}

export class Holding {
  /** The label of the service. */
  service: string;
  current: InstanceList = new Map();
  /** By `reportedKey`. */
  readonly former = new Map<string, FormerInstance>();
  /** The client no longer asks for the name. */
  isReleased = false;

  constructor(service: string) {
    this.service = service;
  }

  /** This list has been sent. */
  offer(list: InstanceList): void {
    for (const key of this.former.keys()) if (list.has(key)) this.former.delete(key);
    for (const [key, instance] of this.current) if (!list.has(key)) this.former.set(key, { instance });
    for (const key of this.former.keys()) if (this.former.size > formerMax) this.former.delete(key);
    this.current = list;
  }

  /** The client uses the list that was sent last. */
  accept(nowMs: number): void {
    for (const former of this.former.values()) former.acceptedMs ??= nowMs;
  }

  /** For how long the client has been known to keep an instance that its list has lost. Call this now and then. */
  lagMs(nowMs: number): number {
    const kept = [...this.former.values()].filter(({ acceptedMs }) => acceptedMs === undefined);
    for (const former of kept) former.laggingSinceMs ??= nowMs;
    return kept.reduce((longest, { laggingSinceMs }) => Math.max(longest, nowMs - laggingSinceMs!), 0);
  }

  release(nowMs: number): void {
    this.offer(new Map());
    this.accept(nowMs);
    this.isReleased = true;
  }
}
