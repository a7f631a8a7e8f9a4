// Finds recursors that lead back to us, directly or through other resolvers, and whether one
// replies at all. It asks each one for a random name that exists nowhere. If we receive that
// question ourselves, there is a loop. Without this, each foreign question would circle until it
// times out.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { Random } from '../../common/runtime/random.ts';
import { type Name, nameFromText } from '../wire/name.ts';
import { RecordType } from '../wire/protocol.ts';
import type { Exchange } from './exchange.ts';
import type { Recursor } from './recursor.ts';
import { ownQuestion, readReply, upstreamQuery } from './upstream-query.ts';

/** How often recursors are checked that do not work, or are not known to. */
const periodMs = 10_000;
const timeoutMs = 3_000;
/** How long a recursor may take for a question that needs no other server. */
const probeMsMax = 1_500;
/** Two labels, because some resolvers do not forward names with only one. */
const lastLabel = 'rollcall-loop-check';

export interface RecursorCheckOptions {
  readonly recursors: readonly Recursor[];
  readonly exchange: Exchange;
  readonly clock: Clock;
  /** Must be unpredictable, because it chooses the ids of queries. */
  readonly random: Random;
}

export class RecursorCheck {
  readonly #options: RecursorCheckOptions;
  /** The recursors being checked, by the name that each was asked for. */
  readonly #asked = new Map<Name, { readonly recursor: Recursor; hasReturned: boolean }>();
  readonly #probes = new Map<Recursor, Promise<void>>();
  #timer: Timer | undefined;

  constructor(options: RecursorCheckOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock } = this.#options;
    this.#timer = clock.every(periodMs, () => this.#checkAll());
    this.#checkAll();
  }

  close(): void {
    this.#timer?.cancel();
  }

  /** Whether this question came from us. */
  recognizes(name: Name): boolean {
    const asked = this.#asked.get(name);
    if (asked === undefined) return false;
    asked.hasReturned = true;
    asked.recursor.looped(true);
    return true;
  }

  #checkAll(): void {
    for (const recursor of this.#options.recursors) if (recursor.state !== 'working') void this.#check(recursor);
  }

  async #check(recursor: Recursor): Promise<void> {
    const { exchange, clock, random } = this.#options;
    const text = `${random.bits64().toString(36)}.${lastLabel}`;
    const name = nameFromText(text);
    const asked = { recursor, hasReturned: false };
    this.#asked.set(name, asked);
    const question = ownQuestion(text, RecordType.A);
    const query = upstreamQuery(random.below(0x10000), question, false);
    const read = (message: Buffer) => readReply(message, query, question);
    try {
      await exchange('udp', { server: recursor.address, query, read, timeoutMs, clock });
      if (!asked.hasReturned) {
        recursor.looped(false);
        recursor.replied();
      }
    } catch {
      // In a network without the Internet, looking for that name may take long.
      await this.probe(recursor);
    }
    this.#asked.delete(name);
  }

  /**
   * Finds out whether a recursor replies at all. Every server can reply to this question at once,
   * if only to refuse it, because it does not ask for recursion.
   */
  probe(recursor: Recursor): Promise<void> {
    return this.#probes.getOrInsertComputed(recursor, () =>
      this.#probe(recursor).finally(() => this.#probes.delete(recursor)),
    );
  }

  async #probe(recursor: Recursor): Promise<void> {
    const { exchange, clock, random } = this.#options;
    const question = ownQuestion('.', RecordType.NS);
    const query = upstreamQuery(random.below(0x10000), question, false);
    query[2] = 0;
    const read = (message: Buffer) => readReply(message, query, question);
    try {
      await exchange('udp', { server: recursor.address, query, read, timeoutMs: probeMsMax, clock });
      recursor.replied();
    } catch (error) {
      recursor.failed(messageOf(error));
    }
  }
}
