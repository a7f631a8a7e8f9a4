// Earlier values through a real host: Consul's API on a core node and on etcd, restores, and the page.

import test, { type ExecutionContext } from 'ava';
import { keyId, keyName } from '../../dashboard/page/model/key-ids.ts';
import type { DeletedKeys, ShownKey } from '../../registry/kv/key-messages.ts';
import { BackedUpCluster } from '../cli/restore/backed-up-cluster.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { axeViolations, closeBrowser, openPage } from '../harness/browser.ts';
import { Etcd } from '../harness/etcd.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withEtcd, withTools } from '../harness/tools.ts';

test.after.always(closeBrowser);

async function start(t: ExecutionContext, etcd?: Etcd) {
  t.timeout(120_000);
  const [client, peer, port] = (await freePorts(3)) as [number, number, number];
  if (etcd === undefined) await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const cluster = new BackedUpCluster(t, etcd?.endpoint ?? `http://127.0.0.1:${client}`);
  const endpoints = `--endpoints=${cluster.endpoint}`;
  await startRollcall(t, ['agent', endpoints, `--http-addr=127.0.0.1:${port}`, '--node=a', '--advertise=127.0.0.1']);
  const url = `http://127.0.0.1:${port}`;
  const ask = async (path: string, method = 'GET', body: string | null = null) => {
    const response = await fetch(`${url}/${path}`, { method, body });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  };
  const run = async (...args: string[]): Promise<string> => {
    const { exitCode, stderr, stdout } = await runToEnd([endpoints, ...args]);
    if (exitCode !== 0) throw new Error(stderr);
    return Buffer.from(stdout, 'latin1').toString();
  };
  const put = async (path: string, value: string) => t.true(await ask(`v1/kv/${path}`, 'PUT', value));
  const earlier = async (name: string) =>
    ((await ask(`ui/data/key?key=${keyId(name, true)}&earlier=all`)) as ShownKey).earlier.map(({ value }) => value);
  const compact = async () => run('compaction', String(await cluster.revision()));
  await run('earlier-values', 'keep', 'app/é/');
  return { cluster, url, ask, run, put, earlier, compact };
}

async function keepsEveryWay(t: ExecutionContext, etcd?: Etcd): Promise<void> {
  const { ask, run, put, earlier, compact } = await start(t, etcd);
  const key = 'app/é/k';
  const txn = (...rows: string[][]) =>
    ask(
      'v1/txn',
      'PUT',
      JSON.stringify(rows.map(([Verb, Key, value = '']) => ({ KV: { Verb, Key, Value: btoa(value) } }))),
    );
  const { ID } = await ask('v1/session/create', 'PUT');
  for (const name of [key, 'app/other']) for (const value of ['0', '1']) await put(name, value);
  t.false(await ask(`v1/kv/${key}?cas=1`, 'PUT', 'lost'));
  await put(`${key}?cas=${(await ask(`v1/kv/${key}`))[0].ModifyIndex}`, '2');
  for (const [verb, value] of [
    ['acquire', '2'],
    ['release', '3'],
    ['acquire', '4'],
  ])
    await put(`${key}?${verb}=${ID}`, value!);
  await ask(`v1/kv/${key}`, 'DELETE');
  await txn(['set', key, '5']);
  await txn(['delete-tree', 'app/é/'], ['set', key, '6']);
  await txn(['delete-tree', 'app/é/']);
  for (const value of ['x', 'y']) {
    const { Results } = await txn(...Array.from({ length: 128 }, (_, at) => ['set', `app/é/n${at}`, value]));
    t.is(Results[0].KV.ModifyIndex, (await ask('v1/kv/app/é/n127'))[0].ModifyIndex);
    await put('app/é/large', value.repeat(512 * 1024));
  }
  await ask('v1/kv/app?recurse', 'DELETE');
  await put('app/é/n120', 'back');
  t.regex(await run('earlier-values', 'keep'), /\n"app\/é\/"\n$/);
  t.regex(await run('earlier-values', 'keep', '--stop', 'app/é/'), /^Only changes on the dashboard/);
  await put('app/é/n120', 'again');
  await compact();

  t.deepEqual(await earlier(key), [...'6543210']);
  t.deepEqual([await earlier('app/é/n120'), await earlier('app/other')], [['y', 'x'], []]);
  t.is((await earlier('app/é/large')).length, 2);
  t.like(await ask('ui/data/keys/deleted'), { keys: { length: 100 }, hasMore: true });
  const { keys } = (await ask('ui/data/keys/deleted?text=20')) as DeletedKeys;
  t.deepEqual(
    keys.map((each) => keyName(each.key)),
    ['app/é/n20'],
  );
  t.is(await run('earlier-values', 'purge', '--prefix', 'app/é/n'), 'Kept values deleted: 256\n');
}

test.serial("each of Consul's changes keeps the value below a chosen prefix", (t) => keepsEveryWay(t));
withEtcd.serial('the same holds on etcd', async (t) => keepsEveryWay(t, await Etcd.start(t)));

test.serial('an online restore adds kept values, also in another cluster, and shows no purged one', async (t) => {
  const { cluster, run, put, earlier, compact } = await start(t);
  for (const name of ['k', 'secret']) for (const value of 'abc') await put(`app/é/${name}`, value);
  await cluster.save();
  await put('app/é/k', 'd');
  await run('earlier-values', 'purge', 'app/é/secret');
  t.like(await cluster.restore(), { exitCode: 0 });
  await compact();
  t.deepEqual([await earlier('app/é/k'), await earlier('app/é/secret')], [[...'cba'], []]);
  const other = await start(t);
  await other.run('snapshot', 'restore', '--online', cluster.file);
  await other.put('app/é/k', 'e');
  t.deepEqual(await other.earlier('app/é/k'), [...'cba']);
});

withTools('chromium').serial(
  'the page finds a deleted key, compares long values, puts one back, and purges',
  async (t) => {
    const { url, ask, put, earlier, compact } = await start(t);
    const long = 'a line\n'.repeat(5_000);
    for (let count = 0; count < 12; count++) await put('app/é/k', `${long}last ${count}`);
    await ask('v1/kv/app/é/k', 'DELETE');
    await compact();
    const { page, complaints } = await openPage(t, `${url}/ui/#/keys`);
    const button = (name: string | RegExp) => page.getByRole('button', { name, exact: true });
    await page.getByRole('link', { name: 'Recently deleted' }).click();
    await page.getByRole('link', { name: 'app/é/k' }).click();
    await page.getByText('+ last 11').waitFor();
    await button('Show older values').click();
    await button(/^Put back revision/)
      .nth(11)
      .click();
    await button('Put back').click();
    await button('Purge earlier values…').click();
    t.is(atob((await ask('v1/kv/app/é/k'))[0].Value), `${long}last 0`);
    t.deepEqual(await axeViolations(page), []);
    await button('Purge').click();
    await page.getByText('Earlier values were purged').waitFor();
    t.deepEqual([await earlier('app/é/k'), complaints], [[], []]);
  },
);
