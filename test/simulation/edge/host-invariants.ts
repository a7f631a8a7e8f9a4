// The promises about hosts: an agent has the services that its clients gave it, and the store lists
// a host as failed from the expiry of its lease until it returns.

import type { RegistryChange } from '../../../registry/records/journal/registry-change.ts';
import { nodeKey } from '../../../registry/records/layouts/key-layout.ts';
import { failedPrefix } from '../../../registry/records/leases/failed-records.ts';
import { failedNodeRecords } from '../../../registry/records/nodes/node.ts';
import { demand } from '../journal.ts';
import { failedHostExcuses, registrationExcuses } from './excuses.ts';
import type { SimHost } from './host.ts';
import type { Site } from './machine.ts';
import { none, type Offer } from './offer.ts';
import { keeperMs, rules, settleMs, spreadMs } from './rules.ts';
import type { Subject } from './subject.ts';
import { lookMs } from './trouble.ts';

const recoveryMs = 2_000;

export class HostInvariants {
  readonly host: SimHost;
  readonly #site: Site;
  readonly #subjects: readonly Subject[];
  readonly #nodeKey: string;
  readonly #failedKey: string;
  /** Set from the expiry of its node until that is registered again. */
  #expiry: { readonly revision: number; readonly atMs: number } | undefined;

  constructor(site: Site, host: SimHost, subjects: readonly Subject[]) {
    this.host = host;
    this.#site = site;
    this.#subjects = subjects.filter((subject) => subject.host === host);
    this.#nodeKey = nodeKey(host.name);
    this.#failedKey = failedNodeRecords.key(host.name);
  }

  see({ after, before, cause, revision }: RegistryChange): void {
    if ((after ?? before)!.key.toString() !== this.#nodeKey) return;
    this.#expiry = cause === 'expired' ? { revision, atMs: this.#site.timeline.nowMs } : undefined;
  }

  /** The keeper can no longer learn of an expiry that it has not dealt with. */
  compacted(): void {
    const { core, journal } = this.#site;
    const isMissed = this.#expiry !== undefined && this.#expiry.revision > core.store.progress;
    if (journal.excuses.note(failedHostExcuses, isMissed && 'missedExpiry')) this.#expiry = undefined;
  }

  restored(): void {
    this.#expiry = undefined;
    for (const offer of this.host.offers) offer.allow(offer.overruled);
  }

  check(isKeeperSettled: boolean): void {
    const isSettled = Math.min(this.host.trouble.calmMs, this.#site.core.trouble.calmMs) > settleMs;
    for (const offer of this.host.offers) this.#checkAgent(offer, isSettled);
    if (isKeeperSettled) this.#checkFailed(isSettled);
  }

  /** The next agent starts at once, without its registrations: the registry has them. */
  expectRecovery(): void {
    const { host } = this;
    const { core, timeline } = this.#site;
    const fromMs = timeline.nowMs - spreadMs;
    if (Math.min(host.trouble.calmMs, core.trouble.calmMs) <= settleMs) return;
    const published = this.#subjects.filter(
      ({ live, offer, port }) => offer.api.has(port) && live.sinceMs < fromMs && offer.container === none,
    );
    timeline.after(recoveryMs, () => {
      if (host.trouble.calmMs < recoveryMs - lookMs || core.trouble.calmMs <= settleMs) return;
      for (const { offer, port } of published.filter(({ offer }) => offer.changedMs < fromMs)) {
        const isThere = host.agent?.services().some(({ definition }) => definition.port === port) ?? true;
        demand(isThere, () => `${rules.kept}: ${host.name} has not recovered ${offer.id} from the registry`);
      }
    });
  }

  #checkAgent(offer: Offer, isSettled: boolean): void {
    const { host } = this;
    const { nowMs } = this.#site.timeline;
    if (isSettled && nowMs - (offer.unsavedRemovalMs ?? nowMs) > 1_000) offer.removalRemembered();
    const { agent } = host;
    if (agent === undefined) return;
    const port = agent.services().find(({ definition }) => definition.id === offer.id)?.definition.port ?? none;
    const possible = offer.possible(host.isBlind);
    const mayBeOverruled = offer.overruled.length > 0 && !isSettled;
    const excuse = possible.has(port) ? possible.size > 1 && 'uncertain' : mayBeOverruled && 'overruled';
    if (this.#site.journal.excuses.note(registrationExcuses, excuse)) return;
    demand(possible.has(port), () => {
      const rule = port === none || !possible.has(offer.container) ? rules.kept : rules.gone;
      return `${rule}: the agent of ${host.name} has port ${port} for ${offer.id}, not ${[...possible].join(' or ')}`;
    });
  }

  #checkFailed(isBack: boolean): void {
    const { core, timeline } = this.#site;
    const { keys } = core.store;
    if (isBack) {
      const stale = keys.has(this.#failedKey) ? this.#failedKey : this.#failedInstance();
      demand(stale === undefined, () => `${rules.failed}: ${this.host.name} is back, and ${stale} exists`);
    } else if (this.#expiry !== undefined && timeline.nowMs - this.#expiry.atMs > keeperMs) {
      demand(keys.has(this.#failedKey), () => `${rules.failed}: ${this.host.name} is not listed`);
    }
  }

  #failedInstance(): string | undefined {
    const [all, own] = [failedPrefix(), `/${this.host.name}~`];
    for (const key of this.#site.core.store.keys.keys()) if (key.startsWith(all) && key.includes(own)) return key;
    return undefined;
  }
}
