// Takes back, in the background, the rights to names that a host no longer uses. A role grows only by a request of its
// host, so the member that answers one looks at that role. access/identity/unused-permissions.ts decides.

import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import {
  isRegainable,
  type NamedPermission,
  permissionsIn,
  sweepOf,
} from '../../access/identity/unused-permissions.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { hostRecords } from '../../registry/records/access/join-records.ts';
import type { CoreNode } from '../node/core-node.ts';
import { type HostRole, type RoleParts, restoreUsed, revokeRights, rightsPerStep, without } from './host-role.ts';

/** The time before a look at a role. A host that has asked for a right has used it by then. */
export const lookAfterMs = 60_000;
/** A role that finds no room is noted again at the next request of its host. */
const rolesMax = 10_000;

export interface SweepParts extends RoleParts, TaskEnvironment {
  readonly node: Pick<CoreNode, 'hasUsers'>;
}

interface Look {
  readonly dueMs: number;
  /** See `sweepOf`. */
  readonly waiting: ReadonlySet<string>;
}

export class RoleSweeps {
  readonly #parts: SweepParts;
  /** By node, the earliest first. */
  readonly #looks = new Map<string, Look>();
  /** Rights that may be revoked, and that the host may have used a moment before. */
  #inDoubt: { readonly holder: HostRole; readonly rights: readonly NamedPermission[] } | undefined;
  readonly #task: Task;

  constructor(parts: SweepParts) {
    this.#parts = parts;
    this.#task = new Task(parts, { name: 'take back unused rights of hosts', isPatient: true, run: () => this.#run() });
  }

  note(node: string, waiting: Look['waiting'] = new Set()): void {
    if (this.#looks.has(node) ? waiting.size === 0 : this.#looks.size >= rolesMax) return;
    this.#looks.delete(node);
    this.#looks.set(node, { dueMs: this.#parts.clock.monotonicMs() + lookAfterMs, waiting });
    this.#task.want(lookAfterMs);
  }

  close(): void {
    void this.#task.stop();
  }

  async #run(): Promise<number | undefined> {
    await this.#settleDoubt();
    const [first] = this.#looks;
    if (first === undefined) return undefined;
    const [node, { dueMs, waiting }] = first;
    const leftMs = dueMs - this.#parts.clock.monotonicMs();
    if (leftMs > 0) return leftMs;
    // First, so that a request during the look causes another, and a role that fails delays no other.
    this.#looks.delete(node);
    await this.#look(node, waiting).catch((error: unknown) => {
      this.note(node, waiting);
      throw error;
    });
    return 0;
  }

  async #look(node: string, before: Look['waiting']): Promise<void> {
    const { store } = this.#parts;
    // Without authentication no write is denied, so a host would not notice that it has to ask again.
    if (!this.#parts.node.hasUsers) return;
    const [records, role = []] = await Promise.all([
      store.read([hostRecords.key(node)]),
      store.permissionsOf(agentUser(node)),
    ]);
    const host = records.hosts.get(node);
    if (host === undefined || host.formerRights !== undefined) return;
    const holder = { node, host, role };
    const regainable = permissionsIn(role, node).filter((right) => isRegainable(host, right));
    const { due, waiting } = sweepOf(await this.#unused(node, regainable), before);
    for (let start = 0; start < due.length && !this.#task.isStopped; start += rightsPerStep) {
      const rights = await this.#unused(node, due.slice(start, start + rightsPerStep));
      this.#inDoubt = { holder, rights };
      await revokeRights(this.#parts, holder, rights);
      await this.#settleDoubt();
    }
    if (waiting.size > 0) this.note(node, waiting);
  }

  async #unused(node: string, rights: readonly NamedPermission[]): Promise<NamedPermission[]> {
    return without(this.#parts, node, await without(this.#parts, node, rights, 'keys'), 'traces');
  }

  async #settleDoubt(): Promise<void> {
    if (this.#inDoubt !== undefined) await restoreUsed(this.#parts, this.#inDoubt.holder, this.#inDoubt.rights);
    this.#inDoubt = undefined;
  }
}
