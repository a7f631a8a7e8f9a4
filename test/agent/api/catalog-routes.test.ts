import test, { type ExecutionContext } from 'ava';
import { turnMsMax } from '../../../common/runtime/tasks/shared-turns.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { eventually } from '../../harness/eventually.ts';
import { serving, whileTimePasses } from './serving-agent.ts';

type Rows = Record<string, Record<string, unknown>>[];

/** An agent of host-a, and instances that other hosts registered. */
async function reading(t: ExecutionContext, options: Parameters<typeof serving>[2] = {}) {
  const served = await serving(t, {}, options);
  const { agent, base, clock, cluster } = served;
  const put = async (service: string, slot: string, value: Record<string, unknown>): Promise<void> => {
    cluster.etcd.put(`/rollcall/services/${service}/${slot}`, JSON.stringify(value));
    await clock.runFor(100);
  };
  const get = async (path: string, headers: Record<string, string> = {}) => {
    const response = await fetch(`${base}/v1/${path}`, { headers });
    const text = await response.text();
    const isJson = response.headers.get('content-type')?.startsWith('application/json');
    return {
      status: response.status,
      headers: response.headers,
      index: Number(response.headers.get('x-consul-index')),
      text,
      json: isJson === true ? (JSON.parse(text) as Rows) : [],
    };
  };
  /** Starts a blocking query, and returns once the agent holds it. */
  const block = async (path: string) => {
    const before = agent.polls.keys().length;
    let isDone = false;
    const answer = get(path).finally(() => (isDone = true));
    await eventually('the query to wait', () => agent.polls.keys().length > before || isDone);
    return { answer, isDone: () => isDone };
  };
  return { ...served, put, get, block };
}

const web = (id: string, more: Record<string, unknown> = {}) => ({
  ...{ id, service: 'web', address: '10.0.0.2', port: 80, node: 'host-b', tags: ['v1'] },
  ...more,
});
const ids = (rows: Rows): unknown[] => rows.map(({ Service }) => Service?.ID);

test('clients read instances, nodes and checks that any agent registered', async (t) => {
  const { put, get } = await reading(t);
  await put(
    'web',
    '2',
    web('2', {
      status: 'warning',
      checks: [{ id: 'http', name: 'Page', type: 'http', status: 'warning', output: 'slow' }],
    }),
  );
  await put('web', '1', web('1', { tags: ['v1', 'Blue'] }));
  await put('web', '3', web('3', { node: 'host-a', status: 'draining', tags: [] }));
  const all = await get('health/service/WEB');
  t.deepEqual(ids(all.json), ['3', '1', '2'], 'by node, then by id');
  t.like(all.json[2], {
    Node: { Node: 'host-b', Address: '10.0.0.2', Datacenter: 'dc1' },
    Service: { ID: '2', Service: 'web', Address: '10.0.0.2', Port: 80, Tags: ['v1'] },
  });
  t.like(all.json[2]?.Checks, {
    0: { CheckID: 'serfHealth', Status: 'passing' },
    1: { CheckID: 'http', Name: 'Page', Type: 'http', Status: 'warning', Output: 'slow', ServiceID: '2' },
  });
  const rows = (await get('catalog/service/web')).json;
  t.deepEqual(
    rows.map(({ ID, ServiceID }) => [ID, ServiceID]),
    all.json.map(({ Node, Service }) => [Node?.ID, Service?.ID]),
    'clients join the two lists',
  );
  const cases: Record<string, unknown[]> = {
    ...{ passing: ['1'], 'passing=0': ['3', '1', '2'], 'tag=V1': ['1', '2'], 'tag=v1&tag=blue': ['1'] },
    ...{ 'tag=v2': [], 'node-meta=a:b': [], 'dc=dc1&near=_agent': ['3', '1', '2'] },
  };
  for (const [query, expected] of Object.entries(cases)) {
    t.deepEqual(ids((await get(`health/service/web?${query}`)).json), expected, query);
  }
  t.is((await get('catalog/services')).text, '{"web":["Blue","v1"]}');
  for (const path of ['health/service/web', 'catalog/datacenters']) {
    const fromCache = async (query: string) => (await get(path + query)).headers.get('x-cache');
    t.deepEqual([await fromCache(''), await fromCache('?cached')], [null, 'HIT']);
  }
  const filtered = async (path: string, filter: string) => get(`${path}?filter=${encodeURIComponent(filter)}`);
  t.deepEqual(ids((await filtered('health/service/web', 'Checks.Status == "warning"')).json), ['2']);
  t.is((await filtered('catalog/services', 'ServiceID == "2"')).text, '{"web":["v1"]}');
  t.is((await filtered('catalog/services', 'ServiceID == "4"')).text, '{}');
  for (const path of ['catalog/service/web', 'catalog/service/nosuch', 'catalog/services', 'health/checks/nosuch']) {
    t.is((await filtered(path, 'Bogus == 1')).status, 400, `${path}: also if there is nothing to choose from`);
    t.is((await filtered(path, 'Bogus == 1 and Nothing == 2')).status, 400);
  }
  t.is((await filtered('health/service/web', 'Service.Port == 1 and Service.Bogus == 1')).status, 400);
  const onNode = (await filtered('catalog/node/host-b', 'ID matches "[2-9]"')).text;
  t.deepEqual(Object.keys((JSON.parse(onNode) as { Services: object }).Services), ['2']);
  t.regex((await filtered('catalog/node-services/host-b', 'ID == "9"')).text, /"Services":\[\]/);
  t.deepEqual(
    (await get('catalog/nodes')).json.map(({ Node }) => Node),
    ['host-a' as never],
  );
  t.is((await get('catalog/datacenters')).status, 200);
  const checks = async (path: string) => (await get(path)).json.map(({ CheckID }) => String(CheckID));
  t.deepEqual(await checks('health/checks/web'), ['_service_maintenance:3', 'http']);
  t.deepEqual(await checks('health/state/warning'), ['http']);
  t.deepEqual(await checks('health/state/critical'), ['_service_maintenance:3']);
  t.deepEqual(await checks('health/state/Critical'), ['_service_maintenance:3']);
  t.deepEqual(await checks('health/node/host-b'), ['http', 'serfHealth']);
  t.is((await get('catalog/node/nosuch')).text, 'null');
});

test('checks are listed by node and id, not by instance', async (t) => {
  const { put, get } = await reading(t);
  const check = (id: string) => ({ id, status: 'passing', output: '' });
  await put('web', '1', web('1', { checks: [check('d'), check('a')] }));
  await put('web', '2', web('2', { checks: [check('c'), check('b')] }));
  const ids = (await get('health/checks/web')).json.map(({ CheckID }) => String(CheckID));
  t.deepEqual(ids, ['a', 'b', 'c', 'd']);
});

test('a client that comes from another agent keeps its index, which may be greater', async (t) => {
  const { block, clock, get, put } = await reading(t);
  await put('web', '1', web('1'));
  const { index } = await get('catalog/service/web');
  await put('web', '1', web('1', { status: 'critical' }));
  const later = (await get('health/service/web')).index;
  t.true(later > index);
  const blocked = await block(`catalog/service/web?index=${later}&wait=10s`);
  await clock.runFor(11_000);
  t.is((await blocked.answer).index, later);
});

test('lists of what does not exist here are empty, and clients can wait for them', async (t) => {
  const { block, clock, get } = await reading(t);
  for (const path of [
    'health/connect/web',
    'health/ingress/web',
    'catalog/connect/web',
    'catalog/gateway-services/web',
  ]) {
    t.like(await get(path), { status: 200, text: '[]', index: 1 }, path);
  }
  for (const path of ['config/service-defaults', 'connect/intentions', 'coordinate/nodes']) {
    t.like(await get(path), { status: 200, text: '[]', index: 1 }, path);
  }
  const blocked = await block('health/connect/web?index=1&wait=30s');
  t.false(blocked.isDone());
  await clock.runFor(32_000);
  t.is((await blocked.answer).text, '[]');
});

test('every answer has an index, and says how current it is', async (t) => {
  const { get, cluster, clock } = await reading(t);
  for (const path of ['health/service/nosuch', 'catalog/services', 'health/state/any', 'catalog/node/nosuch']) {
    const { status, headers, index } = await get(path);
    t.is(status, 200, path);
    t.true(index >= 1, path);
    t.is(headers.get('x-consul-knownleader'), 'true');
    t.is(headers.get('x-consul-lastcontact'), '0');
  }
  cluster.away = true;
  await clock.runFor(60_000);
  const { status, headers } = await get('health/service/web?stale');
  t.is(status, 200, 'the last known state');
  t.is(headers.get('x-consul-knownleader'), 'false');
  t.true(Number(headers.get('x-consul-lastcontact')) > 30_000);
  t.is((await get('health/service/web?consistent')).status, 500);
});

test('a repeated answer has the same headers and content, and ends with the next change or an outage', async (t) => {
  const { put, get, clock, cluster, ask } = await reading(t);
  await put('web', '1', web('1'));
  const path = 'health/service/web?passing';
  const answers = [await get(path), await get(path)] as const;
  const [first, second] = answers.map(({ headers, status, text }) => {
    const { date: _, ...others } = Object.fromEntries(headers);
    return { status, text, headers: others };
  });
  t.deepEqual(second, first);
  t.is((await ask('POST', `/v1/${path}`)).status, 405);
  await put('web', '2', web('2'));
  t.deepEqual(ids((await get(path)).json), ['1', '2']);
  t.is((await get(path)).headers.get('x-consul-knownleader'), 'true');
  cluster.away = true;
  await clock.runFor(60_000);
  t.is((await get(path)).headers.get('x-consul-knownleader'), 'false');
});

test('an answer from an outage is not repeated after it', async (t) => {
  const { put, get, clock, cluster } = await reading(t);
  await put('web', '1', web('1'));
  const knownLeader = async (): Promise<string | null> =>
    (await get('health/service/web')).headers.get('x-consul-knownleader');
  await get('health/service/db');
  cluster.away = true;
  await clock.runFor(60_000);
  t.is(await knownLeader(), 'false');
  cluster.away = false;
  await clock.runFor(20_000);
  t.is(await knownLeader(), 'true');
});

test('a repeated answer follows its instances and their nodes while other services change', async (t) => {
  const { put, get, clock, cluster } = await reading(t);
  const twice = async () => {
    const [first, second] = [await get('health/service/web'), await get('health/service/web')];
    t.deepEqual([second.text, second.index], [first.text, first.index]);
    return first;
  };
  await put('web', '1', web('1'));
  const before = await twice();
  await put('db', '1', web('1', { service: 'db' }));
  t.like(await twice(), { text: before.text, index: before.index });
  await put('web', '1', web('1', { port: 81 }));
  t.like((await twice()).json[0], { Service: { Port: 81 } });
  for (const rack of ['a', 'b']) {
    cluster.etcd.put('/rollcall/nodes/host-b', JSON.stringify({ name: 'host-b', address: '10.0.0.2', meta: { rack } }));
    await clock.runFor(100);
    t.like((await twice()).json[0], { Node: { Meta: { rack } } });
  }
});

test('a blocking query returns for its own service only', async (t) => {
  const { block, clock, cluster, get, put } = await reading(t);
  await put('web', '1', web('1'));
  const { index } = await get('health/service/web');
  const blocked = await block(`health/service/web?index=${index}&wait=1m`);
  const names = await block(`catalog/services?index=${(await get('catalog/services')).index}`);
  const places = await block(`catalog/service/web?index=${(await get('catalog/service/web')).index}`);
  await put('web', '1', web('1', { status: 'critical' }));
  const critical = await blocked.answer;
  t.true(critical.index > index);
  t.false(names.isDone(), 'a status changes no name');
  t.false(places.isDone(), 'and no address');
  const next = await block(`health/service/web?index=${critical.index}&wait=1m`);
  await put('db', '1', { address: '10.0.0.3', port: 5432 });
  t.deepEqual(Object.keys((await names.answer).json), ['db', 'web']);
  t.false(next.isDone());
  cluster.etcd.delete('/rollcall/services/web/1');
  await clock.runFor(100);
  const gone = await next.answer;
  t.deepEqual(gone.json, []);
  t.deepEqual((await places.answer).json, []);
  t.true(gone.index > critical.index);
  const quiet = await block(`health/service/web?index=${gone.index}&wait=10s`);
  await clock.runFor(9000);
  t.false(quiet.isDone());
  await clock.runFor(2000);
  t.is((await quiet.answer).index, gone.index);
});

test('a blocking query gets the same text as a plain one, after each change of an instance or its node', async (t) => {
  const { clock, cluster, get, put } = await reading(t);
  const setNode = (rack: string) =>
    cluster.etcd.put('/rollcall/nodes/host-b', JSON.stringify({ name: 'host-b', address: '10.0.0.2', meta: { rack } }));
  const changes = [
    () => put('web', '1', web('1')),
    () => setNode('a'),
    () => put('web', '2', web('2')),
    () => put('web', '1', web('1', { status: 'critical' })),
    () => setNode('b'),
  ];
  for (const change of changes) {
    await change();
    await clock.runFor(100);
    for (const path of ['health/service/web?stale', 'health/service/web?passing']) {
      // An indented answer does not come from the same cache.
      const [waited, plain] = [await get(`${path}&index=1`), await get(`${path}&pretty`)];
      t.is(waited.text, JSON.stringify(plain.json));
    }
  }
});

test("a client that brings Consul's index gets the answer and our index after a second", async (t) => {
  const { block, clock, get, put } = await reading(t, { forwardTo: 'http://127.0.0.1:1' });
  for (const service of ['web', 'db', 'cache']) await put(service, '1', web('1'));
  const { index } = await get('health/service/web');
  const own = await block(`health/service/web?index=${index}`);
  for (const foreign of [index + 1, 999_999]) {
    const blocked = await block(`health/service/web?index=${foreign}`);
    await clock.runFor(1100);
    t.is((await blocked.answer).index, index);
  }
  t.false(own.isDone());
  await put('web', '2', web('2'));
  await own.answer;
});

test('a blocking query for a node returns for its own instances only', async (t) => {
  const { block, clock, cluster, get, put } = await reading(t);
  await put('web', '1', web('1'));
  const { index } = await get('health/node/Host-B');
  const blocked = await block(`health/node/host-b?index=${index}`);
  await put('web', '2', web('2', { node: 'host-c' }));
  const other = await get('health/node/host-c');
  t.true(other.index > index);
  t.false(blocked.isDone());
  await put('web', '1', web('1', { node: 'host-c' }));
  const moved = await blocked.answer;
  t.true(moved.index > other.index);
  t.deepEqual(moved.json, []);
  const last = await block(`catalog/node/host-c?index=${moved.index}`);
  cluster.etcd.delete('/rollcall/services/web/2');
  await clock.runFor(100);
  t.deepEqual(Object.keys((await last.answer).json as unknown as object), ['Node', 'Services']);
});

test('a query ends when its client disconnects', async (t) => {
  const { agent, base, get } = await reading(t);
  const { index } = await get('health/service/web');
  const client = new AbortController();
  const request = fetch(`${base}/v1/health/service/web?index=${index}`, { signal: client.signal });
  await eventually('the query to wait', () => agent.polls.keys().length === 1);
  client.abort();
  await t.throwsAsync(request, { any: true });
  await eventually('the query to end', () => agent.polls.keys().length === 0);
});

test('answers are compressed or indented on request', async (t) => {
  const { get, put } = await reading(t);
  for (let id = 0; id < 10; id++) await put('web', `${id}`, web(`${id}`));
  const plain = await get('health/service/web', { 'accept-encoding': 'identity' });
  t.is(plain.headers.get('content-encoding'), null);
  const compressed = await get('health/service/web', { 'accept-encoding': 'gzip' });
  t.is(compressed.headers.get('content-encoding'), 'gzip');
  t.is(compressed.text, plain.text);
  t.regex((await get('health/service/web?pretty')).text, /^\[\n {4}\{\n {8}"Node"/);
});

test('bad queries are refused with the reason', async (t) => {
  const { get } = await reading(t);
  const cases: readonly (readonly [query: string, status: number, text: RegExp])[] = [
    ['health/service/web?index=-1', 400, /^Invalid index/],
    ['health/service/web?index=5&wait=1', 400, /^Invalid wait time/],
    ['health/service/web?passing=banana', 400, /^Invalid value for \?passing/],
    ['health/service/web?stale&consistent', 400, /conflicting/],
    ['health/service/web?dc=elsewhere', 500, /^No path to datacenter/],
    ['health/service/', 400, /^Missing service name$/],
  ];
  for (const [path, status, text] of cases) {
    const answer = await get(path);
    t.is(answer.status, status, path);
    t.regex(answer.text, text);
  }
});

test('without permission to read the registry, clients get the reason and the agent registers', async (t) => {
  const { cluster, clock, get, register } = await reading(t);
  cluster.service.range = () => Promise.reject(apiError('permissionDenied'));
  const answer = get('catalog/services');
  await eventually('the registry to be asked for', async () => {
    await clock.runFor(1000);
    return clock.monotonicMs() > 20_000;
  });
  t.is((await answer).status, 500);
  t.regex((await get('catalog/services')).text, /^the agent cannot read the registry: .*permission denied/);
  t.is((await register({ Name: 'web', Port: 80 })).status, 200);
  await clock.runFor(100);
  t.true([...cluster.keys.keys()].some((key) => key.startsWith('/rollcall/services/web/')));
});

test('services whose names look the same in DNS stay apart', async (t) => {
  const { put, get } = await reading(t);
  for (const name of ['a.b', 'a-b', 'ä-b', 'b']) await put(name, name, web(name, { service: name }));
  t.deepEqual((await get('catalog/services')).text, '{"a-b":["v1"],"a.b":["v1"],"b":["v1"],"ä-b":["v1"]}');
  for (const name of ['a.b', 'a-b', 'ä-b', 'b']) {
    t.deepEqual(ids((await get(`health/service/${encodeURIComponent(name)}`)).json), [name]);
  }
  t.deepEqual(ids((await get('health/service/a+b')).json), [], 'no such service');
});

test('a service with a slash in its name stays apart from the one with a hyphen', async (t) => {
  const { put, get } = await reading(t);
  const found = async (name: string) => ids((await get(`health/service/${name}`)).json);
  await put('team-db', '1', web('1', { service: 'team-db', givenName: 'team/db' }));
  t.deepEqual([await found('team/db'), await found('team-db')], [['1'], ['1']], 'the catalog lists it with a hyphen');
  await put('team-db', '2', web('2', { service: 'team-db' }));
  for (const query of ['', '?policy']) {
    t.deepEqual([await found(`team/db${query}`), await found(`team-db${query}`)], [['1'], ['2']]);
  }
});

test('?passing lacks the instances with a share of zero, unless the client asks for a tag', async (t) => {
  const { block, clock, cluster, get, put } = await reading(t);
  await put('web', 'old', web('old', { tags: [] }));
  await put('web', 'new', web('new', { tags: ['canary'] }));
  const found = async (query: string) => ids((await get(`health/service/web?${query}`)).json);
  /** Returns what a client that has been waiting gets. */
  const split = async (name: string, percent: number) => {
    const { index } = await get('health/service/web?passing');
    const { answer } = await block(`health/service/web?passing&index=${index}`);
    cluster.etcd.put(`/rollcall/routing/rules/${name}`, JSON.stringify({ split: [{ tag: 'canary', percent }] }));
    await clock.runFor(100);
    return ids((await answer).json);
  };
  t.deepEqual(await split('*', 0), ['old']);
  const filter = (text: string) => `passing&filter=${encodeURIComponent(text)}`;
  for (const [query, expected] of [
    ['passing', ['old']],
    [filter('"beta" not in Service.Tags'), ['old']],
    [filter('"canary" in Service.Tags'), ['new']],
    ['passing&tag=canary', ['new']],
    ['passing=false', ['new', 'old']],
  ]) {
    t.deepEqual(await found(query), expected, query);
  }
  t.deepEqual(await split('web', 10), ['new', 'old']);
  t.deepEqual(await split('web', 100), ['new']);
  await put('web', 'new', web('new', { tags: ['canary'], status: 'draining' }));
  t.deepEqual(await found('passing'), ['old'], 'the reserve');
});

test('a starting host does not deny its own services: it waits for them, or fails', async (t) => {
  const served = await reading(t, { isStarting: true });
  served.file('app.yaml', '{service: app, port: 80, checks: []}');
  const paths = ['health/service/app', 'catalog/service/app', 'catalog/node/host-a', 'catalog/node-services/host-a'];
  for (const path of paths) {
    const text = 'this host has not registered its own services yet';
    t.like(await whileTimePasses(served, 'GET', path), { status: 500, text }, path);
  }
  t.like(await whileTimePasses(served, 'GET', 'health/service/other'), { status: 200, text: '[]' });

  const again = await reading(t, { isStarting: true });
  again.file('app.yaml', '{service: app, port: 80, checks: []}');
  const answers = Promise.all([...paths, 'catalog/services'].map((path) => again.get(path)));
  await eventually('the requests to arrive', () => again.parsed() === paths.length + 1);
  await again.clock.runFor(1_000);
  again.begin();
  await again.clock.runFor(1_500);
  for (const { text } of await answers) t.regex(text, /"app"/);
});

test('answers that take long leave other work its turn of the event loop', async (t) => {
  const { clock, get, put } = await reading(t);
  await put('web', '1', web('1'));
  const now = clock.monotonicMs.bind(clock);
  let looks = 0;
  // Each look at the clock finds that a whole turn is over.
  clock.monotonicMs = () => now() + looks++ * (turnMsMax + 1);
  let answered = 0;
  const ask = async (path: string): Promise<void> => {
    t.is((await get(path)).status, 200);
    answered++;
  };
  const all = ['catalog/services', 'catalog/nodes', 'health/state/any'].map(ask);
  await eventually('the first answer', () => answered > 0);
  t.is((await get('agent/self')).status, 200);
  t.is(answered, 1);
  await eventually('the others', async () => {
    await clock.runFor(1);
    return answered === all.length;
  });
  await Promise.all(all);
});

test('while the watch is silent, each answer states its age, and none is older than its client accepts', async (t) => {
  const agent = await reading(t);
  const { put, get, clock, cluster } = agent;
  await put('web', '1', web('1'));
  const paths = ['health/service/web', 'catalog/nodes', 'health/node/host-b'];
  for (const path of paths) await get(path);
  for (const stream of cluster.etcd.watchStreams) stream.silent = true;
  await put('web', '1', web('2'));
  await clock.runFor(3_000);
  for (const path of paths) {
    // The second may be a hot answer.
    for (const query of ['', '', '?stale', '?max_stale=1m']) {
      const { status, headers } = await get(path + query);
      t.true(status === 200 && Number(headers.get('x-consul-lastcontact')) >= 3_000, path + query);
    }
  }
  const strict = ['?consistent', '?max_stale=2s', '?stale&max_stale=2s', '?consistent&max_stale=1h'];
  const asked = paths.flatMap((path) => strict.map((query) => path + query));
  const before = agent.parsed();
  const answers = Promise.all(asked.map((path) => agent.ask('GET', `/v1/${path}`)));
  await eventually('all have arrived', () => agent.parsed() === before + asked.length);
  await clock.runFor(7_100);
  for (const [at, { status, text }] of (await answers).entries()) {
    t.true(status === 500 && text.startsWith('No cluster leader'), `${asked[at]}: ${text}`);
  }
  await clock.runFor(30_000);
  for (const path of asked) t.is((await whileTimePasses(agent, 'GET', path)).status, 200, path);
});
