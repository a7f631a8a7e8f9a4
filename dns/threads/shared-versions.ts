// Tells the answering threads at once which of their cached answers are outdated. The main thread
// gives each answer that it hands out a number in shared memory, and changes the number when the
// source of the answer changes. It shares the freshness of the catalog in the same way.

import type { Versioned } from '../../registry/catalog/selection.ts';
import type { Freshness } from '../../registry/catalog/source.ts';

/** How many answers the threads may cache; the oldest are outdated first. */
const answersMax = 20_000;

const freshnesses: readonly Freshness[] = ['loading', 'live', 'stale', 'expired'];

/** The place of a number, and the number while the answer is valid. */
export interface Ticket {
  readonly place: number;
  readonly version: number;
}

interface Issued {
  readonly ticket: Ticket;
  readonly source: Versioned;
  readonly sourceVersion: number;
}

/** The main thread's side. */
export class SharedVersions {
  readonly memory = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT * (1 + answersMax));
  readonly #numbers = new Int32Array(this.memory);
  /** By question; the oldest come first. */
  readonly #issued = new Map<string, Issued>();
  readonly #freePlaces: number[] = [];
  #placesUsed = 0;
  #freshness: Freshness = 'loading';
  #sitesVersion = 0;

  /** The ticket for an answer to the question `key`, built from this version of `source`. */
  issue(key: string, source: Versioned, sourceVersion: number): Ticket {
    const issued = this.#issued.get(key);
    if (issued?.source === source && issued.sourceVersion === sourceVersion) return issued.ticket;
    if (issued !== undefined) this.#revoke(key, issued);
    const place = this.#freePlace();
    const ticket = { place, version: Atomics.load(this.#numbers, place) };
    this.#issued.set(key, { ticket, source, sourceVersion });
    return ticket;
  }

  /** Call this after every change of a source or of the freshness. */
  update(freshness: Freshness, sitesVersion = 0): void {
    const isOther = freshness !== this.#freshness || sitesVersion !== this.#sitesVersion;
    this.#sitesVersion = sitesVersion;
    this.#freshness = freshness;
    Atomics.store(this.#numbers, 0, freshnesses.indexOf(freshness));
    for (const [key, issued] of this.#issued) {
      if (isOther || issued.source.version !== issued.sourceVersion) this.#revoke(key, issued);
    }
  }

  #revoke(key: string, { ticket }: Issued): void {
    Atomics.add(this.#numbers, ticket.place, 1);
    this.#issued.delete(key);
    this.#freePlaces.push(ticket.place);
  }

  #freePlace(): number {
    if (this.#placesUsed === answersMax && this.#freePlaces.length === 0) {
      const [oldest] = this.#issued;
      if (oldest !== undefined) this.#revoke(...oldest);
    }
    return this.#freePlaces.pop() ?? ++this.#placesUsed;
  }
}

/** An answering thread's side. */
export class ReadVersions {
  readonly #numbers: Int32Array;

  constructor(memory: SharedArrayBuffer) {
    this.#numbers = new Int32Array(memory);
  }

  get freshness(): Freshness {
    return freshnesses[Atomics.load(this.#numbers, 0)]!;
  }

  /** Has the ticket's version as long as its answer is valid. */
  source({ place }: Ticket): Versioned {
    return new ReadVersion(this.#numbers, place);
  }
}

class ReadVersion implements Versioned {
  readonly #numbers: Int32Array;
  readonly #place: number;

  constructor(numbers: Int32Array, place: number) {
    this.#numbers = numbers;
    this.#place = place;
  }

  get version(): number {
    return Atomics.load(this.#numbers, this.#place);
  }
}
