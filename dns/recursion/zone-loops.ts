// Finds loops that affect only one zone: a recursor forwards that zone back to us, and a question waits for
// itself. Neither the sender's address nor an equal question proves that, because a recursor may also be a
// client. So they only cause a test: we ask for a random name below that of the question, which is in the
// same zone, and which nobody else asks for.

import type { Timer } from '../../common/runtime/clock.ts';
import { labelsOf, type Name, nameOctetsMax, nameOf } from '../wire/name.ts';
import { classIn, RecordType } from '../wire/protocol.ts';
import type { Recursor } from './recursor.ts';
import type { RecursorCheckOptions } from './recursor-check.ts';
import { readReply, upstreamQuery } from './upstream-query.ts';

/** How long a question may wait before its test: with one sign of a loop, and with both. */
const patienceMs = { one: 400, both: 50 } as const;
/** After a loop, one sign counts like both for this long, and the log stays quiet. */
const alertMs = 600_000;
/** Each has a socket. */
const testsMax = 100;
const timeoutMs = 3_000;

/** A question that waits for the recursors. */
export interface Suspect {
  /** A client with this address has asked it. */
  asked(address: string): void;
  /** It has its answer. */
  close(): void;
}

export class ZoneLoops {
  readonly #options: RecursorCheckOptions;
  /** What to do when a name of ours comes back. */
  readonly #tests = new Map<Name, () => void>();
  /** On the monotonic clock: when a loop of each recursor was last logged. */
  readonly #loggedMs = new Map<Recursor, number>();

  constructor(options: RecursorCheckOptions) {
    this.#options = options;
  }

  /** Whether this question came from us. */
  recognizes(name: Name): boolean {
    const returned = this.#tests.get(name);
    returned?.();
    return returned !== undefined;
  }

  /** Calls `onLoop` if every recursor that replies sends the zone of this name back. Otherwise one may still answer. */
  watch(name: Name, onLoop: () => void): Suspect {
    const { clock, recursors } = this.#options;
    let [clients, signs, isOfRecursor, isOver] = [0, 0, false, false];
    let timer: Timer | undefined;
    const test = (): void => {
      isOver = true;
      const usable = recursors.filter(({ state }) => state === 'working' || state === 'unknown');
      const open = new Set(usable);
      for (const recursor of usable)
        void this.#test(name, recursor, () => open.delete(recursor) && open.size === 0 && onLoop());
    };
    return {
      asked: (address) => {
        isOfRecursor ||= recursors.some(({ address: { host } }) => address === host || address === `::ffff:${host}`);
        const now = Number(++clients > 1) + Number(isOfRecursor);
        if (isOver || now === signs) return;
        signs = now;
        timer?.cancel();
        const isAlert = recursors.some((recursor) => this.#isAlert(recursor));
        timer = clock.after(signs === 2 || isAlert ? patienceMs.both : patienceMs.one, test);
      },
      close() {
        isOver = true;
        timer?.cancel();
      },
    };
  }

  #isAlert(recursor: Recursor): boolean {
    return this.#options.clock.monotonicMs() - (this.#loggedMs.get(recursor) ?? Number.NEGATIVE_INFINITY) < alertMs;
  }

  async #test(name: Name, recursor: Recursor, onReturn: () => void): Promise<void> {
    const { clock, exchange, random } = this.#options;
    const below = nameOf(`rollcall-loop-${random.bits64().toString(36)}`) + name;
    if (below.length > nameOctetsMax || this.#tests.size >= testsMax) return;
    this.#tests.set(below, () => {
      if (!this.#isAlert(recursor)) {
        this.#loggedMs.set(recursor, clock.monotonicMs());
        recursor.loopedFor(labelsOf(name).join('.'));
      }
      onReturn();
    });
    const octets = Buffer.concat([Buffer.from(below, 'latin1'), Buffer.from([0, 0, RecordType.A, 0, classIn])]);
    const question = { octets, type: RecordType.A, dnssecOk: false, checkingDisabled: false };
    const query = upstreamQuery(random.below(0x10000), question, false);
    const read = (message: Buffer) => readReply(message, query, question);
    // Only its return matters.
    await exchange('udp', { server: recursor.address, query, read, timeoutMs, clock }).catch(() => {});
    this.#tests.delete(below);
  }
}
