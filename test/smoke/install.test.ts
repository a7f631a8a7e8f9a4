// npm's usual ways to install, from a repository with the files of this checkout. Each installs
// and builds everything, from a cache that the runner has filled.

import { cpSync, existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { ExecutionContext } from 'ava';
import { offlineNpm } from '../harness/download-cache.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, memoryDirectory, type Output, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const root = join(import.meta.dirname, '../..');
const installMs = 600_000;
const test = withTools('git', 'dig').serial;

async function runIn(directory: string, ...argv: readonly string[]): Promise<Output> {
  const env = { npm_config_audit: 'false', npm_config_fund: 'false', ...(await offlineNpm()) };
  return execute('sh', ['-c', 'cd "$0" && exec "$@"', directory, ...argv], { env, timeoutMs: installMs });
}

async function must(directory: string, ...argv: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runIn(directory, ...argv);
  if (code !== 0) throw new Error(`${argv.join(' ')}: ${code}\n${stdout}${stderr}`);
  return stdout.trim();
}

/** A repository that has nothing installed or built, and an empty directory outside it. */
async function prepared(t: ExecutionContext, change: (source: string) => void = dropTestTools) {
  t.timeout(installMs);
  const source = temporaryDirectory(t);
  // No package contains the tests, and to compile them takes most of the time of a build.
  const filter = (path: string) =>
    !/^(\.git|node_modules|dist[^/]*|coverage|rollcall-data|test)$/.test(relative(root, path));
  cpSync(root, source, { recursive: true, filter });
  change(source);
  await must(source, 'git', 'init', '--quiet');
  await must(source, 'git', 'add', '--all');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  await must(source, 'git', ...author, 'commit', '--quiet', '--no-verify', '--message=test');
  const commit = await must(source, 'git', 'rev-parse', '--short=12', 'HEAD');
  return { source, commit, url: `git+file://${source}`, target: temporaryDirectory(t) };
}

async function works(t: ExecutionContext, program: string, commit: string): Promise<void> {
  const installed = dirname(dirname(realpathSync(program)));
  const names = readdirSync(installed).filter((name) => name !== 'node_modules');
  t.deepEqual(names.sort(), ['LICENSE', 'README.md', 'bin', 'deploy', 'dist', 'package.json']);
  t.deepEqual(readdirSync(join(installed, 'dist')), ['program']);
  t.deepEqual(readdirSync(join(installed, 'deploy')), ['schema']);
  t.regex(await must('/', program, 'version'), new RegExp(`^Commit: ${commit}$`, 'm'));

  const kinds = ['client', 'peer', 'http', 'dns', 'proxy', 'services'];
  const ports = await freePorts(kinds.length);
  const flags = kinds.map((kind, index) => `--${kind}-port=${ports[index]}`);
  await spawnProgram(t, [program, 'dev', `--data-dir=${memoryDirectory(t)}`, ...flags]).waitFor('ready');
  const [, , http, dns] = ports;
  const request = { method: 'PUT', body: '{"Name":"web","Port":8080}' };
  await eventually(
    'the agent',
    async () => (await fetch(`http://127.0.0.1:${http}/v1/agent/service/register`, request)).ok,
  );
  const dig = ['dig', '+short', '+time=1', '@127.0.0.1', '-p', String(dns), 'web.service.rollcall.internal'];
  await eventually('the answer', async () => (await must('/', ...dig)) === '127.0.0.1');
  t.is((await fetch(`http://127.0.0.1:${http}/ui/page.js`)).status, 200);
  t.is((await fetch(`http://127.0.0.1:${http}/ui/map-layout.js`)).status, 200);
}

/** They are most of what npm would unpack, and the build does not use them. */
function dropTestTools(source: string): void {
  const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const { esbuild, typescript, '@types/node': types } = manifest.devDependencies;
  const devDependencies = { esbuild, typescript, '@types/node': types };
  writeFileSync(join(source, 'package.json'), JSON.stringify({ ...manifest, devDependencies }));
}

/** Saves the time that npm takes to install them before it runs `prepare`. */
function dropDependencies(source: string): void {
  const { bin, files, name, scripts, version } = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const manifest = { name, version, bin, files, scripts: { prepare: scripts.prepare, build: 'true' } };
  writeFileSync(join(source, 'package.json'), JSON.stringify(manifest));
  writeFileSync(join(source, 'package-lock.json'), JSON.stringify({ name, lockfileVersion: 3, packages: {} }));
}

test('npm install -g from git leaves no dead link: its error has the right command', async (t) => {
  const { target, url } = await prepared(t, dropDependencies);
  const plain = await runIn(target, 'npm', 'install', '-g', `--prefix=${target}`, url);
  // Which of the two happens depends on the version of npm.
  if (plain.code === 0) t.true(existsSync(join(target, 'bin/rollcall')));
  else t.true(plain.stderr.includes(`npm install -g --install-links ${url}`), plain.stderr);
});

test('npm install -g --install-links from git', async (t) => {
  const { commit, target, url } = await prepared(t);
  const program = join(target, 'bin/rollcall');
  await must(target, 'npm', 'install', '-g', '--install-links', `--prefix=${target}`, url);
  await works(t, program, commit);
});

test('npm install from git in an empty project', async (t) => {
  const { commit, target, url } = await prepared(t);
  await must(target, 'npm', 'init', '--yes');
  await must(target, 'npm', 'install', url);
  await works(t, join(target, 'node_modules/.bin/rollcall'), commit);
});

test('the tarball of npm pack', async (t) => {
  const { commit, source, target } = await prepared(t);
  const tarball = (await must(source, 'npm', 'pack')).split('\n').at(-1)!;
  await must(target, 'npm', 'install', '-g', `--prefix=${target}`, join(source, tarball));
  await works(t, join(target, 'bin/rollcall'), commit);
});
