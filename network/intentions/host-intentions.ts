// Intentions on one joined host. One task takes the steps in the order that the rules need (DESIGN.md):
// gather, plan, apply in the proxy and in the kernel, save, and only then tell the cluster. Without a guard,
// callers or an intention, it only looks for a guard.

import { messageOf } from '../../common/runtime/error-text.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import type { Source } from '../../registry/catalog/source.ts';
import {
  type Confirmation,
  type GuardReport,
  guardEndpointRecords,
  type Sighting,
} from '../../registry/records/intentions/guard-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import { firstFooting, nextFooting } from './footing.ts';
import { Gate, type Refused } from './gate.ts';
import { type Applied, HostMemory, type Memory, type MemoryOptions } from './host-memory.ts';
import { confirmationsOf, problemsOf, recordsOf } from './host-records.ts';
import { type Gathered, Knowledge, type KnowledgeOptions, type LocalFacts, noKnowledge } from './knowledge.ts';
import { makePlan } from './make-plan.ts';
import { OwnRecords, type WantedRecords } from './own-records.ts';
import {
  type Door,
  type DoorKind,
  digestOf,
  doorId,
  doorKinds,
  type GuardStatus,
  type Knock,
  type Plan,
  type Sender,
} from './plan.ts';
import { type Offer, offerText } from './port-claims.ts';
import { ReportedGuards } from './reported-guards.ts';
import { callersOf } from './review.ts';
import { Sightings } from './sightings.ts';
import type { SurveyedMachine } from './survey.ts';

const pollMs = 2_000;
const restMs = 50;

export interface GuardLink {
  /** Has the guard apply the plan, if there is one. Resolves with undefined if no guard runs. */
  ask(plan?: Plan): Promise<GuardStatus | undefined>;
  /** Whether an operator has opened the machine. It needs no guard. */
  isOpen(): boolean;
  close(): void;
}

export interface IntentionsMachine extends SurveyedMachine {
  /** It differs after a reboot, which empties the kernel. */
  readonly kernelId: string;
  /** Empty while it is not known. */
  nameOfUser(id: number): string;
}

export interface HostIntentionsOptions extends Omit<KnowledgeOptions, 'isReady' | 'onChange'>, MemoryOptions {
  readonly machine: IntentionsMachine;
  readonly guard: GuardLink;
  readonly registry: {
    readonly home: Pick<Source, 'catalog' | 'freshness' | 'problem'> & { readonly isLoading: boolean };
    readonly status: { readonly problems: ProblemList };
    readonly onChange: Changes;
    read(): void;
  };
}

interface Planned extends Gathered {
  readonly plan: Plan;
  /** What will be true once the kernel has the plan. */
  readonly result: Applied;
  readonly doors: ReadonlyMap<number, { service: string; kind: DoorKind; wasRefused: boolean }>;
}

export class HostIntentions {
  readonly gate: Gate;
  /** Its `onChange` is called when `isGuarded` may have other results. */
  readonly reported = new ReportedGuards();
  readonly #options: HostIntentionsOptions;
  readonly #memory: HostMemory;
  readonly #knowledge: Knowledge;
  readonly #sightings: Sightings;
  readonly #records: OwnRecords;
  readonly #task: Task;
  readonly #unfollow: () => void;
  #local: (() => LocalFacts) | undefined;
  /** The latest answer of the guard, and what follows from it or from its silence. */
  #guard: {
    readonly state: GuardReport['guard'];
    readonly status?: GuardStatus | undefined;
    readonly problem?: string | undefined;
  };
  #planned: Planned | undefined;
  #isStarted = false;
  #isOutdated = true;
  /** The plan that the knowledge is at least as new as. It may be that of an earlier boot. */
  #applied: Applied | undefined;
  #footing = firstFooting;
  /** Those of the guard's first answer, until the knowledge has taken them over. */
  #formerFilters: GuardStatus['filters'];
  #confirmed: readonly Confirmation[] = [];
  /** The version of the table of intentions; undefined while the registry is not in sync. */
  #version: number | undefined;

  /** Reads only the disk. */
  static async open(options: HostIntentionsOptions): Promise<HostIntentions> {
    const memory = new HostMemory(options);
    return new HostIntentions(options, memory, await memory.read());
  }

  private constructor(options: HostIntentionsOptions, memory: HostMemory, last: Memory | undefined) {
    this.#options = options;
    this.#memory = memory;
    const isReady = (): boolean => this.#isStarted && this.#local !== undefined;
    // Only the plans of 0.5.0 lack this list.
    const isOlder = last?.applied !== undefined && last.applied.sound === undefined;
    this.#knowledge = new Knowledge(
      { ...options, isReady, onChange: () => this.changed() },
      { ...(last?.knowledge ?? noKnowledge), ...(isOlder && { tolerated: last.applied.guarded }) },
    );
    this.#sightings = new Sightings(options);
    for (const sighting of last?.seen ?? []) this.#sightings.recall(sighting);
    this.#records = new OwnRecords({
      ...options,
      wanted: () => this.#wanted(),
      onFormer: ({ seen }) => {
        for (const sighting of seen) this.#sightings.recall(sighting);
      },
    });
    this.gate = new Gate({
      lookup: (name) => options.machine.lookup(name),
      onRefused: (refused) => this.#see(refused, 0) && this.#task.want(),
    });
    this.#task = new Task(options, { name: 'apply the intentions', isReady, run: () => this.#run() });
    this.#setApplied(last?.applied);
    this.#guard = { state: this.#stateWithout(this.#applied) };
    this.#unfollow = options.registry.onChange(() => this.#readRegistry());
  }

  /** Call this once the agent has read its sources, and before the proxy accepts a client. */
  attach(local: () => LocalFacts): void {
    this.#local = local;
    this.#readRegistry();
    if (this.#applied !== undefined) this.#plan();
    this.#task.want();
  }

  /** All parts of this process listen, so its own ports are known. */
  start(): void {
    this.#isStarted = true;
    this.#task.want();
  }

  /** The local facts may have changed. */
  changed(): void {
    this.#isOutdated = true;
    if (this.#planned !== undefined || this.#knowledge.intentions.size > 0) this.#task.want();
  }

  /** Whether the instance with this name, registered address and default port reports its guard. */
  isGuarded(service: string, host: string, port: number): boolean {
    return this.reported.has(offerText({ service: labelOfService(service), host, port }));
  }

  /** For a port that is offered. `unsure`: the cluster may have a new intention. `done`: nothing more will happen. */
  progressOf({ port, service }: Pick<Offer, 'port' | 'service'>): 'unsure' | 'underWay' | 'done' {
    const isOwn = (key: string): boolean =>
      key.startsWith(`${guardEndpointRecords.prefix}${service}/`) && key.endsWith(`~${port}`);
    const { state } = this.#guard;
    if (state === 'none' || state === 'open' || this.#inKernel?.placeKeys.some(isOwn)) return 'done';
    if (this.#knowledge.intentions.get(service)?.mode === 'enforce') return 'underWay';
    return this.#version === undefined ? 'unsure' : 'done';
  }

  /** The kernel keeps its plan, and the cluster the records. */
  async close(): Promise<void> {
    if (this.#options.isOut() && this.#guard.status !== undefined) await this.#task.runNow();
    const stopped = this.#task.stop();
    this.#unfollow();
    this.#records.close();
    this.#options.guard.close();
    await stopped;
    this.#knowledge.close();
  }

  get #inKernel(): Applied | undefined {
    return this.#applied?.kernelId === this.#options.machine.kernelId ? this.#applied : undefined;
  }

  /** The state without an answer. A guard loads its plan at boot, so that of an earlier boot counts unless no guard runs. */
  #stateWithout(presumed: Applied | undefined): GuardReport['guard'] {
    if (presumed === undefined) return 'none';
    return this.#options.guard.isOpen() ? 'open' : 'away';
  }

  /** The one place where the footing changes. */
  #observe({ hasOwnPlan = false, reads = this.#planned?.reads ?? 'none' } = {}): void {
    const { freshness, isLoading, problem } = this.#options.registry.home;
    const ofLive = isLoading ? 'loading' : 'live';
    const registry = freshness === 'live' ? ofLive : problem === undefined ? 'loading' : 'failed';
    const [last, nowMs] = [this.#footing, this.#options.clock.monotonicMs()];
    this.#footing = nextFooting(last, { registry, reads, hasOwnPlan, nowMs });
    if (this.#footing.view !== last.view) this.changed();
  }

  #readRegistry(): void {
    const { catalog, freshness, isLoading } = this.#options.registry.home;
    this.#observe();
    const version = freshness === 'live' && !isLoading ? catalog.routing.intentions.version : undefined;
    if (version === this.#version) return;
    if (this.#version === undefined) this.#records.audit();
    this.#version = version;
    if (version === undefined) return;
    this.#knowledge.read(catalog.routing.intentions);
    this.changed();
  }

  async #run(): Promise<number> {
    const { callers, clock, registry } = this.#options;
    this.#readRegistry();
    const last = this.#planned;
    const knocks = [...(await this.#ask())];
    const takesPart = this.#guard.state !== 'none' || callers.length > 0 || this.#memory.exists;
    if (!takesPart && this.#knowledge.intentions.size === 0 && last === undefined) return pollMs;
    registry.read();
    const doubted = new Set(this.#sightings.all.flatMap(({ kind, service }) => (kind === 'user' ? service : [])));
    if (this.#guard.state !== 'none' && (await this.#knowledge.readListeners(this.#local!(), doubted)))
      this.#isOutdated = true;
    const isDue = this.#isOutdated || clock.monotonicMs() >= this.reported.dueAtMs;
    const planned = last === undefined || isDue || this.#knowledge.isOutdated(last.machine) ? this.#plan() : last;
    knocks.push(...(await this.#apply(planned)));
    for (const knock of knocks) this.#seeKnock(knock, planned);
    if (this.#version !== undefined) this.#sightings.sweep(clock.wallMs(), (_, it) => this.#counts(it, planned));
    const unsaved = takesPart
      ? await this.#memory.save({
          knowledge: this.#knowledge.saved,
          applied: this.#applied,
          seen: this.#sightings.coarse,
        })
      : undefined;
    const troubles = [this.#guard.problem, unsaved].filter((problem) => problem !== undefined);
    const { limitation, unclosed } = this.#guard.status ?? { unclosed: [] };
    const blocked = unclosed?.map((door) => planned.doors.get(door)?.service) ?? [];
    if (troubles.length === 0) this.#confirmed = confirmationsOf(this.#inKernel, this.#confirmed, blocked);
    registry.status.problems.set('intentions', [
      ...troubles,
      ...(limitation === undefined ? [] : [`the guard ${limitation}`]),
      ...(unclosed || !planned.plan.doors.length ? [] : ['its guard is of 0.5.0, and leaves redirected ports open']),
      ...problemsOf(planned, this.#guard.state, this.#inKernel),
      ...(this.#knowledge.saved.weakened ?? []).flatMap(({ text, untilMs }) => (clock.wallMs() < untilMs ? text : [])),
    ]);
    if (takesPart || this.#sightings.all.length > 0) this.#records.changed();
    this.#task.rest(restMs);
    const dueAtMs = Math.min(this.#footing.overdueAtMs, this.reported.dueAtMs);
    return Math.max(0, Math.min(pollMs, dueAtMs - clock.monotonicMs()));
  }

  #plan(): Planned {
    const { state, status } = this.#guard;
    const hasGuard = state !== 'none';
    const [local, circumstances] = [this.#local!(), { view: this.#footing.view, formerFilters: this.#formerFilters }];
    const gathered = this.#knowledge.gather(local, hasGuard ? (status ?? { sshPorts: [] }) : undefined, circumstances);
    this.#isOutdated = false;
    this.#observe({ reads: gathered.reads });
    const { intentions, saved } = this.#knowledge;
    const { effects, plan } = makePlan(gathered.machine, saved.services);
    if (this.#footing.view === 'current') {
      this.#formerFilters &&= [];
      this.#knowledge.stopTolerating(effects.sound ?? [], local);
    }
    const result = {
      ...effects,
      guarded: this.reported.choose(effects, this.#footing.view, this.#options.clock.monotonicMs()),
      digest: digestOf(plan),
      kernelId: this.#options.machine.kernelId,
      revision: saved.revision,
    };
    const meanings = saved.services.flatMap(({ service }) =>
      doorKinds.flatMap((kind) => [false, true].map((wasRefused) => ({ service, kind, wasRefused }))),
    );
    const doors = new Map(meanings.map((it) => [doorId(it.service, it.kind, it.wasRefused), it]));
    this.#sightings.setContainers(saved.containers, this.#options.clock.wallMs());
    const logged = new Set(this.#planned?.obstacles.map((it) => JSON.stringify(it)));
    for (const { advice, caller, isIdle, text } of gathered.obstacles.filter((it) => !logged.has(JSON.stringify(it))))
      if (!isIdle) this.#options.log.warn(text, { caller, advice });
    this.#planned = { ...gathered, plan, result, doors };
    const machine = { ...gathered.machine, callers: gathered.machine.callers.filter((it) => hasGuard || it.isWhole) };
    const view = { plan: hasGuard ? plan : { ...plan, doors: [] }, machine, intentions };
    const isOff = state === 'open' || intentions.size === 0;
    this.gate.set(isOff ? undefined : { ...view, serviceOf: ({ id }) => doors.get(id)!.service });
    return this.#planned;
  }

  async #apply({ plan, result }: Planned): Promise<readonly Knock[]> {
    const before = this.#guard.status?.digest;
    if (before === undefined) return [];
    const isCurrent = this.#footing.view === 'current';
    if (!(isCurrent && before === result.digest) && !this.mayReplace(before)) {
      // The guard's plan may lack a port that the saved one had. It has those whose places are in the cluster.
      this.reported.set(isCurrent ? result.guarded.filter((text) => this.#inKernel?.guarded.includes(text)) : []);
      return [];
    }
    // A confirmation must have all that the guard has seen until the intention arrived.
    const knocks =
      before === result.digest && result === this.#applied
        ? []
        : await this.#ask(before === result.digest ? undefined : plan);
    const after = this.#guard.status?.digest;
    if (after === result.digest) this.#setApplied(result);
    else if (after === '') this.#setApplied(undefined);
    // A guard that rejects the plan may still have the one that it loaded at boot.
    else if (after !== undefined && after === this.#applied?.digest)
      this.#setApplied({ ...this.#applied, guarded: this.reported.all, kernelId: result.kernelId });
    this.#observe({ hasOwnPlan: after === (this.#applied?.digest ?? '') });
    return knocks;
  }

  /** Saved knowledge may be older than the guard's plan, and would then undo a revocation or cut a new caller. */
  private mayReplace(digest: string): boolean {
    const { charge, view } = this.#footing;
    if (charge === 'own' || digest === '' || digest === this.#applied?.digest) return true;
    return charge === 'caughtUp' && view === 'current';
  }

  async #ask(plan?: Plan): Promise<readonly Knock[]> {
    const essence = (): string =>
      JSON.stringify([this.#guard.state, this.#guard.status?.sshPorts, this.#guard.status?.leads]);
    const before = essence();
    try {
      const status = await this.#options.guard.ask(plan);
      this.#formerFilters ??= status?.filters;
      const state = status === undefined ? this.#stateWithout(this.#inKernel) : status.isOpen ? 'open' : 'running';
      this.#guard = { state, status, problem: status?.problem && `its guard ${status.problem}` };
    } catch (error) {
      this.#guard = { state: this.#stateWithout(this.#applied), problem: `cannot use its guard: ${messageOf(error)}` };
    }
    if (essence() !== before) this.changed();
    return this.#guard.status?.knocks ?? [];
  }

  #setApplied(applied: Applied | undefined): void {
    this.#applied = applied;
    this.reported.set(this.#inKernel?.guarded ?? []);
  }

  #seeKnock({ ageMs, door, sender }: Knock, { doors, machine, plan }: Planned): void {
    const meaning = doors.get(door);
    // The user of a new instance may have been faster than the plan that admits it.
    const own = plan.doors.filter(({ id }) => id === door);
    if (meaning === undefined || listUser(own, sender)) return;
    const who = String(sender ?? '');
    const ofAddress = machine.innerAddresses.includes(who) ? 'container' : meaning.kind;
    const kind = sender === undefined ? 'overflow' : typeof sender === 'number' ? 'user' : ofAddress;
    this.#see({ ...meaning, kind, who }, ageMs);
  }

  /** A user who belongs to no caller may have turned out to serve the ports of the service. */
  #counts({ callers, kind, service, who }: Sighting, { doors, plan }: Planned): boolean {
    const own = kind === 'user' ? plan.doors.filter(({ id }) => doors.get(id)?.service === service) : [];
    return this.#knowledge.intentions.has(service) && (callers.length > 0 || !listUser(own, Number(who)));
  }

  #see(refused: Refused, ageMs: number): boolean {
    const { clock, machine } = this.#options;
    const name = refused.kind === 'user' ? machine.nameOfUser(Number(refused.who)) : '';
    const callers = callersOf(this.#planned!.machine.callers, refused);
    return this.#sightings.add({ ...refused, name, callers, lastMs: Math.round(clock.wallMs() - ageMs) });
  }

  /** A host that does not know what its kernel has, from where it calls, or whose its name is, leaves its records as they are. */
  #wanted(): WantedRecords | undefined {
    const { problem, state, status } = this.#guard;
    const hasGuard = status !== undefined || (problem !== undefined && state !== 'none');
    const { advertised, lacksName } = this.#local!();
    if ((hasGuard && this.#footing.charge !== 'own') || advertised === undefined || lacksName) return undefined;
    const [{ machine, obstacles }, { intentions, saved }] = [this.#planned!, this.#knowledge];
    // A restored cluster uses its revisions a second time.
    const confirmed = this.#confirmed.filter((it) => it.revision <= (intentions.get(it.service)?.revision ?? 0));
    const [{ callers, published: addresses }, knowsTests] = [machine, status === undefined || 'unclosed' in status];
    return {
      records: recordsOf(machine, saved.containers, this.#inKernel),
      report: { guard: state, knowsTests, addresses, callers, obstacles, confirmed, seen: this.#sightings.all },
    };
  }
}

function listUser(doors: readonly Door[], sender: Sender | undefined): boolean {
  return doors.length > 0 && doors.every(({ users }) => users?.some((user) => user === sender));
}
