// What the dashboard's page receives about the use of services: callers, live traffic and the map.
// Times are as in `messages.ts`.

/** The beginning of a list that may be long. */
export interface Listed<T> {
  readonly first: readonly T[];
  readonly total: number;
}

export function listed<T>(all: readonly T[], lengthMax: number): Listed<T> {
  return { first: all.slice(0, lengthMax), total: all.length };
}

/** What the reports of hosts leave open, for all services alike. */
export interface UsageLimits {
  /** Nothing is known about earlier times. Absent if no host has reported. */
  readonly knownSince?: number | undefined;
  /** Hosts that run without reporting. */
  readonly notReporting: Listed<string>;
  /** Programs that read the whole registry. They make no service used. */
  readonly scanners: Listed<{ readonly host: string; readonly program: string }>;
}

export interface CallerRow {
  /** The alias by which it asks for the service. */
  readonly alias?: string | undefined;
  readonly host: string;
  /** Any of them may be the caller, or none. */
  readonly hostServices: Listed<string>;
  /** Only on evidence. */
  readonly caller?: { readonly service: string; readonly evidence: 'token' | 'route' | 'container' } | undefined;
  readonly how: 'dns' | 'api' | 'proxy' | 'xds' | 'traefik' | 'watch' | 'sdk';
  /** The empty tag stands for all instances. */
  readonly tags: Listed<string>;
  /** The datacenter that it asks for. */
  readonly datacenter: string;
  readonly lastMs: number;
  /** The host has not reported the end of this use. */
  readonly mayBeLater: boolean;
  readonly isInUse: boolean;
  /** It has certainly been repeated since `lastMs`. */
  readonly isSteady: boolean;
}

export interface ServiceCallers {
  /** Those in use come first, and among them those with evidence. */
  readonly callers: Listed<CallerRow>;
  readonly limits: UsageLimits;
}

export interface InstanceLoad {
  readonly id: string;
  readonly slot: string;
  readonly node: string;
  /** Only for an instance in another datacenter. */
  readonly datacenter?: string | undefined;
  readonly perSecond: number;
  readonly requests: number;
  readonly failed: number;
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
}

export interface ServiceTraffic {
  /** How many hosts send requests to the service through their proxies, and how many have reported. */
  readonly proxyingHosts: number;
  readonly reportingHosts: number;
  /** The time that the figures cover. */
  readonly spanMs: number;
  /** If there are too many, those with most failures are listed. */
  readonly instances: Listed<InstanceLoad>;
  /** Why no figures can arrive. */
  readonly problem?: string | undefined;
}

/** A name that is asked for, or the name of a caller. The id of a service is its label. */
export interface NameNode {
  readonly id: string;
  /** `missing`: asked for, but not registered. `remote`: in another datacenter. `source`: a network, an address or a program. */
  readonly kind: 'service' | 'missing' | 'remote' | 'source' | 'alias';
  readonly name: string;
  /** For an alias: the name of its service. */
  readonly target?: string;
  /** For a missing name: the nearest one that exists. */
  readonly nearest?: string | undefined;
  readonly datacenter?: string | undefined;
}

/** The hosts that run the same set of services. */
export interface HostsNode {
  readonly id: string;
  readonly kind: 'hosts';
  readonly hosts: Listed<string>;
  readonly services: Listed<string>;
}

export type MapNode = NameNode | HostsNode;

/** What an intention says about a caller. `unused`: it is allowed, but no host that declares it reports a use. */
export type Admission = 'allowed' | 'unused' | 'refused' | 'would-be-refused';

export interface JudgedCaller {
  readonly node: NameNode;
  readonly admission: Admission;
  /** What admits a caller that is refused. */
  readonly advice?: string;
}

/**
 * `calls`: a service uses a name, on evidence. `asks`: something on these hosts uses a name. `runs`:
 * a service runs on these hosts, so it may be that something. `intention`: the arrow has only an admission, and is no dependency.
 */
export interface MapEdge {
  readonly from: string;
  readonly to: string;
  readonly kind: 'calls' | 'asks' | 'runs' | 'intention';
  readonly admission?: Admission;
  /** For `runs`: whether its hosts use anything now. */
  readonly isInUse: boolean;
}

export interface Drawing {
  readonly nodes: readonly MapNode[];
  readonly edges: readonly MapEdge[];
  /** How many arrows and ties had no room. */
  readonly edgesLeftOut: number;
}

/** A node that depends on the chosen one, or that the chosen one uses. */
export interface Relation {
  readonly node: MapNode;
  /** There is evidence for every step. Otherwise, one step is only known to start on its host. */
  readonly isCertain: boolean;
  /** The name of the next service on the way; absent if the relation is direct. */
  readonly through?: string | undefined;
}

export interface Neighborhood {
  readonly node: MapNode;
  /** By its intention; the refused come first. Absent if it has none. */
  readonly judged?: Listed<JudgedCaller>;
  readonly callingHosts: Listed<HostsNode>;
  readonly direct: Listed<Relation>;
  readonly indirect: Listed<Relation>;
  readonly uses: Listed<Relation>;
  /** How many related nodes the drawing lacks. */
  readonly nodesLeftOut: number;
}

export interface ServiceMap {
  /** The id of the chosen node; empty for the whole map. */
  readonly focus: string;
  /** Absent if the whole map is too large to draw, or if the chosen node is unknown. */
  readonly drawing?: Drawing | undefined;
  readonly neighborhood?: Neighborhood | undefined;
  /** The labels of the most used services, with the numbers of hosts that use them. */
  readonly mostUsed: Listed<readonly [label: string, hosts: number]>;
  readonly missing: Listed<NameNode>;
  readonly limits: UsageLimits;
}
