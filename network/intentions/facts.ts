// What a host knows about the services and about its own machine. make-plan.ts turns it into a plan.

import type { CallerRecord, DeclaredCaller, Endpoint } from '../../registry/records/intentions/guard-records.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import type { Gap } from './callers.ts';
import type { CallsVia } from './calls-via.ts';
import type { Listener } from './listeners.ts';
import type { Lead, Plan } from './plan.ts';
import type { Claim, Offer } from './port-claims.ts';

export type KnownCaller = CallerRecord & { readonly node: string; readonly revision: number };

/** With `goneMs`, a restore has lost it (known-services.ts). */
export interface KnownEndpoint extends Endpoint, Pick<Claim, 'goneMs'> {
  readonly node: string;
  readonly revision: number;
  /** Its machine lacks the address. */
  readonly isStandby?: true;
}

/** All that a plan needs of the cluster for one service. */
export interface KnownService {
  readonly service: string;
  readonly intention: StoredIntention;
  /** The records of the allowed callers, if this machine has an instance. */
  readonly callers?: readonly KnownCaller[] | undefined;
  /** `callers` is empty only because it could not be read, so any open connection may be that of a caller. */
  readonly isUnread?: boolean;
  /** For each allowed caller that this machine has seen denied, the last revision of the intention that denied it. */
  readonly denials?: readonly (readonly [caller: string, revision: number])[] | undefined;
  /** Present once the intention has allowed a caller of this machine; `programs` once that was not the whole machine. */
  readonly calledBy?: 'machine' | 'programs' | undefined;
  readonly places: readonly KnownEndpoint[];
  /** Whether `places` has only those of this machine. */
  readonly scope?: 'own' | 'all';
  /** The cluster from which they were read. */
  readonly clusterId?: string | undefined;
}

export interface MachineFacts extends Pick<Plan, 'probers' | 'stamped' | 'trusted'> {
  readonly node: string;
  /** The cluster has removed its host, or is about to, and deletes its places. */
  readonly isOut: boolean;
  readonly addresses: readonly string[];
  /** These four are as in `MachineAddresses`. */
  readonly published: readonly string[];
  readonly outward: readonly string[];
  readonly lacked?: readonly string[] | undefined;
  readonly shared: readonly string[];
  readonly innerAddresses: readonly string[];
  readonly callers: readonly DeclaredCaller[];
  readonly offers: readonly Offer[];
  readonly claims: readonly Claim[];
  readonly listeners: readonly Listener[];
  /** Where SSH and Rollcall listen. An empty address stands for all. */
  readonly reserved: readonly Endpoint[];
  /** Those of its containers. */
  readonly gaps: readonly Gap[];
  readonly leads: readonly Lead[];
  /** The `offerText` of the ports that have reported their guard under 0.5.0. A gap does not end that. */
  readonly tolerated: readonly string[];
  readonly via?: CallsVia | undefined;
}
