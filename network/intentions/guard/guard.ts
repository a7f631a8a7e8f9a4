// The guard is the process that may change the firewall. It keeps the last plan of the host (../plan.ts) in the kernel
// and on disk, and tells the host whom the kernel has refused. It decides nothing about callers, with two exceptions:
// it never filters SSH, and it filters nothing while an operator has opened the machine with `rollcall guard open`.

import { assert } from '../../../common/runtime/assert.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { Task, type TaskEnvironment } from '../../../common/runtime/tasks/task.ts';
import { tableWatch } from '../../nft/table-watch.ts';
import { digestOf, emptyPlan, filtersOf, type GuardStatus, type Plan, sshPort } from '../plan.ts';
import { Denials } from './denials.ts';
import { type GuardFiles, readSshPorts } from './guard-files.ts';
import { KeptTable } from './kernel-table.ts';
import { table } from './nft-table.ts';
import { rulesetOf } from './ruleset.ts';

/** For a change that the watch does not report, and for idle connections in the mode log. */
const auditMs = 30_000;
/** While a denied connection stays open. */
const unclosedMs = 2_000;
const retry = { minMs: 50, maxMs: 2_000 } as const;

type Machine = Pick<GuardStatus, 'isOpen' | 'sshPorts'>;
/** Whether the kernel had other rules before it took a plan. */
type Load = 'changed' | 'unchanged';
type CurrentPlan = { readonly plan: Plan; isSaved: boolean };

/** What the kernel must have. Undefined if the guard does not know, and so changes nothing. */
export function effectivePlan(plan: Plan | undefined, { isOpen, sshPorts }: Machine): Plan | undefined {
  // New connections still get their user's id, which the proxy needs when the machine is closed again.
  if (isOpen) return { ...emptyPlan, stamped: plan?.stamped ?? [] };
  if (plan === undefined) return undefined;
  const rules = plan.doors.map((rule) => {
    const isFree = (port: number): boolean => !(rule.isRemote ? [sshPort] : sshPorts).includes(port);
    return { ...rule, ports: rule.ports.filter(isFree), places: rule.places.filter(({ port }) => isFree(port)) };
  });
  return { ...plan, doors: rules.filter(({ places, ports }) => places.length + ports.length > 0) };
}

export class Guard {
  readonly #environment: TaskEnvironment;
  readonly #files: GuardFiles;
  readonly #table = new KeptTable();
  readonly #keeping: Task;
  readonly #watching: Task;
  readonly #denials: Denials;
  /** The plan that the host has sent and the kernel has not yet got. `#keep` clears it. */
  #offered: Plan | undefined;
  /** The last plan that the kernel has taken, or at the start the one on disk. */
  #current: CurrentPlan | undefined;
  /** The outcome of the last `#keep`. */
  #status: Omit<GuardStatus, 'knocks'> = { digest: '', isOpen: false, sshPorts: [] };
  /** When the open connections must be compared with the plan again, on the monotonic clock. */
  #auditDueMs = Number.NEGATIVE_INFINITY;

  /** Resolves when the kernel has the saved plan, or has refused it. */
  static async start(environment: TaskEnvironment, files: GuardFiles): Promise<Guard> {
    const guard = new Guard(environment, files);
    const plan = await files.readPlan().catch((error: unknown) => {
      environment.log.error('cannot read the saved plan: waiting for the host', { error: messageOf(error) });
      return undefined;
    });
    guard.#current = plan && { plan, isSaved: false };
    void guard.#watching.runNow();
    await guard.#keeping.runNow();
    return guard;
  }

  private constructor(environment: TaskEnvironment, files: GuardFiles) {
    this.#environment = environment;
    this.#files = files;
    this.#denials = new Denials(environment);
    this.#keeping = new Task(environment, { name: 'keep the plan in the kernel', retry, run: () => this.#keep() });
    this.#watching = tableWatch(environment, table, () => {
      this.#table.doubt();
      this.#keeping.hurry();
    });
  }

  /**
   * Applies the plan, if there is one. The answer has the senders that the kernel has refused, and the ports to which NAT
   * has led packets. The first answer to a host has all of them, later ones only the new. One call at a time.
   */
  async ask(plan: Plan | undefined, isFirst: boolean): Promise<GuardStatus> {
    // The change may remove rules together with their records, so these are read first.
    const rules = this.#status.isOpen ? [] : (this.#current?.plan.doors ?? []);
    const { knocks: denied, leads: natTargets } = await this.#denials.read(rules, isFirst);
    this.#offered = plan;
    if (plan !== undefined || this.#files.isOpen !== this.#status.isOpen) await this.#keeping.runNow();
    return { ...this.#status, ...this.#denials.report(denied), leads: natTargets, knowsVia: true };
  }

  /** The kernel keeps the plan. */
  async stop(): Promise<void> {
    await Promise.all([this.#keeping.stop(), this.#watching.stop()]);
  }

  /** Loads the plan, closes what it denies, and saves it. A step that fails does not stop the others. */
  async #keep(): Promise<number> {
    const { clock, log } = this.#environment;
    const [offered, before] = [this.#offered, this.#status];
    this.#offered = undefined;
    const machine = { isOpen: this.#files.isOpen, sshPorts: await readSshPorts() };
    const steps = new Steps();

    const load = await this.#loadOfferedOrLast(offered, machine, steps);
    const hasSwitched = machine.isOpen !== before.isOpen;
    if (hasSwitched) log.warn(`this machine is ${machine.isOpen ? 'open: no intention applies' : 'guarded again'}`);
    if (load === 'changed' || hasSwitched) this.#auditDueMs = Number.NEGATIVE_INFINITY;

    const current = this.#current;
    if (load !== undefined && clock.monotonicMs() >= this.#auditDueMs)
      await steps.attempt('close denied connections', this.#audit(effectivePlan(current?.plan, machine)));
    if (current?.isSaved === false) await steps.attempt('save the plan', this.#save(current));

    const { problem } = steps;
    assert(
      problem !== undefined || (load !== undefined && current?.isSaved !== false),
      'what is not done is a problem',
    );
    // An empty digest makes the host withdraw its instances. One failure may be a mere race with the firewall.
    const failsAgain = load === undefined && (before.digest === '' || before.problem === problem);
    const digest = current === undefined || failsAgain ? '' : digestOf(current.plan);
    this.#status = { ...machine, digest, filters: filtersOf(current?.plan), problem };
    if (problem !== undefined) throw new Error(problem);
    return this.#denials.hasUnclosed ? unclosedMs : auditMs;
  }

  /** If the kernel refuses the offered plan, the last one stays. Undefined if it has taken neither. */
  async #loadOfferedOrLast(offered: Plan | undefined, machine: Machine, steps: Steps): Promise<Load | undefined> {
    const load = offered && (await steps.attempt('apply the plan', this.#load(effectivePlan(offered, machine))));
    if (offered && load) {
      this.#current = { plan: offered, isSaved: false };
      return load;
    }
    const reload = await steps.attempt('restore the plan', this.#load(effectivePlan(this.#current?.plan, machine)));
    if (reload === 'changed' && machine.isOpen === this.#status.isOpen)
      this.#environment.log.info('put the last plan back into the kernel');
    return reload;
  }

  async #save(current: CurrentPlan): Promise<void> {
    await this.#files.savePlan(current.plan);
    current.isSaved = true;
  }

  async #load(plan: Plan | undefined): Promise<Load> {
    return plan !== undefined && (await this.#table.ensure(rulesetOf(plan))) ? 'changed' : 'unchanged';
  }

  async #audit(plan = emptyPlan): Promise<void> {
    await this.#denials.closeConnections(plan);
    if (!this.#denials.hasUnclosed) this.#auditDueMs = this.#environment.clock.monotonicMs() + auditMs;
  }
}

/** Steps that go on after one has failed. */
class Steps {
  /** The first failure. */
  problem: string | undefined;

  /** Undefined if the step fails. */
  attempt<T>(what: string, step: Promise<T>): Promise<T | undefined> {
    return step.catch((error: unknown) => {
      this.problem ??= `cannot ${what}: ${messageOf(error)}`;
      return undefined;
    });
  }
}
