import test from 'ava';
import { type ContainerRules, containerServices } from '../../../agent/docker/container-services.ts';
import { inspectedContainer } from '../../../agent/docker/inspected-container.ts';
import { splitTags } from '../../../agent/docker/service-settings.ts';
import { namedProtocol } from '../../../registry/records/instances/named-ports.ts';
import { type FakeContainer, inspectResponse } from './fake-engine.ts';

const rules: ContainerRules = { node: 'host-a', internal: false, explicit: false };

function mapped(container: Partial<FakeContainer>, other: Partial<ContainerRules> = {}) {
  const inspected = inspectedContainer(inspectResponse({ name: 'shop', ...container }))!;
  const { services, problems } = containerServices(inspected, { ...rules, ...other });
  return { definitions: services.map(({ definition }) => definition), problems };
}

function places(container: Partial<FakeContainer>, other: Partial<ContainerRules> = {}): readonly string[] {
  const { definitions, problems } = mapped(container, other);
  return [...problems, ...definitions.map(({ service, id, address, port }) => `${service} ${id} ${address}:${port}`)];
}

test('a published port is a service, named after the image', (t) => {
  const ports = { '80/tcp': '0.0.0.0:8080' };
  t.deepEqual(places({ ports }), ['nginx host-a:shop:80 :8080']);
  for (const image of [
    'nginx:1.27',
    'docker.io/library/nginx',
    'registry.example:5000/team/nginx:2',
    `nginx@sha256:${'0'.repeat(64)}`,
  ]) {
    t.deepEqual(places({ ports, image }), ['nginx host-a:shop:80 :8080'], image);
  }
  for (const image of [`sha256:${'a1'.repeat(32)}`, 'a1'.repeat(32), '']) {
    t.deepEqual(places({ ports, image }), ['shop host-a:shop:80 :8080'], image);
  }
});

test('several ports get names with their numbers, unless each has its own name', (t) => {
  const ports = { '443/tcp': '0.0.0.0:8443', '80/tcp': '0.0.0.0:8080', '53/udp': '0.0.0.0:5353' };
  t.deepEqual(places({ ports, env: ['SERVICE_NAME=web'], labels: { SERVICE_443_NAME: 'secure' } }), [
    'web-53 host-a:shop:53:udp :5353',
    'web-80 host-a:shop:80 :8080',
    'secure host-a:shop:443 :8443',
  ]);
});

test('only what other hosts can reach is registered', (t) => {
  t.deepEqual(places({ ports: { '80/tcp': '' } }), [], 'exposed, not published');
  t.deepEqual(places({ ports: { '80/tcp': '127.0.0.1:8080' } }), []);
  t.deepEqual(places({ ports: { '80/tcp': '10.0.0.7:8080' } }), ['nginx host-a:shop:80 10.0.0.7:8080']);
  t.deepEqual(places({ ports: { '80/tcp': '' }, networkMode: 'host' }), ['nginx host-a:shop:80 :80']);
  t.deepEqual(places({ ports: { '80/tcp': '' } }, { internal: true }), ['nginx host-a:shop:80 172.17.0.2:80']);
});

test('a port in the network of another container belongs to that one, except in a pod', (t) => {
  const owner = `container:${'0'.repeat(64)}`;
  // Podman reports the published ports of the network for each container in it.
  const places = (host: Record<string, unknown>, internal: boolean) => {
    const response = inspectResponse({ name: 'shop', networkMode: owner, host, ports: { '80/tcp': '0.0.0.0:8080' } });
    const Ports = { '80/tcp': [{ HostIp: '', HostPort: '8080' }], '81/tcp': [{ HostIp: '', HostPort: '8081' }] };
    const container = inspectedContainer({ ...response, NetworkSettings: { Ports, IPAddress: '10.88.0.2' } })!;
    const { services } = containerServices(container, { ...rules, internal });
    return services.map(({ definition: { address, port } }) => `${address}:${port}`);
  };
  t.deepEqual(places({ IpcMode: 'shareable' }, false), []);
  t.deepEqual(places({ IpcMode: 'shareable' }, true), []);
  t.deepEqual(places({ IpcMode: owner }, false), [':8080'], 'the port that its image exposes');
  t.deepEqual(places({ IpcMode: owner }, true), ['10.88.0.2:80']);
});

test('the container that holds the network of a pod is no service', (t) => {
  const ports = { '80/tcp': '0.0.0.0:8080' };
  t.deepEqual(places({ ports, command: ['/catatonit', '-P'] }), []);
  t.deepEqual(places({ ports, command: ['/pause'] }), []);
  t.is(places({ ports, command: ['/catatonit', '--', 'nginx'] }).length, 1, 'as the init of a service');
});

test('labels take precedence over the environment, and a setting of a port over one of all', (t) => {
  const { definitions } = mapped({
    ports: { '80/tcp': '0.0.0.0:8080' },
    env: [
      'SERVICE_NAME=env',
      'SERVICE_80_ID=web-1',
      'SERVICE_ID=other',
      'SERVICE_TAGS=v2,blue\\,green',
      'SERVICE_REGION=eu',
      'PATH=/bin',
    ],
    labels: { SERVICE_NAME: 'label', SERVICE_81_REGION: 'us', 'com.example': 'x' },
  });
  t.like(definitions[0], { service: 'label', id: 'web-1', tags: ['v2', 'blue,green'], meta: { region: 'eu' } });
  t.deepEqual(splitTags('a,,b\\,c, d ,\\'), ['a', 'b,c', 'd', '\\']);
});

test('ports and containers can be left out', (t) => {
  const ports = { '80/tcp': '0.0.0.0:8080', '81/tcp': '0.0.0.0:8081' };
  t.deepEqual(places({ ports, env: ['SERVICE_IGNORE=true'] }), []);
  t.deepEqual(places({ ports, labels: { SERVICE_81_IGNORE: '1' } }), ['nginx-80 host-a:shop:80 :8080']);
  t.deepEqual(places({ ports }, { explicit: true }), []);
  t.deepEqual(places({ ports, labels: { SERVICE_81_NAME: 'admin' } }, { explicit: true }), [
    'admin host-a:shop:81 :8081',
  ]);
});

test('an image that exposes thousands of ports does not fill the registry', (t) => {
  const ports = Object.fromEntries(Array.from({ length: 10_000 }, (_, index) => [`${20_000 - index}/udp`, '']));
  const { definitions, problems } = mapped({ ports, networkMode: 'host' });
  t.deepEqual(problems, ['container shop: has 10000 ports; only the first 100 are registered']);
  t.deepEqual([definitions.length, definitions[0]!.port], [100, 10_001]);
});

test("registrator's checks become checks of the agent", (t) => {
  const target = (...env: string[]) => {
    const { definitions, problems } = mapped({ ports: { '80/tcp': '0.0.0.0:8080' }, env });
    return problems[0] ?? definitions[0]!.checks[0];
  };
  t.like(target('SERVICE_CHECK_HTTP=/health', 'SERVICE_CHECK_INTERVAL=1m30s', 'SERVICE_80_CHECK_TIMEOUT=2s'), {
    id: 'service:host-a:shop:80',
    target: { kind: 'http', url: '/health' },
    schedule: { intervalMs: 90_000, timeoutMs: 2000 },
  });
  t.like(target('SERVICE_CHECK_HTTPS=health'), { target: { kind: 'http', url: 'https://127.0.0.1:8080/health' } });
  t.like(target('SERVICE_CHECK_TCP=true', 'SERVICE_CHECK_INITIAL_STATUS=passing'), {
    target: { kind: 'tcp', port: 8080 },
    schedule: { initialStatus: 'passing' },
  });
  t.like(target('SERVICE_CHECK_TTL=30s', 'SERVICE_CHECK_DEREGISTER_AFTER=10m'), {
    target: { kind: 'ttl', ttlMs: 30_000 },
    deregisterAfterMs: 600_000,
  });
  t.like(target('SERVICE_CHECK_GRPC=true'), { target: { kind: 'grpc', port: 8080 } });
});

test('a setting that cannot be used is named as the user wrote it', (t) => {
  const ports = { '80/tcp': '0.0.0.0:8080' };
  const problem = (...env: string[]) => mapped({ ports, env }).problems;
  t.regex(
    problem('SERVICE_CHECK_TCP=1', 'SERVICE_CHECK_INTERVAL=soon')[0]!,
    /^container shop: SERVICE_CHECK_INTERVAL: invalid duration/,
  );
  t.regex(problem('SERVICE_NAME=a\nb')[0]!, /^container shop: SERVICE_NAME: expected text on one line/);
  t.regex(problem(`SERVICE_TAGS=${'x'.repeat(100_000)}`)[0]!, /^container shop: SERVICE_TAGS: longer than/);
  t.regex(problem('SERVICE_CHECK_SCRIPT=curl')[0]!, /SERVICE_CHECK_SCRIPT has no effect: .* HEALTHCHECK/);
});

test('responses of the wrong form are no containers, or containers without services', (t) => {
  for (const value of [undefined, null, 1, 'x', [], {}, { Id: 5 }]) t.is(inspectedContainer(value), undefined);
  const odd = {
    Id: 'a',
    Config: { Env: [1, null, '='], Labels: [], ExposedPorts: { 'x/y': 1, '99999/tcp': {} } },
    NetworkSettings: { Ports: { '80/tcp': [null, { HostPort: -1 }] } },
  };
  t.deepEqual(containerServices(inspectedContainer(odd)!, rules), { services: [], suffixed: new Map(), problems: [] });
});

test('variables that may be secrets are left out and named, and do not cost the service', (t) => {
  const secrets = [
    'SERVICE_PASSWORD=s3cret',
    'SERVICE_80_DB=postgres://ann:s3cret@db',
    `SERVICE_BLOB=${'s3cret'.repeat(999)}`,
  ];
  const env = [...secrets, 'SERVICE_REGION=eu', 'SERVICE_SHARD_KEY=s3cret', 'SERVICE_CHECK_HTTP=/health?full=1'];
  const { definitions, problems } = mapped({
    ports: { '80/tcp': '0.0.0.0:8080' },
    env,
    labels: { SERVICE_SHARD_KEY: 'id' },
  });
  t.deepEqual(definitions[0]!.meta, { region: 'eu', shard_key: 'id' });
  t.is(definitions[0]!.checks.length, 1);
  t.deepEqual(
    problems.map((line) => /SERVICE_\w+(?= may be a secret)/.exec(line)?.[0]),
    ['SERVICE_PASSWORD', 'SERVICE_80_DB', 'SERVICE_BLOB'],
  );
  t.false(JSON.stringify({ definitions, problems }).includes('s3cret'));
});

const published = { '80/tcp': '0.0.0.0:8080' };

test('connection strings with passwords become neither meta nor tags, from variables or labels', (t) => {
  for (const text of [
    'host=db user=app password=hunter2',
    "host=db password = 'hunter2 x'",
    'PGPASSWORD=hunter2 psql',
    'Server=db;User Id=sa;Password=hunter2',
    'Driver={ODBC Driver 18};Server=db;Uid=sa;Pwd={hunter2}',
    'AccountName=shop;AccountKey=hunter2==',
    'redis:6379,password=hunter2,ssl=true',
    'jdbc:sqlserver://db:1433;user=sa;password=hunter2',
    'jdbc:postgresql://db/shop?user=app&password=hunter2',
    'jdbc:oracle:thin:scott/hunter2@//db:1521/shop',
    'jdbc:oracle:thin:scott/hunter2@db:1521:shop',
    'scott/hunter2@db',
    'sqlplus scott/hunter2@10.0.0.5/shop',
    'scott/hunter2@(DESCRIPTION=(ADDRESS=(HOST=db)))',
    'app:hunter2@tcp(db:3306)/shop',
    'app:hunter2 x@y@unix(/run/mysql.sock)/shop',
    'app:hunter2,x@tcp(db)/shop',
    'app:hunter2@/shop',
    'app:hunter2@db:3306',
    'app:hunter2@db',
    'redis://:hunter2@db',
    'amqp://app:hunter2/#?@db',
    'mongodb://app:hunter2,x@a:27017,b:27017/shop',
    'db:5432?pass=hunter2',
    '{"host":"db","password":"hunter2"}',
    '{\\"dbPassword\\": \\"hunter2\\"}',
    'host: db password: hunter2',
    'mysql --password hunter2',
    '<password>hunter2</password>',
  ]) {
    const settings = { SERVICE_DB: text, SERVICE_TAGS: text, SERVICE_CHECK_DB: text, SERVICE_CHECK_CMD: text };
    const env = Object.entries(settings).map((pair) => pair.join('='));
    for (const given of [{ env }, { labels: settings }]) {
      const result = mapped({ ports: published, ...given });
      t.is(result.definitions.length, 1, text);
      t.notRegex(JSON.stringify(result), /hunter2/, text);
      t.regex(result.problems.join(), /SERVICE_DB .*is not published/, text);
    }
  }
});

test('texts that only resemble them are published', (t) => {
  for (const text of [
    'host=db user=app',
    'Server=db;Integrated Security=true;Password=',
    'password=false',
    'bypass=1',
    'http://pass:8080/',
    'ann@example.com',
    'mailto:ann@example.com',
    `team/web@sha256:${'0'.repeat(64)}`,
    'actions/checkout@v4',
    'github.com/team/web@release',
    'HTTP/web.example.com@EXAMPLE.COM',
    'app@tcp(db:3306)/shop',
    'traefik.http.routers.web.middlewares=auth@file',
    'traefik.http.services.web.loadbalancer.passhostheader=true',
    'urlprefix-/password strip=/password',
  ]) {
    const { definitions } = mapped({ ports: published, env: [`SERVICE_NOTE=${text}`, `SERVICE_TAGS=${text}`] });
    t.deepEqual([definitions[0]!.meta, definitions[0]!.tags], [{ note: text }, [text]]);
  }
  const labels = { SERVICE_TAGS: 'owner:ann@example.com,Pwd=x,v2' };
  t.deepEqual(mapped({ ports: published, labels }).definitions[0]!.tags, ['owner:ann@example.com', 'v2']);
});

test('each setting has its effect or gets a warning', (t) => {
  const [http, https, grpc] = [{ CHECK_HTTP: '/' }, { CHECK_HTTPS: '/' }, { CHECK_GRPC: 'y' }];
  const read = (settings: object) => {
    const labels = Object.fromEntries(Object.entries(settings).map(([name, value]) => [`SERVICE_${name}`, value]));
    const { definitions, problems } = mapped({ ports: published, labels });
    return { result: JSON.stringify(definitions.map((each) => ({ ...each, meta: {} }))), problems };
  };
  const targets = [http, https, grpc, { CHECK_TCP: 'y' }, { CHECK_TTL: '1m' }];
  const details = [
    { CHECK_INTERVAL: '7s' },
    { CHECK_TIMEOUT: '1s' },
    { CHECK_INITIAL_STATUS: 'passing' },
    { CHECK_DEREGISTER_AFTER: '5m' },
    { CHECK_HTTP_METHOD: 'HEAD' },
    { CHECK_HTTPS_METHOD: 'HEAD' },
    { CHECK_GRPC_USE_TLS: 'true' },
    { CHECK_TLS_SKIP_VERIFY: 'true' },
  ];
  const others = [
    { NAME: 'a' },
    { ID: 'a' },
    { TAGS: 'a' },
    { IGNORE: 'y' },
    { DROP_EXPIRED: 'true' },
    { CHECK_SCRIPT: 'a' },
    { CHECK_CMD: 'a' },
    { CHECK_INTERVALL: '1s' },
    { '8080_NAME': 'a' },
  ];
  for (const base of [{}, ...targets]) {
    for (const added of [...targets, ...details, ...others].filter((each) => each !== base)) {
      const { result, problems } = read({ ...base, ...added });
      const hasEffect = result !== read(base).result;
      const hasWarning = /has no effect/.test(problems.join());
      t.true(
        targets.includes(added as typeof http) || /is critical/.test(problems.join())
          ? hasEffect || hasWarning
          : hasEffect !== hasWarning,
        JSON.stringify([base, added]),
      );
    }
  }
});

test('a port that is published for IPv6 alone is not registered at an IPv4 address', (t) => {
  const at = (address: string, ...bindings: readonly (readonly [string, number])[]): string => {
    const Ports = { '80/tcp': bindings.map(([HostIp, port]) => ({ HostIp, HostPort: `${port}` })) };
    const container = inspectedContainer({ Id: 'a', NetworkSettings: { Ports } })!;
    const { services, problems } = containerServices(container, { ...rules, hostAddress: () => address });
    return [...problems, ...services.map(({ definition }) => `${definition.address}:${definition.port}`)].join();
  };
  t.regex(at('10.0.0.5', ['::', 86]), /^container a: port 80 is published for IPv6 alone[^,]*, but[^,]*$/);
  t.is(at('10.0.0.5', ['::', 86], ['10.0.0.7', 84]), '10.0.0.7:84');
  t.is(at('10.0.0.5', ['::', 86], ['0.0.0.0', 84]), ':84');
  t.is(at('fd00::5', ['0.0.0.0', 84], ['::', 86]), ':86');
  t.is(at('fd00::5', ['::', 86]), ':86');
});

test('a label names the protocol of all TCP ports, or of one, and stays in the meta', (t) => {
  const ports = { '53/udp': '0.0.0.0:53', '80/tcp': '0.0.0.0:80', '81/tcp': '0.0.0.0:81' };
  t.deepEqual(mapped({ ports }).definitions.map(namedProtocol), ['udp', undefined, undefined]);
  const { definitions, problems } = mapped({ ports, labels: { SERVICE_PROTOCOL: 'HTTP', SERVICE_81_PROTOCOL: 'tcp' } });
  t.deepEqual([problems, definitions.map(namedProtocol)], [[], ['udp', 'http', 'tcp']]);
  t.deepEqual(definitions[1]!.meta, { protocol: 'HTTP' });
});

test('a bad protocol is reported, and the port is registered without one', (t) => {
  for (const value of ['HTTP/1.1', 'udp', 'h'.repeat(33)]) {
    const { definitions, problems } = mapped({
      ports: { '80/tcp': '0.0.0.0:80' },
      env: [`SERVICE_80_PROTOCOL=${value}`],
    });
    t.deepEqual(definitions.map(namedProtocol), [undefined]);
    t.regex(problems.join(), /^container shop: SERVICE_80_PROTOCOL: has no effect on 80\/tcp: expected a protocol/);
  }
});

test('a container whose check the agent cannot run gets one that stays critical', (t) => {
  const kinds = (...env: string[]) =>
    mapped({ ports: published, env }).definitions[0]!.checks.map(({ target }) => target.kind);
  t.deepEqual(kinds('SERVICE_CHECK_SCRIPT=true', 'SERVICE_CHECK_INITIAL_STATUS=passing'), ['unknown']);
  t.deepEqual(kinds('SERVICE_80_CHECK_CMD=true', 'SERVICE_CHECK_TCP=y'), ['tcp', 'unknown']);
  t.deepEqual(kinds('SERVICE_CHECK_HTPP=/'), ['unknown']);
  t.deepEqual(kinds('SERVICE_CHECK_SCRIPT=true', 'SERVICE_CHECK_HTTP=/'), ['http']);
  t.deepEqual(kinds('SERVICE_CHECK_SCRIPT='), ['tcp']);
});

test('a TCP port of the host that nothing else checks gets the quiet check of the port', (t) => {
  const targets = (container: Partial<FakeContainer>, other = {}) =>
    mapped({ ports: published, ...container }, other).definitions[0]!.checks.map(({ target }) => target);
  t.like(targets({}), [{ kind: 'tcp', port: 8080, isQuiet: true }]);
  t.deepEqual(targets({ env: ['SERVICE_CHECK_TCP=false'] }), []);
  t.deepEqual(targets({ ports: { '53/udp': '0.0.0.0:5353' } }), []);
  t.deepEqual(targets({}, { internal: true }), []);
  t.deepEqual(targets({}, { hostAddress: () => '203.0.113.7', hasAddress: () => false }), []);
});
