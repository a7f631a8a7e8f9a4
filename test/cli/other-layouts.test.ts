import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { startRollcall } from '../harness/rollcall.ts';
import { startCoreNode } from './core-node.ts';
import { runToEnd } from './verb-run.ts';

const keys = {
  '/skydns/feed/a': '{"Host":"127.0.0.2","Port":1}',
  '/skydns/feed/owner': '{"text":"heritage=external-dns"}',
  'grpc/greeter/127.0.0.3:2/127.0.0.3:2': '{"Op":0,"Addr":"127.0.0.3:2"}',
  'user.rpc/7587': '127.0.0.4:3',
  '/microservices/shop/h1': '{"version":"v1","endpoints":["grpc://127.0.0.5:9","http://127.0.0.5:4?isSecure=false"]}',
};
const env = {
  ROLLCALL_SKYDNS_PREFIX: '/skydns',
  ROLLCALL_GRPC_PREFIX: 'grpc',
  ROLLCALL_GO_ZERO_KEYS: 'user.rpc',
  ROLLCALL_KRATOS_PREFIX: '/microservices',
};

test("services of other registries are in the agent's API and in explain", async (t) => {
  const endpoints = `--endpoints=${await startCoreNode(t)}`;
  await Promise.all(Object.entries(keys).map((pair) => runToEnd([endpoints, 'put', ...pair])));
  const [port] = await freePorts(1);
  const flags = Object.entries(env).map(
    ([name, text]) => `--${name.slice(9).toLowerCase().replaceAll('_', '-')}=${text}`,
  );
  await startRollcall(t, ['agent', endpoints, `--http-addr=${port}`, ...flags]);
  for (const [index, name] of ['feed', 'greeter', 'user.rpc', 'shop'].entries()) {
    const response = await fetch(`http://127.0.0.1:${port}/v1/health/service/${name}?passing`);
    t.like(await response.json(), [{ Service: { Address: `127.0.0.${index + 2}`, Port: index + 1 } }], name);
    const { exitCode, stdout, stderr } = await runToEnd([endpoints, 'explain', name], { env });
    t.deepEqual({ exitCode, stderr }, { exitCode: 0, stderr: '' });
    t.true(stdout.includes(`127.0.0.${index + 2}`), stdout);
  }
});

test('drain and deregister say that an instance of another registry cannot be changed', async (t) => {
  const endpoints = `--endpoints=${await startCoreNode(t)}`;
  await runToEnd([endpoints, 'put', '/skydns/feed/a', keys['/skydns/feed/a']]);
  for (const verb of ['drain', 'deregister']) {
    const { exitCode, stderr } = await runToEnd([endpoints, 'service', verb, 'feed', 'a'], { env });
    t.is(exitCode, 1);
    t.regex(stderr, /feed\/a is at "\/skydns\/feed\/a", a key of another system/);
  }
});
