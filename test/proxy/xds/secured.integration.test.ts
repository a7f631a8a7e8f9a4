// xDS in a secured cluster whose machines each have a network namespace, a host and a guard.

import { join } from 'node:path';
import { missingIsolation } from '../../harness/isolated-machine.ts';
import type { Scope } from '../../harness/rollcall.ts';
import { testUnless } from '../../harness/tools.ts';
import { type GuardedHost, GuardedWorld } from '../../intentions/guarded-world.ts';
import { rollcall } from '../../virtual/virtual-world.ts';
import { type GrpcClient, startGrpcClient } from './grpc-clients.ts';

const test = testUnless(missingIsolation('ss', 'curl', 'setpriv'));

async function dialDb(t: Scope, { machine }: GuardedHost): Promise<GrpcClient> {
  const env = { GRPC_XDS_BOOTSTRAP_CONFIG: await machine.shell(`${rollcall.join(' ')} xds bootstrap`) };
  return startGrpcClient(t, 'node', { target: 'xds:///db', env, prefix: machine.prefix });
}

test('an enforced intention holds between machines whose programs call directly, and a drain waits for them', async (t) => {
  const world = await GuardedWorld.create(t);
  const xds = '--xds-listen=127.0.0.1:8502';
  const [data, billing, stranger] = await Promise.all([
    world.join('data'),
    world.join('app', { flags: [xds, '--callers=billing'] }),
    world.join('other', { flags: [xds] }),
  ]);
  const serve = `import(${JSON.stringify(join(import.meta.dirname, 'echo-instance.ts'))})
    .then((it) => it.startEchoInstance({ teardown() {} }, 'db-1', { host: '0.0.0.0', port: 5432 }))
    .then(() => console.log('ready'))`;
  await data.machine.start([process.execPath, '-e', serve]).waitFor('ready');
  await data.register('db', 5432, { ID: 'db-1' });
  await Promise.all([billing.sees('db', 1), stranger.sees('db', 1)]);
  await world.shows('get --prefix --keys-only /rollcall/guard/', /billing/);

  await world.run('intention allow billing db --timeout=60s');
  await world.run('intention mode db enforce --timeout=60s');

  const [allowed, denied] = await Promise.all([dialDb(t, billing), dialDb(t, stranger)]);
  t.deepEqual(await allowed.call(1), { instances: { 'db-1': 1 }, errors: [] });
  const refused = await denied.call(1);
  t.deepEqual([refused.instances, refused.errors.length], [{}, 1]);
  allowed.slowCall({ delayMs: 600_000 });
  await allowed.call(1);
  const drain = await world.attempt('service drain db db-1 --timeout=10s');
  t.regex(drain.stderr, /still in progress: .*1 request at db\/db-1 from gRPC Node .* through host on app/);
});
