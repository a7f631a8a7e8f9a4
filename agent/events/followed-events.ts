// The events for this host. It reads them only while clients ask.
//
// 1. As in Consul, a process has the events that were fired since its start. After an error, `consul watch` gives
//    its handler the whole list, so a restart would otherwise repeat old events.
// 2. It decides once whether the filters of an event mean it. So a later registration brings back no event.

import { createMirror, type Mirror } from '../../common/client/watch/mirror.ts';
import { silentLogger } from '../../common/log.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { toldTo, waitUntil } from '../../common/runtime/wait.ts';
import { EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { eventRecords } from '../../registry/records/kv/kv-records.ts';
import { type FiredEvent, isMeantFor, parseEvent, type Recipient } from './event-record.ts';

/** Longer than the longest blocking query. */
const idleMs = 900_000;
const readWithinMs = 2_000;

export interface FollowedEventsOptions extends RoleEnvironment {
  readonly service: Service;
  readonly recipient: () => Recipient;
  /** That of the cluster when this process first read it; undefined if it has not. */
  readonly startRevision: () => number | undefined;
  readonly onChange: () => void;
}

export class FollowedEvents {
  readonly #options: FollowedEventsOptions;
  /** By key, the oldest first. Undefined for an event that is not for this host. */
  #events = new Map<string, FiredEvent | undefined>();
  /** Events up to this revision were fired before this process started. */
  #startedAt: number | undefined;
  #mirror: Mirror | undefined;
  #problem: Error | undefined;
  #idle: Timer | undefined;
  readonly #waiting = new Set<() => void>();

  constructor(options: FollowedEventsOptions) {
    this.#options = options;
  }

  /** The oldest first. While the cluster is away, the last known ones. */
  get all(): readonly FiredEvent[] {
    return [...this.#events.values()].filter((event) => event !== undefined);
  }

  /** Why `all` may be out of date. */
  get problem(): Error | undefined {
    return this.#problem;
  }

  /** A client asks. Resolves when `all` has been read, or when the cluster has failed to answer. */
  follow(): Promise<void> {
    this.#idle?.cancel();
    this.#idle = this.#options.clock.after(idleMs, () => this.close());
    this.#mirror ??= this.#open();
    return this.reached(1);
  }

  /** The same for a later revision, but at once if no client asks. */
  async reached(revision: number): Promise<void> {
    const isMet = (): boolean => this.#problem !== undefined || (this.#mirror?.revision ?? revision) >= revision;
    await waitUntil(this.#options.clock, { isMet, changes: toldTo(this.#waiting), timeoutMs: readWithinMs });
  }

  close(): void {
    this.#idle?.cancel();
    this.#mirror?.close();
    [this.#mirror, this.#problem] = [undefined, undefined];
  }

  #open(): Mirror {
    return createMirror(this.#options.service, {
      ...this.#options,
      log: silentLogger,
      taskName: 'read the events',
      prefix: eventRecords.prefix,
      isAwaited: true,
      onSnapshot: (kvs, revision) => {
        // A restore may have set the revision back.
        this.#startedAt = Math.min(this.#startedAt ?? this.#options.startRevision() ?? revision, revision);
        const oldestFirst = kvs.toSorted((a, b) => a.modRevision - b.modRevision);
        this.#events = new Map(oldestFirst.map((kv) => [kv.key.toString(), this.#own(kv)]));
        this.#changed();
      },
      onConnection: (_, error) => {
        this.#problem = error;
        this.#changed();
      },
      onChange: (changes) => {
        for (const { kv, type } of changes) {
          if (type === EventEventType.PUT) this.#events.set(kv!.key.toString(), this.#own(kv!));
          else this.#events.delete(kv!.key.toString());
        }
        this.#changed();
      },
    });
  }

  #own(kv: KeyValue): FiredEvent | undefined {
    const key = kv.key.toString();
    if (this.#events.has(key)) return this.#events.get(key);
    const event = kv.modRevision > this.#startedAt! ? parseEvent(key, kv.value.toString(), kv.modRevision) : undefined;
    return event && isMeantFor(event, this.#options.recipient()) ? event : undefined;
  }

  #changed(): void {
    for (const look of this.#waiting) look();
    this.#options.onChange();
  }
}
