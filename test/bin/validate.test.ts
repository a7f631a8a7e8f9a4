import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { cleanEnvironment, memoryDirectory, rollcallBin } from '../harness/rollcall.ts';

function validate(t: ExecutionContext, files: Record<string, string | Buffer>, ...args: string[]) {
  const cwd = memoryDirectory(t);
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), content);
  }
  const options = { cwd, env: cleanEnvironment(), encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync(process.execPath, [rollcallBin, 'validate', ...args], options);
  return { status, lines: stdout.trimEnd().split('\n') };
}

test('a directory of Consul is valid, and what has no effect is named', (t) => {
  const files = { 'consul.hcl': 'datacenter = "a"', 'WEB.HCL': 'service { name = "web" }', 'web.toml': '' };
  t.deepEqual(validate(t, files, '.'), {
    status: 0,
    lines: [
      'consul.hcl:1: warning: datacenter: has no effect: it is a setting of Consul; use --datacenter',
      'web.toml: warning: has no effect: only files named *.yaml, *.yml, *.json or *.hcl are read',
      'valid; services: 1, errors: 0, warnings: 2',
    ],
  });
  t.is(validate(t, files, '--strict', '.').status, 1);
});

test('each file of a tree is judged by itself', (t) => {
  const [definition, settings] = ['{service: web, port: 8080}', 'services:\n  web:\n    rules: {idle-timeout: 5s}\n'];
  const tree = { 'a/web.yaml': definition, 'b/web.yaml': definition, 'b/rules.yaml': settings, 'README.md': '' };
  t.deepEqual(validate(t, tree, '--strict', '.').lines, ['valid; services: 3, errors: 0, warnings: 0']);
  for (const broken of [
    settings.replace('}', ''),
    settings.replace('idle', 'idel'),
    definition.replace('port', 'prot'),
  ]) {
    const { lines, status } = validate(t, { 'teams/a/deep/web.yaml': broken }, 'teams');
    t.regex(lines[0], /^teams\/a\/deep\/web.yaml:\d/);
    t.is(status, 1);
  }
});

test('a route that a host could not open is an error before it starts', (t) => {
  const { status, lines } = validate(t, { env: 'ROLLCALL_HOST_PROXY_ROUTE=web\n' }, '--role=host', '--env-file=env');
  t.is(status, 1);
  t.regex(lines.join('\n'), /env:1.*--proxy-route/);
});

test('an environment file that systemd would misread is named', (t) => {
  const said = (env) => validate(t, { env }, '--role=host', '--env-file=env').lines[0];
  t.regex(said('\ufeffROLLCALL_HOST_LEASE_TTL=30s\n'), /^env: has a byte order mark/);
  t.regex(said('ROLLCALL_HOST_DATA_DIR="/var/li'), /^env:1: warning: a quote is not closed/);
});

test('errors of every kind of file have file and line', (t) => {
  const files = {
    'a.yaml': Buffer.from('service: a\ntags: [köln]', 'latin1'),
    routes: '# a\n\nnonsense\n',
    env: 'ROLLCALL_NAME=a\n\n\nROLLCALL_ELECTION_TIMEOUT=100\n',
  };
  const args = ['-w', 'json', 'a.yaml', 'gone', '--routes-file=routes', '--role=server', '--env-file=env'];
  const { status, lines } = validate(t, files, ...args);
  const { problems } = JSON.parse(lines[0]!) as { problems: { file: string; line: number | null }[] };
  t.is(status, 1);
  t.deepEqual(
    problems.map(({ file, line }) => `${file}:${line}`),
    ['gone:null', 'a.yaml:2', 'routes:3', 'env:4'],
  );
});
