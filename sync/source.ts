// What a source tells the publisher: which instances should exist, for each origin by itself. An origin
// is the unit in which the other system changes, such as one Service of Kubernetes.

import type { Service } from '../common/wire/api/generated/service.ts';
import type { Instance } from '../registry/records/instances/instance.ts';
import type { SyncStatus } from '../registry/records/sync/sync-records.ts';

export interface WriteCounters {
  /** Instances that were put or deleted. */
  writes: number;
  failures: number;
}

/** The publisher adds the rest. */
export type SourceInstance = Omit<Instance, 'slot' | 'node' | 'origin' | 'since'>;

export interface Reading {
  /** All of them: the others of this origin are deregistered. Undefined leaves them as they are. */
  readonly instances: readonly SourceInstance[] | undefined;
  /** Imports whose processes stay registered as they are, although they are not among `instances`. */
  readonly kept?: readonly Instance[];
  /** What the owner of the origin should correct. The texts stay the same for as long as their causes. */
  readonly problems: readonly string[];
}

/** The source does not know, for instance because it has no complete list yet. */
export const unknown: Reading = { instances: undefined, problems: [] };

export interface FeedListener {
  /** These origins may read differently now. */
  changed(origins: Iterable<string>): void;
  /** So may all, including those of which only the registry knows. */
  changedAll(): void;
  /** The sync's records below a prefix, by the rest of their keys. Others there are deleted, unless `isPartial`. */
  listed(prefix: string, values: ReadonlyMap<string, string>, options?: { readonly isPartial: boolean }): void;
  /** `trouble` or `problems` may have changed. */
  changedState(): void;
  /** Called before a list is believed, with what `probe` resolves with. Throws if that is another system. */
  confirm(identity: string | undefined): void;
}

/** A source that is being followed. It retries by itself, and keeps its last complete state meanwhile. */
export interface Feed {
  /** Whether every origin has been read once. */
  readonly isComplete: boolean;
  /** Why changes do not arrive. */
  readonly trouble: string | undefined;
  /** Problems that belong to no origin. */
  readonly problems: readonly string[];
  origins(): Iterable<string>;
  /** `registered` returns one of the origin's instances in the registry, if there is one. */
  read(origin: string, registered: () => Instance | undefined): Reading;
  /** This copy has succeeded itself. */
  resumed?(): void;
  close(): void;
}

/** For a source that also reads the registry, or writes to its own system. */
export interface FeedContext {
  /** It writes only during a term. */
  readonly service: Service;
  /** The other system knows no terms. Between two, what this copy sees may be old, and it must not write there. */
  readonly isInOffice: () => boolean;
  readonly node: string;
  readonly counters: WriteCounters;
  /** What the last leader has left. */
  readonly lastStatus: SyncStatus | undefined;
}

export interface Source {
  /** It also writes our instances into its system. */
  readonly exports?: boolean;
  /** It says whether its system still returns a drained instance. */
  readonly reportsDrains?: boolean;
  /** Rejects with the reason why it cannot be read. Resolves with a text that identifies the system, if it has one. */
  probe(signal: AbortSignal): Promise<string | undefined>;
  follow(listener: FeedListener, context: FeedContext): Feed;
}
