// Finds the endpoints of a proxy's cluster: asks one member after another for the member list on
// its peer port, as etcd's proxy does, and remembers the answer for the next question and the next
// run. It serves both a running Rollcall cluster and one of etcd.

import type {
  ClusterMemory,
  EndpointDiscovery,
  RememberedCluster,
} from '../../common/client/endpoints/cluster-tracker.ts';
import { type EndpointAddress, parseEndpoint } from '../../common/client/endpoints/endpoint-address.ts';
import { memberEndpoints } from '../../common/client/endpoints/member-endpoints.ts';
import { unreachable } from '../../common/runtime/assert.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { BootstrapSource } from '../bootstrap/bootstrap-source.ts';
import { discoverThrough, type PlanEnvironment } from '../bootstrap/plan-bootstrap.ts';
import { fetchEndpoints, type RemoteCluster } from '../bootstrap/remote-cluster.ts';
import { discoverBySrv } from '../bootstrap/srv-discovery.ts';
import type { UrlsMap } from '../bootstrap/urls-map.ts';
import type { ClusterFile, KnownCluster } from './cluster-file.ts';

export interface UpstreamSearchOptions {
  readonly source: BootstrapSource;
  readonly file: Pick<ClusterFile, 'last' | 'save' | 'path'>;
  readonly environment: PlanEnvironment;
  /** How often the members are asked. */
  readonly refreshMs: number;
  /** Time limit for one question. */
  readonly questionMs: number;
  /** Peer URLs that this run already knows. */
  readonly firstPeers?: readonly string[];
}

/** While no member answers, they are asked about every two seconds; etcd does so every second. */
const retryMaxMs = 2_000;
/** How long the answer of DNS or a discovery service is used before it is asked again. */
const peersKeptMs = 30_000;

export class UpstreamSearch {
  readonly discovery: EndpointDiscovery;
  readonly memory: ClusterMemory;
  readonly #options: UpstreamSearchOptions;
  readonly #settings: readonly string[];
  #known: KnownCluster;
  /** The peer URLs that the settings stand for, and until when they count. */
  #named: { readonly urls: readonly string[]; readonly untilMs: number } | undefined;

  constructor(options: UpstreamSearchOptions) {
    const { source, file, environment, refreshMs, firstPeers = [] } = options;
    this.#options = options;
    this.#settings = identityOf(source);
    const nothing = { peerUrls: firstPeers, clientUrls: [], clusterId: undefined, settings: this.#settings };
    const { last } = file;
    const isSame = last !== undefined && describesSame(last, this.#settings);
    if (last !== undefined && !isSame) {
      environment.log.info('the settings name another cluster than in the last run: forgetting that', {
        path: file.path,
        peers: last.peerUrls.join(),
      });
    }
    this.#known = isSame ? { ...last, settings: this.#settings } : nothing;
    const name = `members of ${this.#settings.join()}`;
    this.discovery = { name, refreshMs, retryMaxMs, find: () => this.#find() };
    this.memory = { last: remembered(this.#known, name), save: (cluster) => this.#learned(cluster) };
  }

  /** The client found endpoints in the member list of the cluster itself. */
  #learned({ clusterId, endpoints }: RememberedCluster): void {
    if (this.#known.peerUrls.length > 0) this.#remember({ ...this.#known, clusterId, clientUrls: endpoints });
  }

  #remember(known: KnownCluster): void {
    this.#known = known;
    this.#options.file.save(known);
  }

  /** Rejects with the reason of each member that did not answer. */
  async #find(): Promise<readonly string[]> {
    const { environment } = this.#options;
    const known = this.#known.peerUrls;
    const problems: string[] = [];
    const answer =
      (await this.#askAll(known, problems)) ??
      (await this.#askAll(
        (await this.#namedPeers()).filter((url) => !known.includes(url)),
        problems,
      ));
    if (answer === undefined) throw new Error(`no member answers (${problems.join('; ')})`);
    const { cluster, endpoints } = answer;
    const peerUrls = cluster.members.flatMap((member) => member.peerUrls);
    if (known.length > 0 && peerUrls.join() !== known.join()) {
      environment.log.info('the members have changed', { from: known.join(), to: peerUrls.join() });
    }
    this.#remember({ peerUrls, clientUrls: endpoints, clusterId: cluster.clusterId, settings: this.#settings });
    return endpoints;
  }

  async #namedPeers(): Promise<readonly string[]> {
    const { source, environment } = this.#options;
    const { clock } = environment;
    if (this.#named === undefined || this.#named.untilMs < clock.monotonicMs()) {
      const urls = await findPeers(source, environment);
      this.#named = { urls, untilMs: clock.monotonicMs() + peersKeptMs };
    }
    return this.#named.urls;
  }

  async #askAll(peerUrls: readonly string[], problems: string[]): Promise<Answer | undefined> {
    const { environment, questionMs } = this.#options;
    for (const url of peerUrls) {
      try {
        const cluster = await fetchEndpoints(url, environment, questionMs);
        const endpoints = endpointsOf(cluster, await this.#askedAt(url));
        if (endpoints.length > 0) return { cluster, endpoints };
        problems.push(`${url}: ${whyNone(cluster)}`);
      } catch (error) {
        problems.push(`${url}: ${messageOf(error)}`);
      }
    }
    return undefined;
  }

  /** Where the peer is; a name for this host counts as an address of it. */
  async #askedAt(peerUrl: string): Promise<EndpointAddress> {
    // Peers may use TLS when clients do not.
    const address = parseEndpoint(peerUrl.replace(/^https:/, 'http:'));
    const [host = address.host] = await this.#options.environment.names.addresses(address.host);
    return { ...address, host };
  }
}

interface Answer {
  readonly cluster: RemoteCluster;
  readonly endpoints: readonly string[];
}

/** Leaves out URLs that lead to this host when the members are elsewhere. */
function endpointsOf({ members }: RemoteCluster, askedAt: EndpointAddress): readonly string[] {
  const urls = members.map(({ clientUrls }) => ({ clientUrls: [...clientUrls] }));
  return memberEndpoints(urls, [askedAt]).map(({ url }) => url);
}

function whyNone({ members }: RemoteCluster): string {
  const urls = members.flatMap(({ clientUrls }) => clientUrls);
  return urls.length === 0
    ? 'no member has published its client URLs yet'
    : `the members advertise ${urls.join()}, which does not lead to them from here (--advertise-client-urls)`;
}

/**
 * Whether the file is about the cluster of the settings. They may name its founders, its present
 * members, or some of both. etcd always goes by its file.
 */
function describesSame({ settings, peerUrls }: KnownCluster, now: readonly string[]): boolean {
  return settings === undefined || now.some((text) => settings.includes(text) || peerUrls.includes(text));
}

function remembered({ clusterId, clientUrls }: KnownCluster, name: string): RememberedCluster | undefined {
  if (clusterId === undefined || clientUrls.length === 0) return undefined;
  return { configured: [name], clusterId, endpoints: clientUrls };
}

/** Rejects with a StartError that has etcd's message. */
export async function findPeers(source: BootstrapSource, environment: PlanEnvironment): Promise<readonly string[]> {
  return urlsOf(await findMembers(source, environment));
}

async function findMembers(source: BootstrapSource, environment: PlanEnvironment): Promise<UrlsMap> {
  switch (source.kind) {
    case 'static':
      return source.members;
    case 'srv':
      // Without URLs of its own, this node looks for no record of its own.
      return discoverBySrv(source, { name: '', advertisePeerUrls: [] }, environment);
    case 'v2-discovery':
    case 'v3-discovery':
      return (await discoverThrough(source, undefined, environment)).members;
    default:
      return unreachable(source);
  }
}

function urlsOf(members: UrlsMap): readonly string[] {
  return [...new Set([...members.values()].flat())];
}

/**
 * The peer URLs of a cluster that this node does not join: from --initial-cluster, from DNS, or from a discovery
 * service, where it waits until all members have registered. What identifies the cluster in the settings: its peer
 * URLs, or where they are looked up.
 */
function identityOf(source: BootstrapSource): readonly string[] {
  switch (source.kind) {
    case 'static':
      return urlsOf(source.members);
    case 'srv':
      return [`${source.domain} ${source.serviceName}`.trim()];
    case 'v2-discovery':
      return [source.url];
    case 'v3-discovery':
      return [source.token];
    default:
      return unreachable(source);
  }
}
