import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { productVersion } from '../../common/version.ts';
import { startCoreNode } from '../cli/core-node.ts';
import { execute, rollcallBin, spawnRollcall, temporaryDirectory } from '../harness/rollcall.ts';

const root = join(import.meta.dirname, '..', '..');

async function rollcall(...argv: string[]) {
  return execute(process.execPath, [rollcallBin, ...argv]);
}

test.serial('help and version answer without starting anything', async (t) => {
  const help = await rollcall('help');
  t.is(help.code, 0);
  for (const word of ['server', 'host', 'agent', 'dns', 'proxy', 'dev', 'run', 'service', 'get', 'watch', 'lease']) {
    t.regex(help.stdout, new RegExp(` ${word}(,| )`), word);
  }
  t.is((await rollcall()).stdout, help.stdout);
  t.is((await rollcall('--help')).stdout, help.stdout);
  for (const args of [['version'], ['--version'], ['-w', 'json', '--endpoints=h:1', 'version']]) {
    t.true((await rollcall(...args)).stdout.startsWith(`rollcall version: ${productVersion}\nAPI version: 3.6\n`));
  }
});

for (const role of ['server', 'host', 'agent', 'dns', 'proxy', 'dev', 'run']) {
  test.serial(`rollcall ${role} --help lists its flags`, async (t) => {
    const { code, stdout } = await rollcall(role, '--help');
    t.is(code, 0);
    t.true(stdout.startsWith(`rollcall ${role} - `));
    t.regex(stdout, /^ {6}--[a-z-]+/m);
    t.is((await rollcall('help', role)).stdout, stdout);
    t.true((await rollcall(role, '--version')).stdout.includes(productVersion));
  });
}

test.serial('arguments keep octets that are no UTF-8', async (t) => {
  const endpoint = await startCoreNode(t);
  const put = `exec "$0" "$1" --endpoints ${endpoint} put "$(printf 'k\\377')" "$(printf '\\200 ü')"`;
  t.is((await execute('sh', ['-c', put, process.execPath, rollcallBin])).stdout, 'OK\n');
  const { stdout } = await rollcall('--endpoints', endpoint, 'get', '--prefix', 'k', '-w', 'json');
  const [{ key, value }] = JSON.parse(stdout).kvs;
  t.is(Buffer.from(key, 'base64').toString('hex'), '6bff');
  t.is(Buffer.from(value, 'base64').toString('hex'), '8020c3bc');
});

test.serial('a command fails if its output is not written whole, unless the reader has left', async (t) => {
  const file = join(temporaryDirectory(t), 'output');
  const shell = (script: string) => execute('bash', ['-c', script, process.execPath, rollcallBin, file]);
  for (const words of [
    'help',
    'version',
    'completion bash',
    'dns --print-forwarding dnsmasq',
    'guard --version --help',
  ]) {
    // The limit on a file's size makes a write short, as a full disk does.
    const cut = await shell(`trap '' XFSZ; ulimit -f 1; head -c 1020 /dev/zero > "$2"; "$0" "$1" ${words} >> "$2"`);
    t.is(cut.code, 1, words);
    t.regex(cut.stderr, /cannot write the output: EFBIG/);
    t.like(await shell(`set -o pipefail; "$0" "$1" ${words} | true`), { code: 0, stderr: '' });
  }
});

test.serial('no error has the whole of a value that may be a secret', async (t) => {
  const pem = '-----BEGIN PRIVATE KEY-----\nzzsecretzzsecret\n-----END PRIVATE KEY-----';
  const config = join(temporaryDirectory(t), 'server.yaml');
  await writeFile(config, 'auto-compaction-retention: zzsecret\n');
  for (const argv of [
    ['kv', 'put', 'key', pem],
    ['put', 'key', '-zzsecret42zz'],
    ['get', 'key', `--cacert=${pem}`],
    ['get', 'key', '--limit=zzsecret'],
    ['service', 'watch', '--on', 'zzsecret'],
    ['service', 'rules', 'set', 'web', '--idle-timeout', '{"password": "zzsecret"}'],
    ['dns', '--recursor', '127.0.0.1,zzsecret'],
    ['server', 'zzsecret'],
    ['dns', '--domain', 'a\nROLLCALL_PASSWORD=zzsecret'],
    ['agent', '--node', 'web-1\nROLLCALL_PASSWORD=zzsecret'],
    ['server', `--config-file=${config}`],
    ['validate', '--role=server', `--config-file=${config}`],
  ]) {
    const { code, stderr, stdout } = await rollcall(...argv);
    t.not(code, 0);
    t.notRegex(stdout + stderr, /zzsecret/);
  }
  t.regex((await rollcall('kv', 'put', 'key', '--debug')).stderr, /^Error: --debug is a flag, so the value is empty/m);
  t.like(await rollcall('aply', '--detailed-exit-code'), { code: 1 });
});

const wrong: readonly (readonly [string, string])[] = [
  ['servre', 'rollcall: unknown command "servre"; did you mean "server"? (see "rollcall --help")'],
  [
    'server --data-dri x',
    'rollcall server: unknown flag --data-dri; did you mean --data-dir? (see "rollcall server --help")',
  ],
  [
    'server --listen-client-urls http://127.0.0.1:1',
    'rollcall server: --advertise-client-urls is required when --listen-client-urls is set explicitly (see "rollcall server --help")',
  ],
  [
    'server --cert-file x',
    'rollcall server: --cert-file, --key-file: KeyFile and CertFile must both be present[key: , cert: x] (see "rollcall server --help")',
  ],
  [
    'server extra',
    'rollcall server: unexpected argument "extra": only flags are allowed (see "rollcall server --help")',
  ],
  [
    'dev --dns-port 65536',
    'rollcall dev: --dns-port: "65536" is not valid: expected a whole number from 0 to 65535 (see "rollcall dev --help")',
  ],
  ['run --service web --port 1', 'rollcall run: nothing to run: expected -- CMD … (see "rollcall run --help")'],
  ['server --config-file /nonexistent.yml', 'rollcall server: --config-file: cannot read /nonexistent.yml: ENOENT'],
];

for (const [command, message] of wrong) {
  test.serial(`wrong usage is one line and exit code 2: rollcall ${command}`, async (t) => {
    const { code, stdout, stderr } = await rollcall(...command.split(' '));
    t.is(code, 2);
    t.is(stdout, '');
    t.true(stderr.startsWith(message), stderr);
    t.is(stderr.split('\n').length, 2);
  });
}

test.serial('settings from the environment are refused by the variable’s name', async (t) => {
  const process = spawnRollcall(t, ['server'], { ETCD_ELECTION_TIMEOUT: 'soon' });
  t.is((await process.ended).code, 2);
  t.true(process.stderr.startsWith('rollcall server: ETCD_ELECTION_TIMEOUT: "soon" is not valid: expected a duration'));
});

test.serial('the executable says what to do when nothing is built', async (t) => {
  const directory = temporaryDirectory(t);
  await mkdir(join(directory, 'bin'));
  await copyFile(join(root, 'bin', 'rollcall'), join(directory, 'bin', 'rollcall.mjs'));
  const { code, stderr } = await execute(process.execPath, [join(directory, 'bin', 'rollcall.mjs')]);
  t.is(code, 1);
  t.is(stderr, 'rollcall: not built yet: run "npm ci" (or "npm run build") in the project directory first\n');
});

test.serial('a reader that leaves early is no error', async (t) => {
  const { code, stdout } = await execute('sh', [
    '-c',
    `"${process.execPath}" "${rollcallBin}" server --help | head -1; echo done`,
  ]);
  t.is(code, 0);
  t.regex(stdout, /^rollcall server - .*\ndone\n$/);
});

test.serial('help never runs a command', async (t) => {
  t.regex((await rollcall('help', 'run', 'true')).stdout, /^rollcall run - /);
});
