// What the dashboard's page receives: types that the server and the page share. Times are
// milliseconds since the Unix epoch, on the clock of the server.

import type { ClusterFacts } from '../common/client/member-facts.ts';
import type { InstanceState } from '../registry/overview/instance-state.ts';
import type { NodeRow, ProxyErrors, ServiceRow, Timeline } from '../registry/overview/rows.ts';
import type { CheckStatus } from '../registry/records/instances/instance.ts';
import type { ChainLink } from '../registry/records/instances/verdict.ts';
import type { JournalEntry } from '../registry/records/journal/journal-entry.ts';
import type { AppliedRule } from '../registry/records/routing/applied-rule.ts';

/** A page always hears something within this time, if the connection and the server are alive. */
export const pulseMs = 1_500;

/** The header with the secret of a session. Browsers never add it by themselves, and no other origin may set it. */
export const sessionHeader = 'x-rollcall-session';

/** What the view Nodes reads besides the rows. */
export interface NodeExtras {
  /** Pairs of a node and the release of its agent. */
  readonly releases: readonly (readonly [string, string])[];
  /** Whether this client may drain some node. */
  readonly mayDrain: boolean;
}

export interface ZoneFacts {
  readonly name: string;
  /** With those that have failed. */
  readonly nodes: number;
  readonly failedNodes: number;
  /** Instances, with those of failed nodes. */
  readonly answered: number;
  readonly total: number;
}

/** Another datacenter. A core node has no link to it, and knows only name and URLs. */
export interface DatacenterFacts {
  readonly name: string;
  readonly urls: readonly string[];
  readonly freshness?: Update['freshness'];
  /** When it was last in sync, or first tried; absent while it is in sync. */
  readonly lostSince?: number;
  readonly problem?: string;
}

/** A service that this host does not answer from the nearest place that its policy has. */
export interface MovedService {
  readonly label: string;
  readonly datacenter: string;
  readonly since: number;
  /** `zone a: 0, dc1: 0, dc2: 3` */
  readonly passing: string;
}

export interface SiteFacts {
  /** Where this host is; absent on a core node. */
  readonly home?: { readonly datacenter: string; readonly zone: string };
  readonly zones: readonly ZoneFacts[];
  readonly datacenters: readonly DatacenterFacts[];
  readonly policies: readonly { readonly service: string; readonly text: string }[];
  readonly moved: readonly MovedService[];
}

/** The values of client flags, or `CA_FILE` and such for the user to replace. */
export interface CommandAccess {
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly user?: string;
  readonly passwordFile?: string;
}

/** The first event of a stream. */
export interface Hello {
  readonly version: string;
  readonly role: 'agent' | 'server';
  readonly name: string;
  /** How an agent reaches the cluster, comma-separated; absent on a core node. */
  readonly endpoints?: string;
  /** What commands need besides the endpoints: certificates and a user. */
  readonly access?: CommandAccess;
  /** How a user calls `rollcall` in a terminal, if not by this name. */
  readonly command?: string;
  /** All keys may be read, not only those of the registry. */
  readonly showsAllKeys: boolean;
  /** The client of this page may change something. */
  readonly mayWrite: boolean;
  /** Who has signed in; absent without a session. */
  readonly person?: string | undefined;
  /** The same in every session of one user. Absent for a link, whose name proves nothing. */
  readonly account?: string | undefined;
  /** The page shows this other datacenter. */
  readonly datacenter?: string | undefined;
  /** ACLs may hide some services or nodes. */
  readonly isPartial?: boolean;
  /** ACLs are on, so a token may show and allow more. */
  readonly hasAcls?: boolean;
  /** The most that the client may do with any key. Absent: as `mayWrite` says. */
  readonly keys?: 'none' | 'read' | 'write';
  /** How the names of the keys that it may write begin; absent or empty if they are not limited to some. */
  readonly writable?: readonly string[] | undefined;
}

export interface Home {
  /** What the server's datacenter is called. A core node has no name without hosts, and several if they disagree. */
  readonly names: readonly string[];
}

export interface SignOnOffer {
  /** The host of the provider; absent without single sign-on. */
  readonly provider?: string | undefined;
}

export interface SignOnStart {
  /** Where the browser goes. */
  readonly url: string;
  /** The tab keeps it until the browser is back. */
  readonly verifier: string;
}

export interface LoginCode {
  readonly command: string;
}

export interface Datacenters {
  /** Absent on a core node, which does not know the name. */
  readonly home?: string | undefined;
  readonly others: readonly string[];
}

/** The other events: what has changed since the last one. */
export interface Update {
  readonly at: number;
  readonly revision: number;
  readonly freshness: 'loading' | 'live' | 'stale' | 'expired';
  /** For how long the cluster has been unavailable, in milliseconds. */
  readonly lostForMs: number;
  readonly problem?: string;
  /** The last known state may lack the services that no client of this host uses. */
  readonly hasOnlyUsed?: boolean;
  /** The lists replace everything that the page knows. */
  readonly isFull: boolean;
  readonly services: readonly ServiceRow[];
  /** Labels. */
  readonly goneServices: readonly string[];
  readonly nodes: readonly NodeRow[];
  readonly goneNodes: readonly string[];
  readonly unreadable: number;
  /** No process keeps the registry, so nothing is written to the journal. */
  readonly isUnkept?: true;
  readonly cluster?: ClusterFacts;
  /** Sent when it has changed; null if there is nothing to say. */
  readonly sites?: SiteFacts | null;
  /** Sent when the journal has new entries. */
  readonly timeline?: Timeline;
}

export interface CheckDetails {
  readonly id: string;
  readonly name: string;
  readonly status: CheckStatus;
  readonly notes: string;
  /** As the registry has it: agents publish only one line. Empty while it passes. */
  readonly output: string;
}

export interface InstanceDetails {
  readonly id: string;
  /** The last part of its key. */
  readonly slot: string;
  readonly node: string;
  readonly place: string;
  /** `http=8080`; absent without named ports. */
  readonly ports?: readonly string[];
  /** What a sync has copied it from. */
  readonly origin?: string | undefined;
  readonly state: InstanceState;
  readonly since?: number;
  /** All of its node is in maintenance, not only this instance. */
  readonly isNodeInMaintenance: boolean;
  /** Clients of its service's name get it. */
  readonly isAvailable: boolean;
  /** Only the split of its service keeps it from clients. */
  readonly isHidden?: true;
  /** Nobody renews its registration, so it can be changed from anywhere. */
  readonly isPermanent: boolean;
  /** Why it is not answered, in one line; empty if it is. */
  readonly problem: string;
  readonly errors?: ProxyErrors | undefined;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weight: number;
  readonly priority: number;
  readonly zone?: string | undefined;
  /** The layout of its key, such as `skydns`, if another system owns it. Nothing can change it. */
  readonly foreignLayout?: string;
  /** Without maintenance. */
  readonly checks: readonly CheckDetails[];
  /** The URLs of its HTTP checks. The registry lacks those that may have secrets. */
  readonly checkUrls: readonly string[];
  readonly chain: readonly ChainLink[];
  /** Who changed it last, and why. */
  readonly lastChange?: JournalEntry;
}

/** Who may still return a drained instance, and for how long clients may use older answers. */
export interface DrainState {
  readonly confirmed: number;
  /** Names of DNS responders and proxies: the first of those that have confirmed it, and the others. */
  readonly confirmedBy: readonly string[];
  readonly missing: readonly string[];
  readonly ttlSeconds: number;
  /** Their hosts may use the instance too, and are not asked. */
  readonly hasOtherDatacenters?: true;
}

export interface DnsAnswer {
  /** To type on a host with a DNS responder; `PORT` stands for its port if that is not known. */
  readonly command: string;
  /** One for each record. */
  readonly lines: readonly string[];
  /** How many records were left out. */
  readonly more: number;
  /** As dig names it: `NOERROR`. Absent if the process has no responder, so that the answer is unknown. */
  readonly status?: string;
}

export interface VirtualAnswer {
  readonly name: string;
  /** Absent until a program on the host has looked the name up. */
  readonly address?: string | undefined;
}

export type Shares = readonly { readonly tag: string; readonly percent: number }[];

export interface IntentionDetails {
  readonly mode: 'log' | 'enforce';
  /** Callers and networks. */
  readonly allow: readonly string[];
}

export interface ServiceDetails {
  readonly label: string;
  readonly name: string;
  readonly total: number;
  /** How many of them clients get. */
  readonly available: number;
  /** Worst first; may be fewer than `total`. */
  readonly instances: readonly InstanceDetails[];
  /** Those that disappeared in the last day or belong to failed hosts, latest first. */
  readonly gone: readonly JournalEntry[];
  /** Its name is an alias of this service, so its own settings have no effect. */
  readonly aliasOf?: string;
  /** Absent if it has none. */
  readonly aliases?: readonly string[];
  /** Absent if none applies. */
  readonly rules?: readonly AppliedRule[];
  /** The one that applies; absent if none does. */
  readonly split?: Shares;
  readonly intention?: IntentionDetails;
  /** Absent for another datacenter, and under ACLs that hide something. */
  readonly dns?: DnsAnswer;
  /** Absent if the host has no virtual addresses. */
  readonly virtual?: VirtualAnswer | undefined;
  /** The command that shows the same. */
  readonly command: string;
  /** What the client may do with the instances. Absent: as `Hello.mayWrite` says. */
  readonly may?: { readonly drain: boolean; readonly remove: boolean; readonly split?: boolean };
}

/** The registry as it was at a time that the journal covers. */
export interface Past {
  readonly at: number;
  readonly services: readonly ServiceRow[];
  readonly nodes: readonly NodeRow[];
}

export interface PastInstanceDetails
  extends Pick<InstanceDetails, 'id' | 'slot' | 'node' | 'place' | 'problem' | 'tags'> {
  readonly state: InstanceState | 'errors';
}

/** One service at such a time. */
export interface PastDetails {
  readonly total: number;
  /** Worst first; may be fewer than `total`. */
  readonly instances: readonly PastInstanceDetails[];
}

/** The answer to a search through the whole journal. */
export interface FoundEvents {
  /** The latest of those that match, latest first. */
  readonly entries: readonly JournalEntry[];
  readonly total: number;
  /** When the journal begins; absent if it is empty. */
  readonly startMs?: number | undefined;
}
