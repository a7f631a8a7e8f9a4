// What an agent must remember and cannot keep on its disk, in a key of its own in the registry. The
// key has no lease, because a host may be away for longer than that, for example to check its disk.
// Most agents have none. Agents whose permissions are older than this key do without it.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Logger } from '../../common/log.ts';
import { atMost } from '../../common/runtime/at-most.ts';
import type { Clock, Timer } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { agentMemoryKey } from '../../registry/model/keeper-keys.ts';
import { isMapping } from '../definitions/field-reader.ts';
import { readUnsavedChanges, type UnsavedChanges, withinBytes } from '../store/unsaved-changes.ts';

const callTimeoutMs = 3_000;
const retryMs = 2_000;
/** How long a client waits until the cluster knows what the disk does not. */
const patienceMs = 1_000;
/** etcd refuses requests of more than 1.5 MiB. */
const unsavedBytesMax = 1024 * 1024;
/** There may be another lease, and a restored snapshot or a namesake may have changed the key. */
const rewriteMs = 15_000;

/** No text that is written. */
const unknown = 'unknown';

export interface AgentFacts {
  readonly unsaved?: UnsavedChanges | undefined;
  /** The lease of the agent, which a journal on the same disk does not have. */
  readonly leaseId?: bigint | undefined;
  /** The definition files that keep the ids that others define, too. */
  readonly owners?: Readonly<Record<string, string>> | undefined;
}

export interface AgentMemoryOptions {
  readonly service: Service;
  readonly node: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export class AgentMemory {
  readonly #options: AgentMemoryOptions;
  readonly #key: Buffer;
  /** Undefined until `begin`. */
  #collect: (() => AgentFacts) | undefined;
  /** The text in the registry, empty if there is none. */
  #stored = '';
  #writing: Promise<void> | undefined;
  /** The next attempt, or the next time to write the same again. */
  #next: Timer | undefined;
  #isClosed = false;

  constructor(options: AgentMemoryOptions) {
    this.#options = options;
    this.#key = Buffer.from(agentMemoryKey(options.node));
  }

  /** What the last agent of this node wrote. Rejects if the cluster does not answer. */
  async read(): Promise<AgentFacts> {
    const request = RangeRequest.create({ key: this.#key });
    const { kvs } = await this.#options.service.range(request, outgoingCall({ timeoutMs: callTimeoutMs }));
    this.#stored = kvs[0]?.value.toString() ?? '';
    return readFacts(this.#stored);
  }

  /** From now on, keeps the result of `collect`. */
  begin(collect: () => AgentFacts): void {
    this.#collect = collect;
    void this.changed();
  }

  /** The result of `collect` has changed. Resolves when the cluster has it, or after a moment. */
  async changed(): Promise<void> {
    if (this.#collect === undefined || this.#isClosed) return;
    this.#writing ??= this.#writeLatest().finally(() => {
      this.#writing = undefined;
    });
    await atMost(this.#options.clock, patienceMs, this.#writing);
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.cancel();
  }

  async #writeLatest(): Promise<void> {
    const { log, node } = this.#options;
    this.#next?.cancel();
    try {
      for (let text = this.#latest(); text !== this.#stored; text = this.#latest()) {
        await this.#write(text);
        this.#stored = text;
      }
      if (this.#stored !== '') this.#again(rewriteMs, () => (this.#stored = unknown));
    } catch (error) {
      if (isApiError(error, 'permissionDenied')) {
        const command = `rollcall auth setup --agent ${node}`;
        log.warn(`a restart may undo what the disk has refused; to avoid that: ${command}`);
      } else {
        log.debug('cannot write what the next agent must know; retrying', { error: messageOf(error) });
        this.#again(retryMs, () => {});
      }
    }
  }

  #again(afterMs: number, prepare: () => void): void {
    if (this.#isClosed) return;
    this.#next = this.#options.clock.after(afterMs, () => {
      prepare();
      void this.changed();
    });
  }

  #latest(): string {
    const { leaseId, owners = {}, unsaved } = this.#collect?.() ?? {};
    const hasOwners = Object.keys(owners).length > 0;
    if (unsaved === undefined && !hasOwners) return '';
    return JSON.stringify({
      unsaved: unsaved && withinBytes(unsaved, unsavedBytesMax),
      ...(unsaved === undefined ? {} : { lease: leaseId?.toString(16) }),
      ...(hasOwners ? { owners } : {}),
    });
  }

  async #write(text: string): Promise<void> {
    const { service } = this.#options;
    const call = outgoingCall({ timeoutMs: callTimeoutMs });
    const key = this.#key;
    if (text === '') await service.deleteRange(DeleteRangeRequest.create({ key }), call);
    else await service.put(PutRequest.create({ key, value: Buffer.from(text) }), call);
  }
}

function readFacts(text: string): AgentFacts {
  try {
    const value: unknown = text === '' ? {} : JSON.parse(text);
    if (!isMapping(value)) return {};
    const owners = Object.entries(isMapping(value.owners) ? value.owners : {});
    const { lease } = value;
    return {
      unsaved: readUnsavedChanges(value.unsaved),
      leaseId: typeof lease === 'string' && /^[0-9a-f]{1,16}$/.test(lease) ? BigInt(`0x${lease}`) : undefined,
      owners: Object.fromEntries(owners.filter((entry): entry is [string, string] => typeof entry[1] === 'string')),
    };
  } catch {
    return {};
  }
}
