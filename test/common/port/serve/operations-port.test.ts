import { createServer } from 'node:net';
import test from 'ava';
import { StartError } from '../../../../common/runtime/role.ts';
import { startServer } from '../gateway/gateway-server.ts';

test('a port for metrics serves metrics and health, and no calls', async (t) => {
  const server = await startServer(t, { listenMetrics: [{ host: '127.0.0.1', port: 0 }] });
  const [address] = server.served.metricsAddresses;
  const url = `http://127.0.0.1:${address!.port}`;
  t.not(address!.port, server.port);
  t.regex(await (await fetch(`${url}/metrics`)).text(), /^grpc_server_started_total\{/m);
  for (const path of ['/health', '/livez', '/readyz']) t.is((await fetch(url + path)).status, 200, path);
  t.is((await fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{}' })).status, 404);
  t.is((await fetch(`${url}/version`)).status, 404);
  t.is((await fetch(`${server.url}/metrics`)).status, 200, 'the client port serves them as well');
});

test('health checks are counted, on whichever port they are asked for', async (t) => {
  let broken = false;
  const server = await startServer(t, {
    listenMetrics: [{ host: '127.0.0.1', port: 0 }],
    health: {
      alarms: () => [],
      hasLeader: () => !broken,
      isLearner: () => false,
      read: () => {
        if (broken) throw new Error('broken');
      },
    },
  });
  const url = `http://127.0.0.1:${server.served.metricsAddresses[0]!.port}`;
  await fetch(`${server.url}/health`);
  await fetch(`${url}/readyz`);
  broken = true;
  await fetch(`${url}/health`);
  await fetch(`${url}/livez`);
  const text = await (await fetch(`${url}/metrics`)).text();
  t.regex(text, /^etcd_server_health_success 1$/m);
  t.regex(text, /^etcd_server_health_failures 1$/m);
  t.regex(text, /^etcd_server_healthcheck\{name="linearizable_read",type="readyz"\} 1$/m);
  t.regex(text, /^etcd_server_healthcheck\{name="serializable_read",type="livez"\} 0$/m);
  t.regex(text, /^etcd_server_healthchecks_total\{name="serializable_read",status="error",type="livez"\} 1$/m);
});

test('a metrics port in use is reported with its option, and nothing is left open', async (t) => {
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
  t.teardown(() => taken.close());
  const { port } = taken.address() as { port: number };
  const error = await t.throwsAsync(startServer(t, { listenMetrics: [{ host: '127.0.0.1', port }] }), {
    instanceOf: StartError,
  });
  t.regex(error!.message, new RegExp(`127\\.0\\.0\\.1:${port}.*--listen-metrics-urls`));
});
