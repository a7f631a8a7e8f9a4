import { request } from 'node:http';
import { connect } from 'node:net';
import test from 'ava';
import { probeResult } from '../../../agent/checks/probe.ts';
import { requestBytesMax } from '../../../agent/requests/json-body.ts';
import { AccessTokens, readTokenLines } from '../../../common/port/serve/access-tokens.ts';
import { eventually } from '../../harness/eventually.ts';

import { type Answer, serving } from './serving-agent.ts';

test('a service registered over the API is in the cluster, in the lists, and gone when deregistered', async (t) => {
  const { ask, clock, cluster, register } = await serving(t);
  t.deepEqual(await register({ Name: 'web', ID: 'web:1', Port: 80, Tags: ['v1'] }), {
    status: 200,
    text: '',
    json: undefined,
  });
  await clock.runFor(100);
  t.true([...cluster.keys.keys()].some((key) => key.startsWith('/rollcall/services/web/host-a~web:1~')));
  const expected = {
    ...{ ID: 'web:1', Service: 'web', Tags: ['v1'], Meta: {}, Port: 80, Address: '' },
    ...{ Weights: { Passing: 1, Warning: 1 }, EnableTagOverride: false, Datacenter: 'dc1' },
  };
  t.deepEqual((await ask('GET', '/v1/agent/services')).json, { 'web:1': expected });
  t.like((await ask('GET', '/v1/agent/service/web:1')).json, expected);
  t.is((await ask('PUT', '/v1/agent/service/deregister/web:1')).status, 200);
  await clock.runFor(100);
  t.deepEqual([...cluster.keys.keys()], ['/rollcall/nodes/host-a']);
  t.deepEqual((await ask('GET', '/v1/agent/services')).json, {});
});

test('registering an id again replaces it', async (t) => {
  const { ask, register } = await serving(t);
  await register({ Name: 'web', Port: 80 });
  await register({ Name: 'web', Port: 81, Check: { TTL: '5s' } });
  t.like(((await ask('GET', '/v1/agent/services')).json as { web: unknown }).web, { Port: 81 });
});

test('a change takes effect while the disk is busy, and is answered when the disk has replied', async (t) => {
  let finish = (_isSaved: boolean): void => {};
  const set = async (key: string): Promise<boolean> =>
    key !== 'service web' || new Promise((resolve) => (finish = resolve));
  const { ask, clock, cluster, register } = await serving(t, { set });
  const ports = async (): Promise<unknown> => {
    await clock.runFor(100);
    const values = [...cluster.keys].filter(([key]) => key.startsWith('/rollcall/services/web/'));
    return values.map(([, { value }]) => (JSON.parse(value.toString()) as { port: number }).port);
  };
  for (const port of [80, 81]) {
    let isAnswered = false;
    const answer = register({ Name: 'web', Port: port }).finally(() => (isAnswered = true));
    await eventually('the registration', async () => (await ports())?.toString() === String(port));
    t.false(isAnswered);
    finish(true);
    t.is((await answer).status, 200);
  }
  const unsaved = register({ Name: 'web', Port: 82 });
  await eventually('the registration', async () => (await ports())?.toString() === '82');
  finish(false);
  const { status, text } = await unsaved;
  t.is(status, 500);
  t.regex(text, /^this is in effect, but the agent cannot save it/);
  t.is((await ports())?.toString(), '82');
  const gone = ask('PUT', '/v1/agent/service/deregister/web');
  await eventually('the end of the registration', async () => (await ports())?.toString() === '');
  finish(true);
  t.is((await gone).status, 200);
});

test('bad requests are told what is wrong and where', async (t) => {
  const { ask, register } = await serving(t);
  const path = '/v1/agent/service/register';
  const cases: readonly (readonly [answer: Promise<Answer>, status: number, text: RegExp])[] = [
    [ask('PUT', path), 400, /^request body: is empty; expected a service$/],
    [ask('PUT', path, '{"Name":'), 400, /^request body: is not valid JSON: Unexpected end of JSON input/],
    [ask('PUT', path, '[]'), 400, /^request body: expected an object/],
    [
      register({ Name: 'web', Port: 'x' }),
      400,
      /^request body: Port: expected a whole number from 1 to 65535, got "x"$/,
    ],
    [
      ask('GET', '/v1/agent/service/nope?hash=x&wait=soon'),
      400,
      /^Invalid wait time: expected a duration such as 30s or 5m, got "soon"$/,
    ],
    [ask('PUT', path, `"${'x'.repeat(requestBytesMax)}"`), 413, /^request body: larger than 524288 bytes$/],
    [ask('PUT', '/v1/agent/service/deregister/nope'), 404, /^Unknown service ID "nope": /],
    [ask('GET', '/v1/agent/service/nope'), 404, /^Unknown service ID "nope": /],
    [ask('GET', '/v1/agent/health/service/id/nope?format=text'), 404, /^ServiceId nope not found$/],
    [ask('GET', '/v1/agent/health/service/name/nope?format=text'), 404, /^ServiceName nope Not Found$/],
    [ask('GET', '/v1/agent/health/service/name/nope'), 404, /^\[\]$/],
    [ask('PUT', '/v1/agent/check/pass/nope'), 404, /^Unknown check ID "nope": /],
    [ask('PUT', '/v1/agent/check/explode/nope'), 404, /^no such path: \/v1\/agent\/check\/explode\/nope$/],
    [ask('GET', '/v1/agent/services?filter=x'), 400, /^filter: expected an operator/],
    [ask('GET', '/v1/nowhere'), 404, /^no such path: \/v1\/nowhere$/],
    [ask('POST', '/v1/agent/services'), 405, /./],
  ];
  for (const [answer, status, text] of cases) {
    const got = await answer;
    t.is(got.status, status, got.text);
    t.regex(got.text, text);
  }
});

test('requests for what only Consul has say what to use instead', async (t) => {
  const { ask } = await serving(t);
  const cases: readonly (readonly [method: string, path: string, status: number, text: RegExp])[] = [
    ['GET', 'snapshot', 404, /^no such path: \/v1\/snapshot: use "rollcall snapshot save"/],
    ['DELETE', 'operator/raft/peer?id=1', 400, /rollcall member remove/],
    ['PUT', 'snapshot', 400, /rollcall snapshot restore/],
    ['PUT', 'agent/join/host-b', 400, /agents do not join each other/],
    ['PUT', 'config', 400, /no service mesh/],
    // There is an empty list for GET.
    ['POST', 'connect/intentions', 400, /no service mesh/],
    ['GET', 'acl/token/self', 401, /^ACL support disabled$/],
    ['PUT', 'agent/token/default', 401, /^ACL support disabled$/],
    ['PUT', 'agent/tokens', 404, /^no such path: \/v1\/agent\/tokens$/],
  ];
  for (const [method, path, status, text] of cases) {
    const answer = await ask(method, `/v1/${path}`);
    t.is(answer.status, status, path);
    t.regex(answer.text, text);
  }
  t.like(await ask('GET', '/v1/connect/intentions'), { status: 200, text: '[]' });
});

test('files are stronger than the API, and their services are removed in the file', async (t) => {
  const { ask, file, register } = await serving(t);
  await register({ Name: 'api', ID: 'x', Port: 1 });
  file('web.yaml', 'service: web\nid: x\nport: 80\nchecks: []\n');
  t.like((await ask('GET', '/v1/agent/service/x')).json, { Service: 'web', Port: 80 });
  const again = await register({ Name: 'api', ID: 'x', Port: 2 });
  t.deepEqual([again.status, again.text], [409, 'ID: "x" is defined in web.yaml']);
  file('other.yaml', 'service: web\nid: y\nport: 80\nchecks: []\n');
  t.like((await ask('GET', '/v1/agent/service/x')).json, { Service: 'api', Port: 1 }, 'the API registration is back');
  const removed = await ask('PUT', '/v1/agent/service/deregister/y');
  t.deepEqual([removed.status, removed.text], [409, 'service "y" is defined in other.yaml: remove it there']);
});

test('services may share the id of a check: reports count for all of them, and none loses its check', async (t) => {
  const { agent, ask, register } = await serving(t);
  for (const Name of ['a', 'b']) {
    t.is((await register({ Name, Port: 1, Check: { CheckID: 'c', TTL: '5s' } })).status, 200);
  }
  const statuses = () => ['a', 'b'].map((id) => agent.service(id)?.status);
  t.deepEqual(statuses(), ['critical', 'critical']);
  t.is((await ask('PUT', '/v1/agent/check/pass/c')).status, 200);
  t.deepEqual(statuses(), ['passing', 'passing']);
  await ask('PUT', '/v1/agent/service/deregister/b');
  t.is((await ask('PUT', '/v1/agent/check/warn/c')).status, 200);
  t.deepEqual(statuses(), ['warning', undefined]);
});

test('half a surrogate pair becomes a replacement character, so that the service can be removed', async (t) => {
  const { ask } = await serving(t);
  t.is(
    (await ask('PUT', '/v1/agent/service/register', '{"Name":"x","ID":"a\\ud800","Tags":["\\ud83d\\ude00"]}')).status,
    200,
  );
  t.like((await ask('GET', '/v1/agent/services')).json, { 'a\ufffd': { ID: 'a\ufffd', Tags: ['\u{1f600}'] } });
  t.is((await ask('PUT', `/v1/agent/service/deregister/${encodeURIComponent('a\ufffd')}`)).status, 200);
});

test('bodies that only an attacker sends are refused, or lose nothing', async (t) => {
  const { ask, register } = await serving(t);
  const path = '/v1/agent/service/register';
  const deep = await ask('PUT', path, `{"Name":"x","Meta":${'['.repeat(50_000)}${']'.repeat(50_000)}}`);
  t.deepEqual([deep.status, deep.text], [400, 'request body: is not valid JSON: is nested deeper than 100']);
  t.is((await ask('PUT', path, '{"Name":"x","Meta":{"__proto__":"kept"}}')).status, 200);
  t.regex((await ask('GET', '/v1/agent/service/x')).text, /"Meta":\{"__proto__":"kept"\}/);
  t.is((await register({ Name: 'constructor', ID: '[{"' })).status, 200);
});

test('a service is refused if its record would be too large to read', async (t) => {
  const { register } = await serving(t);
  const rule = `traefik.http.routers.shop.rule=${'Host(`shop.example.com`) || '.repeat(40)}`;
  t.is((await register({ Name: 'shop', Tags: [rule] })).status, 200);
  const Meta = Object.fromEntries(Array.from({ length: 64 }, (_, index) => [`key-${index}`, 'ü'.repeat(512)]));
  const { status, text } = await register({ Name: 'big', Meta });
  t.deepEqual([status, text], [400, 'request body: tags, meta and the texts of checks have more than 48 KiB together']);
});

test('a path with a slash too many is corrected, and namespaces do not exist', async (t) => {
  const { ask, base } = await serving(t);
  const { headers, status } = await fetch(`${base}//v1/agent//self?pretty`, { redirect: 'manual' });
  t.deepEqual([status, headers.get('location')], [301, '/v1/agent/self?pretty']);
  t.is((await ask('GET', '/v1/agent/services?ns=default')).status, 200);
  for (const query of ['ns=team', 'partition=team']) {
    t.is((await ask('GET', `/v1/agent/services?${query}`)).status, 400, query);
  }
});

test('TTL checks are what the process reports: pass, warn, fail, update', async (t) => {
  const { ask, register } = await serving(t);
  await register({ Name: 'web', ID: 'w1', Port: 80, Check: { TTL: '30s', Name: 'self', Notes: 'by itself' } });
  const state = async (): Promise<unknown> => {
    const { Status, Output } = ((await ask('GET', '/v1/agent/checks')).json as Record<string, Record<string, unknown>>)[
      'service:w1'
    ]!;
    return [Status, Output];
  };
  t.deepEqual(await state(), ['critical', '']);
  t.is((await ask('PUT', '/v1/agent/check/pass/service:w1?note=all%20well')).status, 200);
  t.deepEqual(await state(), ['passing', 'all well']);
  await ask('PUT', '/v1/agent/check/warn/service:w1?note=busy');
  t.deepEqual(await state(), ['warning', 'busy']);
  await ask('PUT', '/v1/agent/check/fail/service:w1');
  t.deepEqual(await state(), ['critical', '']);
  await ask('PUT', '/v1/agent/check/update/service:w1', JSON.stringify({ Status: 'passing', Output: 'again' }));
  t.deepEqual(await state(), ['passing', 'again']);
  const bad = await ask('PUT', '/v1/agent/check/update/service:w1', '{"Status":"fine"}');
  t.deepEqual([bad.status, bad.text], [400, 'request body: Status: expected one of passing, warning, critical']);
});

test('a TTL report made while the cluster is away reaches it later', async (t) => {
  const { ask, clock, cluster, register } = await serving(t);
  await register({ Name: 'web', ID: 'w1', Port: 80, Check: { TTL: '300s' } });
  await clock.runFor(100);
  cluster.away = true;
  t.is((await ask('PUT', '/v1/agent/check/pass/service:w1')).status, 200);
  await clock.runFor(60_000);
  cluster.away = false;
  await clock.runFor(5_000);
  const [record] = [...cluster.keys.entries()].filter(([key]) => key.startsWith('/rollcall/services/web/'));
  t.like(JSON.parse(record![1].value.toString()), { status: 'passing' });
});

test('health of a service is an HTTP status, by id and by name', async (t) => {
  const { ask, clock, file, probeAnswers } = await serving(t);
  file(
    'web.yaml',
    'services:\n  - { service: web, id: w1, port: 1, checks: [{ http: /, interval: 1s }] }\n  - { service: web, id: w2, port: 2, checks: [] }\n',
  );
  const statuses = async (): Promise<readonly number[]> => {
    const paths = ['id/w1', 'id/w2', 'name/web'];
    return Promise.all(paths.map(async (path) => (await ask('GET', `/v1/agent/health/service/${path}`)).status));
  };
  t.deepEqual(await statuses(), [503, 200, 503]);
  await clock.runFor(1_000);
  t.deepEqual(await statuses(), [200, 200, 200]);
  probeAnswers(probeResult('warning', '429 Too Many Requests'));
  await clock.runFor(1_000);
  t.deepEqual(await statuses(), [429, 200, 429]);
  const text = await ask('GET', '/v1/agent/health/service/id/w1?format=text');
  t.deepEqual([text.status, text.text], [429, 'warning']);
  const { json } = await ask('GET', '/v1/agent/health/service/name/web');
  t.like((json as unknown[])[0], { AggregatedStatus: 'warning', Service: { ID: 'w1' } });
  t.is((await ask('PUT', '/v1/agent/check/pass/service:w1:http')).status, 500, 'not a TTL check');
});

test('checks from files have ids that are unique over the agent', async (t) => {
  const { ask, file } = await serving(t);
  file(
    'web.yaml',
    'services: [{ service: a, id: a, port: 1, checks: [{ tcp: ":1" }] }, { service: b, id: b, port: 1, checks: [{ tcp: ":1" }] }]',
  );
  const { json } = await ask('GET', '/v1/agent/checks');
  t.deepEqual(Object.keys(json as object), ['service:a:tcp', 'service:b:tcp']);
  t.like((json as Record<string, unknown>)['service:a:tcp'], {
    ...{ Node: 'host-a', CheckID: 'service:a:tcp', Status: 'critical', ServiceID: 'a', ServiceName: 'a', Type: 'tcp' },
    ...{ Interval: '10s', Timeout: '' },
  });
});

test('self, reload, metrics, health and the way to the dashboard', async (t) => {
  const { ask, base, clock, cluster, reloads } = await serving(t);
  t.like((await ask('GET', '/v1/agent/self')).json, {
    Config: { Datacenter: 'dc1', NodeName: 'host-a', Revision: '', Server: false, Version: '1.14.5' },
    DebugConfig: { AdvertiseAddrLAN: '10.0.0.9', ClientAddrs: ['127.0.0.1'], HTTPPort: 8500 },
    Member: { Name: 'host-a', Addr: '10.0.0.9', Tags: { role: 'node', dc: 'dc1' }, Status: 1 },
    Stats: { agent: { checks: '0', services: '0' }, build: { version: '1.2.3' } },
  });
  t.is((await ask('PUT', '/v1/agent/reload')).status, 200);
  t.is(reloads(), 1);
  const { status, headers } = await fetch(base, { redirect: 'manual' });
  t.deepEqual([status, headers.get('location')], [302, 'ui/']);
  t.deepEqual((await ask('GET', '/health')).json, { health: 'true', reason: '' });
  const metrics = await ask('GET', '/metrics');
  t.regex(metrics.text, /^rollcall_agent_puts_total 1$/m);
  t.regex(metrics.text, /^rollcall_agent_services\{status="passing"\} 0$/m);
  cluster.away = true;
  await clock.runFor(20_000);
  const health = await ask('GET', '/readyz');
  t.deepEqual(
    [health.status, health.json],
    [503, { health: 'false', reason: 'no lease: the cluster is not reachable' }],
  );
  t.is((await ask('GET', '/livez')).text, 'ok');
});

test('a body that does not arrive is refused after a minute, and the connection closed', async (t) => {
  const { clock, port } = await serving(t);
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  let received = '';
  let closed = false;
  socket.on('data', (chunk) => {
    received += chunk.toString('latin1');
  });
  socket.on('close', () => {
    closed = true;
  });
  socket.write('PUT /v1/agent/service/register HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\n{');
  await eventually('the end of the connection', async () => {
    await clock.runFor(10_000);
    return closed;
  });
  t.regex(received, /^HTTP\/1\.1 408 /);
});

test('registering again keeps the checks that are not named, and the state of those that are', async (t) => {
  const { ask, clock, register } = await serving(t);
  const checks = async (): Promise<unknown> =>
    Object.entries(
      (await ask('GET', '/v1/agent/checks')).json as Record<string, { Status: string; Output: string }>,
    ).map(([id, { Status, Output }]) => `${id} ${Status} ${Output}`.trim());
  const one = { CheckID: 'one', TTL: '60s', Status: 'passing' };
  await register({ Name: 'web', Check: one, Checks: [{ CheckID: 'two', TTL: '60s' }] });
  await ask('PUT', '/v1/agent/check/warn/one?note=busy');
  await clock.runFor(40_000);
  await register({ Name: 'web', Tags: ['new'] });
  t.deepEqual(await checks(), ['one warning busy', 'two critical']);
  await register({ Name: 'web', Check: { ...one, Name: 'edited' } });
  t.deepEqual(await checks(), ['one warning busy', 'two critical']);
  await clock.runFor(40_000);
  t.deepEqual(await checks(), ['one warning busy', 'two critical no report within 1m'], 'only its TTL began again');
  const path = '/v1/agent/service/register?replace-existing-checks=true';
  await ask('PUT', path, JSON.stringify({ Name: 'web', Check: one }));
  t.deepEqual(await checks(), ['one warning busy']);
});

test('a client that knows a service waits for its next change, its end, or the end of the wait', async (t) => {
  const { ask, clock, parsed, register } = await serving(t);
  await register({ Name: 'web', ID: 'a/b', Port: 80 });
  const hash = async (): Promise<string> =>
    ((await ask('GET', '/v1/agent/service/a/b')).json as { ContentHash: string }).ContentHash;
  const poll = async (rest = '') => {
    const before = parsed();
    const answer = ask('GET', `/v1/agent/service/a%2Fb?hash=${known}${rest}`);
    let isDone = false;
    void answer.then(() => (isDone = true));
    // It may need a new connection, and later requests overtake it then.
    await eventually('the request to arrive', () => parsed() > before);
    await ask('GET', '/livez');
    return { answer, isDone: () => isDone };
  };
  let known = await hash();
  const first = await poll();
  await register({ Name: 'web', ID: 'a/b', Port: 80, Check: { TTL: '60s' } });
  await register({ Name: 'web', ID: 'other' });
  t.false(first.isDone(), 'checks and other services are no news');
  await register({ Name: 'web', ID: 'a/b', Port: 81 });
  t.like((await first.answer).json, { Port: 81 });
  known = await hash();
  const second = await poll('&wait=10s');
  await clock.runFor(9_900);
  t.false(second.isDone());
  await clock.runFor(1_000);
  t.like((await second.answer).json, { Port: 81, ContentHash: known });
  const third = await poll();
  await ask('PUT', '/v1/agent/service/deregister/a/b');
  t.is((await third.answer).status, 404);
});

test('web pages and rebound host names are refused, whatever they ask for', async (t) => {
  const { base, cluster } = await serving(t);
  const status = (path: string, headers: Record<string, string>, method = 'GET'): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const asked = request(`${base}${path}`, { method, headers, agent: false });
      asked.on('response', (response) => resolve(response.resume().statusCode));
      asked.on('error', reject);
      asked.end(method === 'PUT' ? '{"Name":"web","Port":80}' : undefined);
    });
  for (const path of ['/v1/agent/services', '/metrics', '/livez', '/no/such/path']) {
    t.is(await status(path, { origin: 'https://evil.example' }), 403, path);
    t.is(await status(path, { 'sec-fetch-site': 'cross-site' }), 403, path);
    const page = { host: 'evil.example:8500', 'user-agent': 'Mozilla/5.0' };
    t.is(await status(path, page), path === '/livez' ? 200 : 421, path);
  }
  t.is(await status('/metrics', { host: 'host-a.example:8500' }), 200);
  const register = '/v1/agent/service/register';
  t.is(await status(register, { origin: 'https://evil.example' }, 'OPTIONS'), 403, 'a preflight');
  t.is(await status(register, { host: 'evil.example:8500' }, 'PUT'), 421);
  t.false([...cluster.keys.keys()].some((key) => key.includes('/web/')));
  t.is(await status(register, { host: 'localhost:8500' }, 'PUT'), 200);
});

test('a request without a valid token gets 403, and changes nothing', async (t) => {
  const secret = 'a-token-that-writes';
  const tokens = { current: new AccessTokens(readTokenLines(`write ${secret}`)) };
  const { ask, cluster, clock } = await serving(t, {}, { tokens });
  const register = '/v1/agent/service/register';
  t.is((await ask('PUT', register, '{"Name":"web"}')).status, 403);
  t.like(await ask('PUT', `${register}?token=wrong`, '{"Name":"web"}'), {
    ...{ status: 403, text: 'ACL not found: this agent does not know the token' },
  });
  t.is((await ask('GET', '/no/such/path')).status, 403);
  t.is((await ask('GET', '/livez')).status, 200);
  await clock.runFor(100);
  t.false([...cluster.keys.keys()].some((key) => key.includes('/web/')));
  const accepted = await ask('PUT', `${register}?token=${secret}&replace-existing-checks`, '{"Name":"web"}');
  t.is(accepted.status, 200);
  t.is((await ask('GET', `/v1/agent/service/web?token=${secret}`)).status, 200);
});
