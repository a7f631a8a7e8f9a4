// Real programs with their default settings on two hosts of a secured cluster: `consul lock` with a lock and
// with a semaphore, `rollcall lock`, Vault in HA, and Nomad with a client. First the leader is killed, which
// must stop nothing. Then the host that holds every lock is unplugged, and each holder must stop before its
// successor starts.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { eventually } from '../harness/eventually.ts';
import { Lan, lanIsMissing, type Machine } from '../harness/lan.ts';
import { memoryDirectory, type Running, rollcallBin, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const test = testUnless(lanIsMissing ?? missingTools('consul', 'vault', 'nomad', 'curl', 'unshare'));

const rollcall = [process.execPath, rollcallBin];
const quiet = { CHECKPOINT_DISABLE: '1', no_proxy: '*' };

/** In a namespace of processes, so that all that it starts end with it. */
function startTree(machine: Machine, argv: readonly string[], env: Record<string, string> = {}): Running {
  return machine.start(['unshare', '--pid', '--fork', '--kill-child', '--mount-proc', ...argv], { ...quiet, ...env });
}

/** Rejects unless the status is 2xx. */
async function http(machine: Machine, path: string, body?: unknown, ...flags: string[]): Promise<string> {
  const sent = body === undefined ? [] : ['-X', 'PUT', '-d', typeof body === 'string' ? body : JSON.stringify(body)];
  const argv = ['curl', '-sS', '--fail-with-body', '-m', '20', ...sent, ...flags, `http://127.0.0.1:${path}`];
  const { code, stderr, stdout } = await machine.run(argv, quiet);
  if (code !== 0) throw new Error(`${path}: ${stderr}${stdout}`);
  return stdout;
}

async function fleet(t: ExecutionContext) {
  const [lan, directory] = [new Lan(t), memoryDirectory(t)];
  const start = async (machine: Machine, name: string, ...args: string[]) => {
    const dataDir = join(directory, name);
    const running = machine.start([...rollcall, ...args, `--data-dir=${dataDir}`]);
    await running.waitFor('ready');
    return { ...machine, name, running, dataDir };
  };
  const core = (number: number, how: string) => {
    const machine = lan.machine(`10.67.0.${number}`);
    const flags = [how, `--name=core-${number}`, `--address=${machine.address}`, '--bcrypt-cost=4'];
    return start(machine, `core-${number}`, 'server', ...flags);
  };
  const first = await core(1, '--init');
  const root = readEnvironmentFile(readFileSync(join(first.dataDir, 'admin.env'), 'utf8')).variables;
  const token = async (kind: string): Promise<string> =>
    `--join=${(await first.run([...rollcall, 'join-token', 'create', kind], root)).stdout.trim()}`;
  const [ofCores, ofHosts] = await Promise.all([token('--core'), token('--kv')]);
  const cores = [first, ...(await Promise.all([core(2, ofCores), core(3, ofCores)]))];
  const hosts = await Promise.all(
    ['a', 'b'].map(async (node, at) => {
      const machine = lan.machine(`10.67.0.${11 + at}`);
      const flags = [ofHosts, `--node=${node}`, `--advertise=${machine.address}`, '--sessions-end-with-node'];
      const host = await start(machine, node, 'host', ...flags);
      await eventually(`${node} is ready`, () => http(host, '8500/readyz'));
      return host;
    }),
  );
  const leader = () =>
    eventually('three members vote, and one leads', async () => {
      const { Servers } = JSON.parse(await http(hosts[1]!, '8500/v1/operator/raft/configuration'));
      const name = Servers.find(({ Leader }) => Leader)?.Node;
      return Servers.filter(({ Voter }) => Voter).length === 3 && cores.find((each) => each.name === name);
    });
  await leader();
  const endpoints = cores.map(({ address }) => `https://${address}:2379`).join();
  return { a: hosts[0]!, b: hosts[1]!, leader, root: { ...root, ROLLCALL_ENDPOINTS: endpoints } };
}

type Host = Awaited<ReturnType<typeof fleet>>['a'];

/** A job that writes the name of its host into one file for all hosts, five times a second. */
function jobs(t: ExecutionContext, argv: (script: string) => readonly string[], env?: Record<string, string>) {
  const file = join(temporaryDirectory(t), 'work');
  writeFileSync(file, '');
  const work = (): string => readFileSync(file, 'utf8');
  return {
    work,
    start: (host: Host) => startTree(host, argv(`while :; do printf ${host.name} >> ${file}; sleep 0.2; done`), env),
    async goesOnAt({ name }: Host): Promise<void> {
      const { length } = work();
      await eventually(
        () => `${argv('').join(' ')} works on ${name}: ${work()}`,
        () => work().slice(length).includes(name.repeat(3)),
      );
    },
  };
}

async function startVault(t: ExecutionContext, host: Host): Promise<Running> {
  const file = join(temporaryDirectory(t), 'vault.json');
  const listener = { tcp: { address: '0.0.0.0:8200', tls_disable: true } };
  const settings = { storage: { consul: {} }, listener, api_addr: `http://${host.address}:8200`, disable_mlock: true };
  writeFileSync(file, JSON.stringify(settings));
  const vault = startTree(host, ['vault', 'server', `-config=${file}`]);
  await eventually(
    () => vault.output(),
    () => http(host, '8200/v1/sys/seal-status'),
  );
  return vault;
}

/** A job with a checked service, whose task serves a file that a template makes from a key. */
async function startNomad(t: ExecutionContext, host: Host): Promise<void> {
  const directory = temporaryDirectory(t);
  const { address } = host;
  // `ip netns exec` mounts a /sys without cgroups, so the client finds none to change.
  writeFileSync(
    join(directory, 'nomad.hcl'),
    `data_dir = "${directory}/data"
    disable_update_check = true
    advertise { http = "${address}", rpc = "${address}", serf = "${address}" }
    server { enabled = true, bootstrap_expect = 1 }
    client {
      enabled = true
      network_interface = "eth0"
      cpu_total_compute = 2000
      options { "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean", "driver.allowlist" = "raw_exec" }
    }
    plugin "raw_exec" { config { enabled = true } }`,
  );
  const server = `http.createServer((_, out) => out.end(fs.readFileSync('local/page'))).listen(8080)`;
  const Task = {
    ...{ Name: 'web', Driver: 'raw_exec', Config: { command: process.execPath, args: ['-e', server] } },
    Templates: [{ EmbeddedTmpl: '{{ key "page" }}', DestPath: 'local/page', ChangeMode: 'noop' }],
  };
  const Check = { Type: 'tcp', Interval: 60e9, Timeout: 2e9, InitialStatus: 'passing' };
  const Group = {
    ...{ Name: 'web', Tasks: [Task], Networks: [{ ReservedPorts: [{ Label: 'http', Value: 8080 }] }] },
    Services: [{ Name: 'web', PortLabel: 'http', Checks: [Check] }],
  };
  const nomad = startTree(host, ['nomad', 'agent', `-config=${directory}/nomad.hcl`]);
  await eventually(
    () => nomad.output(),
    () => http(host, '4646/v1/jobs', { Job: { ID: 'web', TaskGroups: [Group] } }),
  );
}

test('no holder stops when the leader is killed, and all stop in time when their host is cut off', async (t) => {
  const { a, b, leader, root } = await fleet(t);
  const locks = [
    jobs(t, (script) => ['consul', 'lock', 'jobs/lock', script]),
    jobs(t, (script) => ['consul', 'lock', '-monitor-retry=0', 'jobs/impatient', script]),
    jobs(t, (script) => [...rollcall, 'lock', 'job', '--', 'sh', '-c', script], root),
  ];
  // One of the two slots stays on b.
  const semaphore = jobs(t, (script) => ['consul', 'lock', '-n=2', 'jobs/semaphore', script]);
  startTree(b, ['consul', 'lock', '-n=2', 'jobs/semaphore', 'sleep 600']);
  await eventually('one slot is taken', () => http(b, '8500/v1/kv/jobs/semaphore/.lock'));
  const all = [...locks, semaphore];
  for (const each of all) each.start(a);
  await Promise.all(all.map((each) => each.goesOnAt(a)));
  for (const each of all) each.start(b);

  const page = async (text: string): Promise<void> => {
    await eventually('the key is written', () => http(b, '8500/v1/kv/page', text));
    await eventually(`Nomad's task serves ${text}`, async () => (await http(a, '8080/')) === text);
    await eventually('its service passes', async () =>
      (await http(b, '8500/v1/health/service/web?passing&consistent')).includes('"Port":8080'),
    );
  };
  const [active, standby] = await Promise.all([startVault(t, a), startVault(t, b), startNomad(t, a)]);
  const { keys, root_token } = JSON.parse(await http(a, '8200/v1/sys/init', { secret_shares: 1, secret_threshold: 1 }));
  const vault = (host: Host, path: string, body?: unknown): Promise<string> =>
    eventually(`Vault on ${host.name}: ${path}`, () =>
      http(host, `8200/v1/${path}`, body, `-HX-Vault-Token:${root_token}`),
    );
  await vault(a, 'sys/unseal', { key: keys[0] });
  await vault(a, 'sys/mounts/secret', { type: 'kv' });
  await vault(b, 'sys/unseal', { key: keys[0] });
  await page('first');

  await (await leader()).running.end('SIGKILL');
  await vault(a, 'secret/db', { password: 'kept' });
  await page('second');
  await Promise.all(all.map((each) => each.goesOnAt(a)));
  for (const { work } of all) t.regex(work(), /^a+$/);
  t.notRegex(active.output(), /leadership lost/);

  a.unplug();
  await eventually(
    () => `the standby takes over:\n${standby.output()}`,
    () => standby.output().includes('acquired lock'),
  );
  t.regex(active.output(), /leadership lost/);
  t.regex(await vault(b, 'secret/db'), /"password":"kept"/);
  await Promise.all(all.map((each) => each.goesOnAt(b)));
  for (const { work } of all) t.regex(work(), /^a+b+$/);
  t.is(await http(a, '8080/'), 'second', "Nomad's task goes on");

  a.plugIn();
  await page('third');
  await eventually('the first Vault is a standby', () => http(a, '8200/v1/sys/health?standbycode=200&activecode=500'));
});
