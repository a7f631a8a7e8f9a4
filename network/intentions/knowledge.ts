// Owns everything that a host knows for its plan, and gathers it from the registry, the agent and the
// machine. Whatever cannot be read now keeps its last value, also from the last process.

import { canonicalAddress } from '../../common/host/network.ts';
import type { DeclaredCaller } from '../../registry/model/guard-records.ts';
import type { StoredIntention } from '../../registry/model/intention.ts';
import type { IntentionTable } from '../../registry/model/intention-table.ts';
import {
  type DepartedCaller,
  declaredCallers,
  departedCallers,
  departedKeptMs,
  distinct,
  type GuardedContainer,
} from './callers.ts';
import { type Circumstances, KnownServices } from './known-services.ts';
import type { Listener } from './listeners.ts';
import type { KnownPlace, KnownService, MachineFacts } from './make-plan.ts';
import { sshPort } from './plan.ts';
import { type Claim, hasExpired, nextClaims, type Offer } from './port-claims.ts';
import { noSurvey, Survey, type SurveyFacts, type SurveyOptions } from './survey.ts';
import { ownAddressTest } from './verdict.ts';

/** Later releases read this form, so fields may only be added. */
export interface SavedKnowledge {
  readonly services: readonly KnownService[];
  /** The intentions of the other services, in case one of them gets an instance here during an outage. */
  readonly others?: readonly (readonly [service: string, StoredIntention])[];
  /** No intention had a later revision when `services` was last complete. */
  readonly revision: number;
  readonly claims: readonly Claim[];
  readonly containers: readonly GuardedContainer[];
  readonly departed: readonly DepartedCaller[];
  readonly listeners: readonly Listener[];
  readonly survey: SurveyFacts;
}

export const noKnowledge: SavedKnowledge = {
  services: [],
  revision: 0,
  claims: [],
  containers: [],
  departed: [],
  listeners: [],
  survey: noSurvey,
};

/** What the agent of this process knows. */
export interface LocalFacts {
  readonly advertised: string | undefined;
  /** The oldest first. */
  readonly offers: () => readonly Offer[];
  /** Undefined until the engine has listed them. */
  readonly containers: readonly GuardedContainer[] | undefined;
}

export interface KnowledgeOptions extends SurveyOptions, Pick<MachineFacts, 'node' | 'stamped' | 'trusted'> {
  /** From `--callers`. */
  readonly callers: readonly DeclaredCaller[];
  /** See `MachineFacts`. */
  readonly isOut: () => boolean;
  /** Whether the join token allows this name. */
  readonly allows: (name: string) => boolean;
}

export interface Gathered {
  readonly machine: MachineFacts;
  /** Everything was read from the cluster by this process. */
  readonly isFresh: boolean;
  /** Some intentions, callers or places have not been read yet. */
  readonly isReading: boolean;
  /** The callers whose names this host may not use. */
  readonly refused: readonly string[];
}

export class Knowledge {
  saved: SavedKnowledge;
  readonly #options: KnowledgeOptions;
  readonly #survey: Survey;
  readonly #services: KnownServices;
  #intentions: ReadonlyMap<string, StoredIntention>;
  /** The latest revision of any intention; undefined until they have been read. */
  #revision: number | undefined;

  constructor(options: KnowledgeOptions, saved: SavedKnowledge) {
    this.saved = saved;
    this.#options = options;
    this.#survey = new Survey(options, saved.survey);
    this.#services = new KnownServices(options);
    this.#intentions = new Map([
      ...(saved.others ?? []),
      ...saved.services.map((it) => [it.service, it.intention] as const),
    ]);
  }

  get intentions(): ReadonlyMap<string, StoredIntention> {
    return this.#intentions;
  }

  /** Whether time or a removal has changed what `gather` has returned. */
  isOutdated({ claims, isOut }: MachineFacts): boolean {
    const nowMs = this.#options.clock.wallMs();
    const hasLostCaller = this.saved.departed.some(({ goneMs }) => nowMs - goneMs >= departedKeptMs);
    const expiring = [...claims, ...this.saved.services.flatMap(({ places }) => places)];
    return hasLostCaller || isOut !== this.#options.isOut() || expiring.some((it) => hasExpired(it, nowMs));
  }

  /** The table must be in sync with the cluster, because a saved copy of it may be older than the plan. */
  read({ byLabel, revisions }: IntentionTable): void {
    const rows = [...revisions].flatMap(([service, revision]) => {
      const [stored, known] = [byLabel.get(service), this.#intentions.get(service)];
      const intention = stored?.revision === revision ? stored : (known ?? stored);
      return intention === undefined ? [] : [[service, intention] as const];
    });
    const intentions = new Map(rows);
    // Nothing else tells of it if the cluster was restored from an older backup.
    for (const { service } of this.saved.services) {
      const [was, is] = [this.#intentions, intentions].map((all) => all.get(service)?.mode === 'enforce');
      if (was && !is)
        this.#options.log.warn('the cluster no longer enforces an intention: admitting everybody', { service });
    }
    this.#intentions = intentions;
    this.#revision = [...revisions.values()].reduce((a, b) => Math.max(a, b), 0);
  }

  /** Resolves with whether the sockets at the guarded ports have changed. */
  async readListeners(local: LocalFacts): Promise<boolean> {
    const offers = this.#intentions.size === 0 ? [] : [...local.offers(), ...this.saved.claims];
    const ports = new Set(offers.flatMap(({ port, service }) => (this.#intentions.has(service) ? port : [])));
    const before = this.saved.listeners;
    const listeners = ports.size === 0 ? [] : await this.#options.machine.listeners(ports).catch(() => before);
    this.saved = { ...this.saved, listeners };
    return JSON.stringify(listeners) !== JSON.stringify(before);
  }

  /** `sshPorts` is undefined on a machine without a guard, which has only the callers of its settings. */
  gather(local: LocalFacts, sshPorts: readonly number[] | undefined, circumstances: Circumstances = {}): Gathered {
    const { allows, callers: settings, node, stamped, trusted } = this.#options;
    const hasGuard = sshPorts !== undefined;
    const containers = hasGuard ? (local.containers ?? this.saved.containers) : [];
    const change = { before: this.saved.containers, after: containers };
    const departed = hasGuard ? departedCallers(this.saved.departed, change, this.#options.clock.wallMs()) : [];
    const idle = departed.flatMap(({ name }) =>
      allows(name) || this.#survey.facts.granted.includes(name)
        ? { name, isWhole: false, users: [], containers: [] }
        : [],
    );
    const declared = declaredCallers([...settings, ...idle], containers);
    const all = hasGuard ? [...local.offers(), ...containers.flatMap(({ offers }) => offers)] : [];
    const wanted = [...all, ...(hasGuard ? this.saved.claims : [])].filter((it) => this.#intentions.has(it.service));
    const names = distinct([...declared.map(({ name }) => name), ...wanted.map(({ service }) => service)]);
    const doubted = names.filter((name) => !allows(name));
    this.#survey.need({
      advertised: local.advertised,
      hosts: distinct(wanted.map(({ host }) => host)),
      doubted,
      hasGuard,
    });
    const survey = this.#survey.facts;
    const refused = new Set(doubted.filter((name) => !survey.granted.includes(name)));
    const isPermitted = ({ service }: Offer): boolean => !refused.has(service) && survey.cores !== undefined;

    const innerAddresses = distinct(containers.flatMap(({ addresses }) => addresses));
    const claims = hasGuard ? this.#claimsOf(all, innerAddresses) : this.saved.claims;
    const isOwn = ownAddressTest([...survey.addresses, ...survey.published]);
    const cores = (survey.cores ?? []).map(({ host, port }) => ({ addresses: this.#survey.addressesOf(host), port }));
    const ports = [sshPort, ...(sshPorts ?? []), ...cores.flatMap((it) => (it.addresses.some(isOwn) ? it.port : []))];
    const machine: MachineFacts = {
      node,
      isOut: this.#options.isOut(),
      stamped,
      trusted,
      addresses: survey.addresses,
      published: survey.published,
      innerAddresses,
      listeners: this.saved.listeners,
      probers: distinct(cores.flatMap(({ addresses }) => addresses)),
      callers: declared.filter(({ name }) => !refused.has(name)),
      offers: all.filter(isPermitted),
      claims: claims.filter(isPermitted),
      reserved: [...ports.map((port) => ({ address: '', port })), ...survey.ownPlaces],
    };
    this.saved = { ...this.saved, claims, containers, departed, survey };
    const isReading = hasGuard && !this.#follow(machine, circumstances);
    const isFresh = hasGuard && !isReading && (wanted.length === 0 || survey.cores !== undefined);
    return { machine, isFresh, isReading, refused: declared.flatMap(({ name }) => (refused.has(name) ? name : [])) };
  }

  close(): void {
    this.#survey.close();
    this.#services.close();
  }

  /** Returns whether this process has read all that the machine needs. */
  #follow(machine: MachineFacts, circumstances: Circumstances): boolean {
    const { isComplete, services: all } = this.#services.update(
      machine,
      this.#intentions,
      this.saved.services,
      circumstances,
    );
    // The next process may not know that this host is out, and must not rely on its former places.
    const isValid = (place: KnownPlace): boolean =>
      !(machine.isOut && place.node === machine.node) && !hasExpired(place, this.#options.clock.wallMs());
    const services = all.map((known) => ({ ...known, places: known.places.filter(isValid) }));
    const concerned = new Set(services.map(({ service }) => service));
    const others = [...this.#intentions].filter(([service]) => !concerned.has(service));
    const revision = isComplete ? this.#revision : undefined;
    this.saved = { ...this.saved, services, others, revision: revision ?? this.saved.revision };
    return revision !== undefined;
  }

  #claimsOf(offers: readonly Offer[], inner: readonly string[]): Claim[] {
    const { addresses, published } = this.#survey.facts;
    const [isLocal, isLoopback] = [ownAddressTest([...addresses, ...published, ...inner]), ownAddressTest([])];
    const localAddressesOf = (host: string): readonly string[] => {
      // After a start without the cluster, the host does not know its address, but its ports are open.
      if (host === '') return published;
      const found = this.#survey.addressesOf(host).filter(isLocal);
      // Other machines know the name of this one by another address.
      return canonicalAddress(host) === undefined && found.some(isLoopback) ? [...found, ...published] : found;
    };
    return nextClaims(this.saved.claims, {
      offers,
      localAddressesOf,
      innerAddresses: new Set(inner),
      hasIntention: (service) => this.#intentions.has(service),
      nowMs: this.#options.clock.wallMs(),
    });
  }
}
