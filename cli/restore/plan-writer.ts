// Carries out a plan, one transaction at a time. Each write compares the revision that the plan has
// seen, so a key that a client has changed or locked since then stays as it is, and is reported.
// Deletions come last: a restore that is interrupted early has removed nothing. Only a full
// store gets them first, because they make the room.

import { messageOf } from '../../common/runtime/error-text.ts';
import { isApiError, isTooLarge } from '../../common/wire/api/errors.ts';
import { type Compare, type KeyValue, type RequestOp, TxnRequest } from '../../common/wire/api/generated/messages.ts';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import type { BackupKeys } from './backup-keys.ts';
import { batches } from './batches.ts';
import { type ClusterKeys, halves } from './cluster-keys.ts';
import { restoredValue, type Write } from './key-rules.ts';
import type { RestorePlan } from './restore-plan.ts';

export interface Outcome {
  readonly done: Record<Write['action'], number>;
  /** The keys that a client has changed since the plan was made. */
  readonly changed: string[];
  /** The keys that exceed the cluster's limit for a request. */
  readonly tooLarge: string[];
}

interface Step {
  readonly write: Write;
  /** Undefined for a deletion. */
  readonly value: Buffer | undefined;
}

export class PlanWriter {
  /** Also valid after a failure. */
  readonly outcome: Outcome = { done: { create: 0, replace: 0, delete: 0 }, changed: [], tooLarge: [] };
  readonly #cluster: ClusterKeys;

  constructor(cluster: ClusterKeys) {
    this.#cluster = cluster;
  }

  /** `onProgress` gets the number of keys that have been dealt with. */
  async write(plan: RestorePlan, backup: BackupKeys, onProgress: (keys: number) => void): Promise<void> {
    let keys = 0;
    // A key is in the request twice: in its comparison and in its operation.
    const bytesOf = ({ write, value }: Step): number => 2 * write.key.length + (value?.length ?? 0);
    const sendAll = async (steps: AsyncIterable<Step> | Iterable<Step>): Promise<void> => {
      for await (const batch of batches(steps, bytesOf)) {
        await this.#send(batch);
        keys += batch.length;
        onProgress(keys);
      }
    };
    try {
      await sendAll(stepsOf(plan, backup));
    } catch (error) {
      if (!isApiError(error, 'noSpace') || plan.deletions.length === 0) throw error;
      await sendAll(stepsOf({ ...plan, puts: new Map() }, backup));
      throw new Error(`${messageOf(error)}; the deletions are done, so repeat the command when the alarm has ended`);
    }
  }

  /** Each further call has fewer steps, which bounds the recursion. */
  async #send(steps: readonly Step[]): Promise<void> {
    if (steps.length === 0) return;
    const request = TxnRequest.create({ compare: steps.map(comparisonOf), success: steps.map(operationOf) });
    let hasSucceeded: boolean;
    try {
      hasSucceeded = await this.#cluster.commit(request);
    } catch (error) {
      if (!isTooLarge(error)) throw error;
      if (steps.length === 1) this.outcome.tooLarge.push(steps[0]!.write.key);
      else await this.#sendHalves(steps);
      return;
    }
    if (hasSucceeded) for (const { write } of steps) this.outcome.done[write.action]++;
    else await this.#sendUnchanged(steps);
  }

  async #sendHalves(steps: readonly Step[]): Promise<void> {
    for (const half of halves(steps)) await this.#send(half);
  }

  async #sendUnchanged(steps: readonly Step[]): Promise<void> {
    const rows = await this.#cluster.read(steps.map(({ write }) => write.key));
    const unchanged: Step[] = [];
    for (const [index, step] of steps.entries()) {
      const row = rows[index];
      if ((row?.modRevision ?? 0) === step.write.modRevision) unchanged.push(step);
      // An attempt whose answer was lost, or another client, has made this change.
      else if (isResultOf(step, row)) this.outcome.done[step.write.action]++;
      else this.outcome.changed.push(step.write.key);
    }
    if (unchanged.length < steps.length) await this.#send(unchanged);
    // A key was created before the comparison, and deleted again before the read.
    else if (steps.length > 1) await this.#sendHalves(steps);
    else this.outcome.changed.push(steps[0]!.write.key);
  }
}

async function* stepsOf({ puts, deletions }: RestorePlan, backup: BackupKeys): AsyncGenerator<Step> {
  if (puts.size > 0) {
    for await (const [key, saved] of backup.values(puts)) {
      const write = puts.get(key)!;
      yield { write, value: restoredValue(write, saved) };
    }
  }
  for (const write of deletions) yield { write, value: undefined };
}

function isResultOf({ value }: Step, row: KeyValue | undefined): boolean {
  return value === undefined ? row === undefined : row?.lease === 0n && row.value.equals(value);
}

function comparisonOf({ write }: Step): Compare {
  return isUnchanged(Buffer.from(write.key, 'latin1'), write.modRevision);
}

function operationOf({ write, value }: Step): RequestOp {
  const key = Buffer.from(write.key, 'latin1');
  return value === undefined ? remove(key) : put(key, value);
}
