// Lets every program try every instance after each change of a kernel, a proxy or the store, and judges
// the results. A fact has *spread* once both hosts have been in contact for the stated time after it.

import { instanceRecords } from '../../../../registry/records/instances/instance-value.ts';
import type { StoredIntention } from '../../../../registry/records/intentions/intention.ts';
import type { ExcuseName } from '../../excuse-counts.ts';
import { demand } from '../../journal.ts';
import type { Machine, Site } from '../machine.ts';
import { entryExcuses, refusalExcuses } from './excuses.ts';
import type { GuardedHost, Mishap, Registration } from './guarded-host.ts';
import type { IntentionOperator } from './operator.ts';
import {
  getsIn,
  groundsOf,
  identitiesIfRunning,
  identitiesOf,
  type Path,
  type Program,
  pathText,
  unenforced,
} from './path.ts';
import { admitMs, guardedServices, outsiders, recoverMs, intentionRules as rules, users } from './rules.ts';

type Blindness = 'restored' | 'olderPlan' | 'forgetfulProxy';

/** One program and one receiving machine. */
interface Route extends Program {
  readonly to: GuardedHost;
  identities: readonly string[];
  /** When they last changed. */
  changedMs: number;
  /** When the program last had each identity that a host may still believe in. */
  readonly believed: Map<string, number>;
  /** The same without the identities that a container would have had before it started. */
  readonly had: Map<string, number>;
  /** Everything up to this time has spread. */
  spreadMs: number;
  /** The time since the last disturbance of its hosts or of the core. */
  calmMs: number;
  /** The last mishaps that may let the program in, and that may refuse it. */
  exposed: { readonly atMs: number; readonly by: Blindness } | undefined;
  upset: { readonly atMs: number; readonly by: Blindness | 'unknownKernel' } | undefined;
  readonly attempts: WeakMap<Registration, Attempts>;
}

/** What a route has seen of one instance. */
interface Attempts {
  readonly path: Path;
  /** When each of its present grounds began. */
  readonly grounds: Map<string, number>;
  /** A new port is open until its host guards it, so getting in means nothing until this time has spread. */
  readonly createdMs: number;
  /** When it last got in. */
  admittedMs: number;
  wasRefused: boolean;
  /** It has got in since it was last without grounds. */
  hasEntered: boolean;
}

export class IntentionInvariants {
  /** How often a program had to get in or to stay out, and its longest waits. */
  readonly counts = { admitted: 0, refused: 0, waitMsMax: 0, recoveryMsMax: 0 };
  /** A verdict may have changed since the last look. */
  isDue = false;
  /** Called when a host may have forgotten which service had a port first. */
  onForgotten: (host: GuardedHost) => void = () => {};
  readonly #site: Site;
  readonly #hosts: readonly GuardedHost[];
  readonly #operator: IntentionOperator;
  readonly #routes: readonly Route[];
  /** The intentions of each service since the last one that was confirmed. */
  readonly #versions = new Map<string, (StoredIntention | undefined)[]>();
  /** When each intention last changed. */
  readonly #writtenMs = new Map<string, number>();
  /** When the agent of each host last lacked a registration, or had one too many. */
  readonly #laggedMs = new Map<GuardedHost, number>();
  /**
   * When a program of a machine last lost a ground, by `machineAt`. Receivers admit machines, so until that has
   * spread, a caller that is new there may get in on the ground that is about to end.
   */
  readonly #lostMs = new Map<string, number>();

  constructor(site: Site, hosts: readonly GuardedHost[], operator: IntentionOperator, programs: readonly Program[]) {
    [this.#site, this.#hosts, this.#operator] = [site, hosts, operator];
    const atFirst = { identities: [], changedMs: 0, spreadMs: 0, calmMs: 0, exposed: undefined, upset: undefined };
    this.#routes = hosts.flatMap((to) =>
      programs.map((program) => ({
        ...program,
        ...atFirst,
        to,
        believed: new Map(),
        had: new Map(),
        attempts: new WeakMap(),
      })),
    );
    const onChange = (): void => {
      this.isDue = true;
    };
    operator.onConfirmed = onChange;
    for (const host of hosts) {
      host.guard.onChange = onChange;
      if (programs.some(({ isProxied }) => isProxied)) host.onChange = onChange;
      host.onMishap = (mishap) => this.#excuse(host, mishap);
    }
    site.core.store.onRevision = (changes) => {
      this.#readIntentions();
      if (changes.length > 0) onChange();
    };
  }

  get keeper(): Machine | undefined {
    return this.#hosts.find(({ isKeeper }) => isKeeper);
  }

  look(): void {
    this.isDue = true;
  }

  /** A backup has older intentions and records, so nothing counts as confirmed or as spread. */
  restored(): void {
    this.#site.core.trouble.note();
    this.#operator.confirmed.clear();
    for (const route of this.#routes) route.exposed = route.upset = { atMs: this.#site.timeline.nowMs, by: 'restored' };
  }

  /** Whether the host has had the time to act on all its registrations. */
  hasSettled(host: GuardedHost): boolean {
    const { nowMs } = this.#site.timeline;
    return host.isUpToDate && host.trouble.calmMs > recoverMs && nowMs - (this.#laggedMs.get(host) ?? 0) > admitMs;
  }

  /** The ids of the instances that report their guard in the store. The record of a hold counts if there is no other. */
  get reporting(): ReadonlySet<string> {
    const reports = new Map<string, boolean>();
    for (const [key, { value }] of this.#site.core.store.keys) {
      const id = /~(i\d+)~/.exec(key)?.[1];
      if (id === undefined || (reports.has(id) && !key.startsWith(instanceRecords.prefix))) continue;
      reports.set(id, value.includes('"isGuarded":true'));
    }
    return new Set([...reports.keys()].filter((id) => reports.get(id)));
  }

  noteTroubles(): void {
    const { core, timeline } = this.#site;
    if (!core.isWhole) core.trouble.note();
    for (const host of this.#hosts) {
      if (!host.isInContact) host.trouble.note();
      if (!host.isUpToDate) this.#laggedMs.set(host, timeline.nowMs);
    }
  }

  check(): void {
    const { reporting } = this;
    this.#readIntentions();
    this.noteTroubles();
    this.isDue = false;
    for (const to of this.#hosts) {
      const isSshOpen = [outsiders[1], users[0]].every((it) => to.guard.passes(it, { address: to.address, port: 22 }));
      demand(isSshOpen, () => `${rules.spares}: port 22 of ${to.name} is closed`);
    }
    for (const route of this.#routes) {
      this.#advance(route);
      for (const instance of route.to.registrations) {
        if (!instance.isFalse) this.#judge(route, this.#attemptsAt(route, instance), reporting.has(instance.id));
      }
    }
  }

  #readIntentions(): void {
    for (const service of guardedServices) {
      const [versions, now] = [this.#versions.get(service) ?? [undefined], this.#operator.intentionOf(service)];
      if (versions.at(-1)?.revision !== now?.revision) {
        // A host keeps the name of a container that has ended, so it can lose a caller that no program is.
        const revoked = versions.at(-1)?.callers.filter((name) => !now?.callers.includes(name)) ?? [];
        for (const { containerNames, name, traits } of this.#hosts) {
          if (traits.hasGuard && revoked.some((it) => containerNames.has(it)))
            this.#lostMs.set(`${name} ${service}`, this.#site.timeline.nowMs);
        }
        versions.push(now);
        this.#writtenMs.set(service, this.#site.timeline.nowMs);
        this.look();
        void this.#operator.awaitConfirmation(service);
      }
      const confirmed = this.#operator.confirmed.get(service) ?? -1;
      this.#versions.set(
        service,
        versions.slice(
          Math.max(
            0,
            versions.findLastIndex((it) => it?.revision === confirmed),
          ),
        ),
      );
    }
  }

  /**
   * A mishap suspends promises until it has spread. A kernel that boots with an older plan keeps none. A host with
   * older or no memory keeps none for the clients of its proxy. If it cannot ask its guard either, or no guard runs
   * after a reboot, it also withdraws its records, which refuses allowed callers.
   */
  #excuse(host: GuardedHost, mishap: Mishap): void {
    const { journal, timeline } = this.#site;
    journal.note(`MISHAP of ${host.name}: ${mishap}`);
    if (mishap.endsWith('memory')) this.onForgotten(host);
    for (const route of this.#routes.filter(({ from, to }) => from === host || to === host)) {
      const isOwnProxy = route.isProxied && route.from === host;
      const [atMs, by] = [
        timeline.nowMs,
        mishap === 'older plan' ? 'olderPlan' : isOwnProxy && 'forgetfulProxy',
      ] as const;
      if (by) route.exposed = route.upset = { atMs, by };
      else if (mishap === 'unknown kernel') route.upset = { atMs, by: 'unknownKernel' };
    }
  }

  #advance(route: Route): void {
    const { core, timeline } = this.#site;
    const { believed, from, had, to } = route;
    route.calmMs = Math.min(core.trouble.calmMs, to.trouble.calmMs, (from ?? to).trouble.calmMs);
    if (route.calmMs > recoverMs && timeline.nowMs - (this.#laggedMs.get(to) ?? 0) > admitMs) {
      route.spreadMs = timeline.nowMs - admitMs;
    }
    const before = route.identities;
    route.identities = identitiesOf(route);
    if (route.identities.join() !== before.join()) route.changedMs = timeline.nowMs;
    for (const identity of before.concat(route.identities)) had.set(identity, timeline.nowMs);
    for (const identity of before.concat(identitiesIfRunning(route))) believed.set(identity, timeline.nowMs);
    for (const [identity, lastMs] of believed) if (lastMs < route.spreadMs) believed.delete(identity);
  }

  #attemptsAt(route: Route, instance: Registration): Attempts {
    const { port, predecessors, service } = instance;
    const { nowMs } = this.#site.timeline;
    const versions = this.#versions.get(service);
    const attempts = route.attempts.get(instance) ?? {
      path: { ...route, service, port },
      grounds: new Map<string, number>(),
      createdMs: nowMs,
      admittedMs: versions === undefined && predecessors === undefined ? nowMs : 0,
      wasRefused: false,
      hasEntered: false,
    };
    route.attempts.set(instance, attempts);
    const grounds = groundsOf(route.identities, versions?.at(-1));
    for (const ground of grounds) if (!attempts.grounds.has(ground)) attempts.grounds.set(ground, nowMs);
    for (const ground of attempts.grounds.keys()) {
      if (grounds.includes(ground)) continue;
      attempts.grounds.delete(ground);
      if (versions !== undefined) this.#lostMs.set(machineAt(attempts.path), nowMs);
    }
    return attempts;
  }

  #judge(route: Route, attempts: Attempts, isReporting: boolean): void {
    const isIn = getsIn(attempts.path);
    if (isIn === undefined || attempts.grounds.size === 0) attempts.wasRefused = false;
    if (attempts.grounds.size === 0) attempts.hasEntered = false;
    // A proxy admits a new caller before its host has saved that, so the next process may have to learn it again.
    if (route.isProxied && route.from!.gate === undefined && this.#versions.has(attempts.path.service))
      attempts.admittedMs = 0;
    if (isIn === undefined) return;
    if (!isIn && isReporting && attempts.grounds.size > 0) this.#judgeOffer(route, attempts);
    if (attempts.grounds.size > 0) this.#judgeAllowed(route, attempts, isIn);
    else this.#judgeDenied(route, attempts.path, { isIn, isReporting });
  }

  /** The instance is offered, and refuses an allowed program. That is wrong if only the instance is new. */
  #judgeOffer({ calmMs, changedMs, upset }: Route, { createdMs, path }: Attempts): void {
    const others = [changedMs, upset?.atMs, this.#writtenMs.get(path.service), this.#lostMs.get(machineAt(path))];
    const wasCalm = calmMs - (this.#site.timeline.nowMs - createdMs) > recoverMs;
    const isOnlyNews = wasCalm && others.every((atMs = 0) => atMs < createdMs - admitMs);
    demand(!isOnlyNews, () => `${rules.awaits}: ${pathText(path)}`);
  }

  #judgeAllowed(route: Route, attempts: Attempts, isIn: boolean): void {
    const [{ calmMs, spreadMs }, upsetMs] = [route, route.upset?.atMs ?? 0];
    const { admittedMs, createdMs, grounds, path, wasRefused } = attempts;
    const [{ counts }, { nowMs }] = [this, this.#site.timeline];
    const sinceMs = Math.max(upsetMs, Math.min(...grounds.values()));
    const doubtedMs = Math.max(upsetMs, this.#lostMs.get(machineAt(path)) ?? 0);
    if (admittedMs > doubtedMs || sinceMs <= spreadMs) {
      const rule = grounds.has(unenforced) ? rules.spares : wasRefused ? rules.admits : rules.keeps;
      demand(
        isIn && !wasRefused,
        () => `${rule}: ${pathText(path)}, allowed since ${Math.round(sinceMs)} by ${[...grounds.keys()]}`,
      );
      counts.admitted++;
    }
    this.#site.journal.excuses.note(refusalExcuses, !isIn && this.#whyRefused(route, attempts));
    attempts.wasRefused = !isIn;
    attempts.hasEntered ||= isIn;
    if (isIn && Math.max(createdMs, doubtedMs) <= spreadMs) attempts.admittedMs = nowMs;
    if (!isIn || !wasRefused) return;
    const waitMs = Math.round(nowMs - Math.max(sinceMs, this.#laggedMs.get(path.to) ?? 0));
    if (calmMs - waitMs > recoverMs) counts.waitMsMax = Math.max(counts.waitMsMax, waitMs);
    else if (waitMs > admitMs) counts.recoveryMsMax = Math.max(counts.recoveryMsMax, Math.round(calmMs));
  }

  /** Names the reason for a refusal that no rule forbids yet. */
  #whyRefused(
    { spreadMs, upset }: Route,
    { createdMs, grounds, hasEntered, path }: Attempts,
  ): ExcuseName<typeof refusalExcuses> {
    if (!hasEntered && Math.min(...grounds.values()) > spreadMs) return 'notYetDue';
    if (upset !== undefined && upset.atMs > spreadMs) return upset.by;
    const isSwap = createdMs <= spreadMs && (this.#lostMs.get(machineAt(path)) ?? 0) > spreadMs;
    return isSwap ? 'swappedCaller' : 'earlyEntry';
  }

  #judgeDenied(route: Route, path: Path, { isIn, isReporting }: { isIn: boolean; isReporting: boolean }): void {
    const { believed, exposed, had, spreadMs } = route;
    const confirmed = this.#operator.confirmed.get(path.service);
    if (confirmed === undefined) return;
    const versions = this.#versions.get(path.service)!;
    const allows = (identities: readonly string[]): boolean =>
      versions.some((it) => groundsOf(identities, it).length > 0);
    // The intention that denies it is not confirmed yet.
    if (allows(route.identities)) return;
    const whyIn = (): ExcuseName<typeof entryExcuses> | undefined => {
      if (!isReporting) return 'unreported';
      const identities = [...believed.keys()];
      if (allows(identities.filter((it) => (had.get(it) ?? -1) >= spreadMs))) return 'formerCaller';
      if (allows(identities)) return 'laterContainer';
      return exposed !== undefined && exposed.atMs > spreadMs ? exposed.by : undefined;
    };
    if (this.#site.journal.excuses.note(entryExcuses, isIn && whyIn())) return;
    demand(!isIn, () => `${rules.denies}: ${pathText(path)}, after revision ${confirmed}`);
    if (whyIn() === undefined) this.counts.refused++;
  }
}

function machineAt({ from, sender, service }: Path): string {
  return `${from?.name ?? sender} ${service}`;
}
