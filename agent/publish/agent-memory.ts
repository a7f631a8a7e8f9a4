// What an agent must remember and cannot keep on its disk, in a key of its own in the registry. The
// key has no lease, because a host may be away for longer than that, for example to check its disk.
// Most agents have none.

import { type OrderedWriter, orderedWriter } from '../../common/client/ordered-writes.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { storeWithin } from '../../common/records/record-keys.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { put, remove } from '../../common/wire/api/txn.ts';
import { agentMemoryRecords, type UnsavedChanges } from '../../registry/records/nodes/agent-memory.ts';
import { withinBytes } from '../store/unsaved-changes.ts';

const callTimeoutMs = 3_000;
/** How long a client waits until the cluster knows what the disk does not. */
const waitMsMax = 1_000;
/** etcd refuses requests of more than 1.5 MiB. */
const unsavedBytesMax = 1024 * 1024;
/** There may be another lease, and a restored snapshot or a namesake may have changed the key. */
const rewriteMs = 15_000;

export interface RememberedFacts {
  readonly unsaved?: UnsavedChanges | undefined;
  /** The lease of the agent, which a journal on the same disk does not have. */
  readonly leaseId?: bigint | undefined;
  /** The definition files that keep the ids that others define, too. */
  readonly owners?: Readonly<Record<string, string>> | undefined;
}

export interface AgentMemoryOptions extends TaskEnvironment {
  readonly service: Service;
  readonly node: string;
}

export class AgentMemory {
  readonly #options: AgentMemoryOptions;
  readonly #key: Buffer;
  /** Undefined until `begin`. */
  #collect: (() => RememberedFacts) | undefined;
  /** The text in the registry, empty if there is none. */
  #stored = '';
  /** When it is written again, on the monotonic clock. */
  #rewriteAtMs = Number.POSITIVE_INFINITY;
  readonly #task: Task;
  readonly #write: OrderedWriter;

  constructor(options: AgentMemoryOptions) {
    this.#options = options;
    this.#key = Buffer.from(agentMemoryRecords.key(options.node));
    this.#write = orderedWriter(options.service, () => outgoingCall({ timeoutMs: callTimeoutMs }));
    this.#task = new Task(options, {
      name: 'note what the next agent must know',
      fields: { consequence: 'a restart may undo what the disk has refused' },
      run: () => this.#writeLatest(),
    });
  }

  /** What the last agent of this node wrote. Rejects if the cluster does not answer. */
  async read(): Promise<RememberedFacts> {
    const { node, service } = this.#options;
    const stored = await agentMemoryRecords.get(storeWithin(service, callTimeoutMs), node);
    this.#stored = stored?.value.toString() ?? '';
    const { lease, ...facts } = stored?.record ?? {};
    return { ...facts, leaseId: lease === undefined ? undefined : BigInt(`0x${lease}`) };
  }

  /** From now on, keeps the result of `collect`. */
  begin(collect: () => RememberedFacts): void {
    this.#collect = collect;
    void this.changed();
  }

  /** The result of `collect` has changed. Resolves when the cluster has it, or after a moment. */
  async changed(): Promise<void> {
    if (this.#collect !== undefined) await atMost(this.#options.clock, waitMsMax, this.#task.runNow());
  }

  close(): void {
    void this.#task.stop();
  }

  async #writeLatest(): Promise<number | undefined> {
    const { clock } = this.#options;
    const text = this.#latest();
    if (text !== this.#stored || clock.monotonicMs() >= this.#rewriteAtMs) {
      // A write that fails may have been applied.
      this.#rewriteAtMs = 0;
      await this.#write([text === '' ? remove(this.#key) : put(this.#key, text)]);
      this.#stored = text;
      this.#rewriteAtMs = Number.POSITIVE_INFINITY;
    }
    if (text === '') return undefined;
    this.#rewriteAtMs = Math.min(this.#rewriteAtMs, clock.monotonicMs() + rewriteMs);
    return this.#rewriteAtMs - clock.monotonicMs();
  }

  #latest(): string {
    const { leaseId, owners = {}, unsaved } = this.#collect?.() ?? {};
    const hasOwners = Object.keys(owners).length > 0;
    if (unsaved === undefined && !hasOwners) return '';
    return agentMemoryRecords.format({
      unsaved: unsaved && withinBytes(unsaved, unsavedBytesMax),
      lease: unsaved && leaseId?.toString(16),
      owners: hasOwners ? owners : undefined,
    });
  }
}
