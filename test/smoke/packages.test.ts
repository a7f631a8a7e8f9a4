// The packages as users get them: built by `npm run package`, installed from their files, and run
// in an empty environment.

import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { missingRpm, RpmRoot } from '../deploy/rpm-root.ts';
import { admittedGlibc, newestVersion } from '../deploy/symbol-versions.ts';
import { offlineNpm } from '../harness/download-cache.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, type Scope, serverArgs, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { buildMs, buildPackages, missingBuilder } from './build-packages.ts';

/** Runs a command that must succeed. */
async function run(command: string, args: readonly string[], env: Record<string, string> = {}): Promise<string> {
  const { code, stdout, stderr } = await execute(command, args, { env, timeoutMs: buildMs });
  if (code !== 0) throw new Error(`${command} ${args.join(' ')}: ${code}\n${stdout}${stderr}`);
  return stdout;
}

/** Starts a core node with this program, and writes and reads a key. */
async function serves(t: Scope, program: string): Promise<string> {
  const [client, peer] = await freePorts(2);
  const server = spawnProgram(t, [program, ...serverArgs(temporaryDirectory(t), { client: client!, peer: peer! })]);
  await server.readyUrl();
  const endpoint = `--endpoints=http://127.0.0.1:${client}`;
  await run(program, ['put', 'a', 'b', endpoint]);
  const value = await run(program, ['get', 'a', '--print-value-only', endpoint]);
  await server.end('SIGTERM');
  return value;
}

/** RHEL 9 has glibc 2.34, and the libstdc++ of GCC 11. The archive must not depend on the latter. */
async function needsOnlyGlibc(t: ExecutionContext, unpacked: string): Promise<void> {
  const home = join(unpacked, 'usr/lib/rollcall');
  const addons = readdirSync(home, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.node'));
  const store = addons.filter((path) => path.includes('rollcall-store'));
  t.deepEqual([addons.length, store.length], [2, 1]);
  const filesAt = (paths: readonly string[]): Buffer[] => paths.map((path) => readFileSync(join(home, path)));
  const library = filesAt(['lib/libstdc++.so.6', 'lib/libatomic.so.1']);
  const users = filesAt(['bin/node', ...addons]);
  t.is(newestVersion('GLIBC_2', [...users, ...library]), admittedGlibc());
  t.true(newestVersion('GLIBCXX_3.4', users) <= newestVersion('GLIBCXX_3.4', library));
  const others = filesAt(['bin/node', ...addons.filter((path) => !store.includes(path))]);
  t.true(newestVersion('GLIBC_2', [...others, ...library]) <= 28);

  const program = join(unpacked, 'usr/bin/rollcall');
  const [client, peer] = await freePorts(2);
  const server = spawnProgram(t, [program, ...serverArgs(temporaryDirectory(t), { client: client!, peer: peer! })]);
  await server.readyUrl();
  const loaded = new Set(readFileSync(`/proc/${server.child.pid}/maps`, 'utf8').match(/\/\S*lib(stdc|atomic)\S*/g));
  const own = ['libatomic.so.1', 'libstdc++.so.6'].map((name) => realpathSync(join(home, 'lib', name)));
  t.deepEqual([...loaded].sort(), own);
  const child = ['lock', `--endpoints=http://127.0.0.1:${client}`, 'a', '--', 'sh', '-c', 'echo "[$LD_LIBRARY_PATH]"'];
  t.is(await run(program, child, { LD_LIBRARY_PATH: '' }), '[]\n');
  t.is(await run(program, child, { LD_LIBRARY_PATH: '/opt/lib' }), '[/opt/lib]\n');
  await server.end('SIGTERM');
}

/** The RPM has the files of the archive, but its scripts put the settings in place. */
async function installsLikeArchive(t: ExecutionContext, rpm: string, unpacked: string): Promise<void> {
  const root = new RpmRoot(t);
  await root.rpm('--install', '--nodeps', '--noscripts', rpm);
  await run('diff', ['-r', '--exclude=etc', '--exclude=zsh', join(unpacked, 'usr'), root.at('usr')]);
  await run('diff', ['-r', '--exclude=services', join(unpacked, 'etc/rollcall'), root.at('usr/share/rollcall/etc')]);
  t.true((await root.rpm('--query', '--requires', 'rollcall')).includes(`(GLIBC_2.${admittedGlibc()})`));
  t.is(await serves(t, root.at('usr/bin/rollcall')), 'b\n');
}

testUnless(missingBuilder)('packages are built, installed and run', async (t) => {
  t.timeout(2 * buildMs);
  const out = temporaryDirectory(t);
  // test/deploy/rpm-package.test.ts is reported as skipped if the RPM is left out here.
  await buildPackages(out, ...(missingRpm === undefined ? [] : ['--only=deb,tar,image,npm']));
  const files = readdirSync(out);
  const fileOf = (pattern: RegExp): string => join(out, files.find((name) => pattern.test(name))!);
  await run('sh', ['-c', 'cd "$0" && sha256sum --check --quiet SHA256SUMS', out]);

  const unpacked = temporaryDirectory(t);
  await run('tar', ['xzf', fileOf(/\.tar\.gz$/), '-C', unpacked, '--strip-components=1']);
  t.is(await serves(t, join(unpacked, 'usr/bin/rollcall')), 'b\n');
  await needsOnlyGlibc(t, unpacked);
  t.regex(readFileSync(join(unpacked, 'usr/share/doc/rollcall/copyright'), 'utf8'), /GCC RUNTIME LIBRARY EXCEPTION/);
  if (missingRpm === undefined) {
    t.regex(readFileSync(join(out, 'SHA256SUMS'), 'utf8'), /\.rpm$/m);
    await installsLikeArchive(t, fileOf(/\.rpm$/), unpacked);
  }

  const npm = async (...names: RegExp[]): Promise<string> => {
    const home = temporaryDirectory(t);
    const args = ['install', '-g', `--prefix=${home}`, '--no-audit', '--no-fund', ...names.map(fileOf)];
    await run('npm', args, { HOME: home, ...(await offlineNpm()) });
    return join(home, 'bin/rollcall');
  };
  const store = new RegExp(`^rollcall-store-linux-${process.arch}.*tgz$`);
  t.is(await serves(t, await npm(/^rollcall-\d.*tgz$/, store)), 'b\n');

  const edge = await npm(/^rollcall-edge.*tgz$/);
  t.regex(await run(edge, ['help']), /agent/);
  const refused = await execute(edge, ['server', `--data-dir=${temporaryDirectory(t)}`]);
  t.regex(refused.stderr, /npm install -g rollcall/);
});
