// TLS on every connection of a cluster of three, with certificates from `rollcall cert`: who is
// refused, renewal under load, and the way there from a cluster without TLS.

import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { readClientTls } from '../../common/tls/client-tls.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { type ClusterMember, memberArgs, TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, spawnRollcall, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';

const call = () => outgoingCall({ timeoutMs: 30_000, peer: 'test' });

async function certificatesFor(t: ExecutionContext, members: readonly ClusterMember[]): Promise<string> {
  const directory = join(temporaryDirectory(t), 'certs');
  const hosts = members.map(({ name }) => `${name}=127.0.0.1`);
  const { exitCode, stderr } = await runToEnd(['cert', 'create', '--dir', directory, ...hosts, '--client', 'me']);
  t.is(exitCode, 0, stderr);
  return directory;
}

/** The settings of a member with certificates from this directory, for clients and members. */
function certificateFlags(directory: string, trusted = directory): string[] {
  const pair = (prefix: string): string[] => [
    `--${prefix}cert-file=${join(directory, 'cert.pem')}`,
    `--${prefix}key-file=${join(directory, 'key.pem')}`,
    `--${prefix}trusted-ca-file=${join(trusted, 'ca.pem')}`,
    `--${prefix}client-cert-auth`,
  ];
  return [...pair(''), ...pair('peer-')];
}

const secure = (text: string): string => text.replaceAll('http://', 'https://');

async function startSecure(t: ExecutionContext, cluster: TestCluster, member: ClusterMember, flags: string[]) {
  const args = [...memberArgs(member), `--initial-cluster=${cluster.initialCluster}`].map(secure);
  member.process = await startRollcall(t, [...args, ...flags]);
}

function clientOf(t: ExecutionContext, endpoints: readonly string[], certificates: string): ClusterClient {
  const file = (name: string): string => join(certificates, 'me', name);
  const tls = readClientTls({
    cacert: file('ca.pem'),
    cert: file('cert.pem'),
    key: file('key.pem'),
    insecureSkipTlsVerify: false,
  });
  const client = networkClient({
    endpoints,
    tls,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 20_000,
  });
  t.teardown(() => client.close());
  return client;
}

/** Leaves time for the members, which share the processors with the test. */
const pauseMs = 10;

interface Load {
  served: number;
  readonly failures: string[];
  stop(): Promise<void>;
}

/** Puts and reads all the time, also over a new connection each time. */
function load(t: ExecutionContext, client: ClusterClient, connect: () => ClusterClient): Load {
  let isOver = false;
  const counts = { served: 0, failures: [] as string[] };
  const run = async (next: () => Promise<unknown>): Promise<void> => {
    while (!isOver) {
      await next().then(
        () => counts.served++,
        (error: Error) => counts.failures.push(error.message),
      );
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  };
  const key = Buffer.from('load');
  const running = [
    run(() => client.put(PutRequest.create({ key, value: key }), call()) as Promise<unknown>),
    run(() => client.range(RangeRequest.create({ key }), call()) as Promise<unknown>),
    run(async () => {
      const other = connect();
      await other.range(RangeRequest.create({ key }), call());
      await other.close();
    }),
  ];
  const stop = async (): Promise<void> => {
    isOver = true;
    await Promise.all(running);
  };
  t.teardown(stop);
  return Object.assign(counts, { stop });
}

test.serial('with mutual TLS, a foreign member is refused, and renewal under load fails no request', async (t) => {
  const cluster = await TestCluster.prepare(t, 3);
  const { members } = cluster;
  const certificates = await certificatesFor(t, members);
  const flagsOf = ({ name }: ClusterMember): string[] => certificateFlags(join(certificates, name));
  await Promise.all(members.map((member) => startSecure(t, cluster, member, flagsOf(member))));
  const endpoints = cluster.endpoints.map(secure);
  const client = clientOf(t, endpoints, certificates);
  await client.put(PutRequest.create({ key: Buffer.from('a'), value: Buffer.from('1') }), call());

  const last = members[2]!;
  await last.process!.end('SIGTERM');
  const foreign = await certificatesFor(t, [last]);
  const args = [...memberArgs(last), `--initial-cluster=${cluster.initialCluster}`].map(secure);
  const stranger = spawnRollcall(t, [...args, ...certificateFlags(join(foreign, last.name), certificates)]);
  await eventually('the stranger logs why', () =>
    /no connection to peer .*does not accept the client certificate \(--peer-cert-file/.test(stranger.output()),
  );
  const refusal = /refused a client certificate: its CA is not trusted .*peer=127\.0\.0\.1/;
  await eventually('the others log it', () => refusal.test(members[0]!.process!.output()));
  await stranger.end('SIGKILL');
  await startSecure(t, cluster, last, flagsOf(last));

  const traffic = load(t, client, () => clientOf(t, endpoints, certificates));
  await eventually('some load', () => traffic.served > 20);
  const { exitCode } = await runToEnd(['cert', 'renew', '--all', '--dir', certificates]);
  t.is(exitCode, 0);
  const reloads = ({ process }: ClusterMember): number => process!.output().split('reloaded certificates').length - 1;
  // The ports for clients and for members, and the connections to members.
  await eventually('every member has the new certificates', () => members.every((member) => reloads(member) >= 3));
  const before = traffic.served;
  await eventually('more load', () => traffic.served > before + 20);
  await traffic.stop();
  t.deepEqual(traffic.failures, []);
});

test.serial('a cluster changes over to TLS one member at a time, while clients go on', async (t) => {
  const cluster = await TestCluster.start(t, 3);
  const { members } = cluster;
  const certificates = await certificatesFor(t, members);
  const flagsOf = ({ name }: ClusterMember): string[] => certificateFlags(join(certificates, name));
  const key = Buffer.from('a');
  const read = async (client: ClusterClient): Promise<string> =>
    (await client.range(RangeRequest.create({ key }), call())).kvs[0]!.value.toString();
  const old = cluster.client();
  await old.put(PutRequest.create({ key, value: Buffer.from('1') }), call());
  const plain = load(t, old, () => cluster.client());

  // First, every member gets certificates, and accepts both.
  for (const member of members) {
    await member.process!.end('SIGTERM');
    await cluster.startMember(member, flagsOf(member));
    t.regex(member.process!.output(), /accepting plaintext as well as TLS on an http URL/);
  }
  t.is(await read(old), '1');
  await plain.stop();
  const endpoints = cluster.endpoints.map(secure);
  const client = clientOf(t, endpoints, certificates);
  const secured = load(t, client, () => clientOf(t, endpoints, certificates));

  // Then, one after the other stops accepting plaintext.
  for (const member of members) {
    const listed = await client.memberList({ linearizable: true }, call());
    const { id } = listed.members.find(({ name }) => name === member.name)!;
    await client.memberUpdate({ id, peerUrls: [secure(member.peerUrl)] }, call());
    await member.process!.end('SIGTERM');
    await startSecure(t, cluster, member, flagsOf(member));
  }
  t.is(await read(client), '1');
  await secured.stop();
  // A put whose connection ends before its answer may have been applied, so it is not repeated.
  const unexpected = [...plain.failures, ...secured.failures].filter((message) => !/connection|stopped/.test(message));
  t.deepEqual(unexpected, []);
  const late = cluster.client();
  await t.throwsAsync(async () =>
    late.range(RangeRequest.create({ key }), outgoingCall({ timeoutMs: 3_000, peer: '' })),
  );
});

test.serial('with --auto-tls and --peer-auto-tls, a cluster encrypts everything without any files', async (t) => {
  const cluster = await TestCluster.prepare(t, 3);
  const flags = ['--auto-tls', '--peer-auto-tls'];
  await Promise.all(cluster.members.map((member) => startSecure(t, cluster, member, flags)));
  const tls = readClientTls({ cacert: '', cert: '', key: '', insecureSkipTlsVerify: true });
  const endpoints = cluster.endpoints.map(secure);
  const client = networkClient({
    endpoints,
    tls,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
    connectTimeoutMs: 20_000,
  });
  t.teardown(() => client.close());
  const key = Buffer.from('a');
  await client.put(PutRequest.create({ key, value: key }), call());
  // The certificate stays the same over a restart.
  const [member] = cluster.members;
  await member!.process!.end('SIGTERM');
  await startSecure(t, cluster, member!, flags);
  t.notRegex(member!.process!.output(), /made a certificate/);
  t.is((await client.range(RangeRequest.create({ key }), call())).kvs.length, 1);
});

test("a node in proxy mode finds its cluster with a client's certificate, which cannot join it", async (t) => {
  t.timeout(120_000);
  const [client, peer, proxy, otherClient, otherPeer] = await freePorts(5);
  const certificates = join(temporaryDirectory(t), 'certs');
  await runToEnd(['cert', 'create', '--dir', certificates, 'default=127.0.0.1', '--client', 'me']);
  const ofPeer = (name: string): string[] => certificateFlags(join(certificates, name)).slice(4);
  const member = (ports: { client: number; peer: number }): string[] => [
    ...serverArgs(memoryDirectory(t), ports),
    ...['listen', 'initial-advertise'].map((kind) => `--${kind}-peer-urls=https://127.0.0.1:${ports.peer}`),
  ];
  const founder = `--initial-cluster=default=https://127.0.0.1:${peer}`;
  await startRollcall(t, [...member({ client: client!, peer: peer! }), founder, ...ofPeer('default')]);
  const url = `http://127.0.0.1:${proxy}`;
  const place = [`--data-dir=${memoryDirectory(t)}`, `--listen-client-urls=${url}`];
  await startRollcall(t, ['server', '--proxy=on', ...place, founder, ...ofPeer('me')]);
  await eventually('a write', async () => (await runToEnd([`--endpoints=${url}`, 'put', 'a', '1'])).exitCode === 0);

  const joiner = spawnRollcall(t, [
    ...member({ client: otherClient!, peer: otherPeer! }),
    ...['--name=other', '--initial-cluster-state=existing', `${founder},other=https://127.0.0.1:${otherPeer}`],
    ...ofPeer('me'),
  ]);
  await eventually('the reason', () => joiner.output().includes("is not a member's"));
  t.regex(joiner.output(), /serverAuth/);
});
