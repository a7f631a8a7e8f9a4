import test from 'ava';
import { serving } from './serving-agent.ts';

type Serving = Awaited<ReturnType<typeof serving>>;
type Checks = Record<string, Record<string, unknown>>;

const checksOf = async ({ ask }: Serving): Promise<Checks> => (await ask('GET', '/v1/agent/checks')).json as Checks;

const healthOf = async ({ ask }: Serving, id: string): Promise<string> =>
  (await ask('GET', `/v1/agent/health/service/id/${id}?format=text`)).text;

/** The statuses of all instances in the cluster, by id. */
function published({ cluster }: Serving): Record<string, string> {
  const records = [...cluster.keys].filter(([key]) => key.startsWith('/rollcall/services/'));
  return Object.fromEntries(
    records.map(([, { value }]) => {
      const { id, localId = id, status } = JSON.parse(value.toString()) as Record<string, string>;
      return [localId, status];
    }),
  );
}

test('a check of the node counts for every service on it', async (t) => {
  const agent = await serving(t);
  await agent.register({ Name: 'web' });
  agent.file('db.yaml', 'service: db\nid: db\n');
  const body = JSON.stringify({ Name: 'memory', TTL: '60s', Notes: 'of the host', Status: 'passing' });
  t.is((await agent.ask('PUT', '/v1/agent/check/register', body)).status, 200);
  await agent.clock.runFor(100);
  t.deepEqual(published(agent), { db: 'passing', web: 'passing' });
  t.like((await checksOf(agent)).memory, { Status: 'passing', Notes: 'of the host', ServiceID: '', ServiceName: '' });
  await agent.ask('PUT', '/v1/agent/check/fail/memory?note=full');
  await agent.clock.runFor(100);
  t.deepEqual(published(agent), { db: 'critical', web: 'critical' });
  t.is(await healthOf(agent, 'db'), 'critical');
  t.is((await agent.ask('PUT', '/v1/agent/check/deregister/memory')).status, 200);
  await agent.clock.runFor(100);
  t.deepEqual(published(agent), { db: 'passing', web: 'passing' });
});

test('a check can be added to a service of the API, and removed', async (t) => {
  const agent = await serving(t);
  await agent.register({ Name: 'web', Check: { TTL: '60s', Status: 'passing' } });
  const extra = { Name: 'extra', ServiceID: 'web', TTL: '60s' };
  t.is((await agent.ask('PUT', '/v1/agent/check/register', JSON.stringify(extra))).status, 200);
  t.deepEqual(Object.keys(await checksOf(agent)).sort(), ['extra', 'service:web']);
  t.is(await healthOf(agent, 'web'), 'critical');
  await agent.register({ Name: 'web', Tags: ['new'] });
  t.deepEqual(Object.keys(await checksOf(agent)).sort(), ['extra', 'service:web'], 'registering again keeps it');
  t.is((await agent.ask('PUT', '/v1/agent/check/deregister/extra')).status, 200);
  t.is(await healthOf(agent, 'web'), 'passing');
});

test('checks that are wrong or belong elsewhere are refused', async (t) => {
  const agent = await serving(t);
  await agent.register({ Name: 'web', Check: { TTL: '60s', CheckID: 'own' } });
  agent.file('db.yaml', 'service: db\nid: db\nchecks: [{ ttl: 60s }]\n');
  const register = (body: unknown) => agent.ask('PUT', '/v1/agent/check/register', JSON.stringify(body));
  const cases = [
    [await register({ TTL: '5s' }), 400, 'request body: Name: is required'],
    [
      await register({ Name: 'x', ServiceID: 'web', Timeout: '5s', TCP: 'x' }),
      400,
      'request body: TCP: expected HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service, got "x"',
    ],
    [await register({ Name: 'x', TTL: '5s', Bogus: 1 }), 400, 'request body: Bogus: unknown field'],
    [await register({ Name: 'x', TTL: '5s', ServiceID: 'nope' }), 404, 'ServiceID "nope" does not exist on this agent'],
    [
      await register({ Name: 'x', TTL: '5s', ServiceID: 'db' }),
      409,
      'service "db" is defined in db.yaml: change its checks there',
    ],
    [
      await agent.ask('PUT', '/v1/agent/check/deregister/nope'),
      404,
      'Unknown check ID "nope": this agent has no check with this id (not name)',
    ],
  ] as const;
  const empty = await register({ Name: 'x' });
  t.is(empty.status, 400);
  t.regex(empty.text, /^request body: has no target: expected one of http, tcp, /);
  t.is((await register({ Name: 'x', ServiceID: 'web' })).text, empty.text);
  for (const [{ status, text }, expectedStatus, message] of cases)
    t.deepEqual([status, text], [expectedStatus, message]);
  t.deepEqual(Object.keys(await checksOf(agent)).sort(), ['own', 'service:db:ttl']);
});

test('maintenance takes a service out of the answers, whatever defined it, and then all of them', async (t) => {
  const agent = await serving(t);
  await agent.register({ Name: 'web' });
  agent.file('db.yaml', 'service: db\nid: db\n');
  const maintain = async (path: string): Promise<number> => {
    const { status } = await agent.ask('PUT', `/v1/agent/${path}`);
    await agent.clock.runFor(100);
    return status;
  };
  t.is(await maintain('service/maintenance/db?enable=true&reason=disk%20swap'), 200);
  t.deepEqual(published(agent), { db: 'critical', web: 'passing' });
  const check = { Name: 'Service Maintenance Mode', Notes: 'disk swap', Output: '', Type: 'maintenance' };
  t.like((await checksOf(agent))['_service_maintenance:db'], { ...check, Status: 'critical', ServiceID: 'db' });
  t.is(await maintain('service/maintenance/db?enable=true&reason=other'), 200);
  t.like((await checksOf(agent))['_service_maintenance:db'], { Notes: 'disk swap' });
  t.is(await maintain('maintenance?enable=true'), 200);
  t.deepEqual(published(agent), { db: 'critical', web: 'critical' });
  t.like((await checksOf(agent))._node_maintenance, { Name: 'Node Maintenance Mode', ServiceID: '' });
  t.is(await maintain('maintenance?enable=false'), 200);
  t.is(await maintain('check/deregister/_service_maintenance:db'), 200);
  t.deepEqual(published(agent), { db: 'passing', web: 'passing' });
  for (const [path, status] of [
    ['service/maintenance/db', 400],
    ['service/maintenance/db?enable=perhaps', 400],
    ['service/maintenance/nope?enable=true', 404],
    ['maintenance', 400],
  ] as const) {
    t.is(await maintain(path), status, path);
  }
});

test('a service that is registered again after its end is not in maintenance', async (t) => {
  const agent = await serving(t);
  await agent.register({ Name: 'web' });
  await agent.ask('PUT', '/v1/agent/service/maintenance/web?enable=true');
  await agent.ask('PUT', '/v1/agent/service/deregister/web');
  await agent.register({ Name: 'web' });
  t.is(await healthOf(agent, 'web'), 'passing');
});

test('nothing that the disk refuses gets a 200, however often it is repeated', async (t) => {
  const store = { set: async (key: string) => key.startsWith('service '), isUnsaved: () => true };
  const { ask } = await serving(t, store);
  const check = { Name: 'alive', TTL: '10s', Status: 'passing' };
  const register = JSON.stringify({ Name: 'web', Check: check });
  t.is((await ask('PUT', '/v1/agent/service/register', register)).status, 200);
  for (const [path, body] of [
    ['maintenance?enable=true'],
    ['maintenance?enable=false'],
    ['service/maintenance/web?enable=true'],
    ['service/maintenance/web?enable=false'],
    ['check/register', JSON.stringify({ ...check, Name: 'disk' })],
    ['check/fail/disk'],
    ['check/update/service:web', JSON.stringify({ Status: 'warning' })],
    ['check/deregister/disk'],
    ['service/deregister/web'],
  ] as const) {
    for (let call = 0; call < 2; call++) {
      const { status, text } = await ask('PUT', `/v1/agent/${path}`, body);
      t.is(status, 500, path);
      t.regex(text, /^this is in effect, but/);
    }
  }
});

test('another method than that of the path gets 405 and the right one', async (t) => {
  const { base } = await serving(t);
  const answer = async (method: string, path: string) => {
    const response = await fetch(`${base}${path}`, { method });
    return [response.status, response.headers.get('allow'), await response.text()];
  };
  t.deepEqual(await answer('GET', '/v1/agent/service/register'), [405, 'OPTIONS,PUT', 'method GET not allowed']);
  t.deepEqual(await answer('POST', '/v1/agent/check/pass/x'), [405, 'OPTIONS,PUT', 'method POST not allowed']);
  t.deepEqual(await answer('DELETE', '/v1/agent/service/x'), [405, 'OPTIONS,GET', 'method DELETE not allowed']);
  t.deepEqual(await answer('OPTIONS', '/v1/catalog/services'), [200, 'OPTIONS,GET', '']);
});

test("a check has Consul's default timeout, and shows a timeout only if the client chose it", async (t) => {
  const agent = await serving(t);
  const tcp = { TCP: '10.0.0.9:80', Interval: '1s' };
  await agent.register({ Name: 'web', Port: 80, Checks: [tcp, { ...tcp, Timeout: '10s' }] });
  t.is(
    (await agent.ask('PUT', '/v1/agent/check/register', JSON.stringify({ ...tcp, ID: 'node', Name: 'n' }))).status,
    200,
  );
  const checks = (await agent.ask('GET', '/v1/agent/checks')).json as Record<string, { Timeout: string }>;
  t.deepEqual(
    ['service:web:1', 'service:web:2', 'node'].map((id) => checks[id]?.Timeout),
    ['', '10s', '0s'],
  );
  t.is(agent.agent.service('web')?.checks[0]?.definition.schedule.timeoutMs, 10_000);
});
