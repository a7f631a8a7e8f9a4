// Consul's transactions. Those of keys alone are up to the key-value store. Nodes, services and
// checks are read first, and are written in one transaction with the keys, which fails if either
// has changed since.

import { retryOnConflict } from '../../common/client/conflicts.ts';
import type { Catalog } from '../../registry/catalog/catalog.ts';
import type { ReadOptions } from '../../registry/kv/kv-reads.ts';
import type { KvOperation, KvOutcome, KvResult } from '../../registry/kv/run-operations.ts';
import { noteOperation } from '../../registry/records/journal/change-note.ts';
import type { KvStore } from '../kv/kv-store.ts';
import { Refusal } from '../refusal.ts';
import type { Caller } from '../requests/caller.ts';
import { CatalogDraft, type CatalogOperation, nodeNameIn, removalIn } from './catalog-draft.ts';
import { type ExternalNodesOptions, noteBy, withOverridesAndNote } from './external-nodes.ts';
import { removalProblem } from './running-holder.ts';
import { listedNode, readStoredNode, type StoredNode } from './stored-node.ts';

const attemptsMax = 5;
/** How long to wait for the change of another client. */
const retryAfterMs = 100;
/** The store refuses larger transactions, and the note must not be the reason. */
const notedMax = 100;
/** Clients expect to read what they have written. */
const shownWithinMs = 3000;

export type TxnOperation = KvOperation | CatalogOperation;

export type TxnResult =
  | KvResult
  | {
      readonly operation: number;
      readonly kind: CatalogOperation['kind'];
      /** In Consul's format. */
      readonly entry: Readonly<Record<string, unknown>>;
    };

export interface TxnFailure {
  /** The position of the operation. */
  readonly operation: number;
  readonly problem: string;
}

export interface TxnOutcome {
  /** In the order of the operations. */
  readonly results: readonly TxnResult[];
  /** If there are any, nothing has changed. */
  readonly failures: readonly TxnFailure[];
  /** The revision at which its keys were read; absent or 0 if none were. */
  readonly readAt?: number | undefined;
}

export interface TxnClient {
  /** For the journal, if the catalog changes. */
  readonly by: string;
  readonly caller: Pick<Caller, 'denial'>;
}

export interface TransactionsOptions extends ExternalNodesOptions {
  readonly datacenter: string;
  readonly store: KvStore;
}

export class Transactions {
  readonly #options: TransactionsOptions;

  constructor(options: TransactionsOptions) {
    this.#options = options;
  }

  /** Rejects with a Refusal, or with an error of the store or the cluster. */
  async run(operations: readonly TxnOperation[], client: TxnClient, reading: ReadOptions = {}): Promise<TxnOutcome> {
    const positions = [...operations.keys()].filter((position) => !('kind' in operations[position]!));
    const keys = positions.map((position) => operations[position] as KvOperation);
    if (keys.length === operations.length) return this.#options.store.run(keys, reading);
    const { registry } = this.#options;
    const exhausted = (): Error => new Refusal(500, 'others change the same nodes all the time; nothing was changed');
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const catalog = await registry.current();
      const outcome = await this.#attempt(catalog, operations, keys, client, reading.isStale === true);
      if (outcome !== undefined) return inPlace(outcome, positions);
      await registry.reached(catalog.revision + 1, retryAfterMs);
      reading.signal?.throwIfAborted();
      return undefined;
    });
  }

  /** Resolves with undefined if something was changed at the same time. */
  async #attempt(
    catalog: Catalog,
    operations: readonly TxnOperation[],
    keys: readonly KvOperation[],
    { by, caller }: TxnClient,
    isStale: boolean,
  ) {
    const { clock, datacenter, ignored, node, onChanged, registry, room, store } = this.#options;
    const stored = await this.#nodesOf(catalog, operations);
    const draft = new CatalogDraft(stored, clock.wallMs(), datacenter);
    const entries = [...operations.entries()].flatMap(([operation, each]) =>
      'kind' in each ? [{ operation, kind: each.kind, outcome: draft.run(each, caller) }] : [],
    );
    const failures = entries.flatMap(({ operation, outcome }) =>
      typeof outcome === 'string' ? [{ operation, problem: outcome }] : [],
    );
    if (failures.length === 0) failures.push(...(await this.#undoneRemovals(stored, operations)));
    if (failures.length > 0) return { written: undefined, entries: [], failures };
    const { parts } = draft;
    const isRemoval = operations.every((each) => !('kind' in each) || /^delete/.test(String(each.fields.get('Verb'))));
    const note = noteOperation(node, noteBy(by, node, isRemoval));
    const hasRoom = parts.success.length > 0 && parts.success.length + keys.length < notedMax;
    const write = async (): Promise<KvOutcome | undefined> => {
      const outcome = await withOverridesAndNote(parts.overrides, hasRoom ? note : undefined, (notes) =>
        store.attempt(keys, { ...parts, success: [...parts.success, ...notes] }, { isStale }),
      );
      if (outcome !== undefined) await registry.reached(outcome.revision ?? 0, shownWithinMs);
      return outcome;
    };
    const change = { operations: parts.success, before: [...stored.values()], catalog };
    const written = await room.counted(change, write, (outcome) => outcome?.failures.length === 0);
    if (written === undefined) return undefined;
    ignored.log({ request: 'txn' }, draft.ignored);
    const { revision = 0 } = written;
    if (revision > 0) await Promise.all([...stored.values()].map((each) => each.node && onChanged(each.node.name)));
    const results = entries.flatMap(({ operation, kind, outcome }) => {
      const entry = typeof outcome === 'string' ? undefined : outcome(revision);
      return entry === undefined ? [] : [{ operation, kind, entry }];
    });
    return { written, entries: results, failures };
  }

  /** By name in lower case. */
  async #nodesOf(catalog: Catalog, operations: readonly TxnOperation[]): Promise<ReadonlyMap<string, StoredNode>> {
    const names = new Set(operations.flatMap((each) => ('kind' in each ? nodeNameIn(each).toLowerCase() : [])));
    const nodes = new Map<string, StoredNode>();
    const onlyReads = operations.every((each) => !('kind' in each) || each.fields.get('Verb') === 'get');
    for (const name of names) {
      nodes.set(
        name,
        onlyReads ? listedNode(catalog, name) : await readStoredNode(this.#options.service, catalog, name),
      );
    }
    return nodes;
  }

  /** The operations that remove what a running process would register again. */
  async #undoneRemovals(
    stored: ReadonlyMap<string, StoredNode>,
    operations: readonly TxnOperation[],
  ): Promise<readonly TxnFailure[]> {
    const found = operations.map(async (each, operation) => {
      const removal = 'kind' in each ? removalIn(each) : undefined;
      const problem =
        removal && (await removalProblem(this.#options, stored.get(removal.name.toLowerCase())!, removal));
      return problem === undefined ? [] : [{ operation, problem: `failed to delete: ${problem}` }];
    });
    return (await Promise.all(found)).flat();
  }
}

interface Parts {
  readonly written: KvOutcome | undefined;
  readonly entries: readonly TxnResult[];
  readonly failures: readonly TxnFailure[];
}

/** The store counts only the operations on keys; `positions` has their places among all. */
function inPlace({ written, entries, failures }: Parts, positions: readonly number[]): TxnOutcome {
  const placed = <T extends TxnFailure | KvResult>(each: T): T => ({ ...each, operation: positions[each.operation]! });
  const results = [...(written?.results ?? []).map(placed), ...entries];
  return {
    readAt: written?.readAt,
    results: results.sort((a, b) => a.operation - b.operation),
    failures: [...(written?.failures ?? []).map(placed), ...failures],
  };
}
