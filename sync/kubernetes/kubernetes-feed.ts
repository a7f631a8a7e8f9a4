// Follows the objects of a cluster, and says for each Service whether it is synced, and with which
// instances. The kinds of objects arrive independently, so a Service is unknown until those that it
// depends on are complete and agree.

import type { KubernetesApi } from '../../common/kubernetes/api-client.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { namedPortsMax } from '../../registry/records/instances/named-ports.ts';
import { type Feed, type FeedListener, type Reading, unknown } from '../source.ts';
import { type Inquiry, settingsOf, unknownAnnotations } from './annotations.ts';
import { Collection } from './collection.ts';
import { instancesOf } from './instances.ts';
import * as kube from './objects.ts';
import { type OptIn, type OptInSettings, optInOf } from './opt-in.ts';
import { type AddressSettings, placeKindOf, placesOf } from './places.ts';

/** The slices of a Service follow a change of its ports within this time. */
const settleMs = 5_000;

export interface KubernetesSettings extends AddressSettings, OptInSettings {
  readonly clusterName: string;
  readonly onlyNamespaces: readonly string[];
  readonly excludeNamespaces: readonly string[];
}

export interface KubernetesFeedOptions extends RoleEnvironment {
  readonly api: KubernetesApi;
  readonly settings: KubernetesSettings;
  readonly listener: FeedListener;
  /** Rejects if the API server is that of another cluster. */
  readonly verify: (signal: AbortSignal) => Promise<void>;
}

interface Scope {
  readonly services: Collection<kube.KubeService>;
  readonly slices: Collection<kube.Slice>;
}

interface SyncedService {
  readonly origin: string;
  readonly service: kube.KubeService;
  readonly scope: Scope;
  readonly optIn: OptIn;
  /** Since when its slices lack the default port, if they did at the last reading. */
  readonly unsettledMs: number | undefined;
}

/** The namespaces that are read one by one; undefined stands for the whole cluster. */
export function scopesOf({ onlyNamespaces }: KubernetesSettings): readonly (string | undefined)[] {
  return onlyNamespaces.length === 0 ? [undefined] : [...new Set(onlyNamespaces)];
}

export class KubernetesFeed implements Feed {
  readonly #options: KubernetesFeedOptions;
  /** All collections; undefined after `close`. */
  #open: Collection<unknown>[] | undefined = [];
  readonly #scopes: ReadonlyMap<string | undefined, Scope>;
  /** Undefined if only some namespaces are read. */
  readonly #namespaces: Collection<kube.Annotations> | undefined;
  /** Undefined until a Service needs them. */
  #nodes: Collection<kube.KubeNode> | undefined;
  /** The origins whose addresses are those of nodes. */
  readonly #onNodes = new Set<string>();
  /** By origin: since when its slices lack the default port, on the monotonic clock. */
  readonly #unsettled = new Map<string, number>();

  constructor(options: KubernetesFeedOptions) {
    const { listener, settings } = options;
    this.#options = options;
    const changed = (origins: readonly string[]): void => listener.changed(origins);
    this.#scopes = new Map(
      scopesOf(settings).map((namespace) => [
        namespace,
        {
          services: this.#follow(kube.services, changed, namespace),
          slices: this.#follow(kube.slices, changed, namespace),
        },
      ]),
    );
    const changedNamespaces = (names: readonly string[]): void => {
      listener.changed([...this.origins()].filter((origin) => names.includes(kube.namespaceOf(origin))));
      listener.changedState();
    };
    this.#namespaces = this.#scopes.has(undefined) ? this.#follow(kube.namespaces, changedNamespaces) : undefined;
  }

  get isComplete(): boolean {
    const others = [this.#namespaces, this.#nodes].filter((it) => it !== undefined && it.trouble === undefined);
    return [...this.#essential(), ...others].every((it) => it?.isListed);
  }

  get trouble(): string | undefined {
    return this.#essential().find(({ trouble }) => trouble !== undefined)?.trouble;
  }

  /** Without the right to read namespaces or nodes, most Services still work. */
  get problems(): readonly string[] {
    const others = [this.#namespaces, ...(this.#onNodes.size > 0 ? [this.#nodes] : [])];
    const missing = this.#options.settings.namespaces.filter(
      (it) => this.#namespaces?.isListed && this.#namespaces.of(it).length === 0,
    );
    return [
      ...others.flatMap((it) => (it?.isDenied ? it.trouble! : [])),
      ...missing.map((name) => `the namespace ${name} of --namespaces does not exist`),
    ];
  }

  *origins(): Iterable<string> {
    for (const { services } of this.#scopes.values()) yield* services.groups();
  }

  read(origin: string, registered: () => Instance | undefined): Reading {
    const scope = this.#scopes.get(undefined) ?? this.#scopes.get(kube.namespaceOf(origin));
    if (scope !== undefined && !scope.services.isListed) return unknown;
    const unsettledMs = this.#unsettled.get(origin);
    this.#unsettled.delete(origin);
    this.#onNodes.delete(origin);
    const [service] = scope?.services.of(origin) ?? [];
    const { excludeNamespaces } = this.#options.settings;
    if (!scope || !service || excludeNamespaces.includes(service.namespace)) return { instances: [], problems: [] };
    const inquiry = { problems: [...unknownAnnotations(service.annotations)], registered };
    const optIn = this.#optInOf(service, inquiry);
    const instances = optIn ? this.#instances({ origin, service, scope, optIn, unsettledMs }, inquiry) : [];
    return { instances, problems: inquiry.problems };
  }

  close(): void {
    for (const collection of this.#open ?? []) collection.close();
    this.#open = undefined;
  }

  #essential(): readonly Collection<unknown>[] {
    return [...this.#scopes.values()].flatMap(({ services, slices }) => [services, slices]);
  }

  #follow<T>(
    resource: kube.Resource<T>,
    changed: (groups: readonly string[]) => void,
    namespace?: string,
  ): Collection<T> {
    const { listener } = this.#options;
    const collection = new Collection({
      ...this.#options,
      resource,
      namespace,
      onChange: (groups) => {
        if (groups !== undefined) return changed(groups);
        listener.changedAll();
        listener.changedState();
      },
      onTrouble: () => listener.changedState(),
    });
    if (this.#open?.push(collection) === undefined) collection.close();
    return collection;
  }

  #optInOf(service: kube.KubeService, inquiry: Inquiry): OptIn | undefined {
    const known = this.#namespaces;
    const namespace =
      known === undefined ? {} : (known.of(service.namespace)[0] ?? (known.isDenied ? 'denied' : 'unread'));
    return optInOf(service, { ...this.#options.settings, namespace }, inquiry);
  }

  #instances({ optIn, origin, scope, service, unsettledMs }: SyncedService, inquiry: Inquiry): Reading['instances'] {
    const { clock, listener, settings: flags } = this.#options;
    const { problems } = inquiry;
    const settings = settingsOf(service, inquiry);
    if (settings === undefined) return [];
    const kind = placeKindOf(service, flags);
    if (kind === 'node') {
      this.#onNodes.add(origin);
      this.#nodes ??= this.#follow(kube.nodes, () => listener.changed([...this.#onNodes]));
      if (this.#nodes.isDenied) problems.push('its node ports are not updated, because the nodes may not be read');
      // Its pods may have moved to nodes that an old list does not have.
      if (!this.#nodes.isListed || this.#nodes.trouble !== undefined) return undefined;
    }
    if (!scope.slices.isListed) return undefined;
    if (service.ports.length > namedPortsMax)
      problems.push(`only ${namedPortsMax} of its ports are registered: the default one, and the first others`);
    const nodeOf = (name: string): kube.KubeNode | undefined => this.#nodes?.of(name)[0];
    const places = placesOf(service, { ...flags, slices: scope.slices.of(origin), nodeOf, problems });
    const instances = instancesOf(places, { service, settings, kind, optIn, clusterName: flags.clusterName });
    const isLacking = places.some(isReady) && !instances.some(({ status }) => status === 'passing');
    if (!isLacking) return instances;
    // A change of the ports arrives for the Service and for its slices at different times.
    this.#unsettled.set(origin, unsettledMs ?? clock.monotonicMs());
    if (unsettledMs === undefined) clock.after(settleMs + 1, () => listener.changed([origin]));
    const isEarly = unsettledMs === undefined || clock.monotonicMs() < unsettledMs + settleMs;
    if (isEarly || this.trouble !== undefined) return undefined;
    problems.push(`no ready endpoint has its port "${settings.port ?? service.ports[0]?.name}"`);
    return instances;
  }
}

function isReady({ readiness }: { readonly readiness: kube.Readiness | undefined }): boolean {
  return readiness === 'ready';
}
