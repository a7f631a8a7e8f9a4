// The gate of a proxy that is not part of its machine's host. The kernel does not filter root and the
// host's user, and only they can ask the guard. So a proxy that gets the plan applies it to its clients,
// who count as the whole machine, and any other proxy is filtered by the kernel like every program.

import { Task, type TaskEnvironment } from '../../common/runtime/task.ts';
import type { Source } from '../catalog/source.ts';
import { Gate } from './gate.ts';
import { doorId, doorKinds } from './make-plan.ts';
import type { Door, ShownPlan } from './plan.ts';

const pollMs = 1_000;

export interface RelayGateOptions extends TaskEnvironment {
  /** Resolves with undefined if the plan has this digest, or if no guard answers this user. */
  readonly readPlan: (digest: string) => Promise<ShownPlan | undefined>;
  readonly lookup: (name: string) => Promise<readonly string[]>;
  readonly registry: { readonly home: Pick<Source, 'catalog'> };
}

export class RelayGate {
  readonly gate: Gate;
  readonly #options: RelayGateOptions;
  readonly #task: Task;
  #digest = '';

  /** Resolves when the gate has the plan, if there is one. */
  static async open(options: RelayGateOptions): Promise<RelayGate> {
    const opened = new RelayGate(options);
    await opened.#task.runNow();
    return opened;
  }

  private constructor(options: RelayGateOptions) {
    this.#options = options;
    this.gate = new Gate({ lookup: options.lookup, onRefused: () => {} });
    this.#task = new Task(options, { name: 'read the plan of the guard', run: () => this.#read() });
  }

  close(): void {
    void this.#task.stop();
  }

  /** Like the kernel, the gate keeps the last plan while the guard is away. */
  async #read(): Promise<number> {
    const shown = await this.#options.readPlan(this.#digest);
    if (shown === undefined) return pollMs;
    const { addresses, digest, plan } = shown;
    const machine = { addresses, callers: [], probers: [], published: [] };
    this.gate.set({ plan, machine, intentions: new Map(), serviceOf: (door) => this.#serviceOf(door) });
    this.#digest = digest;
    return pollMs;
  }

  #serviceOf({ id, isEnforced }: Door): string {
    const has = (service: string): boolean => doorKinds.some((kind) => doorId(service, kind, isEnforced) === id);
    return [...this.#options.registry.home.catalog.routing.intentions.byLabel.keys()].find(has) ?? 'SERVICE';
  }
}
