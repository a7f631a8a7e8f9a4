// A running cluster with a file for its backup, and the commands that tests of the online restore
// need. Keys and values are texts in latin1.

import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { ClusterClient } from '../../../common/client/cluster-client.ts';
import { networkClient } from '../../../common/client/network-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { eventually } from '../../harness/eventually.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { RunningVerb, runToEnd, type VerbResult } from '../verb-run.ts';

export const calls = { call: () => outgoingCall({ timeoutMs: 30_000 }), clock: realClock, random: systemRandom };

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');

/** `tree/0000` and so on, with their numbers as values. */
export function numberedKeys(prefix: string, count: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, n) => [prefix + String(n).padStart(4, '0'), `${n}`]));
}

export class BackedUpCluster {
  readonly endpoint: string;
  readonly file: string;
  readonly client: ClusterClient;

  constructor(t: ExecutionContext, endpoint: string) {
    this.endpoint = endpoint;
    this.file = join(memoryDirectory(t), 'backup.db');
    this.client = networkClient({ ...calls, endpoints: [endpoint], log: silentLogger, connectTimeoutMs: 20_000 });
    t.teardown(() => this.client.close());
  }

  async put(keys: Readonly<Record<string, string>>, lease = 0n): Promise<void> {
    const puts = Object.entries(keys).map(([key, value]) =>
      m.RequestOp.create({ requestPut: m.PutRequest.create({ key: bytes(key), value: bytes(value), lease }) }),
    );
    while (puts.length > 0) await this.client.txn(m.TxnRequest.create({ success: puts.splice(0, 100) }), calls.call());
  }

  async deleteTree(prefix: string): Promise<void> {
    await this.client.deleteRange(m.DeleteRangeRequest.create(prefixRange(bytes(prefix))), calls.call());
  }

  async lease(): Promise<bigint> {
    return (await this.client.leaseGrant(m.LeaseGrantRequest.create({ ttl: 600 }), calls.call())).id;
  }

  async keys(prefix = ''): Promise<Record<string, string>> {
    const { kvs } = await this.client.range(m.RangeRequest.create(prefixRange(bytes(prefix))), calls.call());
    return Object.fromEntries(kvs.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')]));
  }

  async revision(): Promise<number> {
    return (await this.client.range(m.RangeRequest.create({ key: bytes('a') }), calls.call())).header!.revision;
  }

  async save(): Promise<void> {
    const { exitCode, stderr } = await runToEnd([`--endpoints=${this.endpoint}`, 'snapshot', 'save', this.file]);
    if (exitCode !== 0) throw new Error(stderr);
  }

  restoreArgs(...flags: readonly string[]): string[] {
    return [`--endpoints=${this.endpoint}`, 'snapshot', 'restore', this.file, '--online', ...flags];
  }

  restore(...flags: readonly string[]): Promise<VerbResult> {
    return runToEnd(this.restoreArgs(...flags));
  }

  /** Starts a restore whose input is a terminal. */
  restoreAtTerminal(...flags: readonly string[]): RunningVerb {
    const verb = new RunningVerb(this.restoreArgs(...flags), { keepInputOpen: true });
    Object.assign(verb.input, { isTTY: true });
    return verb;
  }

  /** Resolves when the restore has made its plan, and waits for an answer. */
  async restoreUntilAsked(): Promise<RunningVerb> {
    const verb = this.restoreAtTerminal();
    await eventually('the restore asks', () => verb.stderr.includes('Make these changes?'));
    return verb;
  }
}
