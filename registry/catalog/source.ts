// What the resolver knows of one datacenter: a catalog, and whether that can be trusted for a
// question. A host feeds its sources from watches (follow/datacenter.ts); a command reads them once.

import type { Catalog } from './catalog.ts';

/**
 * How current a catalog is. `loading`: it has not been read yet. `live`: it is in sync with the
 * cluster. `stale`: the cluster is unavailable, and this is the last known state. `expired`: the
 * cluster has been unavailable for too long.
 */
export type Freshness = 'loading' | 'live' | 'stale' | 'expired';

export interface ServiceTopic {
  /** A name or a label. */
  readonly service: string;
  /** The instances of failed hosts are wanted, instead of those that are registered. */
  readonly isFailed?: boolean;
}

/** Each costs a watch, so a reader that uses more follows all nodes. */
export const singleNodesMax = 500;

export interface NodeTopic {
  /** As in the key of its record. */
  readonly node: string;
  /** Its record as a failed host is wanted instead. */
  readonly isFailed?: boolean;
  /** Stands for one question. If that is the first for this node, the record is read for it alone, and not watched. */
  readonly glance?: object | undefined;
}

/** A part of the registry that can be followed. */
export type Topic = 'everything' | 'nodes' | ServiceTopic | NodeTopic;

export interface NodeNeed extends NodeTopic {
  /** A client has given the name, perhaps in another case or as a DNS label. */
  readonly isTyped?: boolean;
}

/** The nodes and instances at an IP address of 4 or 16 octets. */
export interface AddressNeed {
  readonly address: Buffer;
}

export interface ServiceNeed extends ServiceTopic {
  /** The asker knows that the service exists. */
  readonly exists?: boolean;
  /** The asker can do without: it waits only briefly, and believes the keeper's lists. */
  readonly isFallback?: boolean;
}

/** What a catalog must have for an answer. Every catalog has the `routing` table. */
export type Need = 'everything' | 'nodes' | 'routing' | ServiceNeed | NodeNeed | AddressNeed;

/** Why a datacenter cannot answer a question. */
export interface Obstacle {
  /**
   * `unread`: the catalog lacks what is needed. `expired`: it is too old. `undecided`: the keeper may
   * be about to hold instances. `unregistered`: the agent of this process is about to register one.
   * `unknown`: no datacenter has this name. `unresolved`: all instances have host names whose lookups fail.
   */
  readonly cause: 'unread' | 'expired' | 'undecided' | 'unregistered' | 'unknown' | 'unresolved';
  /** Undefined for our own. */
  readonly datacenter: string | undefined;
  /** The error of the cluster, if there is one, or a host name that is unresolved. */
  readonly problem?: string | undefined;
  /** Present if the obstacle may soon be gone. Resolves with true then, or with false in vain. */
  readonly wait?: (() => Promise<boolean>) | undefined;
}

export interface Source {
  readonly name: string;
  readonly catalog: Catalog;
  readonly freshness: Freshness;
  /** For how long the catalog has not been in sync with the cluster; 0 while it is. */
  readonly lostForMs: number;
  /** Why the cluster cannot be read; undefined while it can, or may. */
  readonly problem: string | undefined;
  /**
   * The catalog has every change that was acknowledged longer ago than this. Unlike `lostForMs`, it also grows
   * before a loss is noticed. `service`: the answer has the instances of this service.
   */
  ageMs(service?: string): number;
  /** Resolves when the catalog has every change that was acknowledged before this call, or rejects. */
  confirm(service?: string): Promise<void>;
  /** Undefined if the catalog has what is needed, and is not too old. Counts as a use. */
  obstacleTo(need: Need): Obstacle | undefined;
  /** The catalog that has what is needed, if that is not `catalog`. It does not change. */
  catalogFor?(need: Need): Catalog | undefined;
  /** Why there may be instances that the catalog lacks. `isEmpty`: it has none that fits at all. */
  doubtAbout(need: ServiceNeed, isEmpty: boolean): Obstacle | undefined;
  /** Whether the catalog has this node only from a glance, and so will miss its changes. */
  isUnwatched?(node: string): boolean;
  /** Has the topic followed until the result is called. */
  subscribe(topic: Topic): () => void;
}

export interface Sources {
  readonly home: Source;
  /** The other datacenters that are in use. */
  readonly remotes: ReadonlyMap<string, Source>;
  /** Connects at the first call. Undefined unless this is the name of another datacenter. */
  remote(name: string): Source | undefined;
}
