import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { IsolatedMachine, missingIsolation } from '../../../harness/isolated-machine.ts';
import { rollcallBin, temporaryDirectory } from '../../../harness/rollcall.ts';
import { testUnless } from '../../../harness/tools.ts';

testUnless(missingIsolation())('a client without settings finds a core node where localhost is also ::1', async (t) => {
  const machine = await IsolatedMachine.create(t);
  const hosts = join(temporaryDirectory(t), 'hosts');
  writeFileSync(hosts, '::1 localhost\n127.0.0.1 localhost\n');
  await machine.shell(`mount --bind ${hosts} /etc/hosts`);
  await machine.start([process.execPath, rollcallBin, 'server', '--data-dir=/dev/shm/core']).waitFor('ready');
  t.like(await machine.run([process.execPath, rollcallBin, 'put', 'a', 'b']), { stdout: 'OK\n' });
});
