// The gate of a proxy that is not part of its machine's host. The kernel does not filter the users that a
// plan trusts. So a proxy of such a user applies the guard's plan to its clients, who count as the whole
// machine. Any other proxy is filtered by the kernel like every program.

import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Source } from '../../registry/catalog/source.ts';
import { Gate } from './gate.ts';
import { type FirewallRule, type Plan, ruleId, ruleKinds } from './plan.ts';

/** No command waits for this gate, so it looks often on a machine that has a guard. */
const pollMs = { guarded: 50, otherwise: 1_000 } as const;

export interface RelayMachine {
  readonly user: number;
  /** It changes with the result of `readPlan`. Empty if no guard has run since the boot. */
  planVersion(): string;
  /** Undefined if there is none, or if the machine is open. */
  readPlan(): Promise<Plan | undefined>;
  addresses(): readonly string[];
  lookup(name: string): Promise<readonly string[]>;
}

export interface RelayGateOptions extends TaskEnvironment {
  readonly machine: RelayMachine;
  readonly registry: { readonly home: Pick<Source, 'catalog'> };
}

export class RelayGate {
  readonly gate: Gate;
  readonly #options: RelayGateOptions;
  readonly #task: Task;
  #version = '';

  /** Resolves when the gate has the plan, if there is one. */
  static async open(options: RelayGateOptions): Promise<RelayGate> {
    const opened = new RelayGate(options);
    await opened.#task.runNow();
    return opened;
  }

  private constructor(options: RelayGateOptions) {
    this.#options = options;
    const cannotJudge = (label: string): boolean =>
      options.registry.home.catalog.routing.intentions.byLabel.get(label)?.mode === 'enforce';
    this.gate = new Gate({ lookup: options.machine.lookup, onRefused: () => {}, cannotJudge });
    this.#task = new Task(options, { name: 'read the plan of the guard', run: () => this.#read() });
  }

  close(): void {
    void this.#task.stop();
  }

  async #read(): Promise<number> {
    const { machine, registry } = this.#options;
    const planVersion = machine.planVersion();
    // Open work must also ask again when `cannotJudge` has changed.
    const version = `${planVersion} ${registry.home.catalog.routing.intentions.version}`;
    if (version !== this.#version) {
      const plan = planVersion === '' ? undefined : await machine.readPlan();
      const facts = { addresses: machine.addresses(), callers: [], innerAddresses: [], probers: [], published: [] };
      const view = { machine: facts, intentions: new Map(), serviceOf: (door: FirewallRule) => this.#serviceOf(door) };
      this.gate.set(plan?.trusted.includes(machine.user) ? { ...view, plan } : undefined);
      this.#version = version;
    }
    return planVersion === '' ? pollMs.otherwise : pollMs.guarded;
  }

  #serviceOf({ id, isEnforced }: FirewallRule): string {
    const has = (service: string): boolean => ruleKinds.some((kind) => ruleId(service, kind, isEnforced) === id);
    return [...this.#options.registry.home.catalog.routing.intentions.byLabel.keys()].find(has) ?? 'SERVICE';
  }
}
