// Makes durable what the core asks for, in order, and then sends the messages that had to wait
// because they promise something.

import type { Position } from '../raft/entry.ts';
import type { Message } from '../raft/message.ts';
import type { Ready } from '../raft/types.ts';
import type { ReplicaOptions } from './replica-options.ts';

export interface LogWritesOptions extends Pick<ReplicaOptions, 'log' | 'onFailure'> {
  readonly send: (message: Message) => void;
  /**
   * Called when the part of `ready` for the log, which ends at `end`, is durable and its messages
   * have been sent.
   */
  readonly onDurable: (ready: Ready, end: Position | undefined) => void;
}

interface Write {
  messages: readonly Message[];
}

export class LogWrites {
  readonly #options: LogWritesOptions;
  /** Writes in progress, oldest first. */
  readonly #underWay: Write[] = [];
  #silentTicks = 0;
  #stopped = false;

  constructor(options: LogWritesOptions) {
    this.#options = options;
  }

  /**
   * Returns for how many ticks in a row the disk has completed nothing. A busy event loop has fewer
   * ticks, and reads the disk's answers between them, so it cannot be taken for a slow disk.
   */
  tick(): number {
    if (this.#underWay.length > 0) this.#silentTicks++;
    return this.#silentTicks;
  }

  add(ready: Ready): void {
    const { snapshot, hardState, entries, messagesAfterPersist } = ready;
    const last = entries[entries.length - 1];
    const end = last === undefined ? snapshot : { index: last.index, term: last.term };
    if (hardState === undefined && end === undefined) {
      this.#sendAfterWrites(messagesAfterPersist);
      return;
    }
    const { log, send, onDurable, onFailure } = this.#options;
    const write: Write = { messages: messagesAfterPersist };
    this.#underWay.push(write);
    const append = {
      entries,
      ...(hardState === undefined ? {} : { hardState }),
      ...(snapshot === undefined ? {} : { snapshot }),
    };
    log.append(append, (error) => {
      if (error !== null) return onFailure(error);
      if (this.#stopped) return;
      this.#underWay.shift();
      this.#silentTicks = 0;
      for (const message of write.messages) send(message);
      onDurable(ready, end);
    });
  }

  /**
   * Sends messages of a Ready without a write of its own; they may depend on earlier writes, so
   * they wait for those.
   */
  #sendAfterWrites(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const newest = this.#underWay[this.#underWay.length - 1];
    if (newest === undefined) for (const message of messages) this.#options.send(message);
    else newest.messages = [...newest.messages, ...messages];
  }

  stop(): void {
    this.#stopped = true;
  }
}
