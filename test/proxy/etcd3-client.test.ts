// npm's etcd3 client (based on grpc-js), through the proxy, on Debian's etcd.

import { Etcd3 } from 'etcd3';
import { defaultValues } from '../../common/config/load-options.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { preset } from '../../host/presets.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { withEtcd } from '../harness/tools.ts';

const { options, start } = preset('proxy');

withEtcd('etcd3 reads, writes, locks, leases and watches through the proxy, across a restart of etcd', async (t) => {
  const etcd = await Etcd.start(t);
  const environment = { clock: realClock, random: systemRandom, log: silentLogger };
  const listenAddr = { host: '127.0.0.1', port: 0 };
  const role = await start({ ...defaultValues(options), endpoints: [etcd.endpoint], listenAddr }, environment);
  t.teardown(() => role.stop());
  const client = new Etcd3({ hosts: role.addresses[0]!.replace('clients ', '') });
  t.teardown(() => client.close());

  await client.put('k').value('v');
  t.is(await client.get('k').string(), 'v');
  await client.lock('mutex').do(() => client.put('locked').value('yes'));
  const lease = client.lease(10);
  await lease.put('leased').value('x');

  const seen: string[] = [];
  const watcher = await client.watch().prefix('e/').create();
  watcher.on('put', (kv) => seen.push(kv.value.toString()));
  await client.put('e/1').value('before');
  await etcd.kill();
  await etcd.restart();
  await client.put('e/1').value('after');
  await eventually('both events have arrived', () => seen.length >= 2);
  t.deepEqual(seen, ['before', 'after']);
  t.is(await client.get('leased').string(), 'x');
  await lease.revoke();
  t.is(await client.get('leased').string(), null);
  await watcher.cancel();
});
