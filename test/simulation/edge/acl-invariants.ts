// The promises about ACLs: no reader falls open, each follows the cluster when it can, and says so when
// it cannot. watcher.ts checks that a change of rights ends a blocking query.

import type { AclTable } from '../../../access/acl/acl-table.ts';
import type { Random } from '../../../common/runtime/random.ts';
import { digestOf } from '../../../registry/records/names/token-digest.ts';
import { demand } from '../journal.ts';
import { AclOperator, secret } from './acl-operator.ts';
import { aclExcuses } from './excuses.ts';
import type { Site } from './machine.ts';
import type { SimReader } from './reader.ts';
import { readMs, rules } from './rules.ts';

export class AclInvariants {
  readonly operator: AclOperator;
  readonly #site: Site;
  /** What the cluster has; undefined while that may be changing. */
  #stored: { readonly table: AclTable; readonly atMs: number } | undefined;
  #isReading = false;
  #hasLostAll = false;
  #isStopped = false;

  constructor(site: Site) {
    this.#site = site;
    this.operator = new AclOperator('acl operator', site);
  }

  keepChanging(schedule: Random): void {
    this.#site.timeline.after(schedule.below(20_000), () => {
      if (this.#isStopped) return;
      void this.operator.hide(`host-${schedule.below(4)}`);
      this.keepChanging(schedule);
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  lose(what: 'all' | 'mode'): void {
    this.#hasLostAll ||= what === 'all';
    void this.operator.lose(what);
  }

  /** `isSettled`: the reader and the core are. */
  check(reader: SimReader, isSettled: boolean): void {
    const { acls, disk, hasDefaultToken, name } = reader;
    if (!reader.isServing || acls === undefined) return;
    const { knowledge, mode, report } = acls.rules;
    const table = isSettled ? this.#table() : undefined;
    const cannotKnow = !hasDefaultToken && this.#hasLostAll && !disk.isFaultless && table?.mode === undefined;
    const isOpen = mode !== 'enforce' && knowledge !== 'unknown';
    const isExcused = this.#site.journal.excuses.note(aclExcuses, isOpen && cannotKnow && 'nothingLeft');
    demand(!isOpen || isExcused, () => `${rules.closed}: ${name} enforces none`);
    if (table === undefined || cannotKnow) return;
    const isReported = report.trouble === (table.mode === undefined ? 'lost' : undefined);
    demand(isReported, () => `${rules.closed}: ${name} reports ${JSON.stringify(report)} for the mode ${table.mode}`);
    if (table.mode === undefined) return;
    const token = table.tokenWith(digestOf(secret));
    const isCurrent = acls.holderOf(secret)?.rights.digest === (token && table.rightsOf(token, 'dc1').digest);
    demand(isCurrent, () => `${rules.closed}: ${name} has old rights`);
  }

  async checkRestored(): Promise<void> {
    await this.operator.restore();
    const { mode } = await this.operator.read();
    demand(mode === 'enforce', () => `${rules.closed}: a restore has not brought the mode back`);
  }

  #table(): AclTable | undefined {
    const { core, timeline } = this.#site;
    const calmMs = this.operator.isBusy ? 0 : Math.min(this.operator.changes.calmMs, core.trouble.calmMs);
    if (calmMs <= readMs) return undefined;
    if (this.#stored !== undefined && this.#stored.atMs > timeline.nowMs - calmMs) return this.#stored.table;
    if (this.#isReading) return undefined;
    const atMs = timeline.nowMs;
    this.#isReading = true;
    this.operator
      .read()
      .then(
        (table) => (this.#stored = { table, atMs }),
        () => {},
      )
      .finally(() => (this.#isReading = false));
    return undefined;
  }
}
