// One name of `rollcall run --uses`, as the agent knows it. This process is a direct client of the agent
// (registry/direct/DESIGN.md): it asks for a copy of the service again and again, and reports what it still has open.

import { silentLogger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { jsonAs } from '../../common/runtime/json-in.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { TransientListeners } from '../../common/runtime/transient-map.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import type { Verdict } from '../../network/intentions/gate.ts';
import { CopiedSources } from '../../registry/direct/copied-sources.ts';
import { formatOpenCalls } from '../../registry/direct/open-calls.ts';
import { copyPath, ownZone, type ServiceCopy, serviceCopy } from '../../registry/direct/service-copy.ts';
import { formatServiceName, type ServiceName } from '../../registry/records/names/service-name.ts';
import { Resolver } from '../../registry/resolve/resolver.ts';
import { Balancer, type Destination } from '../balance/balancer.ts';
import { Vacancies } from '../balance/vacancies.ts';
import type { FrozenProbes } from '../sockets/frozen-probes.ts';
import type { UsedService } from './used-port.ts';

/** How long the agent may hold a request: usually, and while a drain waits for the next report. */
const waitMs = { usual: 30_000, draining: 300 } as const;
/** Beyond the wait, to which the agent adds a sixteenth. */
const answerMs = 10_000;
const leaveMs = 1_000;
const retry = { minMs: 50, maxMs: 500 } as const;
const allowed: Verdict = { kind: 'allow' };

export interface CopiedServiceOptions extends RoleEnvironment {
  readonly name: ServiceName;
  /** The service of the command. */
  readonly caller: string;
  /** Names this process for drains. No other may have the same. */
  readonly client: string;
  readonly node: string;
  readonly frozenProbes: Pick<FrozenProbes, 'thawed'>;
  /** Resolves with the body of the agent's answer to a GET. */
  readonly ask: (target: string, timeoutMs: number, signal?: AbortSignal) => Promise<string>;
  /** Whether the agent has answered, and will answer the same until somebody acts. */
  readonly isRefusal: (error: unknown) => boolean;
}

export class CopiedService implements UsedService {
  readonly destination: Destination;
  readonly balancer: Balancer;
  readonly vacancies: Vacancies;
  readonly #changed = new TransientListeners();
  readonly onChange: Changes = this.#changed.add;
  readonly gate: NonNullable<UsedService['gate']> = {
    onChange: this.onChange,
    judge: () => (this.#copy?.refusal ? { kind: 'deny', cause: this.#copy.refusal, isProvisional: false } : allowed),
    isUnknown: () => false,
    refusalOfStandIn: () => undefined,
  };
  /** Resolves with the first copy, and rejects if the agent refuses the name before that. */
  readonly loaded: Promise<void>;
  readonly #first = Promise.withResolvers<void>();
  readonly #options: CopiedServiceOptions;
  readonly #sources: CopiedSources;
  readonly #resolver: Resolver;
  readonly #task: Task;
  readonly #closing = new AbortController();
  #copy: ServiceCopy | undefined;

  constructor(options: CopiedServiceOptions) {
    const { clock, log, name, node, random } = options;
    const onChange = (): void => this.vacancies.changed();
    this.#options = options;
    // The agent has applied the datacenter and the port of the name.
    this.destination = { service: name.service, tag: name.tag, id: name.id };
    this.loaded = this.#first.promise;
    this.#sources = new CopiedSources();
    // The agent logs each failover.
    this.#resolver = new Resolver({ sources: this.#sources, zone: ownZone, node, onChange, clock, log: silentLogger });
    this.vacancies = new Vacancies(this.#resolver);
    this.balancer = new Balancer({
      resolver: this.#resolver,
      thawed: (place) => options.frozenProbes.thawed(place),
      resolve: () => undefined,
      clock,
      random: seededRandom(random.below(2 ** 31)),
      log,
    });
    this.#task = new Task(options, {
      name: 'follow a service',
      retry,
      isReported: () => true,
      run: () => this.#poll(),
    });
    this.#task.want();
  }

  isGuarded(): boolean {
    return this.#copy?.isGuarded === true;
  }

  /** Drains no longer wait for this process. Never rejects. */
  async close(): Promise<void> {
    const stopped = this.#task.stop();
    this.#closing.abort();
    await stopped;
    this.#resolver.close();
    // Otherwise the agent notices the end by itself, a little later.
    if (this.#copy !== undefined) await this.#options.ask(this.#target([['leave', '']]), leaveMs).catch(() => {});
  }

  /** Resolves with the pause before the next request. */
  async #poll(): Promise<number> {
    const { ask, isRefusal, log, name } = this.#options;
    const [open, { home }, uses] = [this.balancer.leftOpen(), this.#sources, formatServiceName(name)];
    const wait = open.length === 0 ? waitMs.usual : waitMs.draining;
    const target = this.#target([
      ['hash', this.#copy?.hash ?? ''],
      ['wait', `${home.problem === undefined ? wait : 1}ms`],
      ...formatOpenCalls(open).map((text): [string, string] => ['open', text]),
    ]);
    try {
      const copy = jsonAs(serviceCopy, await ask(target, wait + answerMs, this.#closing.signal));
      if (copy === undefined) throw new Error('its answer is not the copy of a service');
      if (home.problem !== undefined) log.info('the agent lists the instances again', { uses });
      home.problem = undefined;
      if (copy.hash !== this.#copy?.hash) this.#apply(copy);
      return 0;
    } catch (error) {
      if (this.#copy === undefined && isRefusal(error)) this.#first.reject(error);
      else if (home.problem === undefined && !this.#task.isStopped) {
        const consequence = this.#copy === undefined ? 'retrying' : 'using the last known ones';
        log.warn(`the agent does not list the instances; ${consequence}`, { uses, error: messageOf(error) });
      }
      home.problem = messageOf(error);
      throw error;
    }
  }

  #apply(copy: ServiceCopy): void {
    if (copy.refusal !== undefined && copy.refusal !== this.#copy?.refusal) this.#options.log.warn(copy.refusal);
    this.#copy = copy;
    this.#sources.load(copy);
    this.#resolver.update();
    this.balancer.review();
    this.vacancies.changed();
    this.#changed.tell();
    this.#first.resolve();
  }

  #target(more: readonly [string, string][]): string {
    const { caller, client, name } = this.#options;
    const query = new URLSearchParams([['client', client], ['caller', caller], ['dc', name.datacenter ?? ''], ...more]);
    return `${copyPath}/${encodeURIComponent(formatServiceName(name))}?${query}`;
  }
}
