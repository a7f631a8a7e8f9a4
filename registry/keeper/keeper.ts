// The keeper of the registry: one process among all agents, DNS nodes and proxies that does what
// must be done once for the whole cluster. Its duties get every change of the registry, with its
// cause. This file only connects the election with the stream of changes.

import type { Clock } from '../../common/runtime/clock.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { defaultPrefix } from '../records/declaration.ts';
import { dropsExpired } from '../records/instances/hold-terms.ts';
import type { Instance } from '../records/instances/instance.ts';
import { ChangeStream } from './change-stream.ts';
import type { Duty } from './duty.ts';
import { Election } from './election.ts';
import type { TermContext } from './keeper-calls.ts';
import { isProbeable } from './losses.ts';
import { ProbeQueue, type Probes } from './probe-queue.ts';

export interface KeeperOptions extends TaskEnvironment {
  readonly service: Service;
  /** Who this process is, for operators: `dns on host-a`. */
  readonly name: string;
  readonly prefix?: string;
  /** For the time in which the store is too full to elect a keeper. */
  readonly probes?: Probes | undefined;
  readonly duties: (context: TermContext) => readonly Duty[];
}

export class Keeper {
  readonly #options: KeeperOptions;
  readonly #election: Election;
  #ownProbes: OwnProbes | undefined;

  constructor(options: KeeperOptions) {
    const { prefix = defaultPrefix } = options;
    this.#options = options;
    let stream: ChangeStream | undefined;
    this.#election = new Election({
      ...options,
      onElected: (term) => {
        // Readers wait for as long as there is a keeper, and decide by themselves without one.
        const onNoSpace = (): void => {
          if (term.isOver || stream?.owesDecision !== true) return;
          options.log.warn('the keeper cannot decide about expired instances, because the store is full');
          this.#election.stepDown();
        };
        const context = { ...options, prefix, term, onNoSpace };
        stream = new ChangeStream({ ...context, duties: options.duties(context) });
        void stream.start();
      },
      onLost: () => {
        stream?.close();
        stream = undefined;
      },
    });
  }

  get isKeeper(): boolean {
    return this.#election.isKeeper;
  }

  get isCandidate(): boolean {
    return this.#election.isCandidate;
  }

  /** Undefined unless the store is too full to elect a keeper. */
  get ownProbes(): OwnProbes | undefined {
    const { clock, probes } = this.#options;
    this.#ownProbes =
      this.#election.isStoreFull && probes ? (this.#ownProbes ?? new OwnProbes(probes, clock)) : undefined;
    return this.#ownProbes;
  }

  /** Becomes a candidate. */
  start(): void {
    this.#election.start();
  }

  /** What a watch of the registry shows: whether there is a keeper. Spares a minute of waiting. */
  see(exists: boolean): void {
    this.#election.see(exists);
  }

  /** Resigns, so that another process can take over at once. */
  close(): Promise<void> {
    return this.#election.close();
  }
}

const periodsMs = { alive: 30_000, dead: 2_000 } as const;

interface Result {
  readonly isAlive: boolean;
  /** Infinite during a probe. */
  readonly dueMs: number;
}

/**
 * While the store is too full to elect a keeper, each reader probes the instances that a keeper would hold. All
 * readers of a service do that, so a living instance is asked far less often than in a hold.
 */
export class OwnProbes {
  readonly #clock: Clock;
  readonly #queue: ProbeQueue;
  /** By address and port. Nothing can register in a full store, so the catalog limits their number. */
  readonly #results = new Map<string, Result>();

  constructor(probes: Probes, clock: Clock) {
    this.#clock = clock;
    this.#queue = new ProbeQueue({ ...probes, clock, onDead: () => {} });
  }

  /** The last result, or true before the first. It starts the next probe when that is due. */
  isAlive(instance: Instance): boolean {
    if (!isProbeable(instance) || instance.dropExpired || dropsExpired(instance.meta)) return false;
    const { address, port } = instance;
    const place = `${address} ${port}`;
    const last = this.#results.get(place) ?? { isAlive: true, dueMs: Number.NEGATIVE_INFINITY };
    if (this.#clock.monotonicMs() < last.dueMs) return last.isAlive;
    this.#results.set(place, { ...last, dueMs: Number.POSITIVE_INFINITY });
    void this.#queue.isFit({ address, port }).then((isAlive) => {
      this.#results.set(place, { isAlive, dueMs: this.#clock.monotonicMs() + periodsMs[isAlive ? 'alive' : 'dead'] });
    });
    return last.isAlive;
  }
}
