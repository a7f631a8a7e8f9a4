// Changes from one mirror to another without a gap and without going back in time: the receiver gets
// the changes of the old one until the new one has caught up, and then the new one's snapshot.

import type { Mirror, MirrorOptions } from '../../common/client/watch/mirror.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Event, KeyValue } from '../../common/wire/api/generated/messages.ts';

/** A mirror's revision stands still while its keys do, so it may never reach the other's. */
const catchUpMsMax = 1_000;

export type Receiver = Required<Pick<MirrorOptions, 'onSnapshot' | 'onChange' | 'onConnection'>>;

/** What the next mirror has delivered. */
interface Backlog {
  readonly kvs: readonly KeyValue[];
  readonly revision: number;
  readonly changes: (readonly [readonly Event[], number])[];
}

export class MirrorSwitch<M extends Mirror> {
  current: M | undefined;
  next: M | undefined;
  readonly #receiver: Receiver;
  readonly #clock: Clock;
  #backlog: Backlog | undefined;
  #timer: Timer | undefined;

  constructor(receiver: Receiver, clock: Clock) {
    this.#receiver = receiver;
    this.#clock = clock;
  }

  /** `open` must not call its receiver at once. Without a current mirror, this one is that. */
  prepare(open: (receiver: Receiver) => M): void {
    this.cancel();
    const receiver = this.#receiver;
    const mirror: M = open({
      onSnapshot: (kvs, revision) => {
        if (mirror === this.current) receiver.onSnapshot(kvs, revision);
        else this.#backlog = { kvs, revision, changes: [] };
      },
      onChange: (events, revision) => {
        if (mirror === this.current) return receiver.onChange(events, revision);
        this.#backlog?.changes.push([events, revision]);
        this.#consider();
      },
      onConnection: (state, error) =>
        mirror === this.current ? receiver.onConnection(state, error) : this.#consider(),
    });
    if (this.current === undefined) this.current = mirror;
    else this.next = mirror;
  }

  /** Stays with the current mirror. */
  cancel(): void {
    this.next?.close();
    this.next = undefined;
    this.#backlog = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  close(): void {
    this.cancel();
    this.current?.close();
    this.current = undefined;
  }

  #consider(isOverdue = false): void {
    const [old, next, backlog] = [this.current!, this.next, this.#backlog];
    if (next?.state !== 'live' || backlog === undefined) return;
    if (next.revision < old.revision && !isOverdue) {
      this.#timer ??= this.#clock.after(catchUpMsMax, () => {
        this.#timer = undefined;
        this.#consider(true);
      });
      return;
    }
    // A lower revision would say that the store was restored.
    const revision = Math.max(backlog.revision, old.state === 'live' ? old.revision : 0);
    this.next = undefined;
    this.close();
    this.current = next;
    this.#receiver.onSnapshot(backlog.kvs, revision);
    for (const [events, at] of backlog.changes) this.#receiver.onChange(events, Math.max(at, revision));
    this.#receiver.onConnection('live');
  }
}
