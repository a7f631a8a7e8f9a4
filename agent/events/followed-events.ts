// The events for this host. It reads them only while clients ask.
//
// 1. As in Consul, a host has the events that were fired since it came, so a new host runs no old handlers.
//    It came when its node was registered, which a restart with --data-dir does not change.
// 2. It decides once whether the filters of an event mean it. So a later registration brings back no event.

import { createMirror, type Mirror } from '../../common/client/mirror.ts';
import { silentLogger } from '../../common/log.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import type { Timer } from '../../common/runtime/clock.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { EventEventType, type KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readKeys } from '../../registry/kv/kv-reads.ts';
import { eventsPrefix } from '../../registry/model/key-kinds.ts';
import { nodeKey } from '../../registry/model/key-layout.ts';
import { type FiredEvent, isMeantFor, parseEvent, type Recipient } from './event-record.ts';

/** Longer than the longest blocking query. */
const idleMs = 900_000;
const readWithinMs = 5_000;

export interface FollowedEventsOptions extends RoleEnvironment {
  readonly service: Service;
  readonly recipient: () => Recipient;
  readonly onChange: () => void;
}

export class FollowedEvents {
  readonly #options: FollowedEventsOptions;
  /** By key, the oldest first. Undefined for an event that is not for this host. */
  #events = new Map<string, FiredEvent | undefined>();
  /** Events up to this revision were fired before this host came. */
  #cameAt: number | undefined;
  #mirror: Mirror | undefined;
  #idle: Timer | undefined;
  readonly #waiting = new Set<() => void>();

  constructor(options: FollowedEventsOptions) {
    this.#options = options;
  }

  /** The oldest first. While the cluster is away, the last known ones. */
  get all(): readonly FiredEvent[] {
    return [...this.#events.values()].filter((event) => event !== undefined);
  }

  /** A client asks. Resolves when `all` has been read; rejects if the cluster does not answer in time. */
  async follow(): Promise<void> {
    const { clock, recipient, service } = this.#options;
    this.#idle?.cancel();
    this.#idle = clock.after(idleMs, () => this.close());
    if (this.#cameAt === undefined) {
      const { revision, rows } = await readKeys(service, [nodeKey(recipient().node)]);
      this.#cameAt ??= rows[0]?.createRevision ?? revision;
    }
    if (this.#idle === undefined) throw new Error('the agent is stopping');
    this.#mirror ??= this.#open();
    await this.reached(1);
  }

  /** Resolves when `all` is as new as this revision, or at once if no client asks. Rejects like `follow`. */
  async reached(revision: number): Promise<void> {
    let look = (): void => {};
    const reached = new Promise<void>((resolve) => {
      look = () => void ((this.#mirror?.revision ?? revision) >= revision && resolve());
    });
    this.#waiting.add(look);
    look();
    await withDeadline(this.#options.clock, readWithinMs, reached).finally(() => this.#waiting.delete(look));
  }

  close(): void {
    this.#idle?.cancel();
    this.#mirror?.close();
    [this.#idle, this.#mirror] = [undefined, undefined];
  }

  #open(): Mirror {
    return createMirror(this.#options.service, {
      ...this.#options,
      log: silentLogger,
      taskName: 'read the events',
      prefix: eventsPrefix,
      isAwaited: true,
      onSnapshot: (kvs, revision) => {
        // A restore may have set the revision back.
        this.#cameAt = Math.min(this.#cameAt!, revision);
        const oldestFirst = kvs.toSorted((a, b) => a.modRevision - b.modRevision);
        this.#events = new Map(oldestFirst.map((kv) => [kv.key.toString(), this.#own(kv)]));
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
    const event = kv.modRevision > this.#cameAt! ? parseEvent(key, kv.value.toString(), kv.modRevision) : undefined;
    return event && isMeantFor(event, this.#options.recipient()) ? event : undefined;
  }

  #changed(): void {
    for (const look of this.#waiting) look();
    this.#options.onChange();
  }
}
