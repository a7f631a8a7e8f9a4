// The files of deploy/. There is no container engine or systemd here, so the tests check what they
// can without them: generated files are up to date, compose files and units parse, the roles accept
// every command line and setting in them, and the Dockerfile copies files that exist and does not
// run as root.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { parse, parseAllDocuments } from 'yaml';
import { loadRole, type RoleName, roleNames, roles, roleTable } from '../../bin/roles.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { deployFiles } from '../../deploy/generate.ts';
import { beforeRemoval } from '../../deploy/package/installation.ts';
import { proxyModeConfig } from '../../server/options/proxy-mode-config.ts';
import { serverConfig } from '../../server/options/server-config.ts';
import { type ServerValues, options as serverOptions } from '../../server/options/server-options.ts';
import { execute } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const root = join(import.meta.dirname, '..', '..');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

async function accept(
  role: RoleName,
  argv: readonly string[],
  env: Record<string, string> = {},
): Promise<readonly string[]> {
  const table = roleTable(await loadRole(role));
  return loadOptions(table, { argv, env, prefixes: roles[role].prefixes }).warnings;
}

test('units and environment files are what the option tables say (npm run generate)', async (t) => {
  for (const { path, text } of await deployFiles()) t.is(read(path), text, path);
});

test('every setting of an environment file, taken out of its comment, is accepted by its role', async (t) => {
  for (const role of roleNames) {
    const env: Record<string, string> = {};
    for (const line of read(`deploy/env/rollcall-${role}.env`).split('\n')) {
      const setting = /^#?([A-Z][A-Z0-9_]*)=(.*)$/.exec(line);
      if (setting !== null && setting[2] !== '') env[setting[1]!] = setting[2]!;
    }
    t.true(Object.keys(env).length > 3, role);
    t.deepEqual(await accept(role, [], env), [], role);
  }
});

interface KubernetesObject {
  readonly kind: string;
  readonly spec?: { readonly template?: { readonly spec: { readonly containers: readonly KubernetesContainer[] } } };
}

interface KubernetesContainer {
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
}

test('the roles accept every setting in the Kubernetes manifests', async (t) => {
  for (const file of ['core.yaml', 'node.yaml']) {
    const objects = parseAllDocuments(read(`deploy/kubernetes/${file}`)).map((text) => text.toJS() as KubernetesObject);
    const containers = objects.flatMap(({ kind, spec }) =>
      kind === 'Job' ? [] : (spec?.template?.spec.containers ?? []),
    );
    t.true(containers.length > 0, file);
    for (const { args, env } of containers) {
      const settings = env.map(({ name, value }) => [name, (value ?? '10.0.0.1').replace(/\$\(\w+\)/g, 'rollcall-0')]);
      t.deepEqual(await accept(args[0] as RoleName, args.slice(1), Object.fromEntries(settings)), [], file);
    }
  }
});

withTools('kubernetes-validate')('the manifests are valid by the schemas of Kubernetes', async (t) => {
  for (const file of ['core.yaml', 'node.yaml', 'sync.yaml', 'coredns.yaml', 'web.yaml']) {
    const path = join(root, 'deploy/kubernetes', file);
    const { code, stdout, stderr } = await execute('kubernetes-validate', ['--strict', path]);
    t.is(code, 0, stdout + stderr);
  }
});

test('the sample for proxy mode makes a proxy, also with its certificates', async (t) => {
  const lines = read('deploy/env/proxy-mode.env').matchAll(/^#?([A-Z][A-Z_]+)=(.*)$/gm);
  const env = Object.fromEntries([...lines].map(([, name, value]) => [name!, value!]));
  const { values, warnings } = loadOptions(serverOptions, { argv: [], env, prefixes: ['ROLLCALL_'] });
  t.deepEqual(warnings, []);
  const { source, argv } = proxyModeConfig(values);
  t.is(source.kind === 'static' ? source.members.size : 0, 3);
  t.true(argv.includes('--cacert=/etc/rollcall/ca.pem'));
});

test('a unit starts its role with flags that the role accepts', async (t) => {
  for (const role of roleNames) {
    const unit = read(`deploy/systemd/rollcall-${role}.service`);
    const sections = [...unit.matchAll(/^\[(\w+)\]$/gm)].map((match) => match[1]);
    t.deepEqual(sections, ['Unit', 'Service', 'Install']);
    for (const line of unit.split('\n')) t.regex(line, /^(#.*|\[\w+\]|[A-Za-z]+=.*|)$/, role);
    const [, command, args] = /^ExecStart=\S+\/rollcall (\w+)(.*)$/m.exec(unit)!;
    t.is(command, role);
    t.deepEqual(await accept(role, args!.split(' ').filter(Boolean)), []);
  }
});

test('the removal of a package stops every unit that can be enabled', (t) => {
  const units = readdirSync(join(root, 'deploy/systemd')).filter((name) =>
    read(`deploy/systemd/${name}`).includes('\n[Install]\n'),
  );
  t.deepEqual(/disable --now (.+) \|\|/.exec(beforeRemoval('true'))![1]!.split(' ').sort(), units.sort());
});

test('core node and backup have another user than the host, and all units start after the clock is set', (t) => {
  for (const name of [...roleNames, 'backup']) {
    const unit = read(`deploy/systemd/rollcall-${name}.service`);
    const isOfServer = name === 'server' || name === 'backup';
    const user = isOfServer ? 'rollcall-server' : 'rollcall';
    t.true(unit.includes(`\nUser=${user}\nGroup=${user}\n`), name);
    t.deepEqual(unit.match(/^SupplementaryGroups=.*/gm), isOfServer ? ['SupplementaryGroups=rollcall'] : null, name);
    t.regex(read('deploy/package/sysusers.conf'), new RegExp(`^u ${user} `, 'm'));
    t.deepEqual(unit.match(/^\w+(?==.*time-sync\.target)/gm), ['After'], name);
  }
});

test('the unit of a host excludes the separate units, and has the directories of the agent', (t) => {
  const [host, agent] = ['host', 'agent'].map((role) => read(`deploy/systemd/rollcall-${role}.service`));
  const separate = 'rollcall-agent.service rollcall-dns.service rollcall-proxy.service';
  for (const key of ['Conflicts', 'After']) t.true(host!.includes(`\n${key}=${separate}\n`), key);
  const directories = (unit: string): string[] => unit.match(/(?<=_(CONFIG|DATA)_DIR=).*/g)!;
  t.deepEqual(directories(host!), directories(agent!));
});

test('agent and host deregister at a stop, but not at a restart or when the other takes over', async (t) => {
  for (const [role, other] of [
    ['agent', 'host'],
    ['host', 'agent'],
  ]) {
    const [, script] = /^ExecStop=\+\/bin\/sh -c '(.*)'$/m.exec(read(`deploy/systemd/rollcall-${role}.service`))!;
    const command = script!.replaceAll('$$', '$').replaceAll('%n', `rollcall-${role}.service`);
    const signalWith = async (...jobs: readonly string[]): Promise<string> => {
      const fakes = 'systemctl() { echo "$JOBS" | grep "$3"; }; kill() { [ "$1" != -0 ] && echo "$1"; }';
      return (await execute('sh', ['-c', `${fakes}; ${command}`], { env: { JOBS: jobs.join('\n') } })).stdout;
    };
    const stop = `1 rollcall-${role}.service stop running`;
    t.is(await signalWith(stop), '-INT\n');
    t.is(await signalWith(`1 rollcall-${role}.service restart running`), '');
    t.is(await signalWith(stop, `2 rollcall-${other}.service start waiting`), '');
  }
});

interface Compose {
  readonly services: Record<string, { command?: string[]; image?: string; volumes?: string[]; profiles?: string[] }>;
  readonly volumes?: Record<string, null>;
}

test('compose runs three core nodes and a host with flags that they accept', async (t) => {
  const compose = parse(read('deploy/compose.yaml'), { merge: true }) as Compose;
  const { web: _, ...ours } = compose.services;
  t.deepEqual(Object.keys(ours), ['core-1', 'core-2', 'core-3', 'host']);
  for (const { command, volumes } of Object.values(ours)) {
    const [role, ...argv] = command!;
    t.deepEqual(await accept(role as RoleName, argv), []);
    for (const volume of volumes ?? []) {
      const source = volume.split(':')[0]!;
      if (source.startsWith('.')) t.true(existsSync(join(root, 'deploy', source)), volume);
      else t.true(source in compose.volumes!, volume);
    }
  }
});

test('compose for a single core node starts with the configuration it gives', (t) => {
  const compose = parse(read('deploy/compose.single.yaml')) as Compose;
  const [, ...argv] = compose.services['core-1']!.command!;
  const { values } = loadOptions(serverOptions, { argv, env: {}, prefixes: [] });
  const { source } = serverConfig(values as ServerValues).bootstrap;
  t.is(source.kind === 'static' && source.members.size, 1);
  t.deepEqual(compose.services['core-2']!.profiles, ['cluster']);
});

test('the image copies what exists, checks its health and is not root', (t) => {
  const text = read('deploy/Dockerfile').replace(/\\\n/g, ' ');
  const instructions = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const known = /^(FROM|WORKDIR|COPY|RUN|USER|VOLUME|EXPOSE|ENV|HEALTHCHECK|ENTRYPOINT|CMD) \S/;
  for (const line of instructions) t.regex(line, known);
  for (const line of instructions.filter((one) => one.startsWith('COPY ') && !one.includes('--from'))) {
    for (const source of line.split(' ').slice(1, -1)) t.true(existsSync(join(root, source)), line);
  }
  const last = text.slice(text.lastIndexOf('FROM '));
  t.regex(last, /^USER 10001$/m);
  t.regex(last, /^HEALTHCHECK /m);
  t.is(text.match(/^FROM /gm)!.length, 2);
});

test('the chart names its programs without a path, because the two images keep them in different places', (t) => {
  const templates = 'deploy/helm/rollcall/templates';
  for (const name of readdirSync(join(root, templates), { recursive: true, encoding: 'utf8' })) {
    if (/\.(yaml|tpl)$/.test(name)) t.notRegex(read(join(templates, name)), /\/bin\/(node|rollcall)\b/, name);
  }
});
