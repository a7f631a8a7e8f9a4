// npm's `prepare` step: builds the program after `npm ci`, before `npm pack`, and in the clone that
// npm makes of a git URL.

import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

const root = dirname(import.meta.dirname);
const { env } = process;

/**
 * For a global install from git, npm 11 installs its temporary clone globally as well. Without
 * --install-links, that is a link, which stays when the clone is deleted: npm reports success, and
 * there is no program.
 */
function leavesDeadLink(): boolean {
  const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
  const isTemporaryClone = /[\\/]tmp[\\/]git-clone[^\\/]*$/.test(root);
  return isGlobal && isTemporaryClone && env.npm_config_install_links !== 'true';
}

/** The output goes to stderr, because scripts read the name of the file from that of `npm pack`. */
function npm(args: readonly string[]): void {
  // Without these, the settings of the npm that called would apply.
  const here = [`--prefix=${root}`, '--global=false', '--location=project', '--no-dry-run'];
  const [command, ...first] = env.npm_execpath?.endsWith('npm-cli.js') ? [process.execPath, env.npm_execpath] : ['npm'];
  const { error, status } = spawnSync(command!, [...first, ...args, ...here], { cwd: root, stdio: ['ignore', 2, 2] });
  if (error !== undefined) console.error(`rollcall: cannot run npm: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
}

if (leavesDeadLink()) {
  const url = env._PACOTE_NO_PREPARE_?.split('\n').at(-1) || 'GIT_URL';
  console.error(
    'rollcall: this install would leave a link to a deleted directory. Use this command instead:\n\n' +
      `    npm install -g --install-links ${url}\n`,
  );
  process.exit(1);
}
if (!existsSync(join(root, 'node_modules/esbuild'))) {
  npm(['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund']);
}
npm(['run', '--silent', 'build']);
