// Makes a conversation from a seed: some turns, and then an ending. Over plain TCP, its outcome does
// not depend on timing: no side closes with unread bytes, and the sides never wait for each other.
// Only the bytes in flight at a reset are open, which `Conversation.cut` says. Pure.

import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import type { Conversation, Side, Step, Transfer } from './conversation.ts';

/** The longest waits of a conversation. */
export interface Pace {
  readonly startMsMax: number;
  readonly pauseMsMax: number;
  /** All gaps of one slow transfer together. */
  readonly transferMsMax: number;
}

export const seconds: Pace = { startMsMax: 2_500, pauseMsMax: 1_200, transferMsMax: 1_200 };
export const hours: Pace = { startMsMax: 0, pauseMsMax: 3 * 3_600_000, transferMsMax: 2 * 3_600_000 };

const turnsMax = 4;
const piecesMax = 120;
/** One of these limits each size, so that most sizes are small and some fill all buffers. */
const bytesLimits = [1, 100, 100, 100, 2_000, 2_000, 70_000, 70_000, 600_000, 5_000_000];

export function generate(seed: number, pace: Pace): Conversation {
  return new Generator(seed, pace).conversation();
}

const otherOf = (side: Side): Side => (side === 'client' ? 'server' : 'client');
const atOnce = (bytes: number): Transfer => ({ bytes, pieces: 1, gapMs: 0 });

class Generator {
  readonly #seed: number;
  readonly #pace: Pace;
  readonly #random: Random;
  readonly #steps: Record<Side, Step[]> = { client: [], server: [] };
  /** What each side reads in the steps so far, and the part that it has confirmed by an answer. */
  readonly #bytesRead = { client: 0, server: 0 };
  readonly #bytesConfirmed = { client: 0, server: 0 };
  #cut: Conversation['cut'];

  constructor(seed: number, pace: Pace) {
    this.#seed = seed;
    this.#pace = pace;
    this.#random = seededRandom(seed);
  }

  conversation(): Conversation {
    const startMs = this.#random.below(this.#pace.startMsMax);
    const isOneAtATime = this.#oneIn(4);
    let speaker = this.#side();
    for (let turns = this.#random.below(turnsMax + 1); turns > 0; turns--) {
      if (this.#oneIn(6)) this.#exchange();
      else this.#turn(speaker);
      if (!this.#oneIn(5)) speaker = otherOf(speaker);
    }
    this.#ending(this.#side());
    return { seed: this.#seed, startMs, isOneAtATime, ...this.#steps, cut: this.#cut };
  }

  #ending(first: Side): void {
    const second = otherOf(first);
    const endings = [
      () => this.#close(first),
      () => {
        this.#turn(first);
        this.#close(first);
      },
      () => {
        this.#halfClose(first);
        this.#turn(second);
        this.#close(second);
      },
      () => {
        for (const side of [first, second]) this.#add(side, 'half-close', 'read-to-end', 'close');
      },
      () => this.#reset(first),
      () => {
        this.#meet();
        this.#halfClose(first);
        this.#reset(second);
      },
      () => this.#interrupt(first),
    ];
    this.#pick(endings)();
  }

  #turn(speaker: Side, bytes = this.#bytes()): void {
    const listener = otherOf(speaker);
    for (const side of [speaker, listener]) this.#mayPause(side);
    this.#steps[speaker].push({ kind: 'send', ...this.#transfer(bytes) });
    this.#steps[listener].push({ kind: 'read', ...this.#transfer(bytes) });
    this.#count(speaker, bytes);
  }

  #exchange(): void {
    const bytes = { client: this.#bytes(), server: this.#bytes() };
    for (const side of ['client', 'server'] as const) {
      const [send, read] = [this.#transfer(bytes[side]), this.#transfer(bytes[otherOf(side)])];
      this.#steps[side].push({ kind: 'exchange', send, read });
      this.#bytesConfirmed[side] = this.#bytesRead[side];
      this.#bytesRead[side] += read.bytes;
    }
  }

  #halfClose(side: Side): void {
    this.#mayPause(side);
    this.#add(side, 'half-close');
    this.#add(otherOf(side), 'read-to-end');
  }

  #close(side: Side): void {
    this.#mayPause(side);
    this.#add(side, 'close');
    this.#add(otherOf(side), 'read-to-end', 'close');
  }

  #reset(side: Side, isAfterData = this.#oneIn(2)): void {
    const other = otherOf(side);
    if (side === 'client') this.#meet();
    this.#mayPause(side);
    this.#add(side, 'await-no-loss');
    if (isAfterData) this.#steps[side].push({ kind: 'send', ...atOnce(this.#bytes()) });
    this.#add(side, 'reset');
    this.#add(other, 'read-to-end');
    this.#cut = { side: other, bytesMin: this.#bytesConfirmed[other] };
  }

  /** Reads a part of a transfer, and resets its sender. */
  #interrupt(side: Side): void {
    const other = otherOf(side);
    const bytes = this.#bytes();
    this.#steps[other].push({ kind: 'send', ...atOnce(bytes + bytesLimits.at(-2)!) });
    this.#steps[side].push({ kind: 'read', ...this.#transfer(bytes) });
    this.#count(other, bytes);
    // The sender does not read, so data for it could block both sides.
    this.#reset(side, false);
  }

  /** A connection that its client resets before the server has accepted it may never reach the server. */
  #meet(): void {
    if (this.#bytesRead.client === 0) this.#turn('server', 1);
  }

  #count(speaker: Side, bytes: number): void {
    this.#bytesConfirmed[speaker] = this.#bytesRead[speaker];
    this.#bytesRead[otherOf(speaker)] += bytes;
  }

  #add(side: Side, ...kinds: Exclude<Step['kind'], 'send' | 'read' | 'exchange' | 'pause'>[]): void {
    for (const kind of kinds) this.#steps[side].push({ kind });
  }

  #mayPause(side: Side): void {
    if (this.#oneIn(4)) this.#steps[side].push({ kind: 'pause', ms: this.#duration(this.#pace.pauseMsMax) });
  }

  #transfer(bytes: number): Transfer {
    if (bytes === 1 || !this.#oneIn(4)) return atOnce(bytes);
    const pieces = Math.min(bytes, 2 + this.#random.below(piecesMax - 1));
    return { bytes, pieces, gapMs: Math.ceil(this.#duration(this.#pace.transferMsMax) / pieces) };
  }

  #bytes(): number {
    return 1 + this.#random.below(this.#pick(bytesLimits));
  }

  #duration(msMax: number): number {
    return 1 + this.#random.below(msMax / this.#pick([1, 4, 4, 30]));
  }

  #side(): Side {
    return this.#oneIn(2) ? 'client' : 'server';
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }
}
