// Intentions on one joined host. One task takes the steps in the order that the rules need (DESIGN.md):
// gather, plan, apply in the proxy and in the kernel, save, and only then tell the cluster. Without a guard,
// callers or an intention, it only looks for a guard.

import { Task } from '../../common/runtime/tasks/task.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import type { Source } from '../../registry/catalog/source.ts';
import { guardEndpointRecords } from '../../registry/records/intentions/guard-records.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import type { ProblemList } from '../../registry/records/nodes/problem-list.ts';
import { DeniedCallers } from './denied-callers.ts';
import { firstFooting, nextFooting } from './footing.ts';
import { Gate, type Refused } from './gate.ts';
import { type GuardLink, GuardView } from './guard-view.ts';
import { HostMemory, type Memory, type MemoryOptions } from './host-memory.ts';
import { problemsOf, recordsOf } from './host-records.ts';
import { Knowledge, type KnowledgeOptions, type LocalFacts, noKnowledge } from './knowledge.ts';
import { makePlan } from './make-plan.ts';
import { OwnRecords, type WantedRecords } from './own-records.ts';
import { type DeniedPacket, digestOf } from './plan.ts';
import { isServer, type Planned, refusedBy, ruleMeanings } from './planned.ts';
import { type Offer, offerText } from './port-claims.ts';
import { ReportedGuards } from './reported-guards.ts';
import { callersOf } from './review.ts';
import type { SurveyedMachine } from './survey.ts';

const pollMs = 2_000;
const restMs = 50;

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

export class HostIntentions {
  readonly gate: Gate;
  /** Its `onChange` is called when `isGuarded` may have other results. */
  readonly reported = new ReportedGuards();
  readonly #options: HostIntentionsOptions;
  readonly #memory: HostMemory;
  readonly #knowledge: Knowledge;
  readonly #denied: DeniedCallers;
  readonly #records: OwnRecords;
  readonly #guard: Readonly<GuardView>;
  readonly #task: Task;
  readonly #unfollow: () => void;
  #local: (() => LocalFacts) | undefined;
  #planned: Planned | undefined;
  #isStarted = false;
  #isOutdated = true;
  #footing = firstFooting;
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
    this.#knowledge = new Knowledge(
      { ...options, isReady, onChange: () => this.changed() },
      last?.knowledge ?? noKnowledge,
    );
    this.#denied = new DeniedCallers(options);
    this.#denied.restore(last?.seen ?? []);
    this.#records = new OwnRecords({
      ...options,
      wanted: () => this.#wanted(),
      onFormer: ({ seen }) => {
        this.#denied.restore(seen);
      },
    });
    this.gate = new Gate({
      lookup: (name) => options.machine.lookup(name),
      onRefused: (refused) => this.#see(refused, 0) && this.#task.want(),
    });
    this.#task = new Task(options, { name: 'apply the intentions', isReady, run: () => this.#run() });
    const { guard, machine } = options;
    this.#guard = new GuardView(
      { guard, machine, reported: this.reported, onChange: () => this.changed() },
      last?.applied,
    );
    this.#unfollow = options.registry.onChange(() => this.#readRegistry());
  }

  /** Call this once the agent has read its sources, and before the proxy accepts a client. */
  attach(local: () => LocalFacts): void {
    this.#local = local;
    this.#readRegistry();
    if (this.#guard.applied !== undefined) this.#plan();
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

  /** Resolves when the proxy and the kernel follow the present local facts, or that has failed. */
  async applyNow(): Promise<void> {
    await this.#task.runNow();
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
    if (state === 'none' || state === 'open' || this.#guard.inKernel?.placeKeys.some(isOwn)) return 'done';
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

  /** Returns the time until the next run. */
  async #run(): Promise<number> {
    const { callers, callsVia = [], clock, registry } = this.#options;
    this.#readRegistry();
    const last = this.#planned;
    const denials = await this.#guard.ask();
    const takesPart = this.#guard.state !== 'none' || callers.length + callsVia.length > 0 || this.#memory.exists;
    if (!takesPart && this.#knowledge.intentions.size === 0 && last === undefined) return pollMs;
    registry.read();
    const planned = await this.#currentPlan(last);
    this.#noteRefusals(planned, [...denials, ...(await this.#apply(planned))]);
    this.#report(planned, takesPart ? await this.#save() : undefined);
    if (takesPart || this.#denied.all.length > 0) this.#records.changed();
    this.#task.rest(restMs);
    const dueAtMs = Math.min(this.#footing.overdueAtMs, this.reported.dueAtMs);
    return Math.max(0, Math.min(pollMs, dueAtMs - clock.monotonicMs()));
  }

  /** The last plan, unless something that it was made from has changed. */
  async #currentPlan(last: Planned | undefined): Promise<Planned> {
    const doubted = new Set(this.#denied.all.flatMap(({ kind, service }) => (kind === 'user' ? service : [])));
    const areNew = this.#guard.state !== 'none' && (await this.#knowledge.readListeners(this.#local!(), doubted));
    const isDue = areNew || this.#isOutdated || this.#options.clock.monotonicMs() >= this.reported.dueAtMs;
    return last === undefined || isDue || this.#knowledge.isOutdated(last.machine) ? this.#plan() : last;
  }

  #noteRefusals(planned: Planned, denials: readonly DeniedPacket[]): void {
    for (const denial of denials) {
      const refused = refusedBy(planned, denial);
      if (refused !== undefined) this.#see(refused, denial.ageMs);
    }
    if (this.#version === undefined) return;
    const { intentions } = this.#knowledge;
    this.#denied.sweep(this.#options.clock.wallMs(), (_, it) => intentions.has(it.service) && !isServer(planned, it));
  }

  /** Resolves with the problem if it fails. */
  #save(): Promise<string | undefined> {
    return this.#memory.save({
      knowledge: this.#knowledge.saved,
      applied: this.#guard.applied,
      seen: this.#denied.coarse,
    });
  }

  /** Confirms the intentions unless the guard or the disk has a problem, and lists what operators should correct. */
  #report(planned: Planned, unsaved: string | undefined): void {
    const [{ clock, registry }, guard] = [this.#options, this.#guard];
    const failures = [guard.problem, unsaved].filter((problem) => problem !== undefined);
    const { limitation, unclosed } = guard.status ?? { unclosed: [] };
    if (failures.length === 0) guard.confirm(unclosed?.map((door) => planned.doors.get(door)?.service) ?? []);
    registry.status.problems.set('intentions', [
      ...failures,
      ...(limitation === undefined ? [] : [`the guard ${limitation}`]),
      ...problemsOf(planned, guard.state, guard.inKernel),
      ...(this.#knowledge.saved.weakened ?? []).flatMap(({ text, untilMs }) => (clock.wallMs() < untilMs ? text : [])),
    ]);
  }

  #plan(): Planned {
    const { state, status } = this.#guard;
    const hasGuard = state !== 'none';
    const [local, circumstances] = [
      this.#local!(),
      { view: this.#footing.view, formerFilters: this.#guard.formerFilters },
    ];
    // A guard that is away gets no plan, and its first answer leads to a new one.
    const gathered = this.#knowledge.gather(local, hasGuard ? (status ?? { sshPorts: [] }) : undefined, circumstances);
    this.#isOutdated = false;
    this.#observe({ reads: gathered.reads });
    const { intentions, saved } = this.#knowledge;
    const { effects, plan } = makePlan(gathered.machine, saved.services);
    if (this.#footing.view === 'current') {
      this.#guard.forgetFormerFilters();
      this.#knowledge.stopTolerating(effects.sound ?? [], local);
    }
    const result = {
      ...effects,
      guarded: this.reported.choose(effects, this.#footing.view, this.#options.clock.monotonicMs()),
      digest: digestOf(plan),
      kernelId: this.#options.machine.kernelId,
      revision: saved.revision,
    };
    const doors = ruleMeanings(saved.services);
    this.#denied.setContainers(saved.containers, this.#options.clock.wallMs());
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

  async #apply({ plan, result }: Planned): Promise<readonly DeniedPacket[]> {
    const before = this.#guard.status?.digest;
    if (before === undefined) return [];
    const isCurrent = this.#footing.view === 'current';
    if (!(isCurrent && before === result.digest) && !this.mayReplace(before)) {
      // The guard's plan may lack a port that the saved one had. It has those whose places are in the cluster.
      this.reported.set(isCurrent ? result.guarded.filter((text) => this.#guard.inKernel?.guarded.includes(text)) : []);
      return [];
    }
    const denials = await this.#guard.apply(plan, result);
    this.#observe({ hasOwnPlan: this.#guard.hasOwnPlan });
    return denials;
  }

  /** Saved knowledge may be older than the guard's plan, and would then undo a revocation or cut a new caller. */
  private mayReplace(digest: string): boolean {
    const { charge, view } = this.#footing;
    if (charge === 'own' || digest === '' || digest === this.#guard.applied?.digest) return true;
    return charge === 'caughtUp' && view === 'current';
  }

  #see(refused: Refused, ageMs: number): boolean {
    const { clock, machine } = this.#options;
    const name = refused.kind === 'user' ? machine.nameOfUser(Number(refused.who)) : '';
    const callers = callersOf(this.#planned!.machine.callers, refused);
    return this.#denied.record({ ...refused, name, callers, lastMs: Math.round(clock.wallMs() - ageMs) });
  }

  /** A host that does not know what its kernel has, from where it calls, or whose its name is, leaves its records as they are. */
  #wanted(): WantedRecords | undefined {
    const { problem, state, status } = this.#guard;
    const hasGuard = status !== undefined || (problem !== undefined && state !== 'none');
    const { advertised, lacksName } = this.#local!();
    if ((hasGuard && this.#footing.charge !== 'own') || advertised === undefined || lacksName) return undefined;
    const [{ machine, obstacles }, { intentions, saved }] = [this.#planned!, this.#knowledge];
    // A restored cluster uses its revisions a second time.
    const confirmed = this.#guard.confirmed.filter((it) => it.revision <= (intentions.get(it.service)?.revision ?? 0));
    const { callers, published: addresses } = machine;
    return {
      records: recordsOf(machine, saved.containers, this.#guard.inKernel),
      report: { guard: state, knowsTests: true, addresses, callers, obstacles, confirmed, seen: this.#denied.all },
    };
  }
}
