// Owns everything that a host knows for its plan, and gathers it from the registry, the agent and the
// machine. Whatever cannot be read now keeps its last value, also from the last process.

import { canonicalAddress, memberTest } from '../../common/host/network.ts';
import type { CallerObstacle, DeclaredCaller } from '../../registry/records/intentions/guard-records.ts';
import type { Intention, StoredIntention } from '../../registry/records/intentions/intention.ts';
import { entriesOf, weakeningText } from '../../registry/records/intentions/intention-change.ts';
import type { IntentionTable } from '../../registry/records/intentions/intention-table.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import {
  type DepartedCaller,
  declaredCallers,
  departedCallers,
  departedKeptMs,
  distinct,
  type GuardedContainer,
  programsOf,
  type ResolvedCaller,
  underPlainNames,
} from './callers.ts';
import { callsViaOf } from './calls-via.ts';
import type { KnownEndpoint, KnownService, MachineFacts } from './facts.ts';
import type { Reads } from './footing.ts';
import { containerGaps, isHeldElsewhere } from './gaps.ts';
import { type Circumstances, KnownServices } from './known-services.ts';
import type { Listener } from './listeners.ts';
import { type GuardStatus, sshPort } from './plan.ts';
import { type Claim, hasExpired, nextClaims, type Offer } from './port-claims.ts';
import { PortOwners } from './port-owners.ts';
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
  /** See `LocalFacts`. */
  readonly programs?: readonly DeclaredCaller[];
  readonly listeners: readonly Listener[];
  readonly survey: SurveyFacts;
  /** See `MachineFacts`. The knowledge of 0.5.0 lacks it. */
  readonly tolerated?: readonly string[];
  /** The cluster from which the intentions were read. */
  readonly clusterId?: string | undefined;
  readonly weakened?: readonly Weakened[];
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
  /** Another machine may have the name of this node. The records under that name are then not ours. */
  readonly lacksName?: boolean;
  /** The oldest first. */
  readonly offers: () => readonly Offer[];
  /** Undefined until the engine has listed them. */
  readonly containers: readonly GuardedContainer[] | undefined;
  /** The callers that programs have declared. Until they are complete, those of the last process count too. */
  readonly programs?: { readonly callers: readonly DeclaredCaller[]; readonly isComplete: boolean };
}

export interface KnowledgeOptions extends SurveyOptions, Pick<MachineFacts, 'node' | 'stamped' | 'trusted'> {
  readonly service: SurveyOptions['service'] & { readonly clusterId?: bigint | undefined };
  /** See `MachineFacts`. */
  readonly isOut: () => boolean;
  /** From `--calls-via`. */
  readonly callsVia?: readonly string[];
  /** Whether the join token allows this name. */
  readonly allows: (name: string) => boolean;
}

export interface Gathered {
  readonly machine: MachineFacts;
  readonly reads: Reads;
  /** The callers whose names this host may not use. */
  readonly refused: readonly string[];
  readonly obstacles: readonly CallerObstacle[];
}

export class Knowledge {
  saved: SavedKnowledge;
  readonly #options: KnowledgeOptions;
  readonly #survey: Survey;
  readonly #services: KnownServices;
  readonly #owners: PortOwners;
  #intentions: ReadonlyMap<string, StoredIntention>;
  /** The latest revision of any intention; undefined until they have been read. */
  #revision: number | undefined;

  constructor(options: KnowledgeOptions, saved: SavedKnowledge) {
    this.saved = saved;
    this.#options = options;
    this.#survey = new Survey(options, saved.survey);
    this.#services = new KnownServices(options);
    this.#owners = new PortOwners(async (place) => options.machine.serverAt?.(place).finally(options.onChange));
    this.#intentions = new Map([
      ...(saved.others ?? []),
      ...saved.services.map((it) => [it.service, it.intention] as const),
    ]);
  }

  get intentions(): ReadonlyMap<string, StoredIntention> {
    return this.#intentions;
  }

  /** Whether time, a removal or the interfaces have changed what `gather` has returned. */
  isOutdated({ claims, isOut }: MachineFacts): boolean {
    if (this.#survey.readInterfaces() !== this.saved.survey) return true;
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
    for (const { service } of this.saved.services) {
      const [was, is] = [this.#intentions, intentions].map((all) => all.get(service)?.mode === 'enforce');
      if (was && !is)
        this.#options.log.warn('the cluster no longer enforces an intention: admitting everybody', { service });
    }
    const { clusterId: last = this.saved.services[0]?.clusterId, services, weakened: former = [] } = this.saved;
    const clusterId = this.#options.service.clusterId?.toString(16) ?? last;
    const here = new Set(services.flatMap(({ callers, service }) => (callers === undefined ? [] : service)));
    const before = [...this.#intentions].filter(([service]) => here.has(service));
    const read = { before, after: intentions, isOtherCluster: (last ?? clusterId) !== clusterId };
    this.saved = { ...this.saved, clusterId, weakened: nextWeakened(former, read, this.#options.clock.wallMs()) };
    this.#intentions = intentions;
    this.#revision = [...revisions.values()].reduce((a, b) => Math.max(a, b), 0);
  }

  /** Resolves with whether the sockets at the guarded ports have changed. `doubted`: the services that have refused a user. */
  async readListeners(local: LocalFacts, doubted: ReadonlySet<string>): Promise<boolean> {
    const offers = this.#intentions.size === 0 ? [] : [...local.offers(), ...this.saved.claims];
    const portsOf = (services: Pick<ReadonlySet<string>, 'has'>): Set<number> =>
      new Set(offers.flatMap(({ port, service }) => (services.has(service) ? port : [])));
    const [before, ports] = [this.saved.listeners, portsOf(this.#intentions)];
    const found = ports.size === 0 ? [] : await this.#options.machine.listeners(ports).catch(() => before);
    const listeners = this.#owners.complete(found, before, portsOf(doubted));
    this.saved = { ...this.saved, listeners };
    return JSON.stringify(listeners) !== JSON.stringify(before);
  }

  /** Ends the tolerance for the ports that need none. Saved containers may lack their gaps. */
  stopTolerating(sound: readonly string[], { containers }: LocalFacts): void {
    if (containers === undefined && this.saved.containers.length > 0) return;
    const isNeeded = (text: string): boolean =>
      !sound.includes(text) && this.#intentions.get(text.split(' ')[0]!)?.mode === 'enforce';
    this.saved = { ...this.saved, tolerated: this.saved.tolerated?.filter(isNeeded) ?? [] };
  }

  /** `guard` is undefined on a machine without one, which has only the callers of its settings. */
  gather(
    local: LocalFacts,
    guard: Pick<GuardStatus, 'leads' | 'sshPorts'> | undefined,
    circumstances: Circumstances,
  ): Gathered {
    const { allows, callsVia = [], node, stamped, trusted } = this.#options;
    const hasGuard = guard !== undefined;
    const containers = hasGuard ? (local.containers ?? this.saved.containers) : [];
    const change = { before: this.saved.containers, after: containers };
    const departed = hasGuard ? departedCallers(this.saved.departed, change, this.#options.clock.wallMs()) : [];
    const idle = departed.flatMap(({ name }) =>
      allows(name) || this.#survey.facts.granted.includes(name)
        ? { name, isWhole: false, users: [], containers: [] }
        : [],
    );
    const { callers: given = [], isComplete = true } = local.programs ?? {};
    // A name that no intention allows would only make this host ask for rights.
    const programs = declaredCallers([...given, ...(isComplete ? [] : (this.saved.programs ?? []))], []).filter(
      ({ name }) => [...this.#intentions.values()].some(({ callers }) => callers.includes(name)),
    );
    const declared = declaredCallers([...this.#survey.callers, ...idle, ...programs], containers);
    const offered = hasGuard ? [...local.offers(), ...containers.flatMap(({ offers }) => offers)] : [];
    const all = underPlainNames(offered, containers, (service) => this.#intentions.has(service));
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
    const ofCores = cores.flatMap((it) => (it.addresses.some(isOwn) ? it.port : []));
    const ports = [sshPort, ...(guard?.sshPorts ?? []), ...ofCores];
    const byName = this.#options.machine.addressesByName?.() ?? new Map<string, string[]>();
    const machine: MachineFacts = {
      node,
      isOut: this.#options.isOut(),
      stamped,
      trusted,
      addresses: survey.addresses,
      published: survey.published,
      outward: survey.outward ?? survey.published,
      lacked: survey.lacked,
      shared: survey.shared ?? [],
      innerAddresses,
      listeners: this.saved.listeners,
      probers: distinct(cores.flatMap(({ addresses }) => addresses)),
      callers: declared.filter(({ name }) => !refused.has(name)),
      offers: all.filter(isPermitted),
      claims: claims.filter(isPermitted),
      reserved: [...ports.map((port) => ({ address: '', port })), ...survey.ownPlaces],
      gaps: containerGaps(containers, claims),
      leads: guard?.leads ?? [],
      tolerated: this.saved.tolerated ?? [],
      via: callsViaOf(callsVia, { ...survey, byName }),
    };
    this.saved = { ...this.saved, claims, containers, departed, programs, survey };
    const isRead = hasGuard && this.#follow(machine, circumstances);
    // The places that were just read may show that an address floats.
    if (isRead && this.#claimsOf(all, innerAddresses).length > claims.length)
      return this.gather(local, guard, circumstances);
    const ofGuard = isRead && (wanted.length === 0 || survey.cores !== undefined) ? 'complete' : 'pending';
    const reads = hasGuard ? ofGuard : 'none';
    const intentions = [...this.#intentions.values()];
    const obstacles = callerObstacles(machine, this.#survey.callers, local.containers ?? containers, intentions);
    return { machine, reads, obstacles, refused: declared.flatMap(({ name }) => (refused.has(name) ? name : [])) };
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
    const isValid = (place: KnownEndpoint): boolean =>
      !(machine.isOut && place.node === machine.node) && !hasExpired(place, this.#options.clock.wallMs());
    const services = all.map((known) => ({ ...known, places: known.places.filter(isValid) }));
    const concerned = new Set(services.map(({ service }) => service));
    const others = [...this.#intentions].filter(([service]) => !concerned.has(service));
    const revision = isComplete ? this.#revision : undefined;
    this.saved = { ...this.saved, services, others, revision: revision ?? this.saved.revision };
    return revision !== undefined;
  }

  #claimsOf(offers: readonly Offer[], inner: readonly string[]): Claim[] {
    const { addresses, outward = [], published } = this.#survey.facts;
    const [isHeld, isLoopback] = [ownAddressTest([...addresses, ...published, ...inner]), ownAddressTest([])];
    const placesOf = new Map(this.saved.services.map(({ places, service }) => [service, places]));
    const [{ callsVia = [] }, byName] = [this.#options, this.#options.machine.addressesByName?.()];
    const isVpnDown = callsVia.some((name) => !byName?.get(name)?.length);
    const localAddressesOf = (host: string, { port, service }: Offer): readonly string[] => {
      // After a start without the cluster, the host does not know its address, but its ports are open.
      // With `--calls-via`, they must also be closed if the VPN has never been up.
      if (host === '') return published.length === 0 && callsVia.length > 0 ? outward : published;
      const floats = (address: string): boolean =>
        isHeldElsewhere(placesOf.get(service) ?? [], this.#options.node, { address, port });
      const all = this.#survey.addressesOf(host);
      // The address may be that of the VPN, and the port must be closed until that is up.
      if (isVpnDown && this.#intentions.has(service) && !all.some(isHeld)) return all;
      const found = all.filter(all.some(isHeld) ? isHeld : floats);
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

const reportedMs = 7 * 86_400_000;

/** `revision` is that of the restored intention, and `untilMs` is on the wall clock. */
type Weakened = Readonly<{ service: string; text: string; revision: number; untilMs: number }>;

interface IntentionsRead {
  /** Those of the services with an instance on this machine. */
  readonly before: readonly (readonly [service: string, StoredIntention])[];
  readonly after: ReadonlyMap<string, StoredIntention>;
  /** `after` is from a cluster with another id. */
  readonly isOtherCluster: boolean;
}

/**
 * The intentions that a restore of the cluster has weakened. Only hosts still know the former ones, so those with an
 * instance report them until an operator has enforced the intention again, or for a week.
 */
export function nextWeakened(last: readonly Weakened[], read: IntentionsRead, nowMs: number): Weakened[] {
  const found = read.before.flatMap(([service, before]) => {
    const after = read.after.get(service);
    const isRestored = after === undefined ? read.isOtherCluster : after.revision < before.revision;
    const [change, former] = [weakeningText({ before, after }), entriesOf(before).join(', ') || 'nobody'];
    const text = `a restore has weakened the intention of ${service}: ${change}; it had allowed ${former}`;
    return isRestored && change ? { service, text, revision: after?.revision ?? 0, untilMs: nowMs + reportedMs } : [];
  });
  const isOver = ({ revision, service, untilMs }: Weakened): boolean =>
    nowMs >= untilMs || (read.after.get(service)?.mode === 'enforce' && read.after.get(service)!.revision !== revision);
  return [...last.filter((it) => !isOver(it)), ...found];
}

/** Rules 4 and 5 of DESIGN.md. */
export function callerObstacles(
  machine: Pick<MachineFacts, 'callers' | 'lacked' | 'published' | 'via'>,
  settings: readonly ResolvedCaller[],
  containers: readonly GuardedContainer[],
  intentions: readonly Intention[],
): CallerObstacle[] {
  const allowing = (caller: string): Intention[] => intentions.filter(({ callers }) => callers.includes(caller));
  const ofUsers = settings.flatMap(({ absentUser, name: caller }): CallerObstacle[] => {
    const text = `the user ${quoted(absentUser ?? '')} does not exist`;
    const advice = 'the caller works as soon as that user exists; if the name is wrong, correct --callers';
    return absentUser === undefined ? [] : [{ caller, text, advice }];
  });
  const isUnset = (caller: string): boolean => !settings.some(({ name }) => name === caller);
  const ofContainers = containers.flatMap(({ refusedCallers: { container = '', names = [] } = {} }) =>
    names.filter(isUnset).map((caller) => ({
      caller,
      isIdle: allowing(caller).every((it) => programsOf(machine, it, machine.published).users === undefined),
      text: `the container ${container} is not this caller, because it is rootless or has no address of its own`,
      advice: `add ${caller}=USER to --callers, for the Unix user who runs it, or let root run it in a bridge network`,
    })),
  );
  // While a VPN is down, its address must not be allowed instead.
  const lacked = machine.via?.problem === undefined ? (machine.lacked ?? []) : [];
  const ofAddresses = lacked.flatMap((address) =>
    machine.callers
      .filter(({ name }) => allowing(name).some(({ networks }) => !memberTest(networks)(address)))
      .map(({ name: caller }) => ({
        caller,
        text: `calls from ${address} are not admitted, because the machine does not have this advertised address`,
        advice: `correct --advertise; if NAT gives it to this machine alone, run "rollcall intention allow ${address} SERVICE", which admits all its programs`,
      })),
  );
  return [...ofUsers, ...ofAddresses, ...ofContainers.sort((a, b) => +a.isIdle - +b.isIdle)].slice(0, obstaclesMax);
}

const obstaclesMax = 100;
