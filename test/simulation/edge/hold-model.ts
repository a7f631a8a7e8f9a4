// Which instances may leave the answers after their leases have expired, by the rules of
// docs/reference/holds.md. It excuses those; every other one that works must stay, in every reader.

import type { KeyValue } from '../../../common/wire/api/generated/messages.ts';
import { isServing } from '../../../registry/records/instances/instance.ts';
import type { RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { nodeKey, parseInstance } from '../../../registry/records/layouts/key-layout.ts';
import type { Site } from './machine.ts';
import { leaseTtlMs } from './rules.ts';
import type { Subject } from './subject.ts';
import type { TrafficModel } from './traffic-model.ts';

/** The leases of agents that go silent together expire up to this far apart. */
const togetherMs = leaseTtlMs / 3 + 1_000;

interface Expiry {
  readonly revision: number;
  readonly atMs: number;
  /** Clients got the instance until then. */
  readonly wasServing: boolean;
  isDecided: boolean;
  isBack: boolean;
  /** Instances that have begun to pass since, other than those that return from the same outage or move. */
  readonly successors: Set<Subject>;
}

export class HoldModel {
  readonly #site: Site;
  readonly #subjects: readonly Subject[];
  readonly #rules: TrafficModel;
  readonly #expiries = new Map<Subject, Expiry>();
  readonly #passing = new WeakMap<KeyValue, boolean>();
  #undecided: Subject[] = [];

  constructor(site: Site, subjects: readonly Subject[], rules: TrafficModel) {
    this.#site = site;
    this.#subjects = subjects;
    this.#rules = rules;
  }

  isUndecided(subject: Subject): boolean {
    return this.#undecided.includes(subject);
  }

  get hasUndecided(): boolean {
    return this.#undecided.length > 0;
  }

  /** Whether it is registered, with a passing status. */
  isPassing(subject: Subject): boolean {
    return this.#passes(this.#site.core.store.keys.get(subject.keys.instance));
  }

  see(subject: Subject, { after, before, cause, revision }: RegistryChange): void {
    const own = this.#expiries.get(subject);
    if (cause === 'expired') {
      const wasServing = this.#passes(before) && !this.#isMarked(subject);
      const state = { isDecided: false, isBack: false, successors: new Set<Subject>() };
      this.#expiries.set(subject, { revision, atMs: this.#site.timeline.nowMs, wasServing, ...state });
      this.#undecided.push(subject);
      return;
    }
    if (own !== undefined) own.isBack = true;
    if (!this.#passes(after) || this.#passes(before)) return;
    const hasMoved = this.#subjects.some((it) => it !== subject && it.offer === subject.offer && this.isPassing(it));
    for (const [missing, expiry] of this.#missing(subject.service)) {
      const isReturn = own?.wasServing === true && own.atMs >= expiry.atMs - togetherMs;
      if (!isReturn && (!hasMoved || missing.offer === subject.offer)) expiry.successors.add(subject);
    }
  }

  /** After each revision, and each look at the hosts. */
  update(): void {
    const { keys, progress } = this.#site.core.store;
    for (const subject of this.#undecided) {
      const expiry = this.#expiries.get(subject)!;
      // The keeper may count at any moment until it has decided.
      if (!expiry.isBack && !this.#mustBeHeld(subject, expiry)) subject.live.excuse('notHeld');
      expiry.isDecided = expiry.isBack || progress >= expiry.revision || keys.has(subject.keys.held);
    }
    this.#undecided = this.#undecided.filter((subject) => !this.#expiries.get(subject)!.isDecided);
    for (const [subject, { isBack, successors }] of this.#expiries) {
      if (isBack || successors.size === 0) continue;
      const alike = this.#missing(subject.service).filter(([{ offer }]) => `${offer.tags}` === `${subject.offer.tags}`);
      const missing = alike.filter(([{ live }]) => Number.isFinite(live.dueMs));
      // One that began to pass under a drain takes its place when the drain ends.
      const serving = (some: ReadonlySet<Subject>): Subject[] =>
        [...some].filter((it) => !this.#isMarked(it) && this.#canReplace(it, subject));
      const hasMoved = serving(successors).some(({ offer }) => offer === subject.offer);
      const all = new Set(this.#missing(subject.service).flatMap(([, expiry]) => serving(expiry.successors)));
      const heirs = [...all].filter(({ offer }) => subject.offer.tags.every((tag) => offer.tags.includes(tag)));
      const allMissing = this.#missing(subject.service).filter(([{ live }]) => Number.isFinite(live.dueMs));
      const isEnough = (count: number, { length }: readonly unknown[]): boolean => count > 0 && count >= length;
      if (hasMoved || isEnough(heirs.length, missing) || isEnough(all.size, allMissing))
        subject.live.excuse('replaced');
    }
  }

  /** The keeper can no longer learn of the expiries that it has not dealt with, so their instances return as new ones. */
  compacted(): void {
    for (const subject of this.#undecided) {
      subject.live.excuse('missedExpiry');
      this.#expiries.set(subject, { ...this.#expiries.get(subject)!, wasServing: false });
    }
  }

  restored(): void {
    this.#expiries.clear();
    this.#undecided = [];
  }

  #canReplace(successor: Subject, held: Subject): boolean {
    return this.#isHidden(held) || !this.#isHidden(successor);
  }

  #isHidden({ offer, service }: Subject): boolean {
    return this.#rules.hides(service, offer.tags);
  }

  #mustBeHeld(subject: Subject, expiry: Expiry): boolean {
    const all = this.#subjects.filter(({ service }) => service === subject.service);
    const shown = all.filter((it) => !this.#isHidden(it));
    return [all, shown].some((peers) => peers.includes(subject) && this.#isOutage(peers, expiry));
  }

  /** It is the last of these that clients get, or more than half have gone silent together. */
  #isOutage(peers: readonly Subject[], { atMs }: Expiry): boolean {
    const { core, timeline } = this.#site;
    const present = peers.filter((it) => this.isPassing(it) && !this.#isMarked(it));
    const missing = [...this.#expiries].filter(([it, { isBack }]) => peers.includes(it) && !isBack);
    const vanished = missing.filter(
      ([{ gone, host, port }, other]) =>
        other.wasServing &&
        Math.abs(other.atMs - atMs) <= togetherMs &&
        host.isListening(port) &&
        // An agent that is back has said that it no longer has this one.
        !(Number.isFinite(gone.sinceMs) && core.store.keys.has(nodeKey(host.name))),
    );
    // A new leader gives every lease its whole time again.
    const areRenewed = core.trouble.calmMs <= timeline.nowMs - atMs;
    const fading = present.filter(
      ({ host, keys }) =>
        !areRenewed &&
        host.silence.sinceMs + leaseTtlMs <= atMs + togetherMs &&
        // A keepalive that the network has delayed may arrive after its sender went silent.
        timeline.nowMs + core.leaseLeftMs(keys.instance) <= atMs + togetherMs + 1_000,
    );
    return fading.length === present.length || 2 * (vanished.length + fading.length) > vanished.length + present.length;
  }

  #missing(service: string): readonly [Subject, Expiry][] {
    return [...this.#expiries].filter(([subject, { isBack }]) => subject.service === service && !isBack);
  }

  #isMarked({ keys }: Subject): boolean {
    const { store } = this.#site.core;
    return store.keys.has(keys.mark) || store.keys.has(keys.nodeMark);
  }

  #passes(record: KeyValue | undefined): boolean {
    if (record === undefined) return false;
    if (!this.#passing.has(record)) {
      const parsed = parseInstance(record.key, record.value);
      this.#passing.set(record, 'instance' in parsed && isServing(parsed.instance));
    }
    return this.#passing.get(record)!;
  }
}
