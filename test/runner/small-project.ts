// A small project with real ava files, our runner and `.ci/run`, for the tests of those.

import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { root } from '../docs/project-files.ts';
import { execute, type Scope, temporaryDirectory } from '../harness/rollcall.ts';

export const fails = 't.fail();';
export const hangs = 'setInterval(() => {}, 1_000); await new Promise(() => {});';

/** The code that a file's second test runs the first time, and later. */
export type Attempts = readonly [first: string, later?: string];

/** Files below `cluster` are in the suite `long` and have the area `server`; the others are `quick`, and have `dns`. */
export function smallProject(t: Scope, files: Readonly<Record<string, Attempts>>, timeout = '2m') {
  const directory = temporaryDirectory(t);
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text, { mode: 0o755 });
  };
  write('package.json', JSON.stringify({ type: 'module', scripts: { build: 'true', verify: 'true' } }));
  write('.gitignore', 'node_modules\ndist\n.test-results\n');
  symlinkSync(join(root, 'node_modules'), join(directory, 'node_modules'));
  write(
    'ava.config.mjs',
    `import { runnerSettings } from '${pathToFileURL(join(import.meta.dirname, 'ava-events.ts'))}';
    const require = [${JSON.stringify(join(import.meta.dirname, 'file-process.ts'))}];
    export default { files: ['test/**/*.test.ts', 'dist/groups/*.test.ts'], extensions: ['ts'], workerThreads: false, require, timeout: '${timeout}', ...runnerSettings };`,
  );
  const suitesOf = (name: string) =>
    name.startsWith('cluster/gate') ? 'long gate' : name.startsWith('cluster/') ? 'long' : 'quick';
  const rows = Object.keys(files).map(
    (name) => `${name}\t${suitesOf(name)}\t1\t1\t-\t${name.startsWith('cluster/') ? 'server' : 'dns'}`,
  );
  mkdirSync(join(directory, 'dist'));
  write('test/files.tsv', ['file', ...rows].join('\n'));
  for (const [name, [first, later = '']] of Object.entries(files)) {
    write(
      `test/${name}.test.ts`,
      `import { spawn } from 'node:child_process';
      import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
      import test from 'ava';
      const runs = new URL('../../dist/${name.replace('/', '-')}.runs', import.meta.url);
      appendFileSync(runs, 'x');
      test.serial('steady', (t) => t.pass());
      test.serial('unsteady', async (t) => {
        t.pass();
        if (readFileSync(runs).length === 1) { ${first} } else { ${later} }
      });`,
    );
  }
  cpSync(join(root, '.ci'), join(directory, '.ci'), { recursive: true });
  symlinkSync(join(root, 'test/run.ts'), join(directory, 'test/run.ts'));
  write('test/runner/check.ts', `import '${pathToFileURL(join(import.meta.dirname, 'check.ts'))}';`);
  const inside = (command: readonly string[], env: Record<string, string> = {}) =>
    execute('sh', ['-c', 'cd "$0" && exec "$@"', directory, ...command], { env, timeoutMs: 200_000 });
  const ci = (...args: string[]) => inside(['.ci/run', ...args]);
  return {
    directory,
    write,
    edit: (name: string) => appendFileSync(join(directory, `test/${name}.test.ts`), '// edited'),
    inside,
    run: (env: Record<string, string> = {}) => inside([process.execPath, 'test/run.ts', '--full'], env),
    check: (...args: string[]) => inside([process.execPath, join(import.meta.dirname, 'check.ts'), ...args]),
    ci,
    /** One stage of the full run. */
    full: (...args: string[]) => ci('--full', ...args, 'suites'),
    /** Changes the file, and resolves with the new commit. */
    async commit(path: string): Promise<string> {
      write(path, String(Math.random()));
      const git = 'git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false';
      const script = `git init -qb main; git add -A && ${git} commit -qm test && git rev-parse HEAD`;
      const { code, stderr, stdout } = await inside(['sh', '-c', script]);
      if (code !== 0) throw new Error(stderr);
      return stdout;
    },
    runsOf(name: string): number {
      const runs = join(directory, `dist/${name.replace('/', '-')}.runs`);
      return existsSync(runs) ? readFileSync(runs).length : 0;
    },
  };
}

export const lastLines = (text: string, count: number): string[] => text.trimEnd().split('\n').slice(-count);
