// The RPM of a small tree, from its installation to its removal. test/smoke/packages.test.ts runs
// the program from the real one.

import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { roleNames } from '../../bin/roles.ts';
import { FileTree, sha256 } from '../../deploy/package/file-tree.ts';
import { beforeRemoval } from '../../deploy/package/installation.ts';
import type { PackageOptions } from '../../deploy/package/parts.ts';
import { rpmFileName, rpmPackage } from '../../deploy/package/rpm-package.ts';
import { execute, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless, withTools } from '../harness/tools.ts';
import { missingRpm, RpmRoot } from './rpm-root.ts';

const target: PackageOptions = { version: '1.0.0', architecture: 'x64', mtime: 1_700_000_000, compression: 1 };
const units = roleNames.map((name) => `rollcall-${name}.service`);

/** Each file contains the version. */
function treeOf(version: string): FileTree {
  return new FileTree()
    .file('usr/lib/rollcall/bin/rollcall', version, 0o755)
    .link('usr/bin/rollcall', '../lib/rollcall/bin/rollcall')
    .file('etc/rollcall/rollcall.env', version)
    .file('etc/rollcall/rollcall-host.env', version, 0o640)
    .directory('etc/rollcall/services');
}

async function build(t: Scope, changes: Partial<PackageOptions>): Promise<string> {
  const options = { ...target, ...changes };
  const path = join(temporaryDirectory(t), rpmFileName(options));
  writeFileSync(path, await rpmPackage(treeOf(options.version), options));
  return path;
}

/** No systemd runs in this root. booted-debian.test.ts runs the same lines with a real one. */
async function rootWith(t: Scope, systemctl: string): Promise<RpmRoot> {
  const root = new RpmRoot(t);
  await root.addPrograms('sh', 'mkdir', 'cp', 'cmp', 'chgrp', 'chmod', 'grep', 'stat', 'getent', 'groupadd', 'useradd');
  for (const file of ['etc/passwd', 'etc/group', 'dev/null', 'calls']) root.write(file, '');
  root.write('bin/systemctl', `#!/bin/sh\n${systemctl}\n`, 0o755);
  mkdirSync(root.at('run/systemd/system'), { recursive: true });
  return root;
}

testUnless(missingRpm)(
  'an upgrade closes the settings to other users, unless they need them to find the cluster',
  async (t) => {
    const root = await rootWith(t, 'true');
    const file = await build(t, {});
    const modesAfterUpgrade = async (settings) => {
      const paths = ['etc/rollcall/rollcall.env', 'etc/rollcall/rollcall-backup.env'];
      for (const path of paths) {
        root.write(path, settings);
        chmodSync(root.at(path), 0o644);
      }
      await root.rpm('-U', '--ignorearch', '--nodeps', '--replacepkgs', file);
      return paths.map((path) => (statSync(root.at(path)).mode & 0o777).toString(8)).join();
    };
    const endpoints = 'ROLLCALL_ENDPOINTS=http://10.0.0.1:2379\n';

    t.is(await modesAfterUpgrade('ROLLCALL_INIT=true\n'), '640,640');
    t.is(await modesAfterUpgrade(`${endpoints}ROLLCALL_JOIN=rollcall1.host.x\n`), '640,640');
    t.is(await modesAfterUpgrade(`${endpoints}ROLLCALL_USER=host:x\n`), '640,640');
    t.is(await modesAfterUpgrade(`${endpoints}ROLLCALL_PASSWORD_FILE=/etc/x\n`), '644,640');
  },
);

testUnless(missingRpm)('an RPM makes its users, keeps changed settings, restarts units and stops them', async (t) => {
  const root = await rootWith(t, '[ "$1" = show ] || echo "$*" >> /calls');
  const callsOf = async (...args: string[]): Promise<string[]> => {
    root.write('calls', '');
    await root.rpm(...args, '--nodeps');
    return root.read('calls').trim().split('\n');
  };
  const settings = (): string[] =>
    ['rollcall.env', 'rollcall-host.env'].map((name) => root.read(`etc/rollcall/${name}`));

  const installation = ['daemon-reload'];
  t.deepEqual(await callsOf('-U', '--ignorearch', await build(t, { version: '1.0.0-rc.1' })), installation);
  t.regex(root.read('etc/passwd'), /^rollcall:.*:\/var\/lib\/rollcall:\/usr\/sbin\/nologin$/m);
  t.is(statSync(root.at('etc/rollcall/rollcall-host.env')).mode & 0o777, 0o640);
  t.regex(root.read('etc/passwd'), /^rollcall-server:.*:\/usr\/sbin\/nologin$/m);

  root.write('etc/rollcall/rollcall.env', 'changed');
  root.write('var/lib/rollcall/server/data', 'data');
  const restarts = [
    'try-restart rollcall-virtual.service',
    'try-restart rollcall-guard.service',
    ...units.map((unit) => `try-restart ${unit}`),
  ];
  t.deepEqual(await callsOf('-U', '--ignorearch', await build(t, {})), [...installation, ...restarts, 'daemon-reload']);
  t.deepEqual([root.read('usr/bin/rollcall'), ...settings()], ['1.0.0', 'changed', '1.0.0']);
  t.is(await root.rpm('--verify', '--nodeps', 'rollcall'), '');

  // deploy.test.ts checks the list of units.
  const stop = /--no-reload disable --now [^|]+(?= \|)/.exec(beforeRemoval('true'))![0];
  t.deepEqual(await callsOf('-e', 'rollcall'), [stop, 'daemon-reload']);
  t.false(existsSync(root.at('usr/lib/rollcall')));
  t.deepEqual([root.read('var/lib/rollcall/server/data'), ...settings()], ['data', 'changed', '1.0.0']);
});

testUnless(missingRpm)('the scripts of an RPM make its users if a group exists and systemctl fails', async (t) => {
  const root = await rootWith(t, 'exit 1');
  root.write('etc/group', 'rollcall:x:700:\n');

  await root.rpm('-U', '--nodeps', '--ignorearch', await build(t, { version: '1.0.0-rc.1' }));
  await root.rpm('-U', '--nodeps', '--ignorearch', await build(t, {}));
  await root.rpm('-e', '--nodeps', 'rollcall');

  const [, gid] = /^rollcall-server:x:(\d+):/m.exec(root.read('etc/group'))!;
  t.regex(root.read('etc/passwd'), new RegExp(`^rollcall:\\S*:700:.*\nrollcall-server:\\S*:${gid}:`));
  t.false(existsSync(root.at('usr/lib/rollcall')));
});

testUnless(missingRpm)('the scripts of an RPM succeed even if every program fails', async (t) => {
  const root = await rootWith(t, 'exit 1');
  for (const program of ['mkdir', 'cp', 'groupadd', 'useradd']) root.write(`bin/${program}`, '#!/bin/sh\nexit 1\n');

  await root.rpm('-U', '--nodeps', '--ignorearch', await build(t, { version: '1.0.0-rc.1' }));
  await root.rpm('-U', '--nodeps', '--ignorearch', await build(t, {}));
  await root.rpm('-e', '--nodeps', 'rollcall');

  t.false(existsSync(root.at('usr/lib/rollcall')));
});

withTools('rpm', 'rpmbuild')(
  'an RPM for another architecture is reproducible, and owns no shared directory',
  async (t) => {
    const [first, second] = await Promise.all([1, 2].map(() => build(t, { architecture: 'arm64' })));
    const format =
      '%{ARCH} %{BUILDTIME} %{BUILDHOST}\n[%{FILEMODES:perms} %{FILEUSERNAME} %{FILEMTIMES} %{FILENAMES}\n]';

    const { stdout } = await execute('rpm', [
      `--dbpath=${temporaryDirectory(t)}`,
      '-qp',
      `--queryformat=${format}`,
      first!,
    ]);

    t.is(sha256(readFileSync(first!)), sha256(readFileSync(second!)));
    t.regex(stdout, /^aarch64 1700000000 localhost\n(\S+ root 1700000000 \S*rollcall\S*\n){10}$/);
    t.regex(stdout, /^-rwxr-xr-x .* \/usr\/lib\/rollcall\/bin\/rollcall$/m);
  },
);

test('without rpmbuild, the build says what to install and leaves earlier packages alone', async (t) => {
  const out = temporaryDirectory(t);
  writeFileSync(join(out, 'earlier'), '');
  const program = join(import.meta.dirname, '../../deploy/package/package.ts');

  const { code, stderr } = await execute(process.execPath, [program, `--out=${out}`], { env: { PATH: out } });

  t.is(code, 1);
  t.regex(stderr, /Error: the RPM needs rpmbuild: install the package "rpm"/);
  t.true(existsSync(join(out, 'earlier')));
});
