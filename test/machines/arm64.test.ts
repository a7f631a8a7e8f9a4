// Runs docs/getting-started.md with the archive for arm64 under qemu-user. A script takes the place of the
// archive's Node.js and starts that in the emulator, so the kernel needs no entry in binfmt_misc.

import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '../../common/shell-word.ts';
import { productVersion } from '../../common/version.ts';
import { runSteps, stepsOf } from '../docs/console-session.ts';
import { read } from '../docs/project-files.ts';
import { IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { buildPackages, missingBuilder } from '../smoke/build-packages.ts';

const libraries = '/usr/aarch64-linux-gnu';
const missingLibraries = ['libc.so.6', 'libgcc_s.so.1'].every((name) => existsSync(join(libraries, 'lib', name)))
  ? undefined
  : 'needs the packages libc6-arm64-cross and libgcc-s1-arm64-cross';
const test = testUnless(
  missingBuilder ?? missingLibraries ?? missingIsolation('qemu-aarch64', 'curl', 'script', 'tar'),
);

test('getting started prints what it shows with the archive for arm64', async (t) => {
  t.timeout(1_800_000);
  const [out, machine] = [temporaryDirectory(t), await IsolatedMachine.create(t)];
  await buildPackages(out, '--arch=arm64', '--only=tar');
  const root = join(out, `rollcall-${productVersion}-linux-arm64`);
  await machine.shell(`tar -xzf ${shellWord(`${root}.tar.gz`)} -C ${shellWord(out)}`);
  const node = join(root, 'usr/lib/rollcall/bin/node');
  renameSync(node, `${node}.arm64`);
  // The default processor has pointer authentication, which is very slow to emulate.
  const emulator = `qemu-aarch64 -cpu neoverse-n1 -L ${libraries}`;
  writeFileSync(node, `#!/bin/sh\nexec ${emulator} "$0.arm64" "$@"\n`, { mode: 0o755 });
  const steps = [
    { command: `PATH=${shellWord(join(root, 'usr/bin'))}:$PATH`, output: '' },
    ...stepsOf(read('docs/getting-started.md')).map(({ command, output }) => ({
      // As the guide advises. The first handshakes of an emulated node can outlast the time limit of a command.
      command: command.startsWith('token=') ? Array(5).fill(command).join(' || ') : command,
      output,
    })),
    { command: 'grep -q node.arm64 /proc/$(jobs -p %1)/maps', output: '' },
  ];

  await runSteps(t, steps, { machine, env: { http_proxy: '', SUDO_USER: 'nobody' }, stepMs: 600_000 });
});
