// Keeps the last plan of the host in the kernel and on disk. The guard decides nothing about callers. It
// only spares SSH, whatever the plan says, and leaves out all doors while the machine is open.

import { messageOf } from '../../../common/runtime/error-text.ts';
import { Task, type TaskEnvironment } from '../../../common/runtime/tasks/task.ts';
import { tableWatch } from '../../nft/table-watch.ts';
import { type DeniedPacket, digestOf, emptyPlan, filtersOf, type GuardStatus, type Plan, sshPort } from '../plan.ts';
import { type GuardFiles, readSshPorts } from './guard-files.ts';
import { KeptTable, type Leads, readDeniedPackets, readLeads } from './kernel-table.ts';
import { closeDenied } from './open-connections.ts';
import { rulesetOf, table } from './ruleset.ts';

/** For a change that the watch does not report, and for idle connections in the mode log. */
const auditMs = 30_000;
/** While a denied connection stays open. */
const unclosedMs = 2_000;
const retry = { minMs: 50, maxMs: 2_000 } as const;
const knocksMax = 20_000;

/** What the kernel must have. Undefined if the guard does not know, and so changes nothing. */
export function effectivePlan(
  plan: Plan | undefined,
  { isOpen, sshPorts }: Pick<GuardStatus, 'isOpen' | 'sshPorts'>,
): Plan | undefined {
  // Connections that begin now must still have a user when the machine is closed again.
  if (isOpen) return { ...emptyPlan, stamped: plan?.stamped ?? [] };
  if (plan === undefined) return undefined;
  const doors = plan.doors.map((door) => {
    const isFree = (port: number): boolean => !(door.isRemote ? [sshPort] : sshPorts).includes(port);
    return { ...door, ports: door.ports.filter(isFree), places: door.places.filter(({ port }) => isFree(port)) };
  });
  return { ...plan, doors: doors.filter(({ places, ports }) => places.length + ports.length > 0) };
}

export class Guard {
  readonly #environment: TaskEnvironment;
  readonly #files: GuardFiles;
  readonly #table = new KeptTable();
  readonly #keeping: Task;
  readonly #watching: Task;
  /** The last plan that the kernel has taken, or the saved one. */
  #plan: Plan | undefined;
  #offered: Plan | undefined;
  #saved: Plan | undefined;
  #status: Omit<GuardStatus, 'knocks'> = { digest: '', isOpen: false, sshPorts: [] };
  #limitation: string | undefined;
  #unclosed: readonly number[] = [];
  /** Each sweep has them read again. */
  #leads: Leads | undefined;
  #knocks: DeniedPacket[] = [];
  #knocksReadMs = Number.NEGATIVE_INFINITY;
  #sweptMs = Number.NEGATIVE_INFINITY;

  /** Resolves when the kernel has the saved plan, or has refused it. */
  static async start(environment: TaskEnvironment, files: GuardFiles): Promise<Guard> {
    const guard = new Guard(environment, files);
    guard.#plan = await files.readPlan().catch((error: unknown) => {
      environment.log.error('cannot read the saved plan: waiting for the host', { error: messageOf(error) });
      return undefined;
    });
    void guard.#watching.runNow();
    await guard.#keeping.runNow();
    return guard;
  }

  private constructor(environment: TaskEnvironment, files: GuardFiles) {
    this.#environment = environment;
    this.#files = files;
    this.#keeping = new Task(environment, { name: 'keep the plan in the kernel', retry, run: () => this.#keep() });
    this.#watching = tableWatch(environment, table, () => {
      this.#table.doubt();
      this.#keeping.hurry();
    });
  }

  /** Applies the plan, if there is one. The first answer to a host has all that the kernel has noted. One call at a time. */
  async ask(plan: Plan | undefined, isFirst: boolean): Promise<GuardStatus> {
    const nowMs = this.#environment.clock.monotonicMs();
    // Before the change, which may remove the doors with their notes.
    const doors = this.#status.isOpen ? [] : (this.#plan?.doors ?? []);
    const withinMs = isFirst ? Number.POSITIVE_INFINITY : nowMs - this.#knocksReadMs + 1_000;
    const noted = doors.length > 0 ? await readDeniedPackets(doors, withinMs) : [];
    // A host that confirms an intention asks twice in a row.
    if (withinMs < 2_000 || this.#leads === undefined) this.#leads = await readLeads(doors, this.#leads);
    this.#knocksReadMs = nowMs;
    const leads = this.#leads.all;
    this.#offered = plan;
    if (plan !== undefined || this.#files.isOpen !== this.#status.isOpen) await this.#keeping.runNow();
    const knocks = [...noted, ...this.#knocks.splice(0)].slice(0, knocksMax);
    return { ...this.#status, knowsVia: true, limitation: this.#limitation, unclosed: this.#unclosed, leads, knocks };
  }

  /** The kernel keeps the plan. */
  async stop(): Promise<void> {
    await Promise.all([this.#keeping.stop(), this.#watching.stop()]);
  }

  /** A step that fails does not stop the others. */
  async #keep(): Promise<number> {
    const { clock, log } = this.#environment;
    const [offered, before] = [this.#offered, this.#status];
    this.#offered = undefined;
    const facts = { isOpen: this.#files.isOpen, sshPorts: await readSshPorts() };
    let problem: string | undefined;
    const works = (what: string, step: Promise<unknown>): Promise<boolean> =>
      step.then(
        () => true,
        (error: unknown) => {
          problem ??= `cannot ${what}: ${messageOf(error)}`;
          return false;
        },
      );
    let hasChanged = false;
    const load = async (plan: Plan | undefined): Promise<void> => {
      const effective = effectivePlan(plan, facts);
      hasChanged = effective !== undefined && (await this.#table.ensure(rulesetOf(effective)));
      this.#plan = plan;
    };
    const isNew = offered !== undefined && (await works('apply the plan', load(offered)));
    const isLoaded = isNew || (await works('restore the plan', load(this.#plan)));
    const plan = this.#plan;
    if (facts.isOpen !== before.isOpen)
      log.warn(`this machine is ${facts.isOpen ? 'open: no intention applies' : 'guarded again'}`);
    else if (hasChanged && !isNew) log.info('put the last plan back into the kernel');
    if (hasChanged || facts.isOpen !== before.isOpen) this.#sweptMs = Number.NEGATIVE_INFINITY;
    if (isLoaded && clock.monotonicMs() - this.#sweptMs >= auditMs) {
      await works('close denied connections', this.#sweep(effectivePlan(plan, facts) ?? emptyPlan));
    }
    if (plan !== this.#saved && (await works('save the plan', this.#files.savePlan(plan!)))) this.#saved = plan;
    // One failure may be no more than a race with the firewall, and is no reason to withdraw the instances.
    const isLost = plan === undefined || (!isLoaded && (before.digest === '' || before.problem === problem));
    this.#status = { ...facts, digest: isLost ? '' : digestOf(plan), filters: filtersOf(plan), problem };
    if (problem !== undefined) throw new Error(problem);
    return this.#unclosed.length > 0 ? unclosedMs : auditMs;
  }

  async #sweep(plan: Plan): Promise<void> {
    const { clock, log } = this.#environment;
    const { closed, knocks, limitation, unclosed } = await closeDenied(plan);
    if (limitation !== undefined && limitation !== this.#limitation) log.warn(limitation);
    [this.#limitation, this.#unclosed, this.#leads] = [limitation, unclosed, undefined];
    this.#knocks = [...knocks, ...this.#knocks].slice(0, knocksMax);
    if (closed > 0) log.warn('closed connections that an intention denies', { connections: closed });
    if (unclosed.length === 0) this.#sweptMs = clock.monotonicMs();
  }
}
