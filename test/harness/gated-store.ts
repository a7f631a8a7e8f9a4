// A store whose calls a test can hold up, one kind at a time, or fail: for what happens meanwhile.

import type {
  KeyValueReader,
  KeyValueSnapshot,
  KeyValueStore,
  Row,
  RowChange,
  ScanOptions,
} from '../../server/storage/key-value-store.ts';

export type GatedCall = 'write' | 'getMany' | 'scan' | 'flush' | 'reclaim';

export class GatedStore implements KeyValueStore {
  readonly #store: KeyValueStore;
  readonly #held = new Map<GatedCall, (() => void)[]>();
  /** Returns the error that a call fails with, if any. */
  fault: (call: GatedCall) => Error | null = () => null;

  constructor(store: KeyValueStore) {
    this.#store = store;
  }

  get reached(): KeyValueStore['reached'] {
    return this.#store.reached;
  }

  /** Holds up all calls of this kind from now on. */
  hold(call: GatedCall): void {
    if (!this.#held.has(call)) this.#held.set(call, []);
  }

  /** Number of calls of this kind that wait. */
  waiting(call: GatedCall): number {
    return this.#held.get(call)?.length ?? 0;
  }

  /** Lets the oldest waiting call continue. */
  letOne(call: GatedCall): void {
    this.#held.get(call)?.shift()?.();
  }

  /** Lets the waiting calls continue, and does not hold up later ones. */
  open(call: GatedCall): void {
    const waiting = this.#held.get(call) ?? [];
    this.#held.delete(call);
    for (const go of waiting) go();
  }

  async #gate(call: GatedCall): Promise<void> {
    const waiting = this.#held.get(call);
    if (waiting !== undefined) await new Promise<void>((resolve) => waiting.push(resolve));
    const error = this.fault(call);
    if (error !== null) throw error;
  }

  async write(changes: readonly RowChange[]): Promise<void> {
    await this.#gate('write');
    return this.#store.write(changes);
  }

  async getMany(keys: readonly Buffer[]): Promise<(Buffer | null)[]> {
    await this.#gate('getMany');
    return this.#store.getMany(keys);
  }

  scan(options: ScanOptions): AsyncGenerator<Row[]> {
    return this.#scan(this.#store, options);
  }

  async *#scan(reader: KeyValueReader, options: ScanOptions): AsyncGenerator<Row[]> {
    await this.#gate('scan');
    yield* reader.scan(options);
  }

  async flush(): Promise<void> {
    await this.#gate('flush');
    return this.#store.flush();
  }

  async reclaim(): Promise<void> {
    await this.#gate('reclaim');
    return this.#store.reclaim();
  }

  snapshot(): KeyValueSnapshot {
    const snapshot = this.#store.snapshot();
    return {
      getMany: (keys) => snapshot.getMany(keys),
      scan: (options) => this.#scan(snapshot, options),
      release: () => snapshot.release(),
    };
  }

  approximateBytes(): Promise<number> {
    return this.#store.approximateBytes();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}
