// Makes the nftables table agree with the set-up that the bridge describes, whatever a firewall does to
// it. It has no settings and no copy of the rules. DESIGN.md has the rules, under "Repairs".

import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { ListedTable } from '../nft/nft.ts';
import type { Setup } from './machine-setup.ts';
import { type NatRuleset, rulesetOf, table, withoutTable } from './ruleset.ts';

/** For a change of the bridge, and one of the table that the watch has missed. */
const auditMs = 30_000;
/** Limits the cost of a program that keeps changing the table. */
const restMs = 100;
const unfinishedMs = 2_000;
const retry = { minMs: 50, maxMs: 10_000 } as const;

/** Functions of bridge.ts, network-tools.ts, translations.ts and ../nft/nft.ts. */
export interface RepairedMachine {
  /** The output of `nft --version`. */
  readonly nftVersion: string;
  /** Whether a link, an address, a route or the firewall may have changed since the last call. */
  mayHaveChanged(): boolean;
  hasBridge(): boolean;
  restoreBridge(): Promise<boolean>;
  readSetup(): Promise<Setup | undefined>;
  hasChain(table: string, chain: string): Promise<boolean>;
  listTable(table: string): Promise<ListedTable | undefined>;
  loadScript(input: string): Promise<void>;
  restoreTranslations(setup: Setup, nftVersion: string): Promise<void>;
}

export class TableRepair {
  readonly task: Task;
  readonly #environment: TaskEnvironment;
  readonly #machine: RepairedMachine;
  /** Its rules have changed since they were last counted. */
  #isTouched = true;
  /** The last run has left the machine with all that it should have. */
  #isSettled = false;

  constructor(environment: TaskEnvironment, machine: RepairedMachine) {
    this.#environment = environment;
    this.#machine = machine;
    const name = 'keep the table rollcall in the kernel';
    this.task = new Task(environment, { name, retry, isPatient: true, run: () => this.#run() });
  }

  /** For `tableWatch`. */
  changed(isSeen: boolean): void {
    this.#isTouched ||= isSeen;
    this.task.want();
  }

  async #run(): Promise<number> {
    const machine = this.#machine;
    this.task.rest(restMs);
    if (!machine.mayHaveChanged() && this.#isSettled && !this.#isTouched) return auditMs;
    this.#isSettled = false;
    if (await machine.restoreBridge()) this.#environment.log.info('restored the address and the route of the bridge');
    const setup = await machine.readSetup();
    if (setup === undefined && machine.hasBridge()) return unfinishedMs;
    const isTouched = this.#isTouched;
    this.#isTouched = false;
    try {
      if (setup === undefined) await this.#remove();
      this.#isSettled = setup === undefined || (await this.#restore(setup, isTouched));
    } catch (error) {
      this.#isTouched ||= isTouched;
      throw error;
    }
    return auditMs;
  }

  async #remove(): Promise<void> {
    if ((await this.#machine.listTable(table)) === undefined || this.#machine.hasBridge()) return;
    await this.#machine.loadScript(withoutTable);
    this.#environment.log.info('removed the table rollcall: this machine has no set-up for virtual addresses');
  }

  /** Resolves with false if the machine has only the basic rules. */
  async #restore(setup: Setup, isTouched: boolean): Promise<boolean> {
    const { nftVersion } = this.#machine;
    let isFull = true;
    const isNew = await this.#ensure(rulesetOf(setup, { nftVersion }), isTouched).catch(async (error: unknown) => {
      // Only a refusal by nft has an exit code. A timeout is no reason for fewer rules.
      if (typeof (error as { code?: unknown }).code !== 'number') throw error;
      isFull = false;
      await this.#ensure(rulesetOf(setup, { isBasic: true }), isTouched);
    });
    if (isNew) await this.#machine.restoreTranslations(setup, nftVersion);
    return isFull;
  }

  /** Resolves with whether the table may be new. A firewall that was saved with it brings its rules back, but not its memory. */
  async #ensure({ marker, ruleCount, script }: NatRuleset, isTouched: boolean): Promise<boolean> {
    const machine = this.#machine;
    if (await machine.hasChain(table, marker)) {
      if (!isTouched) return false;
      // A listing of full maps can time out, and would do so again. A new table has empty ones.
      const listed = await machine.listTable(table).catch(() => undefined);
      if (listed?.rules.length === ruleCount && !listed.isDormant) return true;
    }
    await machine.loadScript(script);
    this.#environment.log.info('restored the table rollcall');
    return true;
  }
}
