import test from 'ava';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';

function read(value: unknown, options = {}) {
  const text = typeof value === 'string' ? value : JSON.stringify(value, null, 2);
  const { services, nodeChecks = [], problems } = parseDefinitions('web.json', text, { node: 'host-a', ...options });
  return { services, nodeChecks, problems: problems.map(formatProblem) };
}

test('one service with its check, as Consul’s documentation writes it', (t) => {
  const { services, problems } = read({
    service: {
      name: 'redis',
      id: 'redis:1',
      tags: ['primary'],
      port: 8000,
      meta: { version: '4' },
      weights: { passing: 5, warning: 1 },
      enable_tag_override: false,
      tagged_addresses: { wan: { address: '198.18.0.53', port: 80 } },
      check: { id: 'ping', tcp: 'localhost:8000', interval: '10s', timeout: '1s' },
    },
  });
  t.deepEqual(problems, []);
  t.like(services[0], { service: 'redis', id: 'redis:1', port: 8000, weight: 5, hasAgentWideCheckIds: true });
  t.like(services[0]!.checks[0], { id: 'ping', target: { kind: 'tcp', host: 'localhost', port: 8000 } });
});

test('several services; checks outside of them belong to the one that they name, or to the node', (t) => {
  const { services, nodeChecks, problems } = read({
    services: [{ name: 'a' }, { name: 'b', checks: [{ ttl: '5s' }] }],
    check: { name: 'of b', service_id: 'b', http: 'http://localhost/', interval: '5s' },
    checks: [{ id: 'mem', name: 'memory', ttl: '1m', notes: 'n' }],
  });
  t.deepEqual(problems, []);
  t.deepEqual(
    services.map(({ id, checks }) => [id, checks.map((check) => check.id)]),
    [
      ['a', []],
      ['b', ['service:b', 'of b']],
    ],
  );
  t.like(nodeChecks, [{ id: 'mem', name: 'memory', notes: 'n' }]);
});

test('our own format is still ours', (t) => {
  t.deepEqual(
    read({ services: [{ service: 'web', id: 'web-1', port: 80 }] }).services.map(({ id }) => id),
    ['web-1'],
  );
  t.deepEqual(read({ service: 'web', checks: [{ ttl: '5s' }] }).services[0]!.checks[0]!.id, 'ttl');
});

test('problems have the line and the names of the file, and the file defines nothing', (t) => {
  const text =
    '{\n  "service": {\n    "name": "web",\n    "port": "8o",\n    "check": {\n      "intervall": "5s"\n    }\n  }\n}';
  const { services, problems } = read(text);
  t.deepEqual(services, []);
  t.deepEqual(problems, ['web.json:6: service.check.intervall: unknown field; did you mean Interval?']);
  t.deepEqual(read(text.replace('"intervall"', '"ttl"')).problems, [
    'web.json:4: service.port: expected a whole number from 1 to 65535, got "8o"',
  ]);
  t.deepEqual(read({ services: [{ name: 'a' }, { name: 'a' }], checks: [{ ttl: '5s', service_id: 'b' }] }).problems, [
    'web.json:6: services[1].ID: another service in this file has the id "a"',
    'web.json:11: checks[0].name: is required',
  ]);
  t.deepEqual(read({ service: { name: 'web' }, colour: 'red' }).problems, ['web.json:5: colour: unknown field']);
});

test('a problem costs only the service to which it belongs', (t) => {
  const { nodeChecks, problems, services } = read({
    services: [{ name: 'a' }, { name: 'b', port: 'x' }, { name: 'c', check: { tcp: 5 } }, { name: 'd' }],
    checks: [
      { name: 'x', service_id: 'd', tcp: 5 },
      { name: 'y', service_id: 'd', typo: 5 },
      { name: 'mem', ttl: '1m' },
    ],
    colour: 'red',
  });
  t.deepEqual(
    services.map(({ id }) => id),
    ['a'],
    'd would lack a check',
  );
  t.deepEqual(
    nodeChecks.map(({ id }) => id),
    ['mem'],
  );
  t.is(problems.length, 5);
});
