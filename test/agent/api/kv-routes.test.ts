// The HTTP side of keys, transactions and sessions: what is refused, and how answers look. What the
// operations do is tested in test/agent/kv.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { type AgentRoutesOptions, agentRequestListener } from '../../../agent/agent-routes.ts';
import { ConsulKv } from '../../../agent/kv/consul-kv.ts';
import { ApiAccess } from '../../../agent/requests/api-access.ts';
import { requestBytesMax } from '../../../agent/requests/json-body.ts';
import { LongPolls } from '../../../agent/requests/long-polls.ts';
import { silentLogger } from '../../../common/log.ts';
import { BodyReader } from '../../../common/port/gateway/request-body.ts';
import { BrowserPolicy } from '../../../common/port/routes/browser-policy.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';

async function serving(t: ExecutionContext) {
  const etcd = new ModelEtcd(realClock);
  const random = seededRandom(1);
  const kv = new ConsulKv({
    service: etcd.service,
    clock: realClock,
    random,
    log: silentLogger,
    node: 'host-a',
    checks: () => new Map(),
  });
  const bodies = new BodyReader(realClock, requestBytesMax);
  const listener = agentRequestListener({
    control: { polls: new LongPolls(realClock, random) },
    registry: { otherDatacenters: async () => [], resolver: {} },
    kv,
    transactions: kv.store,
    sessionChecks: {
      node: 'host-a',
      confirm: async () => {},
      nodeNamed: async (name: string) => name,
      of: async (node: string) => (node === 'host-a' ? new Map([['bad', 'critical']]) : undefined),
    },
    dashboard: { addRoutes: () => {} },
    bodies,
    browsers: new BrowserPolicy({}),
    access: new ApiAccess({ tokens: { current: undefined }, isOpenPort: false }),
    log: silentLogger,
  } as unknown as AgentRoutesOptions);
  // As the agent: with Node's 5 s, a busy test process closes connections that a request is on.
  const server = createServer({ keepAliveTimeout: 330_000 }, listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    kv.close();
    bodies.close();
    server.closeAllConnections();
    server.close();
  });
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/`;
  return async (request: string, body?: string | Buffer) => {
    const [method, path] = request.split(' ') as [string, string];
    const response = await fetch(base + path, { method, redirect: 'manual', ...(body === undefined ? {} : { body }) });
    return { status: response.status, headers: response.headers, text: (await response.text()).trim() };
  };
}

test('each bad request gets one clear error, and changes nothing', async (t) => {
  const ask = await serving(t);
  await ask('PUT kv/a', 'kept');
  const kv = (fields: object): string => JSON.stringify([{ KV: { Verb: 'set', Key: 'a', ...fields } }]);
  const cases: readonly (readonly [request: string, body: string | undefined, status: number, text: RegExp])[] = [
    ['PUT txn', kv({ Namespace: 'staging' }), 400, /KV: there is only the namespace "default"$/],
    ['PUT txn', kv({ Namespace: 'default', partition: 'eu' }), 400, /KV: there is only the partition "default"$/],
    ['PUT session/create', '{"Partition":"eu"}', 400, /there is only the partition "default"$/],
    ['PUT session/create', '{"ServiceChecks":[{"ID":"a","Namespace":"b"}]}', 400, /only the namespace "default"$/],
    ['POST kv/a', 'x', 405, /^method POST not allowed$/],
    ['HEAD kv/a', undefined, 405, /^$/],
    ['PUT kv/', 'x', 400, /^Missing key name$/],
    ['GET kv/', undefined, 400, /^Missing key name$/],
    ['DELETE kv/', undefined, 400, /^Missing key name$/],
    ['PUT kv/a?flags=-1', 'x', 400, /^Invalid flags: expected a whole number of 64 bits, got "-1"$/],
    ['PUT kv/a?flags=18446744073709551616', 'x', 400, /^Invalid flags/],
    ['PUT kv/a?cas=1.5', 'x', 400, /^Invalid cas/],
    ['PUT kv/a?cas=1&acquire=s', 'x', 400, /^Conflicting flags: cas and acquire$/],
    ['PUT kv/a?acquire=nobody', 'x', 500, /invalid session "nobody"$/],
    ['PUT kv/a?release=', 'x', 500, /missing session$/],
    ['PUT kv/a?dc=elsewhere', 'x', 500, /^No path to datacenter/],
    ['PUT kv/a', 'x'.repeat(requestBytesMax + 1), 413, /larger than 524288 bytes$/],
    ['GET kv/a%2', undefined, 400, /^Invalid path: a "%" without two hexadecimal digits$/],
    ['GET kv/a?index=-1', undefined, 400, /^Invalid index/],
    ['GET kv/a?wait=soon&index=1', undefined, 400, /^Invalid wait time/],
    ['PUT txn', undefined, 400, /expected a list of operations$/],
    ['PUT txn', '[{"KV":{"Verb":"set"', 400, /^request body: is not valid JSON: json: .*line 1 column 21/],
    ['PUT txn', `${'['.repeat(5000)}${']'.repeat(5000)}`, 400, /nested deeper than 100$/],
    ['PUT txn', '[{"Bogus":{}}]', 400, /operation 0: expected an object with KV, Node, Service or Check$/],
    ['PUT txn', kv({ Value: '%%%' }), 400, /operation 0: KV.Value: expected base64$/],
    ['PUT txn', kv({ Flags: -1 }), 400, /KV.Flags: expected a whole number/],
    ['PUT txn', kv({ Index: 1e300 }), 400, /KV.Index: expected a whole number/],
    ['PUT txn', kv({ Bogus: 1 }), 400, /KV: unknown field "bogus"$/],
    ['PUT txn', kv({ Verb: 'frob' }), 409, /unknown KV verb \\"frob\\"/],
    ['PUT txn', kv({ Key: '' }), 409, /Must provide key/],
    ['PUT txn', JSON.stringify(Array.from({ length: 129 }, () => 1)), 413, /too many operations \(129 > 128\)$/],
    ['PUT session/create', '[]', 400, /^request body: expected an object$/],
    ['PUT session/create', '{"TTL":"9s"}', 400, /TTL: expected a duration from 10s to 24h, got "9s"$/],
    ['PUT session/create', '{"Behavior":"explode"}', 400, /Behavior: expected release or delete$/],
    ['PUT session/create', '{"LockDelay":"-1s"}', 400, /LockDelay: expected a duration/],
    ['PUT session/create', '{"ServiceChecks":[{"Name":"x"}]}', 400, /ServiceChecks: expected a list/],
    ['PUT session/create', '{"ServiceChecks":"x"}', 400, /ServiceChecks: expected a list/],
    ['PUT session/create', '{"Node":"nosuch"}', 400, /^Node: there is no node "nosuch"$/],
    ['PUT session/create', '{"Checks":["none"]}', 400, /^Checks: the node has no check "none"$/],
    ['PUT session/create', '{"Checks":["bad"]}', 400, /^Checks: the check "bad" is critical$/],
    ['PUT session/renew/none', undefined, 404, /^Session id 'none' not found$/],
    ['GET session/info/', undefined, 400, /^Missing session$/],
  ];
  for (const [request, body, status, text] of cases) {
    const answer = await ask(request, body);
    const title = `${request} ${body?.slice(0, 60) ?? ''}`;
    t.is(answer.status, status, `${title}: ${answer.text}`);
    t.regex(answer.text, text, title);
  }
  t.is((await ask('GET kv/a?raw')).text, 'kept');
  t.is((await ask('GET session/list')).text, '[]');
});

test('entries, keys and raw values look as in Consul', async (t) => {
  const ask = await serving(t);
  await ask('PUT kv/dir/a?flags=16210313421097356768', '1');
  await ask('PUT kv/dir/sub/b', Buffer.from([0, 255]));
  await ask('PUT kv/dir/sub/c', '');
  const single = await ask('GET kv/dir/a');
  t.regex(
    single.text,
    /^\[\{"LockIndex":0,"Key":"dir\/a","Flags":16210313421097356768,"Value":"MQ==","CreateIndex":\d+/,
  );
  t.is(single.headers.get('x-consul-index'), /"ModifyIndex":(\d+)/.exec(single.text)![1]!);
  t.deepEqual(
    (JSON.parse((await ask('GET kv/dir/sub?recurse')).text) as { Value: unknown }[]).map(({ Value }) => Value),
    ['AP8=', null],
  );
  t.is((await ask('GET kv/dir/?keys&separator=/')).text, '["dir/a","dir/sub/"]');
  t.is((await ask('GET kv/?keys&separator=sub')).text, '["dir/a","dir/sub"]');
  const raw = await ask('GET kv/dir/a?raw');
  t.deepEqual([raw.text, raw.headers.get('content-security-policy')], ['1', 'sandbox']);
  t.is((await ask('GET kv/dir/a?pretty')).text.split('\n')[1], '    {');
  const moved = await ask('GET kv//dir/./a?raw');
  t.deepEqual([moved.status, moved.headers.get('location')], [301, '/v1/kv/dir/a?raw']);
  for (const absent of ['kv/none', 'kv/none?keys', 'kv/none?recurse']) {
    const { headers, status, text } = await ask(`GET ${absent}`);
    t.deepEqual([status, text, headers.get('content-type')], [404, '', null], absent);
    t.true(Number(headers.get('x-consul-index')) > 0, absent);
  }
});

test('a client that waits for a prefix without keys hears of any change, as in Consul', async (t) => {
  const ask = await serving(t);
  const before = (await ask('GET kv/none/?recurse')).headers.get('x-consul-index');
  const waiting = ask(`GET kv/none/?recurse&index=${before}&wait=60s`);
  await ask('PUT kv/elsewhere', 'x');
  const { headers, status } = await waiting;
  t.is(status, 404);
  t.true(Number(headers.get('x-consul-index')) > Number(before));
});

test('a client with an index beyond the store, as after a switch from Consul, soon gets the key and our index', async (t) => {
  const ask = await serving(t);
  await ask('PUT kv/a', 'x');
  const { headers, status } = await ask('GET kv/a?index=999999&wait=10m');
  t.is(status, 200);
  t.true(Number(headers.get('x-consul-index')) < 999_999);
});
