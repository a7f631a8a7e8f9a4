// Rollcall as the only name server of a host, asked by the C libraries of Debian (glibc) and Alpine
// (musl). The host is a network namespace with an /etc/resolv.conf of its own.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { testUnless } from '../harness/tools.ts';
import { hostProblem, startHost } from './harness/host.ts';

const run = promisify(execFile);
const source = join(import.meta.dirname, '..', '..', 'test', 'dns', 'harness', 'look-up.c');
for (const [library, compiler] of [
  ['glibc', 'gcc'],
  ['musl', 'musl-gcc'],
] as const) {
  testUnless(hostProblem(compiler))(`${library} finds services, hosts and all other names through us`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'rollcall-libc-'));
    t.teardown(() => rmSync(directory, { recursive: true }));
    const program = join(directory, 'look-up');
    await run(compiler, ['-o', program, source]);
    const pid = await startHost(t, directory, ['nameserver 127.0.0.1', 'search service.rollcall.internal']);
    const names = ['web', 'web.service.dc1.rollcall.internal', 'host-a.node.rollcall.internal', 'db', 'many'];
    const others = ['db.node.example.com', 'nix.example.com', 'nix.service.rollcall.internal'];
    const addresses = ['10.9.0.5', '10.0.0.3'];
    const command = ['--target', String(pid), '--net', '--mount', program, ...names, ...others, ...addresses];
    const { stdout } = await run('nsenter', command);
    t.deepEqual(stdout.trim().split('\n'), [
      'web: 10.9.0.5',
      'web.service.dc1.rollcall.internal: 10.9.0.5',
      'host-a.node.rollcall.internal: 10.9.0.5',
      'db: 192.0.2.7',
      'many: several',
      'db.node.example.com: 192.0.2.7',
      'nix.example.com: none',
      'nix.service.rollcall.internal: none',
      '10.9.0.5: host-a.node.rollcall.internal',
      '10.0.0.3: many-3.many.instance.rollcall.internal',
    ]);
  });
}
