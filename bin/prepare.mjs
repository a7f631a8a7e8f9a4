// npm's `prepare` step: builds the program after `npm ci`, before `npm pack`, and in the clone that
// npm makes of a git URL. It runs before anything is compiled, so it is plain JavaScript.

import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const { env } = process;

/**
 * For a global install from git, npm 11 installs its temporary clone globally as well. Without
 * --install-links, that is a link, which stays when the clone is deleted: npm reports success, and
 * there is no program.
 */
function leavesDeadLink() {
  const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
  const isTemporaryClone = /[\\/]tmp[\\/]git-clone[^\\/]*$/.test(root);
  return isGlobal && isTemporaryClone && env.npm_config_install_links !== 'true';
}

/** The output goes to stderr, because scripts read the name of the file from that of `npm pack`. */
function npm(args, output = 2) {
  // Without these, the settings of the npm that called would apply.
  const here = [`--prefix=${root}`, '--global=false', '--location=project', '--no-dry-run'];
  const [command, ...first] = env.npm_execpath?.endsWith('npm-cli.js') ? [process.execPath, env.npm_execpath] : ['npm'];
  const options = { cwd: root, encoding: 'utf8', stdio: ['ignore', output, 2] };
  const { error, status, stdout } = spawnSync(command, [...first, ...args, ...here], options);
  if (error !== undefined) console.error(`rollcall: cannot run npm: ${error.message}`);
  if (status !== 0) process.exit(status ?? 1);
  return stdout;
}

/** npm puts node_modules/.bin first on the PATH of scripts, so `npm start` and `npm test` then work with an older Node.js. */
function provideNode() {
  const read = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));
  const needed = Number(/\d+/.exec(read('package.json').engines.node));
  if (Number.parseInt(process.versions.node, 10) >= needed) return;
  const { version } = read('deploy/package/parts.json').node;
  console.error(
    `rollcall: Node.js ${process.versions.node} is too old, so the scripts of this directory get ${version}`,
  );
  const program = npm(['exec', '--yes', `--package=node@${version}`, '--call=node -p process.execPath'], 'pipe').trim();
  copyFileSync(program, join(root, 'node_modules/.bin', basename(program)));
}

if (leavesDeadLink()) {
  const url = env._PACOTE_NO_PREPARE_?.split('\n').at(-1) || 'GIT_URL';
  console.error(
    'rollcall: this install would leave a link to a deleted directory. Use this command instead:\n\n' +
      `    npm install -g --install-links ${url}\n`,
  );
  process.exit(1);
}
if (!['typescript', 'esbuild'].every((name) => existsSync(join(root, 'node_modules', name)))) {
  npm(['ci', '--include=dev', '--include=optional', '--ignore-scripts', '--no-audit', '--no-fund']);
}
provideNode();
npm(['run', '--silent', 'build']);
