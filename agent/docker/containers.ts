// Follows the containers of an engine and tells the agent which services they offer. It subscribes
// to the events before it lists the containers, so none is missed between the two, and it lists
// again every 30 s, because engines lose events.
//
// A service is removed only on evidence: the engine reports that the container has ended, or its
// process is gone. An engine that is away, restarts or answers nonsense removes nothing, also while
// the agent restarts: it remembers the containers. Intentions know one until its processes have ended.

import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { runBounded } from '../../common/runtime/tasks/run-bounded.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { sleep, toldTo, waitUntil } from '../../common/runtime/wait.ts';
import { ThrottledLog } from '../../common/throttled-log.ts';
import type { GuardedContainer } from '../../network/intentions/callers.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { ContainerMemory } from './container-memory.ts';
import { networkReader, withNetworks } from './container-networks.ts';
import type { ContainerHealth } from './container-parts.ts';
import { type ContainerRules, type ContainerServices, containerServices } from './container-services.ts';
import { directAccessSubject, directAccessWarning } from './direct-access.ts';
import { containerEvent, type Engine, listedIds } from './engine.ts';
import { guardedContainers } from './guarded-container.ts';
import { type InspectedContainer, inspectedContainer } from './inspected-container.ts';

/** Further containers are not registered. */
const containersMax = 1000;
/** Further services of containers are not registered, so that there is room for others. */
const servicesMax = 2000;
const listEveryMs = 30_000;
/** Engines accept a subscription shortly before it takes effect, so the second listing is early. */
const secondListMs = 2000;
const callsMax = 4;
/** With this many failures in one round, the engine counts as away. */
const failuresMax = 8;
/** While a container takes longer to read, what is known about the others counts already. */
const patienceMs = 1000;
/** Pause after each round of calls, so that a flood of events costs little. */
const roundPauseMs = 100;
const retry = { minMs: 500, maxMs: 15_000 } as const;

export interface ContainerService extends SourcedService {
  /** The result of the container's HEALTHCHECK, if it has one. */
  readonly health: ContainerHealth | undefined;
}

export interface ContainersOptions extends TaskEnvironment {
  readonly engine: Engine;
  readonly rules: ContainerRules;
  /** What the last agent knew. */
  readonly memory?: ContainerMemory;
  /** Receives the services of all containers. Unchanged definitions are the same objects. */
  readonly onServices: (services: readonly ContainerService[]) => void;
  /** Receives the last services of a container that somebody has removed. */
  readonly onRemoved?: (services: ContainerServices['services']) => void;
  /** Receives the service of each address that only containers of this one service have. */
  readonly onAddresses?: (services: ReadonlyMap<string, string>) => void;
  /** Receives all containers that have processes, once the engine has listed them. */
  readonly onGuarded?: ((containers: readonly GuardedContainer[]) => void) | undefined;
  /** Receives what an operator should correct: one line each, no line twice. */
  readonly onProblems?: (problems: readonly string[]) => void;
}

interface Known extends ContainerServices {
  readonly container: InspectedContainer;
  /** The agent can see the process of the container, so its end is evidence. */
  readonly isVisible: boolean;
  /** See `Engine.filteredNetwork`. */
  readonly network?: unknown;
}

export class Containers {
  readonly #options: ContainersOptions;
  readonly #task: Task;
  /** By the id of the container, also after its end. */
  readonly #lastServices = new Map<string, ContainerServices['services']>();
  /** Ends the pause between two rounds. */
  readonly #waiting = new Set<() => void>();
  readonly #unreadable: ThrottledLog;
  /** By id. */
  readonly #known = new Map<string, Known>();
  /** Containers whose state may have changed; true if one has ended. */
  readonly #changed = new Map<string, boolean>();
  /** More may have changed than the events say. */
  #mustList = false;
  #hasListed = false;
  #isAway = false;
  /** Why the engine cannot be reached, if a second attempt has failed as well. */
  #outage: string | undefined;
  #problems: ReadonlySet<string> = new Set();
  #settleFirst: () => void = () => {};
  /** Resolves when the containers are known, or the engine has failed to answer. Never rejects. */
  readonly firstListing: Promise<void>;
  #isWoken = false;

  constructor(options: ContainersOptions) {
    this.#options = options;
    this.#unreadable = new ThrottledLog(options.log, options.clock, { burst: 10, perSecond: 0.1 });
    this.firstListing = new Promise((resolve) => {
      this.#settleFirst = resolve;
    });
    this.#task = new Task(options, {
      name: 'follow the container engine',
      retry,
      isReported: () => true,
      run: () => this.#run(),
    });
    void this.#recall().then(() => this.#task.runNow());
  }

  /** Which ports can be reached depends on the address of the host. */
  hostMoved(): void {
    for (const [id, known] of this.#known) this.#note(id, known);
    if (this.#known.size > 0) this.#publish();
  }

  close(): void {
    void this.#task.stop();
    this.#wake();
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#options;
    const startedMs = clock.monotonicMs();
    try {
      await this.#follow();
    } catch (error) {
      if (this.#task.isStopped) return;
      if (this.#isAway) this.#outage = messageOf(error);
      else {
        const fields = { error: messageOf(error), keptContainers: this.#known.size };
        log.warn('the container engine does not answer; its containers stay registered', fields);
      }
      this.#isAway = true;
      if (clock.monotonicMs() - startedMs > retry.maxMs) this.#task.resetPauses();
      await this.#removeEnded();
      this.#publish();
      this.#settleFirst();
      throw error;
    }
  }

  /** The engine may be away now. */
  async #recall(): Promise<void> {
    const { engine, memory } = this.#options;
    for (const container of memory?.last ?? []) {
      const isVisible = await engine.runsContainer(container.pid, container.id);
      // Without that evidence it is not registered, but the first listing asks about it.
      this.#note(container.id, { container: { ...container, isRunning: container.isRunning && isVisible }, isVisible });
    }
    // The first publication of the agent does not wait for a slow engine.
    if ([...this.#known.values()].some(({ isVisible }) => isVisible)) this.#publish();
  }

  /** Ends with an error when the engine does. */
  async #follow(): Promise<void> {
    const { clock, engine, log } = this.#options;
    let hasEnded = false;
    const events = await engine.events(
      (event) => this.#noticed(event),
      () => {
        hasEnded = true;
        this.#wake();
      },
    );
    try {
      await this.#list();
      log.info(this.#isAway ? 'the container engine answers again' : 'following the container engine', {
        containers: this.#known.size,
      });
      this.#isAway = false;
      this.#outage = undefined;
      this.#task.worked();
      this.#settleFirst();
      let listAtMs = clock.monotonicMs() + secondListMs;
      while (!this.#task.isStopped) {
        if (hasEnded) throw new Error('the stream of events has ended');
        if (this.#mustList || clock.monotonicMs() >= listAtMs) {
          await this.#list();
          listAtMs = clock.monotonicMs() + listEveryMs;
        } else if (this.#changed.size > 0) {
          await this.#inspect([...this.#changed.keys()]);
          this.#publish();
        } else {
          const timeoutMs = Math.max(0, listAtMs - clock.monotonicMs());
          await waitUntil(clock, { isMet: () => this.#isWoken, changes: toldTo(this.#waiting), timeoutMs });
          this.#isWoken = false;
          continue;
        }
        await sleep(clock, roundPauseMs);
      }
    } finally {
      events.close();
    }
  }

  #noticed(event: unknown): void {
    const change = containerEvent(event);
    if (event === undefined || this.#changed.size >= containersMax) this.#mustList = true;
    else if (change !== undefined) {
      this.#changed.set(change.id, change.isEnd || this.#changed.get(change.id) === true);
      // The engine may be too busy to be asked.
      if (change.isEnd && this.#known.delete(change.id)) this.#publish();
      const removed = change.isRemoved && this.#lastServices.get(change.id);
      if (removed && this.#lastServices.delete(change.id)) this.#options.onRemoved?.(removed);
    } else return;
    this.#wake();
  }

  async #list(): Promise<void> {
    const { engine, log } = this.#options;
    this.#mustList = false;
    const ids = listedIds(await engine.containers());
    if (ids === undefined) throw new Error('the list of containers cannot be read');
    if (ids.length > containersMax) {
      log.warn('too many containers; the rest is not registered', { containers: ids.length, containersMax });
    }
    const listed = new Set(ids.slice(0, containersMax));
    for (const [id, known] of [...this.#known].filter(([id]) => !listed.has(id))) {
      // Podman does not list a container that is stopping, so only its process or its description shows its end.
      if (!known.isVisible) this.#note(id, { ...known, container: { ...known.container, isRunning: false } });
      else if (!(await this.#isAlive(id))) this.#known.delete(id);
    }
    await this.#inspect([...new Set([...listed, ...this.#known.keys()])]);
    this.#hasListed = true;
    this.#publish();
  }

  /** The agent sees the process of this container. */
  async #isAlive(id: string): Promise<boolean> {
    const known = this.#known.get(id);
    return known?.isVisible === true && (await this.#options.engine.runsContainer(known.container.pid, id));
  }

  /**
   * Reads the state of these containers. One that cannot be read stays as it is. Rejects after
   * `failuresMax`.
   */
  async #inspect(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.#changed.delete(id);
    let failures = 0;
    const readNetwork = networkReader(this.#options.engine);
    const inspect = async (id: string): Promise<void> => {
      if (this.#task.isStopped || failures >= failuresMax) return;
      try {
        await this.#inspectOne(id, readNetwork);
      } catch (error) {
        failures++;
        const fields = { container: id.slice(0, 12), error: messageOf(error) };
        this.#unreadable.warn('cannot read the state of a container; it stays as it is', fields);
      }
    };
    const early = this.#options.clock.every(patienceMs, () => {
      if (this.#task.isStopped) early.cancel();
      else this.#publish();
    });
    await runBounded(
      ids.map((id) => () => inspect(id)),
      callsMax,
    );
    early.cancel();
    if (failures >= failuresMax) throw new Error(`cannot read the state of ${failures} containers`);
  }

  async #inspectOne(id: string, readNetwork: Engine['network']): Promise<void> {
    const { engine, rules } = this.#options;
    const response = await engine.container(id);
    let described = inspectedContainer(response);
    if (response !== undefined && described === undefined) throw new Error(`the state of ${id} cannot be read`);
    const wasRootless = (): boolean => [...this.#known.values()].some(({ container }) => container.isRootless);
    if (described?.address && (await engine.isRootless().catch(wasRootless)))
      described = { ...described, isRootless: true };
    const container = described && (await withNetworks(described, this.#known, readNetwork));
    const isVisible = container !== undefined && (await engine.runsContainer(container.pid, id));
    const networkId = rules.internal ? container?.networkId : undefined;
    // It only leads to a warning, so a failure must not cost the registration.
    const network = networkId && (await engine.filteredNetwork(networkId).catch(() => undefined));
    // An end in the meantime is newer than the response. After other events, the container is read
    // again, but even a steady stream of them must not keep it out of the registry.
    if (this.#changed.get(id) === true) return;
    if (container === undefined || (!container.isRunning && container.pid === 0)) {
      // An engine that has just started may not know all its containers yet.
      if (container !== undefined || !(await this.#isAlive(id))) this.#known.delete(id);
      return;
    }
    if (this.#known.has(id) || this.#known.size < containersMax) this.#note(id, { container, isVisible, network });
  }

  #note(id: string, { container, isVisible, network }: Omit<Known, keyof ContainerServices>): void {
    const before = this.#known.get(id);
    const after = containerServices(container, this.#options.rules);
    if (after.services.length > 0) this.#lastServices.set(id, after.services);
    dropOldest(this.#lastServices, 2 * containersMax);
    const isSame = JSON.stringify(before?.services) === JSON.stringify(after.services);
    this.#known.set(id, { ...after, ...(isSame ? { services: before!.services } : {}), container, isVisible, network });
  }

  /** Removes the containers of which the agent could see the process, and which have none now. */
  async #removeEnded(): Promise<void> {
    for (const [id, { isVisible }] of [...this.#known]) {
      if (isVisible && !(await this.#isAlive(id))) this.#known.delete(id);
    }
  }

  #publish(): void {
    if (this.#task.isStopped) return;
    const { log, memory, onAddresses, onGuarded, onProblems, onServices, rules } = this.#options;
    const services = new Map<string, ContainerService>();
    const problems = new Set<string>();
    // Containers that fight for an id get the same result after a restart of the agent.
    const known = [...this.#known.values()].sort((a, b) => (a.container.name < b.container.name ? -1 : 1));
    const running = known.filter(({ container }) => container.isRunning);
    for (const { container, network, problems: own, services: offered } of running) {
      const warning = directAccessWarning(container, offered, network);
      if (warning !== undefined) problems.add(warning);
      for (const problem of own) problems.add(problem);
      for (const service of offered) {
        const { id } = service.definition;
        const other = services.get(id);
        if (other !== undefined) problems.add(`${service.source}: ${other.source} already has the id "${id}": ignored`);
        else if (services.size >= servicesMax)
          problems.add(`containers: more than ${servicesMax} services; the rest is ignored`);
        else services.set(id, { ...service, health: container.health });
      }
    }
    for (const problem of problems) {
      if (this.#problems.has(problem)) continue;
      if (problem.includes(': has no effect: ')) log.warn('a container has a setting without effect', { problem });
      else if (problem.startsWith(directAccessSubject)) log.warn(`${problem}; see docs/reference/containers.md`);
      else log.error('cannot register a container as it says', { problem });
    }
    this.#problems = problems;
    memory?.save(known.map(({ container }) => container));
    onServices([...services.values()]);
    if (this.#hasListed) onGuarded?.(known.flatMap((it) => guardedContainers(it.container, it, rules)));
    onAddresses?.(servicesByAddress(running));
    onProblems?.([...(this.#outage === undefined ? [] : [`container engine: ${this.#outage}`]), ...problems]);
  }

  /** Ends the current pause, or the next one. */
  #wake(): void {
    this.#isWoken = true;
    for (const look of this.#waiting) look();
  }
}

function servicesByAddress(known: readonly Known[]): Map<string, string> {
  const names = new Map<string, Set<string>>();
  for (const { container, services } of known) {
    const own = services.map(({ definition }) => definition.service);
    names.set(container.address, new Set([...(names.get(container.address) ?? []), ...own]));
  }
  const unique = [...names].filter(([address, { size }]) => address !== '' && size === 1);
  return new Map(unique.map(([address, [service]]) => [address, service!]));
}
