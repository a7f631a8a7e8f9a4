// One definition in each syntax and spelling, and files that must not hurt the agent.

import test from 'ava';
import { stringify } from 'yaml';
import { DefinitionFiles } from '../../../agent/definitions/definition-files.ts';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import fc from '../../harness/fast-check.ts';

const defaults = { node: 'host-a' };
const parse = (name: string, text: string) => parseDefinitions(name, text, defaults);
const problemsOf = (name: string, text: string) => parse(name, text).problems.map(formatProblem);

function load(files: DefinitionFiles, texts: Record<string, string>) {
  const { services, problems } = files.load(new Map(Object.entries(texts).map(([name, text]) => [name, { text }])));
  return { ids: services.map(({ definition }) => definition.id), problems: problems.map(formatProblem) };
}

const word = fc.oneof(
  fc.constantFrom('yes', 'no', 'true', '1.10', 'köln', 'a "b" #c', '<<', '*a'),
  fc.stringMatching(/^[a-z]{1,8}$/),
);
const definitions = fc.record({
  name: fc.stringMatching(/^[a-z]{1,8}$/),
  port: fc.integer({ min: 1, max: 65535 }),
  tags: fc.uniqueArray(word, { maxLength: 3 }),
  note: word,
});

test('a service of Consul is the same in JSON, converted JSON, YAML and HCL', async (t) => {
  const property = fc.property(definitions, ({ name, port, tags, note }) => {
    const check = { http: 'http://localhost/', interval: '5s', header: { A: [note] } };
    const service = { name, port, tags, meta: { note }, check };
    const converted = { ...service, meta: [{ note }], check: [{ ...check, header: [check.header] }] };
    const q = JSON.stringify;
    const head = `name = ${q(name)}\nport = ${port} # x\ntags = ${q(tags)}\n`;
    const probe = `http = "http://localhost/"\ninterval = "5s"\nheader { A = [${q(note)}] }`;
    const expected = parse('a.json', q({ service }));
    t.is(expected.services.length, 1);
    const spellings = {
      'b.JSON': q({ Services: [service], checks: null }, undefined, '\t'),
      'c.json': q({ service: [converted] }),
      'd.yml': `\ufeff---\n${stringify({ service })}---\n`.replaceAll('\n', '\r\n'),
      'e.hcl': `service {\n${head}meta { note = ${q(note)} }\ncheck {\n${probe}\n}\n}`,
      'f.HCL': `/* x */ services = [{\n${head}meta = { "note" = ${q(note)} }\nchecks = [{\n${probe}\n}]\n}]`,
      'g.hcl': q({ service }),
    };
    for (const [file, text] of Object.entries(spellings)) t.deepEqual(parse(file, text), expected, file);
  });
  await fc.assert(property, { seed: 26, numRuns: 25 });
});

test('a service of ours is the same in JSON and in every style of YAML', async (t) => {
  const property = fc.property(definitions, ({ name, port, tags, note }) => {
    const rest = { port, tags, meta: { note } };
    const service = { service: name, ...rest, drop_expired: true };
    const expected = parse('a.json', JSON.stringify(service));
    t.is(expected.services.length, 1);
    for (const text of [
      stringify(service),
      stringify({ services: [service] }, { collectionStyle: 'flow', lineWidth: 0 }),
      `x-a: &a ${JSON.stringify({ ...rest, service: 'other' })}\nservice: "${name}"\n<<: [*a, {port: 0}]\ndrop_expired: yes\nzone:\n`,
    ]) {
      t.deepEqual(parse('a.yaml', text), expected, text);
    }
  });
  await fc.assert(property, { seed: 26, numRuns: 25 });
});

test('each document of a file counts, and an alias may be used often', (t) => {
  const sites = Array.from({ length: 200 }, (_, index) => `- {service: s${index}, tags: *t}`).join('\n');
  t.is(parse('a.yaml', `service: a\n---\nx-t: &t [a]\nservices:\n${sites}`).services.length, 201);
});

test('what is too deep, too wide or endless is refused in one line', (t) => {
  const keys = Array.from({ length: 65_000 }, (_, index) => `"h${index}":1`).join();
  const chain = Array.from({ length: 99 }, (_, index) => `a${index + 1}: &a${index + 1} [*a${index}]`).join('\n');
  const cases = [
    ['a.json', `{${keys}}`, /more than 1000 keys/],
    ['a.yaml', '['.repeat(1_000_000), /too many names, values and brackets/],
    ['a.yaml', '['.repeat(9000), /nested more than/],
    ['a.yaml', '- '.repeat(9000), /nested more than/],
    ['a.yaml', `${'a: '.repeat(9000)}1\nb: 1`, /nested more than/],
    ['a.yaml', `[${'a: '.repeat(9000)}]`, /nested more than/],
    [
      'a.yaml',
      `${Array.from({ length: 200 }, (_, at) => '  '.repeat(20 * at) + '- '.repeat(20)).join('\n')}\n- b`,
      /nested more than/,
    ],
    ['a.yaml', `a0: &a0 x\n${chain}`, /nested more than/],
    ['a.yaml', 'service: a\ntags: &t [a, *t]', /^a.yaml:2: has an alias inside/],
    ['a.yaml', `a: &a ${'x'.repeat(500_000)}\nb: [${'*a,'.repeat(99)}]`, /expand/],
    ['a.hcl', 'a{'.repeat(5000), /nested more than/],
    ['a.hcl', 'a=1\n'.repeat(20_000), /limit for HCL/],
  ] as const;
  for (const [name, text, message] of cases) {
    const [problem = '', ...more] = problemsOf(name, text);
    t.regex(problem, message);
    t.deepEqual(more, []);
  }
  t.is(problemsOf('a.yaml', `services: [${'{a: 1},'.repeat(500)}]`).length, 21);
});

test('a syntax error has its line, and never quotes the file', (t) => {
  const files = [
    ['a.json', '{\n"token": hunter2}'],
    ['a.yaml', 'a: 1\ntoken: *hunter2'],
    ['a.yaml', 'a: 1\ntoken: !hunter2'],
    ['a.yaml', 'a: 1\ntoken: |hunter2'],
    ['a.hcl', 'a = 1\ntoken = hunter2\n'],
  ] as const;
  for (const [name, text] of files) {
    const problems = problemsOf(name, text).join();
    t.true(problems.startsWith(`${name}:2: `), problems);
    t.false(problems.includes('hunter2'));
  }
});

test('problems in HCL have their line, and its library leaves no trace', (t) => {
  const { stackTraceLimit } = Error;
  const text = 'service { name = "a" }\nservice {\n name = "b"\n check { ttl = "5s" }\n check {\n  ttl = "5"\n }\n}';
  t.regex(problemsOf('a.hcl', text).join(), /^a\.hcl:6: service\[1\]\.check\[1\]\.ttl: invalid duration/);
  t.is(Error.stackTraceLimit, stackTraceLimit);
  t.false('require' in globalThis);
});

test("Consul's settings and a sidecar are warnings, so removals still count", (t) => {
  const files = new DefinitionFiles(defaults);
  const head = 'node_name = "a"\nservice {\n name = "new"\n connect { sidecar_service {} }\n}\n';
  load(files, { 'a.hcl': `${head}service { name = "old" }` });
  t.deepEqual(load(files, { 'a.hcl': head }), {
    ids: ['new'],
    problems: [
      'a.hcl:1: node_name: has no effect: it is a setting of Consul; use --node',
      'a.hcl:4: service.connect: has no effect: there is no service mesh, so no sidecar is registered',
    ],
  });
});

test('a new service waits for its check in another file, also after a restart; a registered one stays', (t) => {
  const service = { 'db.json': '{"service":{"name":"db"}}' };
  const good = '{"check":{"name":"up","service_id":"db","ttl":"30s"}}';
  const mistakes = [
    ['30s', '30'],
    ['"ttl"', '"shell"'],
    ['"check"', '"chek"'],
    ['}}', '}'],
  ] as const;
  for (const [right, wrong] of mistakes) {
    const broken = { ...service, 'up.json': good.replace(right, wrong) };
    const [first, second] = [new DefinitionFiles(defaults), new DefinitionFiles(defaults)];
    t.deepEqual(load(first, broken).ids, [], wrong);
    second.recall(first.versions);
    t.deepEqual(load(second, broken).ids, [], wrong);
    t.deepEqual(load(second, { ...service, 'up.json': good }), { ids: ['db'], problems: [] });
    t.deepEqual(load(second, broken).ids, ['db']);
  }
});
