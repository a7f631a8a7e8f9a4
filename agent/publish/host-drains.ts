// Makes the drains of this host follow what only its agent knows. Before anything is published, they go to the new
// name of the host, or of a service. Later, it ends those of the definitions that were removed while their instances
// were not registered, and those of the former names. The keeper ends all others (registry/DESIGN.md).

import type { MachineMemory } from '../../access/clones/machine-memory.ts';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { Task, type TaskEnvironment, untilDone } from '../../common/runtime/tasks/task.ts';
import { unless } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { isAbsent, isUnchanged, remove } from '../../common/wire/api/txn.ts';
import { copyDrains, copyMark, marksIn, marksOnNode, writeMark } from '../../registry/publish/mark-calls.ts';
import { readKeys } from '../../registry/publish/record-calls.ts';
import type { RegistrarOptions } from '../../registry/publish/registrar-options.ts';
import {
  type DrainMark,
  drainedKey,
  nodeDrainRecords,
  processOf,
} from '../../registry/records/drains/drained-instances.ts';
import { serviceNames } from '../../registry/records/instances/instance.ts';
import { instanceKey, nodeKey } from '../../registry/records/layouts/key-layout.ts';
import type { SourcedService } from '../definitions/definition-files.ts';
import type { ServiceTable } from '../state/service-table.ts';

const pauseMs = 1_000;
/** An instance or a node that is still registered after so many pauses belongs to somebody else. */
const looksMax = 600;
/** A reader may get the end of a node's mark before the end of its instances. */
const lingerMs = 5_000;
const retry = { minMs: 200, maxMs: 1_000 } as const;
/** Containers may come and go while the cluster is away. */
const removalsMax = 1_000;

export interface HostDrainsOptions extends TaskEnvironment, Pick<RegistrarOptions, 'isShuttingDown'> {
  readonly service: Service;
  readonly node: string;
  readonly table: ServiceTable;
  readonly past?: MachineMemory | undefined;
  /** The drains of its name may be those of its original. */
  readonly isCopy: boolean;
}

/** Resolves with false if it must be taken again later. */
type Step = () => Promise<boolean>;

export class HostDrains {
  readonly #options: HostDrainsOptions;
  /** With the number of attempts that each has left. */
  readonly #steps = new Map<Step, number>();
  readonly #task: Task;

  constructor(options: HostDrainsOptions) {
    this.#options = options;
    this.#task = new Task(options, {
      name: 'end the drains of removed instances',
      isPatient: true,
      run: () => this.#run(),
    });
  }

  /**
   * Resolves with true when the agent may publish, and with false if it has stopped before. `last` has the services of
   * the last agent's files. The table must have those of the present files.
   */
  async inherit(last: readonly SourcedService[]): Promise<boolean> {
    const { isCopy, past, table } = this.#options;
    const changed = last.filter(
      ({ definition }) => table.row(definition.id).file?.definition.service !== definition.service,
    );
    if (past?.formerNode !== undefined || (changed.length > 0 && !isCopy)) {
      const isOver = (): boolean => this.#task.isStopped;
      const task = { name: 'take over the drains of the last agent', retry, isPatient: true, isOver };
      await untilDone(this.#options, task, () => this.#carry(changed));
      if (isOver()) return false;
    }
    void past?.begin();
    return true;
  }

  /** These are the last services of a container that somebody has removed. */
  removed(services: readonly SourcedService[]): void {
    const { isShuttingDown, table } = this.#options;
    for (const each of this.#steps.size < removalsMax ? services : []) {
      // Its successor may have the id already, and may have been drained since.
      if (table.get(each.definition.id) !== undefined) continue;
      this.#add(async () => {
        const marks = await this.#marksOf(each);
        if (marks.length > 0 && !(await isShuttingDown?.()))
          for (const mark of marks) this.#end(mark, `${each.source} was removed`);
        return true;
      });
    }
  }

  close(): void {
    void this.#task.stop();
  }

  async #carry(changed: readonly SourcedService[]): Promise<void> {
    const { node, past, service, table } = this.#options;
    const formerNode = past?.formerNode;
    if (formerNode !== undefined) await copyDrains(service, { from: formerNode, to: node });
    const ended: DrainMark[] = [];
    for (const each of changed) {
      const now = table.get(each.definition.id)?.definition.service;
      for (const mark of now === each.definition.service ? [] : await this.#marksOf(each)) {
        const name = now && serviceNames(now).service;
        if (name === mark.service) continue;
        if (name !== undefined) await copyMark(service, mark, { ...mark, service: name });
        ended.push(mark);
      }
    }
    for (const mark of ended) this.#end(mark, 'no longer defined there');
    if (formerNode !== undefined) this.#leave(formerNode);
  }

  async #marksOf({ definition: { id, service } }: SourcedService): Promise<readonly DrainMark[]> {
    const { node } = this.#options;
    const marks = await marksIn(
      this.#options.service,
      prefixRange(drainedKey(serviceNames(service).service, `${node}~`)),
    );
    return marks.filter(({ process }) => process === processOf({ node, id }));
  }

  /** Not while the instance is registered, which it may still be under the lease of the last agent. */
  #end({ modRevision, service: name, slot }: DrainMark, why: string): void {
    const { node, service, table } = this.#options;
    const [key, instance] = [drainedKey(name, slot), instanceKey(name, slot)];
    this.#add(async () => {
      if ((await readKeys(service, [key])).get(key)?.modRevision !== modRevision) return true;
      const isWanted = table.list().some((it) => it.key === instance);
      const compare = [isUnchanged(key, modRevision), ...(isWanted ? [] : [isAbsent(instance)])];
      return writeMark(service, remove(key), { node, why, compare });
    });
  }

  /** A host that has joined may not change the drains of its former name. A core node has done that, if it could be sure. */
  #leave(formerNode: string): void {
    const { clock, node, service } = this.#options;
    const [record, why] = [nodeKey(formerNode), `it was renamed to ${node}`];
    let goneMs: number | undefined;
    this.#add(async () => {
      if ((await readKeys(service, [record])).size > 0) return false;
      goneMs ??= clock.monotonicMs();
      if (clock.monotonicMs() < goneMs + lingerMs) return false;
      await writeMark(service, remove(nodeDrainRecords.key(formerNode)), { node, why, compare: [isAbsent(record)] });
      for (const mark of await marksOnNode(service, formerNode)) this.#end(mark, why);
      return true;
    });
  }

  #add(step: Step): void {
    this.#steps.set(step, looksMax);
    this.#task.want();
  }

  async #run(): Promise<number | undefined> {
    for (const [step, looks] of this.#steps) {
      if (this.#task.isStopped) break;
      const isDone = (await unless(['permissionDenied'], step)) ?? true;
      if (isDone || looks === 1) this.#steps.delete(step);
      else this.#steps.set(step, looks - 1);
    }
    return this.#steps.size > 0 ? pauseMs : undefined;
  }
}
