import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { type Serving, serving, whileTimePasses } from '../api/serving-agent.ts';

const search = {
  Node: 'ext',
  Address: '192.0.2.7',
  NodeMeta: { external: 'yes' },
  Service: { Service: 'search', ID: 's1', Port: 443, Tags: ['x'] },
  Check: { Name: 'alive', ServiceID: 's1', Status: 'passing' },
};

function put(agent: Serving, path: string, body: unknown) {
  return whileTimePasses(agent, 'PUT', `catalog/${path}`, body);
}

async function get<T>({ ask }: Serving, path: string): Promise<T> {
  return (await ask('GET', `/v1/${path}`)).json as T;
}

test('an external service is there at once, has no lease, and stays until it is deregistered', async (t) => {
  const agent = await serving(t);
  t.deepEqual(await put(agent, 'register', search), { status: 200, text: 'true', json: true });
  const found = await get<Record<string, unknown>[]>(agent, 'catalog/service/search');
  t.like(found[0], { Node: 'ext', Address: '192.0.2.7', ServiceAddress: '', ServicePort: 443, ID: '' });
  const leases = [...agent.cluster.keys].filter(([key]) => /ext/.test(key)).map(([, { lease }]) => lease);
  t.deepEqual(leases, [0n, 0n]);
  const [health] = await get<{ Checks: { CheckID: string }[] }[]>(agent, 'health/service/search?passing');
  t.deepEqual(
    health!.Checks.map(({ CheckID }) => CheckID),
    ['alive'],
    'nothing shows whether the node is alive',
  );
  await put(agent, 'deregister', { Node: 'ext', ServiceID: 's1' });
  t.deepEqual(await get(agent, 'catalog/service/search'), []);
  t.is((await get<{ Services: object }>(agent, 'catalog/node/ext')).Services !== null, true);
  await put(agent, 'deregister', { Node: 'ext' });
  t.is(await get(agent, 'catalog/node/ext'), null);
  t.is((await put(agent, 'deregister', { Node: 'ext' })).text, 'true');
});

test('a request that changes nothing is refused while the cluster is away', async (t) => {
  const agent = await serving(t);
  await put(agent, 'register', search);
  agent.cluster.away = true;
  await agent.clock.runFor(10_000);
  for (const [path, body] of [
    ['register', search],
    ['deregister', { Node: 'other' }],
  ] as const) {
    t.like(await put(agent, path, body), { status: 500 }, path);
  }
});

test('the journal learns who changed the catalog, and through which agent', async (t) => {
  const agent = await serving(t);
  const note = () => JSON.parse(agent.cluster.keys.get('/rollcall/registry/notes/host-a')?.value.toString() ?? '{}');
  await put(agent, 'register', search);
  t.regex(note().by, /^a client at /);
  t.is(note().why, '', 'its state is the cause');
  await put(agent, 'deregister', { Node: 'ext', ServiceID: 's1' });
  t.is(note().why, 'deregistered over the HTTP API of the agent on host-a');
});

test('checks decide whether it is passing, those of its node included', async (t) => {
  const agent = await serving(t);
  await put(agent, 'register', search);
  const passing = async () => (await get<unknown[]>(agent, 'health/service/search?passing')).length;
  const check = (fields: object) => put(agent, 'register', { Node: 'ext', SkipNodeUpdate: true, Check: fields });
  t.is(await passing(), 1);
  await check({ CheckID: 'alive', ServiceID: 's1', Status: 'critical' });
  t.is(await passing(), 0);
  await check({ CheckID: 'alive', ServiceID: 's1', Status: 'passing' });
  await check({ CheckID: 'disk', Status: 'critical' });
  t.is(await passing(), 0);
  await put(agent, 'deregister', { Node: 'ext', CheckID: 'disk' });
  t.is(await passing(), 1);
});

test('registering the same again changes nothing', async (t) => {
  const agent = await serving(t);
  const revisions = () => [...agent.cluster.keys].filter(([key]) => /nodes|services/.test(key)).map(([, row]) => row);
  await put(agent, 'register', search);
  const before = revisions();
  await agent.clock.runFor(10_000);
  await put(agent, 'register', search);
  t.deepEqual(revisions(), before);
});

test('a service without an address moves with its node', async (t) => {
  const agent = await serving(t);
  await put(agent, 'register', search);
  await put(agent, 'register', { Node: 'ext', Address: '192.0.2.8' });
  const records = [...agent.cluster.keys].filter(([key]) => key.startsWith('/rollcall/services/search/'));
  t.deepEqual(
    records.map(([, { value }]) => (JSON.parse(value.toString()) as { address: string }).address),
    ['192.0.2.8'],
  );
});

test('with SkipNodeUpdate, a node is registered once and then stays as it is', async (t) => {
  const agent = await serving(t);
  const node = async () => (await get<{ Address: string; Meta: object }[]>(agent, 'catalog/nodes')).at(0);
  const service = { Service: 'search', ID: 's1', Address: '192.0.2.9', Port: 1 };
  await put(agent, 'register', { Node: 'ext', SkipNodeUpdate: true, Service: service });
  t.is((await node())?.Address, '192.0.2.9', 'all that is known');
  await put(agent, 'register', { Node: 'ext', Address: '192.0.2.7', NodeMeta: { a: 'b' } });
  await put(agent, 'register', { Node: 'ext', Address: '192.0.2.8', SkipNodeUpdate: true, Service: service });
  t.like(await node(), { Address: '192.0.2.7', Meta: { a: 'b' } });
});

test('registrations that say too little or name what is not there are refused', async (t) => {
  const agent = await serving(t);
  const cases = [
    [{ Node: 'ext' }, 400, 'request body: Address: is required, unless SkipNodeUpdate is true'],
    [{ Address: '1.2.3.4' }, 400, 'request body: Node: is required'],
    [{ Node: 'a/b', Address: '1.2.3.4' }, 400, 'request body: Node: expected a name without "/" and "~", got "a/b"'],
    [
      { Node: 'x', Address: '::' },
      400,
      'request body: Address: "::" means all interfaces, so no client can connect to it',
    ],
    [{ ...search, Service: { ID: 'x' } }, 400, 'request body: Service.Service: is required'],
    [
      { Node: 'x', Address: '1.2.3.4', Check: { CheckID: 'c', ServiceID: 'nope' } },
      400,
      'Check.ServiceID: node x has no service "nope"',
    ],
    [{ Node: 'x', SkipNodeUpdate: true }, 400, 'Node: there is no node "x"'],
    [{ Node: 'host-a', Address: '1.2.3.4' }, 409, 'Node: host-a has an agent, which registers its services'],
  ] as const;
  for (const [body, status, text] of cases) t.like(await put(agent, 'register', body), { status, text });
  t.like(await put(agent, 'deregister', {}), { status: 400, text: 'request body: Node: is required' });
});

test('the entry as Go’s client sends it is accepted', async (t) => {
  const agent = await serving(t);
  const service = {
    Kind: '',
    ID: 's1',
    Service: 'search',
    Tags: null,
    Meta: null,
    Port: 1,
    Address: '',
    SocketPath: '',
  };
  const rest = { Weights: { Passing: 0, Warning: 0 }, EnableTagOverride: false, CreateIndex: 0, ModifyIndex: 0 };
  const body = { ID: '', Node: 'ext', Address: '192.0.2.7', TaggedAddresses: null, NodeMeta: null, Datacenter: '' };
  const Definition = { Interval: '0s', Timeout: '0s', DeregisterCriticalServiceAfter: '0s', HTTP: '' };
  const check = { Node: 'ext', CheckID: 'alive', Name: '', Status: 'passing', ServiceID: 's1', Definition };
  const answer = await put(agent, 'register', {
    ...body,
    Service: { ...service, ...rest },
    Check: null,
    Checks: [check],
  });
  t.deepEqual([answer.status, answer.text], [200, 'true']);
  const [stored] = await get<object[]>(agent, 'health/checks/search');
  t.like(stored, { CheckID: 'alive', Name: '', Definition: {} });
});

test('a registration without the right names the command that grants it', async (t) => {
  const agent = await serving(t);
  agent.cluster.service.txn = () => Promise.reject(apiError('permissionDenied'));
  const { status, text } = await put(agent, 'register', { ...search, Node: 'a b' });
  t.is(status, 403);
  t.regex(text, /rollcall auth setup --agent \S+ --external-nodes 'a b'/);
});

test('a check in a place where it would be lost is refused', async (t) => {
  const agent = await serving(t);
  const Check = { HTTP: 'http://192.0.2.7/', Interval: '5s' };
  t.like(await put(agent, 'register', { ...search, Service: { ...search.Service, Check } }), { status: 400 });
  t.like(await put(agent, 'register', { ...search, Check: { Stauts: '' } }), { status: 400 });
});

test('the definition of an HTTP check shows that a port speaks HTTP, while the check exists', async (t) => {
  const agent = await serving(t);
  const stored = () =>
    JSON.parse(String([...agent.cluster.keys].find(([key]) => /services\/search/.test(key))![1].value));
  await put(agent, 'register', {
    ...search,
    Check: { ...search.Check, Definition: { http: 'http://192.0.2.7:443/' } },
  });
  t.deepEqual(stored().httpPorts, [443]);
  await put(agent, 'deregister', { Node: 'ext', CheckID: 'alive' });
  t.is(stored().httpPorts, undefined);
});

test('a change of one service writes only that, and a change of the node reaches all', async (t) => {
  const agent = await serving(t);
  const register = (ID, more = {}) =>
    put(agent, 'register', { ...search, Service: { ID, Service: 'search' }, Check: undefined, ...more });
  const shown = async () =>
    (await get(agent, 'catalog/service/search')).map((it) => `${it.ServiceID} ${it.Address} ${it.ModifyIndex}`);
  for (const id of ['s1', 's2']) await register(id);
  const before = await shown();
  await register('s3');
  t.deepEqual((await shown()).slice(0, 2), before);
  await register('s3', { Address: '192.0.2.8' });
  const stored = [...agent.cluster.keys].filter(([key]) => key.includes('/services/search/'));
  t.deepEqual(
    stored.map(([, { value }]) => JSON.parse(value).address),
    Array(3).fill('192.0.2.8'),
  );
});
