// The resources of one name at one moment. All streams that ask for the name share them, so each is encoded once.

import { directList, type ListSources, type Target, targetsOf } from '../../registry/direct/direct-list.ts';
import type { DirectQuery } from '../../registry/direct/direct-name.ts';
import { type InstanceList, listOf } from '../../registry/direct/holding.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { parseServiceName } from '../../registry/records/names/service-name.ts';
import { noRules } from '../../registry/records/routing/service-rules.ts';
import type { Known } from '../../registry/resolve/resolution.ts';
import { clusterOf, endpointsOf, listenerOf } from './resources.ts';

/** A gRPC program connects to every instance that it gets. Envoy connects on demand. */
const grpcInstancesMax = 100;
/** The gRPC clients of one host share so many subsets of a large service, which bounds the cost of a change. */
export const subsetsMax = 8;
/** Each route of `--tag-header` costs a client a cluster with its connections. */
const tagRoutesMax = 16;

export interface SnapshotOptions extends ListSources {
  readonly domains: readonly string[];
}

/** What one kind of client gets. */
export interface Subset {
  readonly targets: readonly Target[];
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
    { query, resolution }: { query: DirectQuery; resolution: Known },
    options: SnapshotOptions,
  ) {
    // A client that may see no instance does not learn the rules either.
    const isSeen = resolution.tiers.some(({ selection }) => selection.size > 0);
    const rules = isSeen ? options.resolver.rules.of(resolution.tier.label) : noRules;
    const hasTagRoutes = (query.tag ?? query.id) === undefined && (rules.tagHeader?.toLowerCase() ?? 'off') !== 'off';
    this.#name = name;
    this.#options = options;
    this.resolution = resolution;
    this.listener = listenerOf(name, rules, hasTagRoutes ? this.#availableTags(query) : []);
    this.cluster = clusterOf(name, rules, true);
    this.plainCluster = clusterOf(name, rules, false);
  }

  /** `client`: the number of a subset, for a gRPC program. */
  subsetFor(client: number | 'envoy'): Subset {
    const isWhole = this.resolution.ranked.reduce((sum, { passing }) => sum + passing, 0) <= grpcInstancesMax;
    return this.#subsets.getOrInsertComputed(isWhole && client !== 'envoy' ? 0 : client, (variant) => {
      const subset = variant === 'envoy' ? {} : { count: grpcInstancesMax, variant };
      const targets = directList(this.#options, this.resolution, subset);
      const endpoints = endpointsOf(this.#name, targets, variant === 'envoy');
      return { targets, endpoints, instances: listOf(targets.map(({ instance }) => instance)) };
    });
  }

  /** For Envoy, which must go on counting the calls at instances that get no new ones. */
  withDraining(targets: readonly Target[], draining: readonly Instance[]): Buffer {
    return endpointsOf(this.#name, [...targets, ...draining.flatMap((it) => this.#idleTargets(it))], true);
  }

  #idleTargets(instance: Instance): Target[] {
    return targetsOf(this.#options, { instance, priority: 0, share: 0 });
  }

  /**
   * Those that a header can name, also if the split hides their instances. The tags of the split come first.
   * gRPC waits for the cluster of every route, so each must have an instance with an address.
   */
  #availableTags({ service }: DirectQuery): string[] {
    const { tiers, tier } = this.resolution;
    const instances = tiers.flatMap(({ selection }) => Array.from(selection.members(), ({ instance }) => instance));
    const available = instances.filter(
      ({ isHidden: _, ...it }) => it.port > 0 && isServing(it) && this.#idleTargets(it).length > 0,
    );
    const tags = new Set(available.flatMap((it) => it.tags.map((tag) => tag.toLowerCase())));
    const listed = (tier.selection.split ?? []).map(({ tag }) => tag.toLowerCase()).filter((tag) => tags.has(tag));
    const ordered = new Set([...listed, ...[...tags].sort()]);
    const hasName = (tag: string): boolean => {
      const name = parseServiceName(`${tag}.${this.#name}`, this.#options.domains);
      return /^\w[\w.-]{0,62}$/.test(tag) && typeof name === 'object' && name.service === service;
    };
    return [...ordered].filter(hasName).slice(0, tagRoutesMax);
  }
}
