// The file in which a host keeps what it knows of intentions, and what its guard has last applied. It has a
// copy, because the proxy of a host without this knowledge lets everybody pass until it has read the cluster.

import { join } from 'node:path';
import type { Logger } from '../../common/log.ts';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import type { DeniedCaller } from '../../registry/records/intentions/guard-records.ts';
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
  /** The report has them too, but is deleted when the host is renamed or removed. */
  readonly seen: readonly DeniedCaller[];
}

interface Stored {
  readonly digest: string;
  readonly memory: Memory;
}

export interface MemoryOptions {
  readonly dataDir: string;
  readonly disk: Disk;
  readonly log: Logger;
}

export class HostMemory {
  /** False if this host has never taken part in intentions. */
  exists = false;
  readonly #options: MemoryOptions;
  readonly #paths: readonly string[];
  #digest = '';

  constructor(options: MemoryOptions) {
    this.#options = options;
    this.#paths = ['intentions.json', 'intentions-copy.json'].map((name) => join(options.dataDir, name));
  }

  /** Undefined if there is none, or if it cannot be read. */
  async read(): Promise<Memory | undefined> {
    const [first, copy] = await Promise.all(this.#paths.map((path) => this.#read(path)));
    if (first !== undefined && first.digest === copy?.digest) this.#digest = first.digest;
    const memory = (first ?? copy)?.memory;
    return memory && migrated(memory);
  }

  /** Resolves with the problem if it fails. */
  async save(memory: Memory): Promise<string | undefined> {
    const digest = digestOf(memory);
    if (digest === this.#digest) return undefined;
    [this.exists, this.#digest] = [true, ''];
    try {
      const text = JSON.stringify({ digest, memory } satisfies Stored);
      for (const path of this.#paths) await this.#options.disk.replace(path, text);
      this.#digest = digest;
      return undefined;
    } catch (error) {
      return `cannot save the intentions, and so confirms no change of them: ${messageOf(error)}`;
    }
  }

  async #read(file: string): Promise<Stored | undefined> {
    const { disk, log } = this.#options;
    try {
      const stored: unknown = JSON.parse(String(await disk.read(file)));
      if (!isIntact(stored)) throw new Error('its checksum is wrong');
      this.exists = true;
      return stored;
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      this.exists = true;
      log.warn('cannot read a file with the saved intentions', { file, error: messageOf(error) });
      return undefined;
    }
  }
}

/** A file with the right checksum has exactly what a host has written, so it needs no schema. */
function isIntact(stored: unknown): stored is Stored {
  return isMapping(stored) && stored.memory !== undefined && stored.digest === digestOf(stored.memory);
}

/** Release 0.5.0 did not know which ports are sound. Those that it has reported as guarded stay available. */
function migrated(memory: Memory): Memory {
  const { applied, knowledge } = memory;
  if (applied === undefined || applied.sound !== undefined) return memory;
  return { ...memory, knowledge: { ...knowledge, tolerated: applied.guarded } };
}
