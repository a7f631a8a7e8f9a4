// The keeper's task of holding instances whose agents went silent (hold-rule.ts says when). It
// writes a held record at once, so that no answer is missing, and then probes: readers return the
// instance for as long as it passes (probe-queue.ts) and nobody takes its place (succession.ts),
// for one more lease time if it cannot be probed, and for ten minutes at most.

import * as m from '../../common/api/generated/messages.ts';
import type { Service } from '../../common/api/generated/service.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import type { Logger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { heldKey, heldKeyOf, heldPrefix, keyOfHeld, parseHeldRecord } from '../model/held-record.ts';
import { dropsExpired } from '../model/hold-terms.ts';
import { type Instance, isServing } from '../model/instance.ts';
import { parseInstance } from '../model/key-layout.ts';
import type { RegistryChange } from '../model/registry-change.ts';
import type { ChangeBatch, KeeperTask } from './change-stream.ts';
import { claimedAmong } from './claimed-addresses.ts';
import type { Term } from './election.ts';
import { deleteKeys, writeHolds } from './held-writes.ts';
import { isHeld } from './hold-rule.ts';
import { LeaseWatch } from './lease-watch.ts';
import { leasesOfServing } from './present-instances.ts';
import { ProbeQueue, type Probes } from './probe-queue.ts';
import { RecentRevisions } from './recent-revisions.ts';
import { type Silent, Succession } from './succession.ts';

const holdMaxSeconds = 600;
/** Losses that are remembered, to notice that most of a service vanishes one by one. */
const lossesMax = 50_000;
/** An agent is silent for one lease time before that expires, or two if the leader changes. */
const silentLeaseTimes = 2;
const servicesLoggedMax = 5;
const pageKeys = 1_000;
const callTimeoutMs = 5_000;
const retryMs = 1_000;

export interface HoldInstancesOptions extends Probes {
  readonly service: Service;
  readonly clock: Clock;
  readonly log: Logger;
  readonly prefix: string;
}

/** An instance whose lease has expired. */
interface Loss extends Silent {
  readonly key: string;
  readonly value: string;
  readonly ttlSeconds: number;
  readonly holder: string;
  readonly atMs: number;
}

export class HoldInstances implements KeeperTask {
  readonly name = 'to hold instances whose agents went silent';
  readonly #options: HoldInstancesOptions;
  readonly #probes: ProbeQueue;
  /** By the keys of their held records. */
  readonly #held = new Map<string, Instance>();
  #succession = new Succession();
  #revisions = new RecentRevisions();
  /** By the key of the instance, the oldest first. */
  readonly #losses = new Map<string, Loss>();
  #term: Term | undefined;
  /** Reading the records of the last keeper; undefined if that is still to be done. */
  #resuming: Promise<void> | undefined;

  constructor(options: HoldInstancesOptions) {
    this.#options = options;
    this.#probes = new ProbeQueue({ ...options, onDead: (keys, why) => void this.#drop(keys, why, this.#term) });
  }

  begin(term: Term): void {
    this.#term = term;
    // If this fails, the next batch tries again.
    void this.#resume(term).catch(() => {});
  }

  end(): void {
    this.#term = undefined;
    this.#resuming = undefined;
    this.#probes.clear();
    this.#held.clear();
    this.#losses.clear();
    this.#succession = new Succession();
    this.#revisions = new RecentRevisions();
  }

  async handle({ changes, events, revision }: ChangeBatch, term: Term): Promise<void> {
    const { clock, prefix } = this.#options;
    await this.#resume(term);
    this.#revisions.add(clock.monotonicMs(), revision);
    for (const { type, prevKv } of events) {
      if (type !== m.EventEventType.DELETE || prevKv === undefined) continue;
      if (this.#readHeld(prevKv) !== undefined) this.#forget(prevKv.key.toString());
    }
    const lost = changes.flatMap((change) => this.#see(change) ?? []);
    await this.#release(changes, term);
    if (lost.length > 0) await this.#decide(lost, term);
    // Among the changes that the last keeper has seen, those that return may still look new.
    if (revision < term.revision) return;
    const { claimed, succeeded } = this.#succession.takeEnded();
    const records = (keys: readonly string[]) => keys.map((key) => heldKeyOf(key, prefix));
    void this.#drop(records(claimed), 'another instance is registered at its address', term);
    void this.#drop(records(succeeded), 'another instance has taken its place', term);
  }

  /** Continues the probes of the last keeper. */
  #resume(term: Term): Promise<void> {
    this.#resuming ??= this.#readHolds(term).catch((error: unknown) => {
      this.#resuming = undefined;
      throw error;
    });
    return this.#resuming;
  }

  async #readHolds(term: Term): Promise<void> {
    const { prefix, service } = this.#options;
    let { key, rangeEnd } = prefixRange(heldPrefix(undefined, prefix));
    for (;;) {
      const request = m.RangeRequest.create({ key, rangeEnd, limit: pageKeys });
      const { kvs, more } = await service.range(request, outgoingCall({ timeoutMs: callTimeoutMs }));
      if (term.isOver) return;
      for (const kv of kvs) {
        const instance = this.#readHeld(kv);
        if (instance !== undefined) this.#follow({ instance, heardRevision: 0 });
      }
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      key = Buffer.concat([last.key, Buffer.of(0)]);
    }
  }

  /** The instance in a held record; undefined for other keys. */
  #readHeld({ key, value, createRevision }: m.KeyValue): Instance | undefined {
    const instanceKey = keyOfHeld(key.toString(), this.#options.prefix);
    const record = instanceKey === undefined ? undefined : parseHeldRecord(value);
    if (instanceKey === undefined || record === undefined) return undefined;
    const instance = this.#parse(instanceKey, record.value);
    if (instance !== undefined) this.#succession.wasHeld(instanceKey, instance, createRevision);
    return instance;
  }

  #parse(key: string, value: string | Buffer | undefined): Instance | undefined {
    const parsed = value === undefined ? undefined : parseInstance(key, value, this.#options.prefix);
    return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
  }

  #follow({ instance, heardRevision }: Silent): void {
    const { prefix } = this.#options;
    const key = heldKey(instance.service, instance.slot, prefix);
    if (this.#held.has(key)) return;
    this.#held.set(key, instance);
    this.#succession.hold(keyOfHeld(key, prefix)!, { instance, heardRevision });
    if (isProbeable(instance)) this.#probes.add(key, instance);
  }

  /** The hold is over, perhaps by command: the instance must not be held again with later ones. */
  #forget(key: string): void {
    const instance = this.#held.get(key);
    if (instance === undefined) return;
    const instanceKey = keyOfHeld(key, this.#options.prefix)!;
    this.#held.delete(key);
    this.#probes.remove(key);
    this.#losses.delete(instanceKey);
    this.#succession.release(instanceKey, instance);
  }

  /** The agents are back. */
  async #release(changes: readonly RegistryChange[], term: Term): Promise<void> {
    const returned = changes.flatMap(({ after, subject }) => {
      if (after === undefined || subject.kind !== 'instance') return [];
      this.#losses.delete(after.key.toString());
      const key = heldKey(subject.service, subject.id, this.#options.prefix);
      return this.#held.has(key) ? [key] : [];
    });
    if (returned.length === 0) return;
    await deleteKeys(term, returned);
    for (const key of returned) this.#forget(key);
    this.#options.log.info('instances that were held are registered again', { count: returned.length });
  }

  /** Returns a loss if the change is the expiry of an instance that may be held. */
  #see({ after, before, lease, revision, subject }: RegistryChange): Loss | undefined {
    if (subject.kind !== 'instance') return undefined;
    const key = (after ?? before)!.key.toString();
    if (after !== undefined) this.#succession.returned(key, revision);
    if (lease === undefined && !this.#succession.hasHolds) return undefined;
    const instance = this.#parse(key, before?.value);
    this.#succession.see({ key, service: subject.service, before: instance, after: this.#parse(key, after?.value) });
    if (lease === undefined || before === undefined || instance === undefined) return undefined;
    this.#succession.expired(key, instance, revision);
    if (lease.dropExpired || instance.dropExpired || dropsExpired(instance.meta) || !isServing(instance))
      return undefined;
    const { holder, ttlSeconds } = lease;
    const atMs = this.#options.clock.monotonicMs();
    const heardRevision = Math.max(before.modRevision, this.#revisions.at(atMs - silentLeaseTimes * ttlSeconds * 1000));
    return { instance, heardRevision, key, value: before.value.toString(), ttlSeconds, holder, atMs };
  }

  async #decide(lost: readonly Loss[], term: Term): Promise<void> {
    const { log, prefix, service } = this.#options;
    const earlier = this.#recentLosses();
    for (const loss of lost) this.#losses.set(loss.key, loss);
    const leases = new LeaseWatch(service, Math.max(...lost.map(({ ttlSeconds }) => ttlSeconds)));
    const wanted: Loss[] = [];
    const droppedBefore: Loss[] = [];
    await Promise.all(
      [...grouped(lost, serviceOf)].map(async ([name, losses]) => {
        const others = (earlier.get(name) ?? []).filter(({ key }) => !losses.some((loss) => loss.key === key));
        const present = await leasesOfServing(service, name, prefix);
        const vanished = losses.length + others.length;
        const fading = await leases.fadingAmong(present);
        if (!isHeld({ vanished, present: present.length, fading })) return;
        wanted.push(...losses);
        droppedBefore.push(...others);
      }),
    );
    await this.#hold(wanted, leases, term);
    // When they were dropped, they seemed to be the only ones. Readers need not wait for the
    // probes.
    void this.#living(droppedBefore)
      .then((living) => this.#hold(living, leases, term))
      .catch((error: unknown) => log.debug('cannot hold instances again', { error: messageOf(error) }));
  }

  async #hold(wanted: readonly Loss[], leases: LeaseWatch, term: Term): Promise<void> {
    const { log, prefix, service } = this.#options;
    if (wanted.length === 0 || term.isOver) return;
    const sources = { service, prefix, leases, succession: this.#succession };
    const claimed = await claimedAmong(wanted, sources).catch((error: unknown) => {
      log.warn('cannot find out whether the addresses of silent instances are taken', { error: messageOf(error) });
      return new Set<Loss>();
    });
    const free = wanted.filter((loss) => !claimed.has(loss));
    const held: Loss[] = [];
    for (const [seconds, losses] of grouped(free, holdSeconds)) {
      for (const loss of await this.#write(losses, seconds, term)) held.push(loss);
    }
    if (held.length === 0 || term.isOver) return;
    for (const loss of held) this.#follow(loss);
    const names = [...new Set(held.map(({ instance }) => instance.service))];
    log.warn('many instances went silent together: returning them for as long as they accept connections', {
      count: held.length,
      services: names.slice(0, servicesLoggedMax).join(' ') + (names.length > servicesLoggedMax ? ' …' : ''),
    });
  }

  /** Resolves with those that are now held: the others have been registered again. */
  async #write(losses: readonly Loss[], ttlSeconds: number, term: Term): Promise<readonly Loss[]> {
    const { clock, prefix, service } = this.#options;
    const sinceMs = clock.wallMs();
    const holdings = losses.map(({ holder, instance, key, value }) => ({
      heldKey: heldKey(instance.service, instance.slot, prefix),
      instanceKey: key,
      record: { sinceMs, untilMs: sinceMs + ttlSeconds * 1000, reason: reasonFor(instance), value, holder },
    }));
    const written = await writeHolds(service, term, { holdings, ttlSeconds });
    return losses.filter((_, index) => written[index]);
  }

  /** The losses of the last lease time, by service. */
  #recentLosses(): ReadonlyMap<string, readonly Loss[]> {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [key, { atMs, ttlSeconds }] of this.#losses) {
      if (atMs + ttlSeconds * 1000 < nowMs || this.#losses.size > lossesMax) this.#losses.delete(key);
    }
    return grouped(this.#losses.values(), serviceOf);
  }

  /** Dead instances must not return, not even for the time of a probe. */
  async #living(losses: readonly Loss[]): Promise<readonly Loss[]> {
    const { prefix } = this.#options;
    const candidates = losses.filter(
      ({ instance }) => isProbeable(instance) && !this.#held.has(heldKey(instance.service, instance.slot, prefix)),
    );
    const areFit = await Promise.all(candidates.map(({ instance }) => this.#probes.isFit(instance)));
    return candidates.filter((_, index) => areFit[index]);
  }

  /** Ends holds by the keys of their records. Tries until they are over, or the term is. */
  async #drop(wanted: readonly string[], why: string, term: Term | undefined): Promise<void> {
    const { clock, log, prefix } = this.#options;
    const keys = wanted.filter((key) => this.#held.has(key));
    if (term === undefined || term.isOver || keys.length === 0) return;
    try {
      await deleteKeys(term, keys, { why, prefix });
    } catch (error) {
      log.debug('cannot end a hold: trying again', { error: messageOf(error) });
      clock.after(retryMs, () => void this.#drop(keys, why, term));
      return;
    }
    for (const key of keys) this.#forget(key);
    log.info('held instances are dropped', { count: keys.length, why });
  }
}

function grouped<T>(losses: Iterable<Loss>, by: (loss: Loss) => T): ReadonlyMap<T, readonly Loss[]> {
  const groups = new Map<T, Loss[]>();
  for (const loss of losses) {
    const group = groups.get(by(loss));
    if (group === undefined) groups.set(by(loss), [loss]);
    else group.push(loss);
  }
  return groups;
}

function serviceOf({ instance }: Loss): string {
  return instance.service;
}

function holdSeconds({ instance, ttlSeconds }: Loss): number {
  return isProbeable(instance) ? holdMaxSeconds : Math.min(holdMaxSeconds, Math.ceil(ttlSeconds));
}

function reasonFor(instance: Instance): string {
  return isProbeable(instance)
    ? 'its agent went silent, but it accepts connections'
    : 'its agent went silent, and it has no TCP port that could be probed';
}

function isProbeable({ port, protocol }: Pick<Instance, 'port' | 'protocol'>): boolean {
  return port !== 0 && protocol !== 'udp';
}
