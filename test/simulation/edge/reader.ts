// A reader of the registry, as in the DNS responder and the proxy, with its clients: some ask now
// and then, and one for each service waits in a blocking query. One more waits with an ACL token.

import { gunzipSync, gzipSync } from 'node:zlib';
import { HostAcls } from '../../../access/acl/host-acls.ts';
import type { Catalog } from '../../../registry/catalog/catalog.ts';
import type { CopyMedium } from '../../../registry/follow/registry-copy.ts';
import { HostRegistry } from '../../../registry/host-registry.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';
import { everyInstance, type Selector, wholeService } from '../../../registry/resolve/selector.ts';
import { registryDefaults } from '../../harness/registry-defaults.ts';
import { secret } from './acl-operator.ts';
import { type Life, Machine, type Site } from './machine.ts';
import { Watcher } from './watcher.ts';

const startMs = 1_500;
const wholeAfterMsMax = 60_000;
const nothingKnown = Number.NEGATIVE_INFINITY;

export class SimReader extends Machine {
  readonly follow: 'all' | 'used';
  readonly hasDefaultToken: boolean;
  acls: HostAcls | undefined;
  /** Its latest process has had time to read the registry, or its copy. */
  hasStarted = false;
  /** That process has read the registry as it was at this time, or later. */
  syncedMs = nothingKnown;
  /** Called after every change of what it knows. */
  onChange: () => void = () => {};
  /** The `syncedMs` of the saved copy. */
  #savedMs = nothingKnown;
  #registry: HostRegistry | undefined;
  /** By service. */
  readonly #watchers = new Map<string, Watcher>();

  constructor(name: string, site: Site, follow: 'all' | 'used', hasDefaultToken: boolean) {
    super(name, site);
    this.hasDefaultToken = hasDefaultToken;
    this.follow = follow;
  }

  get catalog(): Catalog {
    return this.#registry!.home.catalog;
  }

  get resolver(): Resolver {
    return this.#registry!.resolver;
  }

  /** Its clients see hidden instances too. traffic-invariants.ts has those of the plain name. */
  get #selector(): Selector {
    return this.site.hasRules ? everyInstance : wholeService;
  }

  override get isKeeper(): boolean {
    return this.#registry?.isKeeper === true;
  }

  /** The first call starts a blocking query, in this datacenter or wherever the policy leads. */
  clientsOf(service: string): Watcher {
    const known = this.#watchers.get(service);
    if (known !== undefined) return known;
    const { hasFallback, random, timeline } = this.site;
    const { resolver } = this.#registry!;
    const query = { service, datacenter: hasFallback || random.below(2) === 0 ? resolver.home.datacenter : undefined };
    const watcher = new Watcher({ name: this.name, timeline, resolver, query: { ...query, selector: this.#selector } });
    this.#watchers.set(service, watcher);
    return watcher;
  }

  /** The same for the clients of `web` that have a token. */
  clientsWithToken(): Watcher {
    const [{ resolver }, acls] = [this.#registry!, this.acls!];
    const query = { service: 'web', selector: this.#selector, datacenter: resolver.home.datacenter };
    const watcher =
      this.#watchers.get(secret) ??
      new Watcher({ name: this.name, timeline: this.site.timeline, resolver, query, acls });
    this.#watchers.set(secret, watcher);
    return watcher;
  }

  protected async open(life: Life) {
    const { clock } = life;
    const { random, timeline } = this.site;
    this.hasStarted = false;
    this.syncedMs = timeline.nowMs;
    this.#watchers.clear();
    const values = { ...registryDefaults, follow: this.follow, dataDir: '/data', endpoints: this.endpoints };
    const service = this.connect(life);
    const defaults = this.hasDefaultToken ? { default: secret } : {};
    const place = { reporter: { role: 'dns', node: this.name }, datacenter: 'dc1', dataDir: '/data' };
    const acls = new HostAcls({ ...life, ...place, service, readDefaults: () => defaults, reportsUse: false });
    this.acls = undefined;
    await acls.rules.start();
    this.acls = acls;
    const registry = new HostRegistry({
      ...life,
      reporter: { role: this.name, node: '' },
      probes: this.probes(life),
      service: acls.rules.before(service),
      values: { ...values, discoverySrv: '' },
      access: () => {
        throw new Error('only the border host reaches the other site');
      },
      medium: this.#medium(life),
    });
    this.#registry = registry;
    registry.onChange(() => this.onChange());
    registry.answer({ ttlSeconds: 1 });
    registry.campaign();
    registry.resolver.follow('nodes');
    // Some processes change over to the whole registry while things happen.
    if (this.follow === 'used' && random.below(4) === 0) {
      clock.after(random.below(wholeAfterMsMax), () => void registry.resolver.follow('everything'));
    }
    // In two steps, because a process that was paused finds all its timers due at once.
    clock.after(startMs, () =>
      clock.after(startMs, () => {
        this.hasStarted = true;
      }),
    );
    acls.rules.onReport((report) => registry.status.setAcls(report));
    return () => Promise.all([registry.close(), acls.close()]);
  }

  /** Also notes how old the copy is, and that a process uses it. */
  #medium({ disk }: Life): CopyMedium {
    let savingMs = nothingKnown;
    return {
      ...disk,
      compress: async (texts) => {
        savingMs = this.syncedMs;
        let whole = '';
        for await (const text of texts) whole += text;
        return gzipSync(whole, { level: 0 });
      },
      replace: async (path, content) => {
        await disk.replace(path, content);
        this.#savedMs = savingMs;
      },
      decompress: async (bytes) => {
        this.syncedMs = Math.min(this.syncedMs, this.#savedMs);
        return gunzipSync(bytes);
      },
    };
  }
}
