// Keeps the last plan of the host in the kernel and on disk. The guard decides nothing about callers. It
// only spares SSH, whatever the plan says, and leaves out all rules while the machine is open.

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

/** What the kernel must have. Undefined if the guard does not know, and so changes nothing. */
export function effectivePlan(
  plan: Plan | undefined,
  { isOpen, sshPorts }: Pick<GuardStatus, 'isOpen' | 'sshPorts'>,
): Plan | undefined {
  // Connections that begin now must still have a user when the machine is closed again.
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
  #current: { readonly plan: Plan; isSaved: boolean } | undefined;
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

  /** Applies the plan, if there is one. The first answer to a host has all that the kernel has noted. One call at a time. */
  async ask(plan: Plan | undefined, isFirst: boolean): Promise<GuardStatus> {
    // Before the change, which may remove rules together with their records.
    const { knocks, leads } = await this.#denials.read(
      this.#status.isOpen ? [] : (this.#current?.plan.doors ?? []),
      isFirst,
    );
    this.#offered = plan;
    if (plan !== undefined || this.#files.isOpen !== this.#status.isOpen) await this.#keeping.runNow();
    return { ...this.#status, ...this.#denials.report(knocks), leads, knowsVia: true };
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
    const problems: string[] = [];
    /** Undefined if the step has failed. */
    const tried = <T>(what: string, step: Promise<T>): Promise<T | undefined> =>
      step.catch((error: unknown) => void problems.push(`cannot ${what}: ${messageOf(error)}`));

    const applied = offered && (await tried('apply the plan', this.#load(effectivePlan(offered, machine))));
    if (offered && applied) this.#current = { plan: offered, isSaved: false };
    const current = this.#current;
    const effective = effectivePlan(current?.plan, machine);
    const loaded = applied ?? (await tried('restore the plan', this.#load(effective)));
    const hasSwitched = machine.isOpen !== before.isOpen;
    if (hasSwitched) log.warn(`this machine is ${machine.isOpen ? 'open: no intention applies' : 'guarded again'}`);
    else if (loaded === 'changed' && !applied) log.info('put the last plan back into the kernel');

    if (loaded === 'changed' || hasSwitched) this.#auditDueMs = Number.NEGATIVE_INFINITY;
    if (loaded && clock.monotonicMs() >= this.#auditDueMs)
      await tried('close denied connections', this.#audit(effective));
    if (current?.isSaved === false) {
      await tried(
        'save the plan',
        this.#files.savePlan(current.plan).then(() => (current.isSaved = true)),
      );
    }

    const [problem] = problems;
    assert(
      problem !== undefined || (loaded !== undefined && current?.isSaved !== false),
      'what is not done is a problem',
    );
    // One failure may be no more than a race with the firewall, and is no reason to withdraw the instances.
    const isLost = current === undefined || (!loaded && (before.digest === '' || before.problem === problem));
    const digest = isLost ? '' : digestOf(current.plan);
    this.#status = { ...machine, digest, filters: filtersOf(current?.plan), problem };
    if (problem !== undefined) throw new Error(problem);
    return this.#denials.hasUnclosed ? unclosedMs : auditMs;
  }

  async #load(plan: Plan | undefined): Promise<'changed' | 'unchanged'> {
    return plan !== undefined && (await this.#table.ensure(rulesetOf(plan))) ? 'changed' : 'unchanged';
  }

  async #audit(plan = emptyPlan): Promise<void> {
    await this.#denials.closeConnections(plan);
    if (!this.#denials.hasUnclosed) this.#auditDueMs = this.#environment.clock.monotonicMs() + auditMs;
  }
}
