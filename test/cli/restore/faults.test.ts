// An online restore whose calls fail, or exceed the limits of the cluster.

import test, { type ExecutionContext } from 'ava';
import { BackupKeys } from '../../../cli/restore/backup-keys.ts';
import { ClusterKeys } from '../../../cli/restore/cluster-keys.ts';
import { KeyBudget } from '../../../cli/restore/key-budget.ts';
import { PlanWriter } from '../../../cli/restore/plan-writer.ts';
import { planRestore } from '../../../cli/restore/restore-plan.ts';
import { isRead } from '../../../common/client/calls/retry-policy.ts';
import { openFileAccess } from '../../../common/snapshot/bbolt/file-access.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { BackedUpCluster, calls, numberedKeys } from './backed-up-cluster.ts';

const tree = numberedKeys('tree/', 300);

/** A cluster that has lost the tree since its backup, and has the key `extra` instead. */
async function damagedCluster(t: ExecutionContext): Promise<BackedUpCluster> {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  await cluster.put(tree);
  await cluster.save();
  await cluster.deleteTree('');
  await cluster.put({ extra: '1' });
  return cluster;
}

/** Restores, but gets `error` instead of the answer to the second write. */
async function restoreWith(t: ExecutionContext, { client, file }: BackedUpCluster, error: Error): Promise<PlanWriter> {
  let writes = 0;
  const txn: Service['txn'] = async (request, call) => {
    const response = await client.txn(request, call);
    if (!isRead('txn', request) && ++writes === 2) throw error;
    return response;
  };
  const cluster = new ClusterKeys({ range: (request, call) => client.range(request, call), txn }, calls);
  const access = await openFileAccess(file);
  t.teardown(() => access[Symbol.asyncDispose]());
  const options = { prefix: '', budget: new KeyBudget(), onProgress: () => {} };
  const backup = await BackupKeys.read(access, options);
  const plan = await planRestore({ ...options, backup: backup.keys, cluster, registrations: [] });
  const writer = new PlanWriter(cluster);
  await writer.write(plan, backup, options.onProgress);
  return writer;
}

test('a write whose answer is lost counts as done, and not as a change by a client', async (t) => {
  const cluster = await damagedCluster(t);

  const { outcome } = await restoreWith(t, cluster, new TransportError('connection lost', false));

  t.deepEqual(outcome, { done: { create: 300, replace: 0, delete: 1 }, changed: [], tooLarge: [] });
  t.deepEqual(await cluster.keys(), tree);
});

test('a second run does what an interrupted one has left', async (t) => {
  const cluster = await damagedCluster(t);
  await t.throwsAsync(restoreWith(t, cluster, new Error('interrupted')), { message: 'interrupted' });

  const { stdout } = await cluster.restore('--yes');

  t.regex(stdout, /to create: 44, to replace: 0, to delete: 1, already equal: 256\n/);
  t.deepEqual(await cluster.keys(), tree);
});

test('in a full store, a restore makes its deletions, so that the next run has room', async (t) => {
  const cluster = await damagedCluster(t);

  await t.throwsAsync(restoreWith(t, cluster, apiError('noSpace')), {
    message: /space exceeded; the deletions are done/,
  });

  t.regex((await cluster.restore('--yes')).stdout, /to delete: 0,/);
  t.deepEqual(await cluster.keys(), tree);
});

test('a cluster with low limits gets smaller transactions, and a value that cannot fit is reported', async (t) => {
  const source = new BackedUpCluster(t, await rollcallEndpoint(t));
  await source.put({ ...tree, large: 'x'.repeat(200_000) });
  await source.save();
  const { endpoints } = await TestCluster.start(t, 1, ['--max-txn-ops=10', '--max-request-bytes=100000']);
  const strict = Object.assign(new BackedUpCluster(t, endpoints[0]!), { file: source.file });

  const first = await strict.restore();

  t.is(first.exitCode, 1);
  t.regex(first.stdout, /^too-large "large"\nKeys created: 300,/m);
  t.regex(first.stderr, /too low for 1 of the keys/);
  t.deepEqual(await strict.keys(), tree);
  t.regex((await strict.restore('--dry-run')).stdout, /already equal: 300\n/);
});

test('more keys than fit into memory are refused with advice, and a prefix helps', async (t) => {
  const access = await openFileAccess((await damagedCluster(t)).file);
  t.teardown(() => access[Symbol.asyncDispose]());
  const read = (prefix: string): Promise<BackupKeys> =>
    BackupKeys.read(access, { prefix, budget: new KeyBudget(50_000), onProgress: () => {} });

  await t.throwsAsync(read(''), { message: /restore them in parts, with --prefix/ });
  t.is((await read('tree/01')).keys.size, 100);
});
