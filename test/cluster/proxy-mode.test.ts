// Nodes in proxy mode (`rollcall server --proxy on`) as processes, in front of a real etcd and of
// Rollcall. The setup of the guides is in compat/guide.test.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { clientOf, MovingCluster } from '../harness/moving-cluster.ts';
import { memoryDirectory, type Running, rollcallBin, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { startSecureMember } from '../harness/secure-member.ts';
import { withEtcd, withOpenssl } from '../harness/tools.ts';

const call = () => outgoingCall({ timeoutMs: 10_000 });

interface ProxyNode {
  readonly url: string;
  readonly clusterFile: string;
  start(): Promise<Running>;
  put(key: string): Promise<void>;
}

async function proxyOf(
  t: ExecutionContext,
  initialCluster: string,
  more: Readonly<Record<string, string>> = {},
): Promise<ProxyNode> {
  const directory = memoryDirectory(t);
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const env = {
    ETCD_PROXY: 'on',
    ETCD_DATA_DIR: directory,
    ETCD_INITIAL_CLUSTER: initialCluster,
    ETCD_LISTEN_CLIENT_URLS: url,
    ETCD_PROXY_REFRESH_INTERVAL: '500',
    ...more,
  };
  return {
    url,
    clusterFile: join(directory, 'proxy', 'cluster'),
    start: () => startRollcall(t, ['server'], { env }),
    async put(key) {
      const client = clientOf(t, [url]);
      const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from('1') });
      await eventually(`a write of ${key} through the proxy`, async () => (await client.put(request, call())) !== null);
      const { kvs } = await client.range(RangeRequest.create({ key: Buffer.from(key) }), call());
      t.is(kvs.length, 1);
    },
  };
}

withEtcd('a proxy-mode node in front of a real etcd finds its client URLs through the peer port', async (t) => {
  const etcd = await Etcd.start(t);
  const proxy = await proxyOf(t, `default=${etcd.peerUrl}`);
  const running = await proxy.start();
  await proxy.put('a');
  t.like(JSON.parse(readFileSync(proxy.clusterFile, 'utf8')), {
    PeerURLs: [etcd.peerUrl],
    ClientURLs: [etcd.endpoint],
  });
  t.is((await running.end('SIGTERM')).code, 0);
});

const products = { rollcall: [process.execPath, rollcallBin, 'server'], etcd: ['etcd', '--log-level', 'error'] };
for (const [product, server] of Object.entries(products)) {
  (product === 'etcd' ? withEtcd : test)(
    `a proxy-mode node starts again when all ${product} members of its settings have been replaced`,
    async (t: ExecutionContext) => {
      t.timeout(240_000);
      const cluster = await MovingCluster.start(t, server);
      const proxy = await proxyOf(t, cluster.initialCluster);
      const running = await proxy.start();
      await proxy.put('before');
      await cluster.replaceAll();
      await proxy.put('meanwhile');
      await eventually('the proxy has written down the new members only', () => {
        const { PeerURLs } = JSON.parse(readFileSync(proxy.clusterFile, 'utf8')) as { PeerURLs: string[] };
        return PeerURLs.length === 3 && PeerURLs.every((url) => !cluster.initialCluster.includes(url));
      });
      await running.end('SIGKILL');
      await proxy.start();
      await proxy.put('after');
    },
  );
}

withOpenssl('programs use the proxy without TLS, and it shows its certificate to the members', async (t) => {
  const member = await startSecureMember(t);
  const proxy = await proxyOf(t, `default=${member.peerUrl}`, {
    ETCD_CERT_FILE: member.client.cert,
    ETCD_KEY_FILE: member.client.key,
    ETCD_TRUSTED_CA_FILE: member.ca,
  });
  await proxy.start();
  await proxy.put('a');
  const file = JSON.parse(readFileSync(proxy.clusterFile, 'utf8')) as { ClientURLs: string[] };
  t.deepEqual(file.ClientURLs, [member.url]);
});

test('a node does not become a proxy on top of the data of a member, nor the reverse', async (t) => {
  const directory = memoryDirectory(t);
  const [client, peer] = await freePorts(2);
  const urls = [
    ...['--data-dir', directory, '--listen-client-urls', `http://127.0.0.1:${client}`],
    ...['--advertise-client-urls', `http://127.0.0.1:${client}`, '--listen-peer-urls', `http://127.0.0.1:${peer}`],
  ];
  await (await startRollcall(t, ['server', ...urls])).end('SIGTERM');
  const refused = spawnRollcall(t, ['server', ...urls, '--proxy', 'on']);
  t.is((await refused.ended).code, 1);
  t.regex(refused.output(), /^rollcall server: .* holds the data of a member, which cannot run as a proxy: .*\n$/);
  await (await startRollcall(t, ['server', ...urls])).end('SIGTERM');
});
