// The setup of the three-member guides of etcd 3.3: each machine has its own address and an
// environment file with every setting; the fourth runs in proxy mode, and its programs use
// localhost. The client is the real etcdctl. Then the five hosts of our own guides
// (docs/reference/etcd.md, docs/reference/security.md).

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { Lan, lanIsMissing, type Machine } from '../harness/lan.ts';
import { memoryDirectory, type Output, type Running, rollcallBin, spawnRollcall } from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';

const test = testUnless(lanIsMissing ?? missingTools('etcdctl')).serial;

const addresses = ['172.16.1.193', '172.16.1.195', '172.16.1.198'] as const;
const proxyAddress = '172.16.1.200';
const initialCluster = addresses.map((address, i) => `etcd0${i + 1}=http://${address}:2380`).join(',');

interface NodeSettings {
  readonly name: string;
  readonly address: string;
  readonly dataDir: string;
  readonly proxy: 'off' | 'on' | 'readonly';
}

/** The file as the guides print it: quoted values, commented lines. */
function environmentFile({ name, address, dataDir, proxy }: NodeSettings): string {
  return `#[Member]
#ETCD_CORS=""
ETCD_DATA_DIR="${dataDir}"
#ETCD_WAL_DIR=""
ETCD_LISTEN_PEER_URLS="http://${address}:2380"
ETCD_LISTEN_CLIENT_URLS="http://${address}:2379,http://127.0.0.1:2379"
ETCD_MAX_SNAPSHOTS="5"
ETCD_MAX_WALS="5"
ETCD_NAME="${name}"
ETCD_SNAPSHOT_COUNT="100000"
ETCD_HEARTBEAT_INTERVAL="100"
ETCD_ELECTION_TIMEOUT="1000"
ETCD_QUOTA_BACKEND_BYTES="0"
ETCD_MAX_REQUEST_BYTES="1572864"
ETCD_GRPC_KEEPALIVE_MIN_TIME="5s"
ETCD_GRPC_KEEPALIVE_INTERVAL="2h0m0s"
ETCD_GRPC_KEEPALIVE_TIMEOUT="20s"
#
#[Clustering]
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://${address}:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://${address}:2379"
ETCD_DISCOVERY=""
ETCD_DISCOVERY_FALLBACK="proxy"
ETCD_DISCOVERY_PROXY=""
ETCD_DISCOVERY_SRV=""
ETCD_INITIAL_CLUSTER="${initialCluster}"
ETCD_INITIAL_CLUSTER_TOKEN="etcd-cluster"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_STRICT_RECONFIG_CHECK="true"
#
#[Proxy]
ETCD_PROXY="${proxy}"
ETCD_PROXY_FAILURE_WAIT="5000"
ETCD_PROXY_REFRESH_INTERVAL="30000"
ETCD_PROXY_DIAL_TIMEOUT="1000"
ETCD_PROXY_WRITE_TIMEOUT="5000"
ETCD_PROXY_READ_TIMEOUT="0"
#
#[Security]
ETCD_CERT_FILE=""
ETCD_KEY_FILE=""
ETCD_CLIENT_CERT_AUTH="false"
ETCD_TRUSTED_CA_FILE=""
ETCD_AUTO_TLS="false"
ETCD_PEER_CERT_FILE=""
ETCD_PEER_KEY_FILE=""
ETCD_PEER_CLIENT_CERT_AUTH="false"
ETCD_PEER_TRUSTED_CA_FILE=""
ETCD_PEER_AUTO_TLS="false"
#
#[Logging]
ETCD_DEBUG="false"
ETCD_LOG_PACKAGE_LEVELS=""
ETCD_LOG_OUTPUT="default"
#
#[Unsafe]
ETCD_FORCE_NEW_CLUSTER="false"
#
#[Version]
ETCD_VERSION="false"
ETCD_AUTO_COMPACTION_RETENTION="0"
#
#[Profiling]
ETCD_ENABLE_PPROF="false"
ETCD_METRICS="basic"
#
#[Auth]
ETCD_AUTH_TOKEN="simple"
`;
}

class Guide {
  readonly directory: string;
  readonly #lan: Lan;

  constructor(t: ExecutionContext) {
    this.directory = memoryDirectory(t);
    this.#lan = new Lan(t);
  }

  machine(address: string): Machine {
    return this.#lan.machine(address);
  }

  /** Starts `rollcall server` with the machine's environment file. */
  start(machine: Machine, name: string, proxy: NodeSettings['proxy'] = 'off'): Running {
    const file = join(this.directory, `${name}.conf`);
    const dataDir = join(this.directory, name);
    writeFileSync(file, environmentFile({ name, address: machine.address, dataDir, proxy }));
    const script = 'set -a; . "$1"; set +a; exec "$2" "$3" server';
    return machine.start(['sh', '-c', script, 'sh', file, process.execPath, rollcallBin]);
  }
}

test("the guides' machines: three members, and the real etcdctl on a fourth in proxy mode", async (t) => {
  t.timeout(240_000);
  const guide = new Guide(t);
  const machines = addresses.map((address) => guide.machine(address));
  const members = machines.map((machine, i) => guide.start(machine, `etcd0${i + 1}`));
  const fourth = guide.machine(proxyAddress);
  const proxy = guide.start(fourth, 'proxy01', 'on');
  await Promise.all([...members, proxy].map((process) => process.waitFor('ready: ')));
  for (const process of [...members, proxy]) t.notRegex(process.output(), /unknown setting|ignored/);

  const v2 = (...args: readonly string[]): Promise<Output> => fourth.run(['etcdctl', ...args], { ETCDCTL_API: '2' });
  const v3 = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await fourth.run(['etcdctl', ...args], { ETCDCTL_API: '3' });
    return code === 0 ? stdout : `exit code ${code}: ${stderr}`;
  };
  await eventually('the proxy reaches the cluster', async () => (await v3('put', 'up', '1')) === 'OK\n');

  const list = await v2('member', 'list');
  t.is(list.stdout.match(/^[0-9a-f]+: name=etcd0\d peerURLs=\S+:2380 clientURLs=\S+:2379 isLeader=\w+$/gm)?.length, 3);
  const health = (await v2('cluster-health')).stdout.trim().split('\n');
  t.is(health.length, 4);
  for (const address of addresses) {
    t.is(
      health.filter((line) => line.endsWith(` is healthy: got healthy result from http://${address}:2379`)).length,
      1,
    );
  }
  t.is(health.at(-1), 'cluster is healthy');

  t.is(await v3('put', 'web/1', 'first'), 'OK\n');
  t.is(await v3('put', 'web/2', 'second'), 'OK\n');
  t.is(await v3('get', 'web/1'), 'web/1\nfirst\n');
  t.is(await v3('get', '--prefix', 'web/'), 'web/1\nfirst\nweb/2\nsecond\n');
  const json = JSON.parse(await v3('get', 'web/1', '--write-out=json')) as { kvs: { value: string }[] };
  t.is(Buffer.from(json.kvs[0]!.value, 'base64').toString(), 'first');
  t.is(await v3('del', 'web/2'), '1\n');
  t.regex(await v3('--write-out=table', 'endpoint', 'status'), /\| 127\.0\.0\.1:2379 \| +[0-9a-f]+ \|/);
  t.is((await v3('member', 'list', '-w', 'table')).match(/\| started \| etcd0/g)?.length, 3);

  // Refused while a member has not been connected to the others for five seconds (strict check).
  let added = '';
  const id = await eventually(
    () => `the cluster accepts a member: ${added}`,
    async () => {
      added = await v3('member', 'add', 'etcd04', '--peer-urls=http://172.16.1.201:2380');
      return /^Member +([0-9a-f]+) added to cluster/.exec(added)?.[1];
    },
  );
  t.regex(await v3('member', 'update', id, '--peer-urls=http://172.16.1.202:2380'), /updated in cluster/);
  t.regex(await v3('member', 'list'), /unstarted, , http:\/\/172\.16\.1\.202:2380/);
  t.regex(await v3('member', 'remove', id), /removed from cluster/);

  for (const [i, machine] of machines.entries()) {
    await members[i]!.end('SIGTERM');
    await eventually('a write while a member is down', async () => (await v3('put', 'without', `${i}`)) === 'OK\n');
    t.is(await v3('get', 'without'), `without\n${i}\n`);
    t.is((await v2('cluster-health')).stdout.trim().split('\n').at(-1), 'cluster is degraded');
    members[i] = guide.start(machine, `etcd0${i + 1}`);
    await members[i]!.waitFor('ready: ');
  }
  for (const [i, machine] of machines.entries()) {
    machine.unplug();
    await eventually('a write while a machine is cut off', async () => (await v3('put', 'cut', `${i}`)) === 'OK\n');
    machine.plugIn();
  }
  t.is(await v3('get', 'web/1'), 'web/1\nfirst\n', 'what was written before is still there');
  t.is((await proxy.end('SIGTERM')).code, 0);
});

test("a read-only proxy in the guides' setup answers reads and refuses writes", async (t) => {
  t.timeout(240_000);
  const guide = new Guide(t);
  const members = addresses.map((address, i) => guide.start(guide.machine(address), `etcd0${i + 1}`));
  const fourth = guide.machine(proxyAddress);
  const proxy = guide.start(fourth, 'proxy01', 'readonly');
  await Promise.all([...members, proxy].map((process) => process.waitFor('ready: ')));
  const etcdctl = (...args: readonly string[]): Promise<Output> =>
    fourth.run(['etcdctl', ...args], { ETCDCTL_API: '3' });
  await eventually('the proxy reaches the cluster', async () => (await etcdctl('get', 'a')).code === 0);
  t.is((await etcdctl('--endpoints', `http://${addresses[0]}:2379`, 'put', 'a', 'b')).stdout, 'OK\n');
  t.is((await etcdctl('get', 'a')).stdout, 'a\nb\n');
  t.is((await etcdctl('get', 'a', '--consistency=s')).stdout, 'a\nb\n');
  for (const write of [['put', 'a', 'c'], ['del', 'a'], ['lease', 'grant', '60'], ['lock', 'a', 'true'], ['defrag']]) {
    const { code, stderr } = await etcdctl(...write);
    t.not(code, 0, write.join(' '));
    t.regex(stderr, /this proxy is read-only/, write.join(' '));
  }
  t.is((await etcdctl('get', 'a')).stdout, 'a\nb\n');
});

/** Asks the DNS responder of its machine for `web`, and prints each answer that differs from the last. */
const askingClient = `
  const resolver = new (require('node:dns/promises').Resolver)({ tries: 1, timeout: 30_000 });
  resolver.setServers(['127.0.0.1:8600']);
  (async () => {
    for (let last, count = 0; count < 10_000; count++) {
      const answer = await resolver.resolve4('web.service.rollcall.internal').then((all) => all.length, (error) => error.code);
      if (answer !== last) console.log(last = answer);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  })();`;

test('five hosts with TLS and least privilege, two of which change from three processes to one', async (t) => {
  t.timeout(240_000);
  const guide = new Guide(t);
  const path = (...parts: readonly string[]): string => join(guide.directory, ...parts);
  const hosts = [1, 2, 3, 4, 5].map((n) => ({ name: `host-${n}`, machine: guide.machine(`10.0.0.${n}`) }));
  type Host = (typeof hosts)[number];
  const [cores, upgraded] = [hosts.slice(0, 3), [hosts[0]!, hosts[4]!]];
  const urlOf = ({ machine }: Host, port: number): string => `https://${machine.address}:${port}`;
  const rollcall = [process.execPath, rollcallBin];
  const files = ({ name }: Host) => ['ca', 'cert', 'key'].map((file) => path('certs', name, `${file}.pem`));
  const cluster = (host: Host): string[] => [
    `--endpoints=${cores.map((core) => urlOf(core, 2379))}`,
    ...['cacert', 'cert', 'key'].map((flag, i) => `--${flag}=${files(host)[i]}`),
  ];
  const user = (name: string): string[] => [`--user=${name}`, `--password-file=${path('credentials', name)}`];
  const admin = async (...args: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await hosts[3]!.machine.run([...rollcall, ...cluster(hosts[3]!), ...args]);
    t.is(code, 0, stderr);
    return stdout + stderr;
  };
  const started = async (host: Host, ...args: readonly string[]): Promise<Running> => {
    const running = host.machine.start([...rollcall, ...args]);
    await running.waitFor('ready');
    return running;
  };
  const startAgentOr = (role: string, host: Host, ...more: readonly string[]): Promise<Running> =>
    started(
      host,
      role,
      ...cluster(host),
      ...user(`rollcall-agent-${host.name}`),
      `--node=${host.name}`,
      `--data-dir=${path(host.name)}`,
      `--config-dir=${path('services', host.name)}`,
      '--lease-ttl=2m',
      ...more,
    );

  const certificates = [...cores.map(({ name, machine }) => `${name}=${machine.address}`), '--client=host-4,host-5'];
  t.is((await spawnRollcall(t, ['cert', 'create', `--dir=${path('certs')}`, ...certificates]).ended).code, 0);
  await Promise.all(
    cores.map((core) =>
      started(
        core,
        ...['server', `--name=${core.name}`, `--data-dir=${path(`${core.name}-core`)}`, '--bcrypt-cost=4'],
        ...['listen-client', 'advertise-client'].map((flag) => `--${flag}-urls=${urlOf(core, 2379)}`),
        ...['listen-peer', 'initial-advertise-peer'].map((flag) => `--${flag}-urls=${urlOf(core, 2380)}`),
        `--initial-cluster=${cores.map((each) => `${each.name}=${urlOf(each, 2380)}`)}`,
        ...['', 'peer-'].flatMap((peer) =>
          ['trusted-ca', 'cert', 'key'].map((flag, i) => `--${peer}${flag}-file=${files(core)[i]}`),
        ),
      ),
    ),
  );
  const setup = ['auth', 'setup', `--dir=${path('credentials')}`];
  await admin(...setup, `--agent=${hosts.map(({ name }) => name)}`, '--services=web');
  await admin(...setup, `--keeper=${cores.map(({ name }) => name)}`);
  await admin('auth', 'enable');
  for (const { name } of hosts) {
    mkdirSync(path('services', name), { recursive: true });
    writeFileSync(
      path('services', name, 'web.json'),
      JSON.stringify({ service: { name: 'web', id: name, port: 8080 } }),
    );
  }
  const processes = await Promise.all(
    hosts.map((host) =>
      Promise.all(
        upgraded.includes(host)
          ? [
              startAgentOr('agent', host),
              ...['dns', 'proxy'].map((role) => started(host, role, ...cluster(host), ...user(`rollcall-${role}`))),
            ]
          : [startAgentOr('host', host, '--follow=used')],
      ),
    ),
  );
  const [steady, changing] = [hosts[3]!, hosts[4]!].map(({ machine }) =>
    machine.start([process.execPath, '-e', askingClient]),
  ) as [Running, Running];
  const answers = (count: number) =>
    eventually(
      () => `both clients get ${count} instances:\n${steady.output()}\n${changing.output()}`,
      () => [steady, changing].every(({ stdout }) => `\n${stdout}`.endsWith(`\n${count}\n`)),
    );
  await answers(5);
  const [steadyBefore, changingBefore] = [steady.stdout, changing.stdout];

  for (const host of upgraded) {
    await Promise.all(processes[hosts.indexOf(host)]!.map((running) => running.end('SIGTERM')));
    const running = await startAgentOr('host', host);
    await eventually(
      () => running.output(),
      () => running.output().includes('key=/rollcall/services/web/'),
    );
  }

  await answers(5);
  t.is(steady.stdout, steadyBefore, 'another host never misses an instance');
  t.notRegex(changing.stdout.slice(changingBefore.length), /^([0-4]|ENOTFOUND|ENODATA)$/m);
  await eventually('a host is the keeper', async () =>
    /host on host-[123]/.test(await admin(...user('root'), 'get', '/rollcall/registry/keeper')),
  );
  t.regex(await admin(...user('root'), 'service', 'drain', 'web', 'host-2'), /: [2-5] .* confirmed it/);
  await answers(4);
});
