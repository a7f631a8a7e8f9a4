import test from 'ava';
import {
  DefinitionFiles,
  type FileContent,
  type LoadedDefinitions,
} from '../../../agent/definitions/definition-files.ts';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';

function loader() {
  const files = new DefinitionFiles({ node: 'host-a' });
  return (contents: Readonly<Record<string, string | FileContent>>) => {
    const entries = Object.entries(contents).map(
      ([name, content]) => [name, typeof content === 'string' ? { text: content } : content] as const,
    );
    const { services, problems } = files.load(new Map(entries));
    return {
      services: services.map(({ source, definition }) => `${definition.id} ${definition.port} (${source})`),
      problems: problems.map(formatProblem),
    };
  };
}

const web = 'service: web\nid: web-1\nport: 80\n';
const api = 'service: api\nid: api-1\nport: 81\n';

test('a broken file leaves the others registered', (t) => {
  t.deepEqual(loader()({ 'api.yaml': api, 'broken.yaml': 'service: [', 'web.yaml': web }), {
    services: ['api-1 81 (api.yaml)', 'web-1 80 (web.yaml)'],
    problems: ['broken.yaml:1: is not valid YAML: the indentation is wrong, or a bracket is not closed'],
  });
});

test('a file that becomes broken keeps its last valid version, until it is good again or gone', (t) => {
  const load = loader();
  load({ 'web.yaml': web });
  t.deepEqual(load({ 'web.yaml': 'service: web\nport: x\n' }), {
    services: ['web-1 80 (web.yaml)'],
    problems: [
      'web.yaml:2: port: expected a whole number from 1 to 65535, got "x"',
      'web.yaml: services kept from its last valid version: 1',
    ],
  });
  t.deepEqual(load({ 'web.yaml': { error: 'cannot be read: EACCES' } }), {
    services: ['web-1 80 (web.yaml)'],
    problems: ['web.yaml: cannot be read: EACCES', 'web.yaml: services kept from its last valid version: 1'],
  });
  t.deepEqual(load({ 'web.yaml': web.replace('80', '8080') }), { services: ['web-1 8080 (web.yaml)'], problems: [] });
  t.deepEqual(load({}), { services: [], problems: [] });
  t.deepEqual(
    load({ 'web.yaml': 'service: web\nport: x\n' }).services,
    [],
    'a file that went has no last valid version',
  );
});

test('a problem in a file removes nothing, and what is valid in it takes effect', (t) => {
  const load = loader();
  const list = (...services: readonly string[]) => `services:\n${services.map((each) => `  - { ${each} }\n`).join('')}`;
  const [a, b] = ['service: a, id: a-1, port: 1', 'service: b, id: b-1, port: 2'];
  t.deepEqual(load({ 'x.yaml': list(a, 'service: b, id: b-1, port: x') }).services, ['a-1 1 (x.yaml)']);
  load({ 'x.yaml': list(a, b) });
  t.deepEqual(load({ 'x.yaml': list('service: a, id: a-1, port: 3', 'servce: b, id: b-1') }), {
    services: ['a-1 3 (x.yaml)', 'b-1 2 (x.yaml)'],
    problems: [
      'x.yaml:3: services[1].servce: unknown field; did you mean service?',
      'x.yaml:3: services[1].service: is required',
      'x.yaml: services kept from its last valid version: 1',
    ],
  });
  t.deepEqual(load({ 'x.yaml': list(b) }).services, ['b-1 2 (x.yaml)']);
});

test('an id stays with the file that defined it before; of two new files, the first by name wins', (t) => {
  const copy = web.replace('80', '90');
  const load = loader();
  load({ 'b.yaml': web });
  t.deepEqual(load({ 'b.yaml': web, 'a.yaml': copy }), {
    services: ['web-1 80 (b.yaml)'],
    problems: ['a.yaml: the id "web-1" is already defined in b.yaml: ignored'],
  });
  t.deepEqual(load({ 'a.yaml': copy }), { services: ['web-1 90 (a.yaml)'], problems: [] });
  t.deepEqual(loader()({ 'b.yaml': web, 'a.yaml': copy }).services, ['web-1 90 (a.yaml)']);
});

test('services beyond the bound of an agent are ignored and named', (t) => {
  const services = Array.from({ length: 9000 }, (_, index) => ({ service: 's', id: `a${index}`, port: 1 }));
  const more = Array.from({ length: 1001 }, (_, index) => ({ service: 's', id: `b${index}`, port: 1 }));
  const loaded = loader()({ 'a.json': JSON.stringify({ services }), 'b.json': JSON.stringify({ services: more }) });
  t.is(loaded.services.length, 10_000);
  t.deepEqual(loaded.problems, ['b.json: "b1000" exceeds the limit of 10000 services: ignored']);
});

test('an unchanged file is not parsed again', (t) => {
  const files = new DefinitionFiles({ node: 'host-a' });
  const load = (text: string) => files.load(new Map([['web.yaml', { text }]])).services[0]!.definition;
  const first = load(web);
  t.is(load(web), first);
  t.is(load(`${web}weight: 2\n`).weight, 2);
  t.deepEqual(load(web), first);
});

/** Each argument is what one run of the agent reads, one after another. */
function afterRestarts(...runs: readonly (readonly Readonly<Record<string, string>>[])[]) {
  let files = new DefinitionFiles({ node: 'host-a' });
  let loaded: LoadedDefinitions | undefined;
  for (const run of runs) {
    const { versions } = files;
    files = new DefinitionFiles({ node: 'host-a' });
    files.recall(versions);
    for (const texts of run) {
      loaded = files.load(new Map(Object.entries(texts).map(([name, text]) => [name, { text }])));
    }
  }
  return loaded!.services.map(({ source, definition }) => `${definition.id} ${definition.port} (${source})`);
}

test('a restart changes nothing, whatever is wrong with the files', (t) => {
  const broken = 'service: [';
  t.deepEqual(afterRestarts([{ 'web.yaml': web }], [{ 'web.yaml': broken }]), ['web-1 80 (web.yaml)']);
  t.deepEqual(afterRestarts([{ 'web.yaml': web }], [{}], [{ 'web.yaml': broken }]), []);
  const half = 'services: [{ service: a, id: a-1, port: 1 }, { service: b, port: x }]';
  t.deepEqual(
    afterRestarts([{ 'web.yaml': web }, { 'web.yaml': half }], [{ 'web.yaml': broken }], [{ 'web.yaml': broken }]),
    ['a-1 1 (web.yaml)', 'web-1 80 (web.yaml)'],
  );
  const both = { 'a.yaml': web.replace('80', '90'), 'b.yaml': web };
  t.deepEqual(afterRestarts([{ 'b.yaml': web }, both], [both], [both]), ['web-1 80 (b.yaml)']);
});

test('an agent without a disk keeps the owners of ids if it is told who they were', (t) => {
  const both = new Map([
    ['a.yaml', { text: web.replace('80', '90') }],
    ['b.yaml', { text: web }],
  ]);
  const first = new DefinitionFiles({ node: 'host-a' });
  first.load(new Map([['b.yaml', { text: web }]]));
  t.deepEqual(first.contestedOwners, {});
  first.load(both);
  t.deepEqual(first.contestedOwners, { 'service web-1': 'b.yaml' });
  const second = new DefinitionFiles({ node: 'host-a' });
  t.like(second.load(both).services, [{ source: 'a.yaml' }]);
  second.recallOwners(first.contestedOwners);
  t.like(second.load(both).services, [{ source: 'b.yaml' }]);
});

test('after a downgrade, a service keeps what this version knows of it', (t) => {
  const check = '{ tcp: ":80" }';
  const consul = JSON.stringify({
    service: {
      name: 'web-1',
      port: 80,
      checks: [
        { TCP: ':80', Interval: '5s' },
        { DockerContainerID: 'a', Interval: '5s' },
      ],
    },
  });
  for (const [name, text, problem] of [
    ['web.yaml', `${web}color: green\n`, /color: unknown field/],
    ['web.yaml', `${web}checks: [${check}, { quic: ":80", id: q }]\n`, /checks\[1\]: has no target/],
    ['web.yaml', `${web}weight: heavy\n`, /weight: expected/],
    ['web.json', consul, /DockerContainerID: is not supported/],
  ] as const) {
    const files = new DefinitionFiles({ node: 'host-a' });
    files.recall(new Map([[name, { good: text, later: [] }]]));
    const { problems, services } = files.load(new Map([[name, { text }]]));
    t.like(services, [{ definition: { id: 'web-1', port: 80 } }], text);
    const kinds = services[0]!.definition.checks.map(({ target }) => target.kind);
    t.deepEqual(kinds, /checks/.test(text) ? ['tcp', 'unknown'] : ['tcp']);
    t.regex(formatProblem(problems[0]!), problem);
  }
});

test('a script that may not run is reported, and its service stays registered', (t) => {
  const { problems, services } = loader()({ 'web.yaml': `${web}checks: [{ script: /bin/true }]\n` });
  t.deepEqual(services, ['web-1 80 (web.yaml)']);
  t.deepEqual(problems, [
    'web.yaml: the check "script" does not run and is critical: it needs --enable-local-script-checks',
  ]);
});

test("a check in Consul's format may belong to a service in another file", (t) => {
  const load = loader();
  const files = new DefinitionFiles({ node: 'host-a' });
  const check = (id: string, service: string) =>
    JSON.stringify({ check: { id, name: id, service_id: service, tcp: 'localhost:80', interval: '5s' } });
  const contents = { 'a.json': check('alive', 'web-1'), 'b.json': check('alive', 'web-1'), 'web.yaml': web };
  const { services } = files.load(new Map(Object.entries(contents).map(([name, text]) => [name, { text }])));
  t.deepEqual(
    services.map(({ definition, source }) => [source, definition.checks.map(({ id }) => id)]),
    [['web.yaml', ['alive']]],
  );
  t.deepEqual(load({ ...contents, 'c.json': check('other', 'db') }).problems, [
    'b.json: the check "alive" is ignored: "web-1" already has one with this id',
    'c.json: the check "other" is ignored: no file has a service with the id "db"',
  ]);
});

test('a file that ends at a key of its checks leaves its last valid version in force', (t) => {
  const consul = 'service:\n  name: web\n  port: 80\n';
  for (const [head, rest] of [
    ['service: web\nport: 80\nchecks:', '\n  - http: /\n'],
    ['service: web\nport:', ' 80\n'],
    ['service: web\nports:', ' [{ name: a, port: 80, default: true }]\n'],
    [`${consul}  checks:`, ' [{ ttl: 5s }]\n'],
    [`${consul}  check:`, ' { ttl: 5s }\n'],
    [`${consul}  check:\n    ttl:`, ' 5s\n'],
    [`${consul}checks:`, ' [{ name: a, service_id: web, ttl: 5s }]\n'],
    ['checks:', ' [{ name: disk, ttl: 5s }]\n'],
  ]) {
    const files = new DefinitionFiles({ node: 'host-a' });
    const { problems: none, ...whole } = files.load(new Map([['a.yaml', { text: head + rest }]]));
    const { problems, ...cut } = files.load(new Map([['a.yaml', { text: head }]]));
    t.deepEqual([none, cut], [[], whole], head);
    t.regex(formatProblem(problems[0]!), /^a\.yaml:\d: .*has no value/);
  }
});

test('a file that an earlier release has accepted with an empty "checks:" keeps its service', (t) => {
  const text = `${web}checks:\n`;
  const files = new DefinitionFiles({ node: 'host-a' });
  files.recall(new Map([['web.yaml', { good: text, later: [] }]]));
  t.like(files.load(new Map([['web.yaml', { text }]])).services, [{ definition: { checks: [{ id: 'tcp' }] } }]);
});
