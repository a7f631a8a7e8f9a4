// Consul's KV after an online restore, as the clients of an agent see it.

import test from 'ava';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory, startRollcall } from '../../harness/rollcall.ts';
import { BackedUpCluster } from './backed-up-cluster.ts';

interface Entry {
  readonly Key: string;
  readonly Value: string;
  readonly Flags: number;
  readonly LockIndex: number;
  readonly Session?: string;
}

const semaphoreFlags = 0xe0f6_9a2b_aa41_4de0n;

test('values and flags come back and wake a blocking query; locks neither end nor return', async (t) => {
  const cluster = new BackedUpCluster(t, await rollcallEndpoint(t));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [`--endpoints=${cluster.endpoint}`, `--http-addr=${address}`, '--advertise=127.0.0.1'];
  await startRollcall(t, ['agent', ...flags, `--data-dir=${memoryDirectory(t)}`]);
  const url = (path: string): string => `http://${address}/v1/${path}`;
  const change = async (path: string, body = '', method = 'PUT'): Promise<void> => {
    t.is((await (await fetch(url(`kv/${path}`), { method, body })).text()).trim(), 'true', path);
  };
  const session = async (Behavior: string): Promise<string> => {
    const body = JSON.stringify({ Behavior, TTL: '600s', LockDelay: '0s' });
    return ((await (await fetch(url('session/create'), { method: 'PUT', body })).json()) as { ID: string }).ID;
  };
  const [holder, ephemeral] = [await session('release'), await session('delete')];
  await change('config?flags=42', 'saved');
  await change('held', 'saved');
  await change('relocked', 'saved');
  await change(`released?acquire=${holder}`, 'saved');
  await change(`ephemeral?acquire=${ephemeral}`, 'saved');
  await change(`semaphore?flags=${semaphoreFlags}`, 'saved');
  const destroyed = await session('release');
  const orphans = ['orphan-changed', 'orphan-deleted', 'orphan-equal'];
  for (const key of orphans) await change(`${key}?acquire=${destroyed}`, 'saved');
  await cluster.save();
  await change('?recurse', '', 'DELETE');
  for (const key of ['held', 'new-free', 'new-lock', 'relocked']) await change(`${key}?acquire=${holder}`, 'live');
  for (const key of ['new-free', 'relocked']) await change(`${key}?release=${holder}`, 'live');
  await change(`semaphore?flags=${semaphoreFlags}`, 'live');
  await change('new', 'live');
  await change(`orphan-changed?acquire=${destroyed}`, 'live');
  await change(`orphan-equal?acquire=${destroyed}`, 'saved');
  await fetch(url(`session/destroy/${destroyed}`), { method: 'PUT' });
  const index = (await fetch(url('kv/config'))).headers.get('x-consul-index');
  const waiting = fetch(url(`kv/config?raw&index=${index}&wait=5m`));

  const { exitCode, stderr, stdout } = await cluster.restore('--yes');

  t.is(exitCode, 0, stderr);
  t.regex(stdout, /^keep .*new-free/m);
  t.is(await (await waiting).text(), 'saved');
  const entries = (await (await fetch(url('kv/?recurse'))).json()) as Entry[];
  t.deepEqual(
    entries.map(({ Key, Value, Flags, LockIndex, Session }) => [Key, atob(Value), Flags, LockIndex, Session]),
    [
      ['config', 'saved', 42, 0, undefined],
      ['held', 'live', 0, 1, holder],
      ['new-free', 'live', 0, 1, undefined],
      ['new-lock', 'live', 0, 1, holder],
      ...orphans.map((key) => [key, 'saved', 0, 1, undefined]),
      ['released', 'saved', 0, 1, undefined],
      ['relocked', 'saved', 0, 1, undefined],
      ['semaphore', 'live', Number(semaphoreFlags), 0, undefined],
    ],
  );
  t.regex((await cluster.restore('--yes')).stdout, /Keys created: 0, replaced: 0, deleted: 0/);
  t.deepEqual(await (await fetch(url(`session/info/${destroyed}`))).json(), []);
  for (const key of orphans) await change(`${key}?acquire=${holder}`);

  const dropped = ['orphan-equal', 'new-lock'];
  for (const key of dropped) {
    const body = JSON.stringify({ key: btoa(`/rollcall-kv/data/${key}`), value: btoa('careless') });
    await fetch(`http://${cluster.endpoint}/v3/kv/put`, { method: 'POST', body });
  }
  await cluster.restore('--yes');
  for (const key of dropped) {
    const second = await fetch(url(`kv/${key}?acquire=${ephemeral}`), { method: 'PUT' });
    t.false(await second.json(), `${key} has lost only its first line, and is still locked`);
  }
});
