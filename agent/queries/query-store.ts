// Prepared queries for those who manage them through this host. It reads the host's own table, once that has
// caught up with the cluster. A change is written only if no query was written since, so names stay unique.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isOlder, isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import type { QueryTable } from '../../registry/catalog/query-table.ts';
import { callTimeoutMs } from '../../registry/kv/kv-reads.ts';
import { Refusal } from '../refusal.ts';
import type { RegistryReader } from '../registry-reader.ts';
import { ChangeQueue } from '../requests/change-queue.ts';

/** Each attempt that fails means that another host's change has succeeded. */
const attemptsMax = 100;

export interface QueryChange {
  readonly id: string;
  /** Undefined deletes. */
  readonly value: string | undefined;
  /** That of its session. */
  readonly lease?: bigint | undefined;
}

export interface QueryStoreOptions {
  readonly registry: RegistryReader;
  readonly service: Service;
  readonly limitList?: LimitList | undefined;
}

/** Its methods reject with a Refusal. */
export class QueryStore {
  readonly #options: QueryStoreOptions;
  readonly #queue: ChangeQueue;

  constructor(options: QueryStoreOptions) {
    this.#options = options;
    this.#queue = new ChangeQueue('queries', options.limitList);
  }

  /** As this host knows it. */
  async known(): Promise<QueryTable> {
    return (await this.#options.registry.current('routing')).routing.queries;
  }

  /** With every change that has been acknowledged. */
  async current(): Promise<QueryTable> {
    return (await this.#options.registry.confirmed('routing')).routing.queries;
  }

  /** `decide` may run several times, and may throw a Refusal. Resolves when this host answers with the change. */
  change(client: Holder, decide: (table: QueryTable) => QueryChange): Promise<void> {
    return this.#queue.run(client, () => this.#change(decide));
  }

  async #change(decide: (table: QueryTable) => QueryChange): Promise<void> {
    const exhausted = (): Error => new Refusal(429, 'the queries are being changed by others; try again');
    await retryOnConflict({ attemptsMax, exhausted }, async () => {
      const table = await this.current();
      const { id, lease, value } = decide(table);
      const key = table.prefix + id;
      const request = m.TxnRequest.create({
        compare: [
          isOlder(prefixRange(table.prefix), table.newestRevision + 1),
          isUnchanged(key, table.withId(id)?.modRevision ?? 0),
        ],
        success: [value === undefined ? remove(key) : put(key, Buffer.from(value), lease)],
      });
      const call = outgoingCall({ timeoutMs: callTimeoutMs });
      const { succeeded } = await Promise.resolve(this.#options.service.txn(request, call)).catch(refuse);
      return succeeded || undefined;
    });
    // The change is durable, whether or not this host can still catch up.
    await this.current().catch(() => {});
  }
}

function refuse(error: unknown): never {
  if (isApiError(error, 'leaseNotFound')) throw new Refusal(400, 'invalid session: it has ended');
  if (!isApiError(error, 'permissionDenied')) throw error;
  const advice = 'to allow it: rollcall auth setup --agent NODE --queries';
  throw new Refusal(403, `Permission denied: this host's user may not change prepared queries; ${advice}`);
}
