// Limits the memory in which an online restore keeps the names of keys, so that too many of them
// end the command with advice, and before its first write.

/** An estimate for a key's entries in the index of the backup and in the plan. */
const overheadBytes = 350;
/** About 2.5 million keys of 80 bytes. */
const defaultBytesMax = 1024 * 1024 * 1024;

export class KeyBudget {
  #leftBytes: number;

  constructor(bytesMax: number = defaultBytesMax) {
    this.#leftBytes = bytesMax;
  }

  /** Throws if there is no room for the key. */
  take(key: string): void {
    this.#leftBytes -= key.length + overheadBytes;
    if (this.#leftBytes < 0) throw new Error('too many keys for one run: restore them in parts, with --prefix');
  }

  release(key: string): void {
    this.#leftBytes += key.length + overheadBytes;
  }
}
