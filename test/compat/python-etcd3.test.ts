// Python's etcd3 (Debian's package) as programs use it, while the server that it is connected to is
// killed with kill -9.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expectedLines, runClientProgram } from '../harness/client-program.ts';
import { clientTargets, programUser, secureTarget } from '../harness/client-target.ts';
import { testUnless } from '../harness/tools.ts';

const source = join(import.meta.dirname, '..', '..', 'test', 'compat', 'python', 'program.py');
// Debian's own Python: another one earlier in PATH does not find Debian's packages.
const interpreter = '/usr/bin/python3';
const installed = spawnSync(interpreter, ['-c', 'import etcd3']).status === 0;
const withPython = testUnless(installed ? undefined : 'not installed: python3-etcd3').serial;

for (const [title, start] of clientTargets)
  withPython(
    `Python’s etcd3 keeps its lease, lock and leadership, and misses no event, while the connected server is killed: ${title}`,
    async (t) => {
      t.timeout(150_000);
      const target = await start(t);
      const { lines, stderr } = await runClientProgram(t, [interpreter, source], target);
      t.deepEqual(lines, expectedLines(target), stderr);
    },
  );

withPython('Python’s etcd3 keeps them as a user with a password, although it authenticates only once', async (t) => {
  t.timeout(150_000);
  // Its gRPC sends no credentials without TLS.
  const target = await secureTarget(t, programUser);
  // By default, gRPC needs more than half of the leases' time to notice that the server is back.
  const polling = { GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS: '100' };
  const env = {
    ...programUser,
    ...polling,
    TLS_CA: target.ca,
    TLS_CERT: target.client.cert,
    TLS_KEY: target.client.key,
  };
  const { lines, stderr } = await runClientProgram(t, [interpreter, source], target, env);
  t.deepEqual(lines, expectedLines(target), stderr);
});
