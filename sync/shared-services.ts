// `rollcall dev --shared`: copies the services of a shared cluster that do not run here into the local one, with their
// drains, rules and aliases. The shared cluster is only read, and only where a viewer may. DESIGN.md has the rules.

import { isDenied } from '../common/client/is-denied.ts';
import { createMirror, type Mirror } from '../common/client/watch/mirror.ts';
import { withDeadline } from '../common/runtime/at-most.ts';
import { Task, type TaskEnvironment } from '../common/runtime/tasks/task.ts';
import { toldTo, waitUntil } from '../common/runtime/wait.ts';
import { type Event, EventEventType, type KeyValue } from '../common/wire/api/generated/messages.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import { Catalog } from '../registry/catalog/catalog.ts';
import type { DesiredRecord } from '../registry/publish/desired-record.ts';
import { Registrar } from '../registry/publish/registrar.ts';
import { drainedPrefix, nodeDrainRecords } from '../registry/records/drains/drained-instances.ts';
import { formatInstance, type Instance } from '../registry/records/instances/instance.ts';
import { instanceRecords } from '../registry/records/instances/instance-value.ts';
import { instanceKey, rollcallLayout } from '../registry/records/layouts/key-layout.ts';
import { aliasRecords } from '../registry/records/routing/service-alias.ts';
import { policyRecords } from '../registry/records/routing/service-policy.ts';
import { rulesRecords } from '../registry/records/routing/service-rules.ts';

const origin = 'the shared cluster';
const prefixes = [
  ...[instanceRecords, nodeDrainRecords, rulesRecords, policyRecords, aliasRecords].map(({ prefix }) => prefix),
  drainedPrefix(),
];
const readMsMax = 15_000;
const copyMsMax = 120_000;
const restMs = 50;
const leaseTtlSeconds = 15;

export interface SharedServicesOptions extends TaskEnvironment {
  readonly shared: Service;
  readonly local: Service;
}

export class SharedServices {
  readonly #options: SharedServicesOptions;
  readonly #shared: ViewedRegistry;
  readonly #local: ViewedRegistry;
  readonly #registrar: Registrar;
  readonly #task: Task;
  readonly #listeners = new Set<() => void>();
  /** The labels of the shared services that a local instance replaces. */
  readonly #replaced = new Set<string>();
  readonly #records = new WeakMap<Instance, DesiredRecord>();

  constructor(options: SharedServicesOptions) {
    const onChange = (): void => {
      this.#task.want();
      for (const listener of this.#listeners) listener();
    };
    this.#options = options;
    this.#registrar = new Registrar({ ...options, service: options.local, leaseTtlSeconds });
    this.#task = new Task(options, {
      name: 'copy the shared services',
      isReady: () => this.#isRead,
      run: () => this.#copy(),
    });
    this.#shared = new ViewedRegistry(options.shared, options, onChange);
    this.#local = new ViewedRegistry(options.local, options, onChange);
  }

  /** Resolves when the local cluster has the first copy. Rejects if the shared one cannot be read. */
  async copied(): Promise<void> {
    const { clock } = this.#options;
    const isMet = (): boolean => this.#isRead || isDenied(this.#shared.problem);
    await waitUntil(clock, { isMet, changes: toldTo(this.#listeners), timeoutMs: readMsMax });
    if (!this.#isRead) throw this.#shared.problem ?? new Error('it does not answer');
    await this.#task.runNow();
    await withDeadline(clock, copyMsMax, this.#registrar.idle());
  }

  /** Removes the copies. */
  async close(): Promise<void> {
    for (const view of [this.#shared, this.#local]) view.close();
    await this.#task.stop();
    await this.#registrar.stop(readMsMax);
  }

  get #isRead(): boolean {
    return this.#shared.isRead && this.#local.isRead;
  }

  async #copy(): Promise<void> {
    const [{ catalog }, desired] = [this.#shared, new Map<string, DesiredRecord>()];
    // What somebody has set here stays.
    const set = (key: string, value: string): void => {
      if (this.#local.rows.get(key)?.lease !== 0n) desired.set(key, { value, essence: value });
    };
    for (const entry of catalog.services()) {
      const { label } = entry;
      if (this.#runsHere(label)) {
        this.#replaced.add(label);
        continue;
      }
      if (this.#replaced.delete(label))
        this.#options.log.warn(`${entry.name} no longer runs here: its calls now go to the shared cluster`);
      for (const { instance } of entry.whole().members())
        desired.set(
          instanceKey(instance.service, instance.slot),
          this.#records.getOrInsertComputed(instance, recordOf),
        );
      const [rules, policy] = [catalog.routing.rules.of(label), catalog.routing.policyOf(label)];
      if (Object.keys(rules).length > 0) set(rulesRecords.key(label), rulesRecords.format(rules));
      if (policy !== undefined) set(policyRecords.key(label), policyRecords.format({ ...policy, failover: [] }));
    }
    for (const [name, service] of catalog.routing.aliases)
      if (!this.#runsHere(name)) set(aliasRecords.key(name), aliasRecords.format({ service }));
    this.#registrar.setDesired(desired);
    this.#task.rest(restMs);
  }

  /** An instance that fails still counts, so that its calls do not go to the shared one unnoticed. */
  #runsHere(label: string): boolean {
    const members = this.#local.catalog.service(label)?.whole().members() ?? [];
    return Iterator.from(members).some(({ instance }) => instance.origin !== origin && instance.status !== 'draining');
  }
}

/** It keeps its address, even if this machine has the name of its node. */
function recordOf({ onHostAddress: _, ...instance }: Instance): DesiredRecord {
  const value = formatInstance({ ...instance, origin });
  return { value, essence: value };
}

/** The instances and rules of a cluster, from one watch for each part that a viewer may read. */
class ViewedRegistry {
  /** It has no holds, which need all changes in their order. */
  readonly catalog = new Catalog([rollcallLayout(undefined, false)]);
  readonly rows = new Map<string, KeyValue>();
  /** Why a part cannot be read. */
  problem: Error | undefined;
  readonly #unread = new Set(prefixes);
  readonly #mirrors: readonly Mirror[];

  constructor(service: Service, environment: TaskEnvironment, onChange: () => void) {
    const layout = this.catalog.layouts[0]!;
    const store = ({ kv, type }: Pick<Event, 'kv' | 'type'>): unknown =>
      type === EventEventType.PUT ? this.rows.set(kv!.key.toString(), kv!) : this.rows.delete(kv!.key.toString());
    this.#mirrors = prefixes.map((prefix) =>
      createMirror(service, {
        ...environment,
        prefix,
        onSnapshot: (kvs, revision) => {
          for (const key of this.rows.keys()) if (key.startsWith(prefix)) this.rows.delete(key);
          for (const kv of kvs) store({ kv, type: EventEventType.PUT });
          this.#unread.delete(prefix);
          if (this.isRead) this.catalog.load(layout, [...this.rows.values()], revision);
          onChange();
        },
        onChange: (events, revision) => {
          for (const event of events) store(event);
          if (this.isRead) this.catalog.apply(layout, events, Math.max(revision, this.catalog.revision));
          onChange();
        },
        onConnection: (state, error) => {
          if (state === 'lost' && this.isRead && this.problem === undefined)
            environment.log.warn('cannot read the shared cluster: keeping its last services', {
              error: error?.message,
            });
          if (state !== 'loading') this.problem = error;
          onChange();
        },
      }),
    );
  }

  get isRead(): boolean {
    return this.#unread.size === 0;
  }

  close(): void {
    for (const mirror of this.#mirrors) mirror.close();
  }
}
