// The keeper's duty of holding instances whose agents went silent (hold-decision.ts says when). It
// writes a held record at once, so that no answer is missing, and then probes (holds.ts): readers
// return the instance for as long as it passes and nobody takes its place (succession.ts), for one
// more lease time if it cannot be probed, and for ten minutes at most.

import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { dropsExpired } from '../records/instances/hold-terms.ts';
import type { Instance } from '../records/instances/instance.ts';
import { instanceRecords } from '../records/instances/instance-value.ts';
import { expiries, type RegistryChange } from '../records/journal/registry-change.ts';
import { parseInstance } from '../records/layouts/key-layout.ts';
import type { ChangeBatch, Duty } from './duty.ts';
import { Evidence } from './evidence.ts';
import { readFormerKeys } from './former-keys.ts';
import { longestTtl, lossesToHold } from './hold-decision.ts';
import { Holds } from './holds.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';
import { LeaseWatch } from './lease-watch.ts';
import { isProbeable, type Loss, RecentLosses, serviceOf } from './losses.ts';
import { revisionOf } from './newest-events.ts';
import type { Probes } from './probe-queue.ts';
import { ReturnedAgents, silentAgent } from './returned-agents.ts';
import { ServingRules } from './serving-rules.ts';
import { placeOf, Succession } from './succession.ts';

/** An agent is silent for one lease time before that expires, or two if the leader changes. */
const silentLeaseTimes = 2;
const servicesLoggedMax = 5;

export class HoldInstances implements Duty {
  readonly name = 'hold the instances of unreachable agents';
  readonly #context: TermContext;
  readonly #holds: Holds;
  readonly #rules: ServingRules;
  readonly #agents: ReturnedAgents;
  readonly #succession = new Succession(
    (instance) => this.#rules.standingOf(instance) === 'always',
    (replacement) => this.#rules.hidesSuccessor(replacement),
  );
  readonly #revisions = new RecentRevisions();
  readonly #losses = new RecentLosses();
  /** The revision of the first change after which none is missing; 0 before the first batch. */
  #firstSeen = 0;
  readonly #beganMs: number;

  constructor(context: TermContext & Probes) {
    this.#context = context;
    this.#beganMs = context.clock.monotonicMs();
    this.#rules = new ServingRules(context);
    this.#agents = new ReturnedAgents(context);
    this.#holds = new Holds({ ...context, succession: this.#succession, onEnded: (key) => this.#losses.forget(key) });
  }

  close(): void {
    this.#holds.close();
  }

  /** Rejects only before it has changed anything. */
  async handle(batch: ChangeBatch): Promise<void> {
    const { changes, events, followsGap, revision } = batch;
    const { clock, prefix, term } = this.#context;
    const isFresh = this.#firstSeen === 0 || followsGap;
    if (isFresh) await this.#load(batch);
    this.#revisions.add(clock.monotonicMs(), revision);
    if (this.#rules.see(events)) this.#succession.reconsider();
    const hasReturnedAgent = this.#agents.see(events);
    this.#holds.see(batch);
    const expired = expiries(events, prefix);
    const losses = changes.flatMap((change) => this.#see(change, expired.get(change.revision)) ?? []);
    await this.#decide(losses, batch);
    await this.#release(changes);
    if (isFresh || hasReturnedAgent) this.#dropUnwanted();
    // Among the changes that the last keeper has seen, those that return may still look new.
    if (revision < term.revision) return;
    await readFormerKeys(this.#succession, this.#context);
    const { claimed, succeeded } = this.#succession.takeEnded();
    void this.#holds.drop(claimed, 'another instance is registered at its address');
    void this.#holds.drop(succeeded, 'another instance has taken its place');
  }

  async #load({ events }: ChangeBatch): Promise<void> {
    await this.#rules.load();
    await this.#agents.load();
    await this.#holds.load();
    this.#firstSeen = revisionOf(events[0]!);
  }

  #parse(kv: KeyValue | undefined): Instance | undefined {
    const parsed = kv && parseInstance(kv.key, kv.value, this.#context.prefix);
    return parsed !== undefined && 'instance' in parsed ? parsed.instance : undefined;
  }

  /** Returns a loss if the change is the expiry of an instance that may be held. */
  #see(
    { after, before, lease, revision, subject }: RegistryChange,
    leaseRecord: KeyValue | undefined,
  ): Loss | undefined {
    if (subject.kind !== 'instance') return undefined;
    const key = (after ?? before)!.key.toString();
    this.#losses.forget(key);
    if (after !== undefined) this.#succession.returned(key, revision);
    if (lease === undefined && !this.#succession.hasHolds) return undefined;
    const instance = this.#parse(before);
    const unseenRevision = before && before.createRevision < this.#firstSeen ? before.createRevision : undefined;
    this.#succession.see({
      key,
      service: subject.service,
      before: instance,
      after: this.#parse(after),
      revision,
      isExpiry: lease !== undefined,
      unseenRevision,
    });
    if (lease === undefined || before === undefined || instance === undefined) return undefined;
    this.#succession.expired(key, instance, revision);
    if (lease.dropExpired || instance.dropExpired || dropsExpired(instance.meta)) return undefined;
    if (this.#rules.standingOf(instance) === 'never') return undefined;
    const atMs = this.#context.clock.monotonicMs();
    const silentSinceMs = atMs - silentLeaseTimes * lease.ttlSeconds * 1000;
    const heardRevision = Math.max(before.modRevision, this.#revisions.at(silentSinceMs));
    const agent = silentAgent(lease, instance, leaseRecord?.createRevision ?? revision);
    const value = before.value.toString();
    return { instance, heardRevision, key, value, lease, agent, expiredRevision: revision, atMs };
  }

  /** Whether nothing has overtaken the loss: no return of instance or agent, no end of its hold. */
  #isOpen(loss: Loss, batch: ChangeBatch): boolean {
    const hasReturned = batch.newest.after(loss.key, loss.expiredRevision) !== undefined;
    return !hasReturned && !this.#agents.isBack(loss.agent) && !this.#holds.hasEnded(loss, batch);
  }

  /** Ends the holds that remain of agents that have registered everything again. */
  #dropUnwanted(): void {
    const unwanted = this.#holds.keysWhere(({ agent }) => this.#agents.isBack(agent));
    void this.#holds.drop(unwanted, 'its agent is back and has not registered it again');
  }

  /** Ends the holds of instances that have been registered since. */
  async #release(changes: readonly RegistryChange[]): Promise<void> {
    const returned = new Set<string>();
    for (const { after, before, revision } of changes) {
      const hold = this.#holds.get((after ?? before)!.key.toString());
      if (hold !== undefined && hold.expiredRevision < revision) returned.add(hold.key);
    }
    await this.#holds.release([...returned]);
  }

  async #decide(losses: readonly Loss[], batch: ChangeBatch): Promise<void> {
    const lost = losses.filter((loss) => this.#isOpen(loss, batch));
    if (lost.length === 0) return;
    const expiredKeys = new Set(losses.map(({ key }) => key));
    const earlier = this.#losses.byService(this.#context.clock.monotonicMs());
    for (const loss of lost) this.#losses.add(loss);
    const isNew = this.#context.clock.monotonicMs() < this.#beganMs + longestTtl(lost) * 1000;
    const keys = isNew ? this.#holds.keysWhere(({ expiredRevision }) => expiredRevision < this.#firstSeen) : [];
    const inherited = keys.map((key) => this.#holds.get(key)!.instance);
    const question = { lost, expiredKeys, earlier, inherited, rules: this.#rules, revision: batch.revision };
    const wanted = await lossesToHold(question, this.#context);
    await this.#hold(
      lost.filter((loss) => wanted.has(loss)),
      batch,
    );
    // When they were dropped, they seemed to be the only ones. Readers need not wait for the probes.
    const dropped = [...earlier.values()].flat().filter((loss) => wanted.has(loss));
    void this.#living(dropped).then((living) => this.#hold(living, batch));
  }

  async #hold(wanted: readonly Loss[], batch: ChangeBatch): Promise<void> {
    const { log, term } = this.#context;
    if (wanted.length === 0 || term.isOver) return;
    const claimed = await claimedAmong(wanted, this.#succession, this.#context);
    const free = wanted.filter((loss) => !claimed.has(loss) && !this.#holds.covers(loss));
    const held = await this.#holds.begin(free, (loss) => this.#losses.has(loss) && this.#isOpen(loss, batch));
    if (held.length === 0) return;
    const names = [...new Set(held.map(serviceOf))];
    log.warn(
      'the agents of many instances became unreachable together: holding the instances while they accept connections',
      {
        count: held.length,
        services: names.slice(0, servicesLoggedMax).join(' ') + (names.length > servicesLoggedMax ? ' …' : ''),
      },
    );
  }

  /** Dead instances must not return, not even for the time of a probe. */
  async #living(losses: readonly Loss[]): Promise<readonly Loss[]> {
    const candidates = losses.filter((loss) => isProbeable(loss.instance) && !this.#holds.covers(loss));
    const areFit = await Promise.all(candidates.map(({ instance }) => this.#holds.isFit(instance)));
    return candidates.filter((_, index) => areFit[index]);
  }
}

/** Only the latest registrations are looked at, and briefly, because readers are waiting. */
const registrationsMax = 2_000;
const evidenceMs = 2_000;

/**
 * Finds the instances that must not be held, because somebody else registered their address while their leases were
 * running out. succession.ts notices what is registered after that. Without an answer of the cluster, no address
 * counts as claimed. Never rejects.
 */
async function claimedAmong(
  losses: readonly Loss[],
  succession: Succession,
  context: TermContext,
): Promise<ReadonlySet<Loss>> {
  const { prefix, service } = context;
  const evidence = new Evidence(context, evidenceMs);
  const leases = new LeaseWatch(service, evidence, longestTtl(losses));
  const request = m.RangeRequest.create({
    ...instanceRecords.under(prefix).range,
    minCreateRevision: losses.reduce((least, { heardRevision }) => Math.min(least, heardRevision), Infinity) + 1,
    sortTarget: m.RangeRequestSortTarget.CREATE,
    sortOrder: m.RangeRequestSortOrder.DESCEND,
    limit: registrationsMax,
  });
  // `Evidence` logs the cause.
  const latest = await evidence.ask(() => service.range(request, keeperCall())).catch(() => undefined);
  const occupants = new Map<string | undefined, m.KeyValue[]>();
  for (const kv of latest?.kvs ?? []) {
    const parsed = parseInstance(kv.key, kv.value, prefix);
    const place = 'instance' in parsed ? placeOf(parsed.instance) : undefined;
    if (place !== undefined) occupants.set(place, [...(occupants.get(place) ?? []), kv]);
  }
  const claimed = new Set<Loss>();
  await Promise.all(
    losses.map(async (loss) => {
      const newer = (occupants.get(placeOf(loss.instance)) ?? []).filter(
        ({ key, createRevision }) =>
          createRevision > loss.heardRevision && succession.isNewBeside(key.toString(), loss),
      );
      // Those whose leases are running out as well have shared the address, and share the outage.
      if (newer.length > (await leases.fadingAmong(newer.map(({ lease }) => lease)))) claimed.add(loss);
    }),
  );
  evidence.close('cannot find out whether others have taken the addresses of expired instances');
  return claimed;
}

const samplesMax = 600;

/**
 * Remembers which revision the keeper had seen at which time, to the second. So it can tell what was registered long
 * before an agent went silent, without trusting the clock of any other host.
 */
class RecentRevisions {
  /** The last revision of each second in which there was one, oldest first. */
  readonly #samples: { readonly second: number; readonly revision: number }[] = [];

  /** Times are those of a monotonic clock. */
  add(atMs: number, revision: number): void {
    const second = Math.ceil(atMs / 1000);
    if (this.#samples.at(-1)?.second === second) this.#samples.pop();
    this.#samples.push({ second, revision });
    if (this.#samples.length > samplesMax) this.#samples.shift();
  }

  /** The latest revision that is known to be no younger than `atMs`; 0 if none is. */
  at(atMs: number): number {
    return this.#samples.findLast(({ second }) => second * 1000 <= atMs)?.revision ?? 0;
  }
}
