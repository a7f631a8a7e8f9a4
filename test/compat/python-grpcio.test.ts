// Details of gRPC in Python's grpcio, with and without TLS. clientv3.test.ts does the same for Go.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expectedCalls } from '../harness/client-program.ts';
import { execute } from '../harness/rollcall.ts';
import { startSecureMember } from '../harness/secure-member.ts';
import { isInstalled, testUnless } from '../harness/tools.ts';

const source = join(import.meta.dirname, '..', '..', 'test', 'compat', 'python', 'calls.py');
// Debian's own Python: another one earlier in PATH does not find Debian's packages.
const interpreter = '/usr/bin/python3';
const installed = isInstalled('openssl') && spawnSync(interpreter, ['-c', 'import grpc']).status === 0;
const withPython = testUnless(installed ? undefined : 'not installed: python3-grpcio, openssl');

// In parallel: most of the time is spent waiting for pings.
for (const secure of [false, true])
  withPython(`Python’s grpcio calls, waits, cancels and stays connected${secure ? ', with TLS' : ''}`, async (t) => {
    t.timeout(150_000);
    const member = await startSecureMember(t);
    const { ca, client } = member;
    const args = secure ? [member.address, ca, client.cert, client.key] : [member.plainAddress];
    const { stdout, stderr } = await execute(interpreter, [source, ...args], { timeoutMs: 140_000 });
    t.deepEqual(stdout.split('\n'), expectedCalls, stderr);
  });
