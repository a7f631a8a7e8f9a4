// A process in a network namespace that is a whole host's DNS: the role on port 53, and another one
// as its recursor. The libc test starts it.

import { lookup } from 'node:dns/promises';
import { loadOptions } from '../../../common/config/load-options.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { options } from '../../../dns/main.ts';
import { eventually } from '../../harness/eventually.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { startOn } from './dns-on.ts';
import { keyValues, manyInstances, type Registry } from './zone-view.ts';

async function serve(argv: readonly string[], registry: Registry): Promise<void> {
  const etcd = new ModelEtcd(realClock);
  for (const { key, value } of keyValues(registry)) etcd.put(key.toString(), value.toString());
  const { values } = loadOptions(options, { argv, env: {}, prefixes: ['X_'] });
  const role = await startOn(etcd.service, values, { clock: realClock, random: systemRandom, log: silentLogger });
  await eventually('the registry is loaded', () => role.freshness === 'live');
}

await serve(['--listen', '127.0.0.2:53', '--domain', 'example.com'], { '/rollcall/nodes/db': '192.0.2.7' });
await serve(['--listen', '127.0.0.1:53', '--recursor', '127.0.0.2'], {
  '/rollcall/nodes/host-a': '10.9.0.5',
  '/rollcall/services/web/web-1': '10.9.0.5:80',
  // Resolving this name leads from getaddrinfo through our own port to the recursor.
  '/rollcall/services/db/db-1': 'db.node.example.com:5432',
  ...manyInstances('many', 20),
});
await eventually('the host name in the registry is resolved', () =>
  lookup('db.service.rollcall.internal').then(
    () => true,
    () => false,
  ),
);
process.stdout.write('ready\n');
