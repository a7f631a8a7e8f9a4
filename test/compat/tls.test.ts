// TLS with other programs, as clients and as servers: curl (HTTP/2 and HTTP/1.1), nghttp, h2load,
// grpc-js, etcdctl, npm's etcd3, our own roles; and our client verbs with Debian's etcd. Go and
// Python have their own files.

import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { Etcd3 } from 'etcd3';
import {
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { certificates } from '../harness/certificates.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { grpcCalls, grpcOutcome } from '../harness/grpc-calls.ts';
import { execute, type Output, rollcallBin, startRollcall, temporaryDirectory } from '../harness/rollcall.ts';
import { type SecureMember, startSecureMember } from '../harness/secure-member.ts';
import { isInstalled, withOpenssl, withTools } from '../harness/tools.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const put = (key: string, value: string): string => `{"key":"${base64(key)}","value":"${base64(value)}"}`;

/** etcdctl's flags, which ours supports too. */
function clientFlags({ url, ca, client }: Pick<SecureMember, 'url' | 'ca' | 'client'>): string[] {
  return ['--endpoints', url, '--cacert', ca, '--cert', client.cert, '--key', client.key];
}

function rollcall(...args: readonly string[]): Promise<Output> {
  return execute(process.execPath, [rollcallBin, ...args]);
}

withTools('openssl', 'curl')(
  'curl puts, reads, watches and scrapes with TLS, over HTTP/2 and over HTTP/1.1',
  async (t) => {
    const member = await startSecureMember(t);
    const { url, ca, client } = member;
    const identity = ['--cacert', ca, '--cert', client.cert, '--key', client.key];
    for (const [flag, version] of [
      ['--http2', '2'],
      ['--http1.1', '1.1'],
      ['--no-alpn', '1.1'],
    ] as const) {
      const curl = async (path: string, ...args: readonly string[]): Promise<string> => {
        const common = ['--silent', '--show-error', '--max-time', '15', flag, ...identity];
        const write = ['--write-out', ' %{http_code} %{http_version}'];
        const { stdout, stderr } = await execute('curl', [...common, ...write, ...args, `${url}${path}`]);
        return `${stdout}${stderr}`;
      };
      t.regex(await curl('/v3/kv/put', '-d', put(`k${version}`, 'v')), new RegExp(`"revision".* 200 ${version}$`));
      t.regex(await curl('/v3/kv/range', '-d', put(`k${version}`, '')), new RegExp(`"value":"dg==".* 200 ${version}$`));
      t.is(await curl('/health'), `{"health":"true","reason":""} 200 ${version}`);
      t.regex(await curl('/metrics'), new RegExp(`\\netcd_server_has_leader 1\\n[\\s\\S]* 200 ${version}$`));
      t.regex(await curl('/version', '--head'), new RegExp(`content-length: [\\s\\S]* 200 ${version}$`, 'i'));
      t.regex(await curl('/nowhere'), new RegExp(`"Not Found".* 404 ${version}$`));
      const large = join(temporaryDirectory(t), 'large');
      await writeFile(large, Buffer.alloc(4_000_000, ' '));
      t.regex(await curl('/v3/kv/put', '--data-binary', `@${large}`), new RegExp(`too large.* 413 ${version}$`));

      const watch = spawn('curl', [
        '-sN',
        flag,
        ...identity,
        '-d',
        `{"create_request":${put('w', '')}}`,
        `${url}/v3/watch`,
      ]);
      t.teardown(() => watch.kill('SIGKILL'));
      let lines = '';
      watch.stdout.on('data', (text) => {
        lines += text;
      });
      await eventually('the watch is created', () => lines.includes('"created":true'));
      await curl('/v3/kv/put', '-d', put('w', version));
      await eventually('the event arrives', () => lines.includes(base64(version)));
    }
    // Without a certificate, everything is rejected.
    const { code, stdout } = await execute('curl', ['-sS', '--cacert', ca, `${url}/health`]);
    t.not(code, 0);
    t.is(stdout, '');
  },
);

withTools(
  'openssl',
  'nghttp',
  'h2load',
)('nghttp and h2load get every answer with TLS, gRPC and JSON', async (t) => {
  const member = await startSecureMember(t, { asksForCertificates: false });
  const { url } = member;
  const verbose = (await execute('nghttp', ['-nv', '-m', '20', `${url}/health`])).stdout;
  t.regex(verbose, /The negotiated protocol: h2/);
  t.is(verbose.match(/:status: 200/g)?.length, 20);
  const directory = temporaryDirectory(t);
  const range = RangeRequest.create({ key: Buffer.from('k') });
  const message = encode(methods.range.request, range);
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  await writeFile(join(directory, 'grpc'), Buffer.concat([prefix, message]));
  await writeFile(join(directory, 'json'), put('k', ''));
  const load = async (count: number, body: string, path: string, headers: readonly string[]): Promise<string> => {
    const args = ['-n', String(count), '-c', '5', '-m', '20', '-t', '1', '-d', join(directory, body), ...headers];
    return (await execute('h2load', [...args, `${url}${path}`], { timeoutMs: 60_000 })).stdout;
  };
  const grpcHeaders = ['-H', 'content-type: application/grpc', '-H', 'te: trailers'];
  t.regex(await load(5_000, 'grpc', methods.range.path, grpcHeaders), /TLSv1\.3[\s\S]*5000 succeeded, 0 failed/);
  t.regex(await load(2_000, 'json', '/v3/kv/range', []), /2000 succeeded, 0 failed[\s\S]*2000 2xx/);
  t.regex(await load(500, 'json', '/v3/kv/range', ['--h1']), /500 succeeded, 0 failed[\s\S]*500 2xx/);
});

withOpenssl('grpc-js calls and watches with TLS and a client certificate, and is refused without one', async (t) => {
  const member = await startSecureMember(t);
  const { address, ca, client } = member;
  const trust = { ca: readFileSync(ca) };
  const own = { cert: readFileSync(client.cert), key: readFileSync(client.key) };
  const calls = grpcCalls(t, address, { ...trust, ...own });
  const key = Buffer.from('k');
  const watch = calls.bidi(methods.watch);
  watch.on('error', () => {});
  const seen: string[] = [];
  watch.on('data', ({ created, events }) => seen.push(created ? 'created' : `${events.length} events`));
  watch.write(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key }) }));
  await eventually('the watch is created', () => seen.length === 1);
  for (let i = 0; i < 16; i++) {
    await calls.unary(methods.put, PutRequest.create({ key: Buffer.from(`big/${i}`), value: Buffer.alloc(1 << 20) }));
  }
  const all = RangeRequest.create({ key: Buffer.from('big/'), rangeEnd: Buffer.from('big0') });
  t.is((await calls.unary(methods.range, all)).kvs.length, 16);
  await calls.unary(methods.put, PutRequest.create({ key }));
  await eventually('the event arrives', () => seen.length === 2);
  t.deepEqual(seen, ['created', '1 events']);
  watch.cancel();
  const stranger = grpcCalls(t, address, trust);
  const outcome = await grpcOutcome(stranger.unary(methods.range, all, { deadline: Date.now() + 5_000 }));
  t.regex(outcome, /^(UNAVAILABLE|DEADLINE_EXCEEDED)/);
});

withTools('openssl', 'etcdctl')(
  'etcdctl and our verbs work alike with TLS, with the same flags and variables for certificates',
  async (t) => {
    const member = await startSecureMember(t);
    const { url, address, ca, client } = member;
    const flags = clientFlags(member);
    const etcdctl = (...args: readonly string[]): Promise<Output> =>
      execute('etcdctl', [...flags, ...args], { env: { ETCDCTL_API: '3' } });
    t.is((await etcdctl('put', 'a', '1')).stdout, 'OK\n');
    for (const args of [
      ['get', 'a'],
      ['get', 'nowhere'],
      ['member', 'list'],
      ['put', 'a', '1'],
      ['lease', 'list'],
    ]) {
      const [theirs, ours] = [await etcdctl(...args), await rollcall(...flags, ...args)];
      t.is(ours.stdout, theirs.stdout, args.join(' '));
      t.is(ours.code, theirs.code);
    }
    t.is((await etcdctl('endpoint', 'health', '--cluster')).code, 0);
    t.regex((await rollcall(...flags, 'endpoint', 'health', '--cluster')).stdout, /^https:\/\/.* is healthy/);
    const env = { ETCDCTL_API: '3', ETCDCTL_CACERT: ca, ETCDCTL_CERT: client.cert, ETCDCTL_KEY: client.key };
    // Without a scheme: the files imply TLS.
    const bare = { env: { ...env, ETCDCTL_ENDPOINTS: address } };
    t.is((await execute('etcdctl', ['get', 'a'], bare)).stdout, 'a\n1\n');
    t.is((await execute(process.execPath, [rollcallBin, 'get', 'a'], bare)).stdout, 'a\n1\n');
    const nobody = await rollcall('--endpoints', url, '--cacert', ca, '--command-timeout', '4s', 'get', 'a');
    t.is(nobody.code, 1);
    t.regex(nobody.stderr, /does it ask for a client certificate\? \(--cert, --key\)/);
    t.regex(member.process.output(), /refused a client without a certificate/);
  },
);

withOpenssl('npm’s etcd3 puts, watches and keeps a lease with TLS', async (t) => {
  const member = await startSecureMember(t);
  const credentials = {
    rootCertificate: readFileSync(member.ca),
    certChain: readFileSync(member.client.cert),
    privateKey: readFileSync(member.client.key),
  };
  // As docs/reference/etcd.md advises, because grpc-js cannot use TLS with an IP address alone.
  const grpcOptions = { 'grpc.ssl_target_name_override': 'localhost' };
  const etcd = new Etcd3({ hosts: member.url, credentials, grpcOptions });
  t.teardown(() => etcd.close());
  const watcher = await etcd.watch().prefix('w/').create();
  const seen: string[] = [];
  watcher.on('put', (kv) => seen.push(`${kv.key} ${kv.value}`));
  const lease = etcd.lease(10);
  await lease.put('w/a').value('1');
  await eventually('the event arrives', () => seen.length === 1);
  t.deepEqual(seen, ['w/a 1']);
  await lease.revoke();
  t.is(await etcd.get('w/a').string(), null);
  await watcher.cancel();
});

type Cluster = Pick<SecureMember, 'url' | 'ca' | 'client'>;

/** An etcd that requires certificates. */
async function secureEtcd(t: ExecutionContext): Promise<Cluster> {
  const ca = await certificates(t);
  const server = await ca.issue('server');
  const trust = ['--client-cert-auth', '--trusted-ca-file', ca.cert];
  const flags = ['--cert-file', server.cert, '--key-file', server.key, ...trust];
  const { endpoint: url } = await Etcd.launch(t, { scheme: 'https', flags });
  return { url, ca: ca.cert, client: await ca.issue('client') };
}

const clusters: [string, ReturnType<typeof withTools>, (t: ExecutionContext) => Promise<Cluster>][] = [
  ['our cluster', withTools('openssl', 'curl'), startSecureMember],
  ['an etcd cluster', withTools('openssl', 'curl', 'etcd'), secureEtcd],
];
for (const [what, withItsTools, start] of clusters) {
  withItsTools(
    `agent, dns and proxy connect to ${what} with TLS, and serve with certificates of their own`,
    async (t) => {
      const cluster = await start(t);
      const { url, ca, client } = cluster;
      const flags = clientFlags(cluster);
      const [http, dns, proxy] = await freePorts(3);
      const listener = ['--cert-file', client.cert, '--key-file', client.key, '--trusted-ca-file', ca];
      const identity = ['--node=host-a', '--advertise=127.0.0.1'];
      await startRollcall(t, ['agent', ...flags, ...listener, `--http-addr=127.0.0.1:${http}`, ...identity]);
      await startRollcall(t, ['dns', ...flags, `--listen=127.0.0.1:${dns}`]);
      // Configured by environment variables, like a systemd unit.
      const env = {
        ROLLCALL_PROXY_ENDPOINTS: url,
        ROLLCALL_PROXY_CACERT: ca,
        ROLLCALL_PROXY_CERT: client.cert,
        ROLLCALL_PROXY_KEY: client.key,
      };
      await startRollcall(t, ['proxy', `--listen-addr=127.0.0.1:${proxy}`, ...listener], { env });
      const service = JSON.stringify({ Name: 'web', ID: 'web-1', Port: 8080 });
      const register = ['-sS', '--fail', '--cacert', ca, '-X', 'PUT', '-d', service];
      const route = `https://127.0.0.1:${http}/v1/agent/service/register`;
      t.not((await execute('curl', [...register, route])).code, 0);
      const done = await execute('curl', [...register, '--cert', client.cert, '--key', client.key, route]);
      t.is(done.code, 0, done.stderr);
      const through = ['--endpoints', `https://127.0.0.1:${proxy}`, ...flags.slice(2)];
      await eventually(
        'the service is registered',
        async () => (await rollcall(...through, 'get', '--prefix', '/rollcall/services/web/')).stdout !== '',
      );
      const resolved = await rollcall(...through, 'service', 'show', 'web');
      t.regex(resolved.stdout, /web-1 +127\.0\.0\.1:8080/);
      if (!isInstalled('dig')) return;
      const dig = ['+short', '@127.0.0.1', '-p', String(dns), 'web.service.rollcall.internal', 'A'];
      await eventually('dig gets the address', async () => (await execute('dig', dig)).stdout === '127.0.0.1\n');
    },
  );
}

withTools('openssl', 'etcd')('our verbs talk to etcd with TLS and a client certificate', async (t) => {
  const ca = await certificates(t);
  const server = await ca.issue('server');
  const me = await ca.issue('me');
  const certificate = ['--cert-file', server.cert, '--key-file', server.key];
  const flags = [...certificate, '--client-cert-auth', '--trusted-ca-file', ca.cert];
  const { endpoint: url } = await Etcd.launch(t, { scheme: 'https', flags });
  const trust = ['--endpoints', url, '--cacert', ca.cert];
  const identity = ['--cert', me.cert, '--key', me.key];
  await eventually(
    'etcd takes a put',
    async () => (await rollcall(...trust, ...identity, 'put', 'a', '1')).stdout === 'OK\n',
  );
  t.is((await rollcall(...trust, ...identity, 'get', 'a')).stdout, 'a\n1\n');
  t.regex((await rollcall(...trust, ...identity, 'endpoint', '--cluster', 'status')).stdout, /^https:.*, 3\.4\./);
  const nobody = await rollcall(...trust, '--command-timeout', '4s', 'get', 'a');
  t.is(nobody.code, 1);
  t.regex(nobody.stderr, /does it ask for a client certificate\? \(--cert, --key\)/);
});
