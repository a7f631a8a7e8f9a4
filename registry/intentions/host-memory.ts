// The file in which a host keeps what it knows of intentions, and what its guard has last applied.

import { join } from 'node:path';
import type { Logger } from '../../common/log.ts';
import type { Disk } from '../../common/runtime/disk.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import type { SavedKnowledge } from './knowledge.ts';
import type { Effects } from './make-plan.ts';
import { digestOf } from './plan.ts';

export interface Applied extends Effects {
  readonly digest: string;
  /** The `kernelId` of the machine at that time. */
  readonly kernelId: string;
  /** The revision of the knowledge that the plan was made from. */
  readonly revision: number;
}

/** Later releases read this form, so fields may only be added. */
export interface Memory {
  readonly knowledge: SavedKnowledge;
  readonly applied: Applied | undefined;
}

export interface MemoryOptions {
  readonly dataDir: string;
  readonly disk: Disk;
  readonly log: Logger;
}

export class HostMemory {
  /** False if this host has never taken part in intentions. */
  exists = true;
  readonly #options: MemoryOptions;
  readonly #path: string;
  #digest = '';

  constructor(options: MemoryOptions) {
    this.#options = options;
    this.#path = join(options.dataDir, 'intentions.json');
  }

  /** Undefined if there is none, or if it cannot be read. */
  async read(): Promise<Memory | undefined> {
    const { disk, log } = this.#options;
    try {
      const { digest, memory } = JSON.parse(String(await disk.read(this.#path))) as { digest: string; memory: Memory };
      if (digest !== digestOf(memory)) throw new Error('its checksum is wrong');
      this.#digest = digest;
      return memory;
    } catch (error) {
      this.exists = codeOf(error) !== 'ENOENT';
      const fields = { file: this.#path, error: messageOf(error) };
      if (this.exists) log.warn('cannot read the saved intentions: waiting for the cluster', fields);
      return undefined;
    }
  }

  /** Resolves with the problem if it fails. */
  async save(memory: Memory): Promise<string | undefined> {
    const digest = digestOf(memory);
    if (digest === this.#digest) return undefined;
    [this.exists, this.#digest] = [true, ''];
    try {
      await this.#options.disk.replace(this.#path, JSON.stringify({ digest, memory }));
      this.#digest = digest;
      return undefined;
    } catch (error) {
      return `cannot save the intentions, and so confirms no change of them: ${messageOf(error)}`;
    }
  }
}
