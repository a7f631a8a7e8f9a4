import test from 'ava';
import { type ContainerRules, containerServices } from '../../../agent/docker/container-services.ts';
import { inspectedContainer } from '../../../agent/docker/inspected-container.ts';
import { splitTags } from '../../../agent/docker/service-settings.ts';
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
  t.deepEqual(containerServices(inspectedContainer(odd)!, rules), { services: [], problems: [] });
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
