// The overview of services, as the dashboard and `service list` show it. Times are milliseconds since the
// Unix epoch.

import type { Condition } from './condition.ts';
import type { InstanceState } from './instance-state.ts';

/** The worst instance of a service, for the sentence at the top of the page. */
export interface RowProblem {
  readonly id: string;
  readonly node: string;
  readonly state: InstanceState;
  /** Why, in one line; may be empty. */
  readonly text: string;
  readonly since?: number;
}

/** What proxies report about an instance that is available. */
export interface ProxyErrors {
  /** `3 of 4 hosts see errors: 52 % 5xx` */
  readonly text: string;
  readonly since: number;
}

export interface RowErrors extends ProxyErrors {
  /** The position of the instance in the lists of its row. */
  readonly index: number;
}

/** From this time on, a service was in this condition. */
export type ConditionChange = readonly [atMs: number, condition: Condition];

/** A service in the overview. `ids`, `nodes`, `addresses` and `states` are parallel. */
export interface ServiceRow {
  /** Unique: its DNS label. */
  readonly label: string;
  readonly name: string;
  /** How many instances are answered, and how many there are; the lists may be shorter. */
  readonly answered: number;
  readonly total: number;
  readonly ids: readonly string[];
  readonly nodes: readonly string[];
  /** With their ports; empty where unknown. */
  readonly addresses: readonly string[];
  /** One letter for each instance (`letterOf`). */
  readonly states: string;
  /** The positions in the lists of the instances that are available despite a warning; absent if there are none. */
  readonly tolerated?: readonly number[];
  readonly tags: readonly string[];
  /** The other names that lead to it; absent if there are none. */
  readonly aliases?: readonly string[];
  readonly changed?: number;
  readonly problem?: RowProblem;
  /** The last hour, in parts of half a minute; absent if its condition did not change. */
  readonly strip?: readonly ConditionChange[];
  /** When it began to fail and recover again and again; absent if it does not. */
  readonly flapsSince?: number;
  /** The available instances that fail for proxies; absent if there are none. */
  readonly errors?: readonly RowErrors[];
  /** Since when it has had no instance; present only if it has callers, and is not retired. */
  readonly vacantSince?: number;
}

export interface NodeRow {
  readonly name: string;
  readonly address: string;
  /** When its lease expired, or 0 if that is no longer known; absent unless it has failed. */
  readonly gone?: number;
  /** No agent runs there, and none has failed. Only its drain is left. */
  readonly isAbsent?: true;
  /** The problems of its definitions; absent if it has none. */
  readonly rejected?: readonly string[];
  readonly zone?: string;
  /** `rack=r1`; absent if it has none. */
  readonly labels?: readonly string[];
  readonly isDrained?: true;
}

/** How much happened, for the time slider. */
export interface Timeline {
  /** The start of the first part. */
  readonly startMs: number;
  readonly partMs: number;
  /** Numbers of events, and of those that took an instance out of the answers unwanted. */
  readonly events: readonly number[];
  readonly failures: readonly number[];
}
