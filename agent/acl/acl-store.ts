// The ACLs for those who manage them through this host. It reads the host's own table, once that has
// caught up with the cluster, so a change is in force here when its client gets the answer.

import { lostAdvice } from '../../access/acl/acl-problems.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import { type AclChange, writeAcls } from '../../access/acl/acl-writes.ts';
import type { FollowedAcls } from '../../access/acl/followed-acls.ts';
import { retryOnConflict } from '../../common/client/conflicts.ts';
import { ViewAge } from '../../common/client/watch/view-age.ts';
import { noAnswer } from '../../common/runtime/at-most.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Holder } from '../../common/runtime/limits/fair-share.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { waitUntil } from '../../common/runtime/wait.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { readKeys } from '../../registry/kv/kv-reads.ts';
import { aclKey, aclModeRecord, aclVersionRecord } from '../../registry/records/access/acl-records.ts';
import type { ConsulKv } from '../kv/consul-kv.ts';
import { Refusal } from '../refusal.ts';
import { ChangeQueue } from '../requests/change-queue.ts';
import { asked } from '../requests/kv-answers.ts';
import { refuseUnconfirmed } from '../requests/read-age.ts';

const catchUpMs = 5000;
/** Each attempt that fails means that another host's change has succeeded. */
const attemptsMax = 100;
const lostText = `nothing was changed: the cluster has lost its ACLs, and all tokens that this host knows stay valid; ${lostAdvice}`;

export interface AclStoreOptions {
  readonly rules: FollowedAcls;
  readonly service: Service;
  readonly clock: Clock;
  /** The name of this host, for advice. */
  readonly node: string;
  readonly limitList?: LimitList | undefined;
}

/** Its methods reject with a Refusal. */
export class AclStore {
  readonly #options: AclStoreOptions;
  readonly #queue: ChangeQueue;

  constructor(options: AclStoreOptions) {
    this.#options = options;
    this.#queue = new ChangeQueue('ACLs', options.limitList);
  }

  /** With every change that has been acknowledged. If the cluster has lost its ACLs, those in force here. */
  async current(): Promise<AclTable> {
    return (await this.#stored()) ?? this.#options.rules.table;
  }

  /**
   * `decide` may run several times, and may throw a Refusal. `tokens`: the ids of those that it relies on.
   * Resolves with a table that has the changes.
   */
  change(
    client: Holder,
    decide: (table: AclTable) => readonly AclChange[],
    tokens: readonly string[] = [],
  ): Promise<AclTable> {
    return this.#queue.run(client, () => this.#change(decide, tokens));
  }

  async #change(decide: (table: AclTable) => readonly AclChange[], tokens: readonly string[]): Promise<AclTable> {
    const exhausted = (): Error => new Refusal(429, 'the ACLs are being changed by others; try again');
    return retryOnConflict({ attemptsMax, exhausted }, async () => {
      const table = await this.#stored();
      if (table === undefined) throw new Refusal(409, lostText);
      const changes = decide(table);
      if (changes.length === 0) return table;
      const basis = [
        ...tokens.map((id) => ['tokens', id] as const),
        ...changes.flatMap((it) => ('put' in it ? [[it.list, it.put.id] as const] : [])),
      ].flatMap(([list, id]) => {
        const modRevision = table.get(list, id)?.modRevision;
        return modRevision ? { key: aclKey(list, id), modRevision } : [];
      });
      const write = { after: table.revision, lastMode: table.lastMode, changes, basis };
      const revision = await writeAcls(this.#options.service, write).catch((error) =>
        refuse(error, this.#options.node),
      );
      if (revision === undefined) return undefined;
      // In a full store, removals leave the version as it is.
      const isOver = (now: AclTable): boolean =>
        now.revision > write.after ||
        changes.every((it) => 'remove' in it && !now.get(it.list, it.remove)?.modRevision);
      return reached(this.#options, revision, isOver);
    });
  }

  /** Undefined if the cluster has lost them. */
  #stored(): Promise<AclTable | undefined> {
    return asked(async () => {
      const revision = await readVersion(this.#options.service);
      return revision === undefined ? undefined : reached(this.#options, revision);
    });
  }
}

/**
 * The result resolves when the rules by which this host judges a request have every change that has been
 * acknowledged. It reads like the keys do, so that the holder of a lock is refused neither later nor sooner.
 */
export function rulesConfirmation(rules: FollowedAcls, kv: ConsulKv): (signal: AbortSignal) => Promise<void> {
  const { clock, guard, service } = kv;
  const age = new ViewAge({
    clock,
    watchedAtMs: () => clock.monotonicMs() - rules.ageMs,
    readRevision: async () => (await readVersion(service)) ?? 0,
    reach: async (revision) => void (await reached({ clock, rules }, revision)),
  });
  return async (signal) => {
    // The cluster may have begun to enforce what this host only logs.
    const mayBeEnforced = rules.mode === 'enforce' || (rules.mode !== 'off' && rules.report.trouble === undefined);
    if (mayBeEnforced) await guard.patiently(() => age.confirm(), signal).catch(refuseUnconfirmed);
  };
}

/** The revision of the last change; undefined if the cluster has no ACLs. */
async function readVersion(service: Service): Promise<number | undefined> {
  const { rows } = await readKeys(service, [aclModeRecord.key(), aclVersionRecord.key()]);
  return rows[0]?.key === aclModeRecord.key() ? (rows[1]?.modRevision ?? 0) : undefined;
}

async function reached(
  { clock, rules }: Pick<AclStoreOptions, 'clock' | 'rules'>,
  revision: number,
  isOver: (table: AclTable) => boolean = () => true,
): Promise<AclTable> {
  const isMet = (): boolean => rules.table.revision >= revision && isOver(rules.table);
  const isReached = await waitUntil(clock, { isMet, changes: rules.onChange, timeoutMs: catchUpMs });
  return isReached ? rules.table : noAnswer(catchUpMs);
}

function refuse(error: unknown, node: string): never {
  if (!isApiError(error, 'permissionDenied')) throw error;
  const advice = `to allow it: rollcall auth setup --agent ${node} --acl`;
  throw new Refusal(403, `Permission denied: this host's user may not change ACLs; ${advice}`);
}
