// The promises of the edge. They are checked at every change of a reader's catalog, and four times
// a second. A promise with a deadline counts from the last disturbance of the parts that it needs.

import { Catalog } from '../../../registry/catalog/catalog.ts';
import { type Instance, isServing } from '../../../registry/model/instance.ts';
import { rollcallLayout } from '../../../registry/model/key-layout.ts';
import { demand } from '../journal.ts';
import { checkTtlMs, leaseTtlMs, type SimHost } from './host.ts';
import type { Site } from './machine.ts';
import { none, type Offer } from './offer.ts';
import type { SimReader } from './reader.ts';
import { lookMs, Trouble } from './trouble.ts';

export const rules = {
  kept: 'an acknowledged registration is never lost',
  gone: 'a deregistered service never returns',
  live: 'a live service has no gap',
  dead: 'a dead service leaves in time',
  drain: 'a confirmed drain is in effect',
  agree: 'readers agree after healing',
  idle: 'an idle fleet writes nothing',
} as const;

/** After a disturbance: for broken connections, back-offs, and the lease of an earlier agent. */
const settleMs = leaseTtlMs + 5_000;
/** From a change on a host to all readers. A TTL check takes longest. */
const spreadMs = checkTtlMs + 2_000;
/** Without its agent: the lease, and the time for which readers wait for a keeper. */
const expiryMs = leaseTtlMs + 12_000;
const recoveryMs = 2_000;
/** Disturbances that are shorter in sum must not cost a lease. */
const harmlessMs = 3_500;

/** One definition of a service, and since when each statement about it has been true. */
interface Subject {
  readonly host: SimHost;
  readonly offer: Offer;
  readonly port: number;
  /** It is certainly registered, and works. */
  liveMs: number | undefined;
  /** It is certainly not registered. */
  goneMs: number | undefined;
  /** It accepts no connections. */
  deadMs: number | undefined;
  inMaintenanceMs: number | undefined;
  /** The catalogs that have caught up with `liveMs`, or with `goneMs`. */
  knownLive: WeakSet<Catalog>;
  knownGone: WeakSet<Catalog>;
}

export class EdgeInvariants {
  /** The history was compacted, so a reader or a new keeper may have missed an expiry. */
  readonly compactions: Trouble;
  readonly #site: Site;
  readonly #hosts: readonly SimHost[];
  readonly #readers: readonly SimReader[];
  readonly #subjects: readonly Subject[];

  constructor(site: Site, hosts: readonly SimHost[], readers: readonly SimReader[]) {
    this.#site = site;
    this.#hosts = hosts;
    this.#readers = readers;
    this.compactions = new Trouble(site.timeline);
    const unknown = { liveMs: undefined, goneMs: undefined, deadMs: undefined, inMaintenanceMs: undefined };
    this.#subjects = hosts.flatMap((host) =>
      host.offers.flatMap((offer) =>
        offer.ports.map((port) => ({
          host,
          offer,
          port,
          ...unknown,
          knownLive: new WeakSet(),
          knownGone: new WeakSet(),
        })),
      ),
    );
  }

  /** Takes note of what the hosts and their clients have done. */
  update(): void {
    const { nowMs } = this.#site.timeline;
    const since = (isTrue: boolean, beforeMs: number | undefined) => (isTrue ? (beforeMs ?? nowMs) : undefined);
    for (const subject of this.#subjects) {
      const { host, offer, port } = subject;
      if (!offer.used.has(port)) continue;
      const possible = offer.possible(host.isBlind);
      const isWanted = !host.hasLeft && !offer.drained.has(port) && ['never', 'no'].includes(offer.maintenance);
      const isCertain = possible.size === 1 && possible.has(port);
      subject.liveMs = since(isCertain && isWanted && host.isListening(port), subject.liveMs);
      subject.goneMs = since(!possible.has(port), subject.goneMs);
      subject.deadMs = since(!host.isListening(port), subject.deadMs);
      if (subject.deadMs !== undefined) subject.deadMs = Math.max(subject.deadMs, offer.registeredMs);
      subject.inMaintenanceMs = since(isCertain && offer.maintenance === 'yes', subject.inMaintenanceMs);
      if (subject.liveMs === undefined) subject.knownLive = new WeakSet();
      if (subject.goneMs === undefined) subject.knownGone = new WeakSet();
    }
  }

  look(): void {
    const { core } = this.#site;
    if (!core.isWhole) core.trouble.note();
    for (const machine of [...this.#hosts, ...this.#readers]) if (!machine.isWhole) machine.trouble.note();
    for (const host of this.#hosts) for (const offer of host.offers) this.#checkAgent(host, offer);
    this.update();
    for (const reader of this.#readers) this.checkReader(reader);
  }

  /** The registry is that of an earlier time, until the agents have corrected it. */
  restored(): void {
    for (const subject of this.#subjects) {
      subject.knownLive = new WeakSet();
      subject.knownGone = new WeakSet();
      subject.offer.allow(subject.offer.overruled);
    }
  }

  /** The next agent of this machine starts its checks from scratch. */
  checksForgotten(machine: object): void {
    for (const subject of this.#subjects) if (subject.host === machine) subject.knownLive = new WeakSet();
  }

  /** The next agent starts at once, without its registrations: the registry has them. */
  expectRecovery(host: SimHost): void {
    const { core, timeline } = this.#site;
    const fromMs = timeline.nowMs - spreadMs;
    if (Math.min(host.trouble.calmMs, core.trouble.calmMs) <= settleMs) return;
    const published = this.#subjects.filter(
      (it) =>
        it.host === host && it.offer.api.has(it.port) && (it.liveMs ?? fromMs) < fromMs && it.offer.container === none,
    );
    timeline.after(recoveryMs, () => {
      if (host.trouble.calmMs < recoveryMs - lookMs || core.trouble.recentMs > 0) return;
      for (const { offer, port } of published.filter(({ offer }) => offer.changedMs < fromMs)) {
        const isThere = host.agent?.services().some(({ definition }) => definition.port === port) ?? true;
        demand(isThere, () => `${rules.kept}: ${host.name} has not recovered ${offer.id} from the registry`);
      }
    });
  }

  #checkAgent(host: SimHost, offer: Offer): void {
    const { core, timeline } = this.#site;
    const isSettled = Math.min(host.trouble.calmMs, core.trouble.calmMs) > settleMs;
    if (isSettled && timeline.nowMs - (offer.unsavedRemovalMs ?? timeline.nowMs) > 1_000) offer.removalRemembered();
    const { agent } = host;
    if (agent === undefined || (offer.overruled.length > 0 && !isSettled)) return;
    const port = agent.services().find(({ definition }) => definition.id === offer.id)?.definition.port ?? none;
    const possible = offer.possible(host.isBlind);
    demand(possible.has(port), () => {
      const rule = port === none || !possible.has(offer.container) ? rules.kept : rules.gone;
      return `${rule}: the agent of ${host.name} has port ${port} for ${offer.id}, not ${[...possible].join(' or ')}`;
    });
  }

  checkReader(reader: SimReader): void {
    if (!reader.isServing) return;
    const isEmpty = reader.hasStarted && reader.disk.isFaultless && !reader.catalog.complete;
    demand(!isEmpty, () => `${rules.live}: ${reader.name} has neither the registry nor its saved copy`);
    for (const subject of this.#subjects) {
      if (subject.offer.used.has(subject.port) && reader.follows(subject.offer.service)) this.#check(reader, subject);
    }
  }

  #check(reader: SimReader, subject: Subject): void {
    const { core, timeline } = this.#site;
    const { catalog } = reader;
    const { host, offer, port, liveMs, goneMs, deadMs, inMaintenanceMs, knownLive, knownGone } = subject;
    const instance = instanceIn(catalog, subject);
    const isAnswered = instance !== undefined && isServing(instance);
    const broken = (rule: string) => () => {
      const state = instance === undefined ? 'missing' : `${instance.status}${instance.hold ? ' and held' : ''}`;
      return `${rule}: ${offer.id} at ${host.name}:${port} is ${state} in ${reader.name}`;
    };
    const forMs = (sinceMs: number | undefined): number => timeline.nowMs - (sinceMs ?? timeline.nowMs);
    const readerCalmMs = Math.min(core.trouble.calmMs, reader.trouble.calmMs);
    const isSettled = Math.min(readerCalmMs, host.trouble.calmMs) > settleMs;
    const isDue = (sinceMs: number | undefined): boolean => isSettled && forMs(sinceMs) > spreadMs;
    // The keeper cannot know that an agent removed an instance while it was silent.
    const isHeld = instance?.hold !== undefined;
    if (knownGone.has(catalog) && !isHeld) demand(instance === undefined, broken(rules.gone));
    if (isDue(goneMs) && !isHeld) {
      demand(instance === undefined, broken(`${rules.dead}, and so does a deregistered one`));
      knownGone.add(catalog);
    }
    if (isDue(liveMs)) knownLive.add(catalog);
    if (!isAnswered && !isSettled && this.#mayBeDropped(reader, subject)) knownLive.delete(catalog);
    if (knownLive.has(catalog)) demand(isAnswered, broken(rules.live));
    if (isDue(inMaintenanceMs)) demand(!isAnswered, broken(`${rules.kept}, nor is a maintenance`));
    // An agent that starts again publishes the status that it has saved, until it has a new one.
    const isRemembered = forMs(host.startedMs) <= settleMs + spreadMs;
    const hasExpired = !isRemembered && forMs(deadMs) > spreadMs + expiryMs && readerCalmMs > settleMs + expiryMs;
    if (isDue(deadMs) || hasExpired) demand(!isAnswered, broken(rules.dead));
  }

  /**
   * Its lease may have expired. Even then, the only instance of a service is held, unless the
   * core or the reader was disturbed too: the reader itself can become the keeper.
   */
  #mayBeDropped(reader: SimReader, { host, offer }: Subject): boolean {
    const { core } = this.#site;
    if (host.trouble.recentMs + core.trouble.recentMs <= harmlessMs && reader.trouble.recentMs === 0) return false;
    const isDisturbed = [this.compactions, core.trouble, reader.trouble].some(({ recentMs }) => recentMs > 0);
    return isDisturbed || !offer.service.startsWith('only-');
  }

  /** All readers that are in contact have confirmed the mark. */
  drained(place: Pick<Subject, 'host' | 'offer' | 'port'>): void {
    for (const reader of this.#readers) {
      if (Math.min(reader.trouble.calmMs, this.#site.core.trouble.calmMs) <= settleMs) continue;
      const instance = instanceIn(reader.catalog, place);
      demand(
        instance === undefined || !isServing(instance),
        () => `${rules.drain}: ${reader.name} returns ${instance!.slot}`,
      );
    }
  }

  /** Each reader has what a new one would read. */
  async checkAgreement(): Promise<void> {
    const layout = rollcallLayout();
    const fresh = new Catalog([layout]);
    fresh.load(layout, await this.#site.core.registry(), this.#site.core.revision);
    for (const reader of this.#readers) {
      const [has, wanted] = [linesOf(reader.catalog, reader), linesOf(fresh, reader)];
      const differing = [...has, ...wanted].filter((line) => has.includes(line) !== wanted.includes(line));
      demand(differing.length === 0, () => `${rules.agree}: ${reader.name} and the store differ in ${differing}`);
    }
  }
}

export function instanceIn(
  catalog: Catalog,
  { host, offer, port }: Pick<Subject, 'host' | 'offer' | 'port'>,
): Instance | undefined {
  for (const { instance } of catalog.service(offer.service)?.whole().members() ?? []) {
    if (instance.port === port && instance.address === host.address) return instance;
  }
  return undefined;
}

function linesOf(catalog: Catalog, reader: SimReader): readonly string[] {
  const instances = [...catalog.services()].flatMap((service) => [...service.whole().members()]);
  const followed = instances.filter(({ instance }) => reader.follows(instance.service));
  return [...followed.map(({ instance }) => instance), ...catalog.nodes()].map((it) => JSON.stringify(it));
}
