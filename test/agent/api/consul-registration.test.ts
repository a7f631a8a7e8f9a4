import test from 'ava';
import { readConsulRegistration } from '../../../agent/definitions/consul-registration.ts';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';

const defaults = { node: 'host-a' };

function read(body: unknown) {
  const { definition, problems, ignored } = readConsulRegistration(body, defaults);
  return { definition, ignored: ignored.map(({ field }) => field), problems: problems.map(formatProblem) };
}

test('the least registration: the id is the name, the address that of the host', (t) => {
  const { definition, problems } = read({ Name: 'web' });
  t.deepEqual(problems, []);
  t.like(definition, { service: 'web', id: 'web', address: '', port: 0, tags: [], checks: [] });
});

test('names are read without regard to case and underscores, null and empty text as absent', (t) => {
  const { definition, problems } = read({
    ...{ name: 'web', id: 'web:1', PORT: 80, tags: null, meta: null, address: '', kind: '', proxy: null, connect: {} },
    ...{ enable_tag_override: true, TaggedAddresses: { lan: { Address: '10.0.0.5' } }, Weights: { passing: 5 } },
    check: { deregister_critical_service_after: '90m', tcp: '10.0.0.9:80', interval: '10s', status: '' },
  });
  t.deepEqual(problems, []);
  t.like(definition, { service: 'web', id: 'web:1', address: '', weight: 5 });
  t.like(definition!.checks[0], { id: 'service:web:1', target: { kind: 'tcp', host: '10.0.0.9', port: 80 } });
});

test('checks are translated: targets, durations in text and nanoseconds, thresholds counted from one', (t) => {
  const { definition, problems, ignored } = read({
    ...{ Name: 'web', ID: 'web-1', Port: 80, Address: '10.0.0.5' },
    Checks: [
      {
        ...{ HTTP: 'http://10.0.0.5/up', Method: 'POST', Header: { 'X-Token': ['a'] }, Body: 'x', Interval: '5s' },
        ...{ Timeout: 1_000_000_000, DisableRedirects: true, TLSSkipVerify: true, SuccessBeforePassing: 0 },
        ...{ FailuresBeforeCritical: 3, Notes: 'n', Name: 'Up', DeregisterCriticalServiceAfter: '90m' },
        OutputMaxSize: 100,
      },
      { CheckID: 'own', TTL: '30s', Status: 'passing' },
    ],
  });
  t.deepEqual(problems, []);
  t.deepEqual(ignored, ['Checks[0].OutputMaxSize', 'Checks[0].TLSSkipVerify']);
  t.deepEqual(definition!.checks, [
    {
      ...{ id: 'service:web-1:1', name: 'Up', notes: 'n' },
      target: {
        ...{ kind: 'http', url: 'http://10.0.0.5/up', method: 'POST', headers: { 'X-Token': ['a'] }, body: 'x' },
        ...{ tlsSkipVerify: true, followRedirects: false },
      },
      schedule: { intervalMs: 5000, timeoutMs: 1000, rise: 1, fall: 3, initialStatus: 'critical' },
      deregisterAfterMs: 5_400_000,
      hasOwnTimeout: true,
    },
    {
      ...{ id: 'own', name: "Service 'web' check", notes: '' },
      target: { kind: 'ttl', ttlMs: 30_000 },
      schedule: { intervalMs: 10_000, timeoutMs: 10_000, rise: 1, fall: 1, initialStatus: 'passing' },
    },
  ] as never);
});

test("every kind of Consul's checks is translated, with TLS where Consul has it by default", (t) => {
  const interval = { Interval: '2s' };
  const { definition, problems } = read({
    ...{ Name: 'web', Port: 80 },
    Checks: [
      { ...interval, TCP: 'db:5432', TCPUseTLS: true, TLSServerName: 'db.example' },
      { ...interval, UDP: '10.0.0.5:53', Timeout: '1s' },
      { ...interval, GRPC: '10.0.0.5:9090/orders', FailuresBeforeWarning: 1, FailuresBeforeCritical: 3 },
      { ...interval, GRPC: '10.0.0.5:9090', GRPCUseTLS: true, TLSSkipVerify: true },
      { ...interval, H2PING: '10.0.0.5:443' },
      { ...interval, H2PING: '10.0.0.5:80', H2PingUseTLS: false },
      { ...interval, OSService: 'nginx' },
      { AliasService: 'db-1' },
      { AliasNode: 'host-b', AliasService: 'db-1', Interval: '10s' },
    ],
  });
  t.deepEqual(problems, []);
  const [first, , grpc] = definition!.checks;
  t.deepEqual([first!.schedule.intervalMs, first!.schedule.timeoutMs], [2000, 10_000]);
  t.like(grpc!.schedule, { fallWarning: 1, fall: 3 });
  const host = '10.0.0.5';
  t.deepEqual(
    definition!.checks.map(({ target }) => target),
    [
      { kind: 'tcp', host: 'db', port: 5432, tls: { serverName: 'db.example', skipVerify: false } },
      { kind: 'udp', host, port: 53 },
      { kind: 'grpc', host, port: 9090, service: 'orders' },
      { kind: 'grpc', host, port: 9090, service: '', tls: { serverName: '', skipVerify: true } },
      { kind: 'h2ping', host, port: 443, tls: { serverName: '', skipVerify: false } },
      { kind: 'h2ping', host, port: 80 },
      { kind: 'os_service', name: 'nginx' },
      { kind: 'alias', node: undefined, service: 'db-1' },
      { kind: 'alias', node: 'host-b', service: 'db-1' },
    ],
  );
});

test('URLs that only Go accepts are read as Go reads them', (t) => {
  const urlOf = (HTTP: string): unknown => {
    const { definition } = read({ Name: 'web', Port: 80, Check: { HTTP, Interval: '1s' } });
    return definition?.checks.map(({ target }) => 'url' in target && target.url)[0];
  };
  t.is(urlOf('http://[10.0.0.5]:9998/health'), 'http://10.0.0.5:9998/health');
  t.is(urlOf('https://:8443/health'), 'https://localhost:8443/health');
  t.is(urlOf('http://[::1]:9998/health'), 'http://[::1]:9998/health');
  t.is(urlOf('http://[10.0.0]:9998'), 'http://10.0.0.0:9998/');
});

test('Check and Checks count together; of two with one id the last one counts', (t) => {
  const { definition, problems } = read({
    ...{ Name: 'web', Check: { TTL: '5s' } },
    Checks: [{ TTL: '6s' }, { CheckID: 'own', TTL: '7s' }, { CheckID: 'own', TTL: '8s' }],
  });
  t.deepEqual(problems, []);
  t.deepEqual(
    definition!.checks.map(({ id, target }) => [id, target]),
    [
      ['service:web:1', { kind: 'ttl', ttlMs: 5000 }],
      ['service:web:2', { kind: 'ttl', ttlMs: 6000 }],
      ['own', { kind: 'ttl', ttlMs: 8000 }],
    ],
  );
});

test('what Consul’s clients expect back is read: tagged addresses, both weights, the tag override', (t) => {
  const { definition, problems } = read({
    ...{ Name: 'web', Weights: { Passing: 10 }, EnableTagOverride: true, Locality: { Region: 'eu' }, Token: 'x' },
    tagged_addresses: { wan: { address: '198.51.100.1', port: 80 }, lan: { Address: '10.0.0.5' } },
  });
  t.deepEqual(problems, []);
  t.like(definition, { weight: 10, warningWeight: 0, enableTagOverride: true });
  const wan = { address: '198.51.100.1', port: 80 };
  t.deepEqual(definition!.taggedAddresses, { wan, lan: { address: '10.0.0.5', port: 0 } });
});

test('a TTL check may have the timeout and the thresholds of a probe', (t) => {
  const { definition, problems } = read({ Name: 'web', Check: { TTL: '5s', Timeout: '1s', SuccessBeforePassing: 2 } });
  t.deepEqual(problems, []);
  t.deepEqual(definition!.checks[0]!.target, { kind: 'ttl', ttlMs: 5000 });
});

test('names and ids may be anything on one line, and only what was said is kept', (t) => {
  const { fields, definition } = readConsulRegistration({ Name: 'com.example.orders', ID: 'a/b c', Port: 0 }, defaults);
  t.like(definition, { service: 'com.example.orders', id: 'a/b c', port: 0 });
  t.deepEqual(fields, { service: 'com.example.orders', id: 'a/b c', checks: [] });
});

const refused: readonly [title: string, body: unknown, expected: readonly string[]][] = [
  ['no object', [], ['request body: expected an object with Name, Port …, got []']],
  ['nothing in it', {}, ['request body: Name: is required']],
  [
    'a port that is text',
    { Name: 'web', Port: '8o' },
    ['request body: Port: expected a whole number from 1 to 65535, got "8o"'],
  ],
  ...['0.0.0.0', '::', '0:0::0', '::ffff:0.0.0.0'].map((address): [string, unknown, readonly string[]] => [
    `the address ${address}`,
    { Name: 'web', Port: 80, Address: address },
    [`request body: Address: "${address}" means all interfaces, so no client can connect to it`],
  ]),
  [
    'a key of Meta that Consul refuses',
    { Name: 'web', Meta: { 'bad key': 'x' } },
    ['request body: Meta.bad key: keys may only have letters, digits, "-" and "_"'],
  ],
  [
    'a path to check without a port',
    { Name: 'web', Check: { HTTP: '/up', Interval: '5s' } },
    ['request body: Check.HTTP: "/up" uses the port of the service, which has none: add a port, or use a URL'],
  ],
  ['a proxy', { Name: 'web', Port: 80, Kind: 'connect-proxy' }, ['request body: Kind: is not supported']],
  [
    'a script, which would run commands for whoever reaches the API',
    { Name: 'web', Port: 80, Check: { Args: ['sh', '-c', 'id'], Interval: '5s' } },
    ['request body: Check.Args: scripts run only from files in --config-dir, and with --enable-local-script-checks'],
  ],
  [
    'a kind of check that is not there',
    { Name: 'web', Port: 80, Checks: [{ TTL: '5s' }, { DockerContainerID: 'x' }] },
    ['request body: Checks[1].DockerContainerID: is not supported'],
  ],
  [
    'what is wrong in the one check',
    { Name: 'web', Port: 80, Check: { HTTP: 'nowhere', Interval: 'often', Status: 'fine' } },
    [
      'request body: Check.Status: expected one of passing, warning, critical, got "fine"',
      'request body: Check.HTTP: expected a URL such as http://10.0.0.5:8080/healthz, or a path such as /healthz, got "nowhere"',
      'request body: Check.Interval: invalid duration "often": expected a unit, such as 500ms, 5s or 1m',
    ],
  ],
  [
    'what is wrong in one of several',
    { Name: 'web', Port: 80, Checks: [{ TTL: '5s' }, { TCP: 'x', Interval: '5s' }] },
    [
      'request body: Checks[1].TCP: expected HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service, got "x"',
    ],
  ],
  [
    'a misspelled field without which the rest is invalid',
    { Name: 'web', Weights: { Pasing: 3 } },
    [
      'request body: Weights.Pasing: unknown field; did you mean Passing?',
      'request body: Weights.Passing: must be at least 1',
    ],
  ],
  [
    'a TTL with an interval',
    { Name: 'web', checks: [{ TTL: '5s', interval: '5s' }] },
    ['request body: checks[0].interval: cannot be combined with a TTL'],
  ],
  ['weights without Passing', { Name: 'web', Weights: {} }, ['request body: Weights.Passing: must be at least 1']],
  [
    'a tagged address that is no text',
    { Name: 'web', TaggedAddresses: { wan: { Address: [] } } },
    ['request body: TaggedAddresses.wan.Address: expected text, got []'],
  ],
  [
    'checks that are no list',
    { Name: 'web', Port: 80, Checks: 'x' },
    ['request body: Checks: expected a list, got "x"'],
  ],
  ['tags that are no list', { Name: 'web', Port: 80, Tags: 'x' }, ['request body: Tags: expected a list, got "x"']],
];

for (const [title, body, expected] of refused) {
  test(`refused in Consul’s own field names: ${title}`, (t) => {
    const { definition, problems } = read(body);
    t.is(definition, undefined);
    t.deepEqual(problems, expected);
  });
}

test('a field that no release of Consul knows is refused, at any depth', (t) => {
  for (const fields of [
    { HealthCheck: { TTL: '5s' } },
    { Check: { Htp: '' } },
    { Checks: [{ TTL: '5s', Statsu: 'critical' }] },
    { Weights: { Passing: 1, Critical: 0 } },
    { Locality: { Rack: 'a' } },
    { TaggedAddresses: { lan: { Adress: '10.0.0.1' } } },
    { Service: { Check: { TTL: '5s' } } },
  ]) {
    t.regex(read({ Name: 'web', ...fields }).problems.join(), /unknown field/, JSON.stringify(fields));
  }
  const ofConsul = {
    Check: {},
    Checks: null,
    AI: null,
    Namespace: '',
    Service: 'web',
    ContentHash: 'a',
    ModifyIndex: 7,
  };
  t.deepEqual(read({ Name: 'web', ...ofConsul }).problems, []);
  t.deepEqual(read({ Name: 'web', Port: 80, Prot: 'x', Check: { TTL: '5s', Intervall: '5s' } }).problems, [
    'request body: Prot: unknown field; did you mean Port?',
    'request body: Check.Intervall: unknown field; did you mean Interval?',
  ]);
});
