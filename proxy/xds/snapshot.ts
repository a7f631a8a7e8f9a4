// The resources of one name at one moment. All streams that ask for the name share them, so each is encoded once.

import { isIP } from 'node:net';
import { canonicalAddress } from '../../common/host/network.ts';
import { cached } from '../../common/runtime/cached.ts';
import { directAllotments } from '../../registry/direct/direct-name.ts';
import { type InstanceList, listOf } from '../../registry/direct/holding.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { noRules } from '../../registry/records/routing/service-rules.ts';
import type { Allotment } from '../../registry/resolve/allotments.ts';
import { clientMark } from '../../registry/resolve/client-mark.ts';
import type { HostAddresses } from '../../registry/resolve/host-addresses.ts';
import type { Known } from '../../registry/resolve/resolution.ts';
import type { Resolver } from '../../registry/resolve/resolver.ts';
import { clusterOf, endpointsOf, listenerOf } from './resources.ts';

/** A gRPC program connects to every instance that it gets. Envoy connects on demand. */
const instancesMax = { grpc: 100, envoy: 5_000 } as const;
/** The gRPC clients of one host share so many subsets of a large service, which bounds the cost of a change. */
export const subsetsMax = 8;
/** Each route of `--tag-header` costs a client a cluster with its connections. */
const tagRoutesMax = 16;

export interface SnapshotOptions {
  readonly resolver: Resolver;
  readonly hosts: Pick<HostAddresses, 'addresses'>;
}

/** What one kind of client gets. */
export interface Subset {
  readonly allotments: readonly Allotment[];
  readonly instances: InstanceList;
  readonly endpoints: Buffer;
}

export class Snapshot {
  readonly resolution: Known;
  readonly listener: Buffer;
  readonly cluster: Buffer;
  /** The same without outlier detection. */
  readonly plainCluster: Buffer;
  readonly #name: string;
  readonly #options: SnapshotOptions;
  readonly #subsets = new Map<number | 'envoy', Subset>();

  constructor(
    name: string,
    { resolution, tag }: { resolution: Known; tag: string | undefined },
    options: SnapshotOptions,
  ) {
    // A client that may see no instance does not learn the rules either.
    const isSeen = resolution.tiers.some(({ selection }) => selection.size > 0);
    const rules = isSeen ? options.resolver.rules.of(resolution.tier.label) : noRules;
    const hasTagRoutes = tag === undefined && (rules.tagHeader?.toLowerCase() ?? 'off') !== 'off';
    this.#name = name;
    this.#options = options;
    this.resolution = resolution;
    this.listener = listenerOf(name, rules, hasTagRoutes ? availableTags(resolution) : []);
    this.cluster = clusterOf(name, rules, true);
    this.plainCluster = clusterOf(name, rules, false);
  }

  /** `client`: the number of a subset, for a gRPC program. */
  subsetFor(client: number | 'envoy'): Subset {
    const { resolver } = this.#options;
    const isEnvoy = client === 'envoy';
    const count = isEnvoy ? instancesMax.envoy : instancesMax.grpc;
    const isWhole = this.resolution.ranked.reduce((sum, { passing }) => sum + passing, 0) <= count;
    return cached(this.#subsets, isWhole && !isEnvoy ? 0 : client, (variant) => {
      const subset = { client: clientMark(`${resolver.node} ${variant}`), count };
      const isUsable = (instance: Instance): boolean => this.#addressesOf(instance).length > 0;
      const allotments = directAllotments(resolver, this.resolution, { isUsable, subset });
      const endpoints = this.endpoints(allotments, isEnvoy ? [] : undefined);
      return { allotments, endpoints, instances: listOf(allotments.map(({ instance }) => instance)) };
    });
  }

  /** `draining` is given for Envoy. */
  endpoints(allotments: readonly Allotment[], draining?: readonly Instance[]): Buffer {
    const addressesOf = (instance: Instance): readonly string[] => this.#addressesOf(instance);
    return endpointsOf(this.#name, allotments, { addressesOf, ...(draining && { draining, weighsEndpoints: true }) });
  }

  #addressesOf({ address }: Instance): readonly string[] {
    const all = isIP(address) === 0 ? (this.#options.hosts.addresses(address.toLowerCase()) ?? []) : [address];
    return all.flatMap((each) => canonicalAddress(each) ?? []);
  }
}

/** Those that a header can name, also if the split hides their instances. The tags of the split come first. */
function availableTags({ tiers, tier }: Known): string[] {
  const instances = tiers.flatMap(({ selection }) => Array.from(selection.members(), ({ instance }) => instance));
  const available = instances.filter(({ isHidden: _, ...unhidden }) => unhidden.port > 0 && isServing(unhidden));
  const tags = new Set(available.flatMap((it) => it.tags.map((tag) => tag.toLowerCase())));
  const listed = (tier.selection.split ?? []).map(({ tag }) => tag.toLowerCase()).filter((tag) => tags.has(tag));
  const ordered = new Set([...listed, ...[...tags].sort()]);
  return [...ordered].filter((tag) => /^\w[\w.-]{0,62}$/.test(tag)).slice(0, tagRoutesMax);
}
