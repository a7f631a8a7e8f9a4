// Every field of Consul's services and checks, in every way in which it can arrive: it changes the
// result, is refused, or gets a warning. Numbers and flags in quotes are what they say.

import test from 'ava';
import { stringify } from 'yaml';
import { readConsulRegistration } from '../../../agent/definitions/consul-registration.ts';
import { FieldReader, type Problem } from '../../../agent/definitions/field-reader.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { readRegisteredCheck } from '../../../agent/definitions/registered-check.ts';
import { readExternalRegistration, readExternalRemoval } from '../../../agent/external/read-external.ts';
import { isMapping } from '../../../common/runtime/parsed-values.ts';
import { serving, whileTimePasses } from '../api/serving-agent.ts';

type Fields = Readonly<Record<string, unknown>>;
type Outcome = 'effect' | 'refused' | 'warning' | 'nothing';
/** The fields to add, what they do, and the fields that they need. */
type Row = readonly [Fields, Outcome, Fields?];
type Reader = (fields: Fields) => {
  readonly result: unknown;
  readonly problems: readonly Problem[];
  readonly warnings?: readonly Problem[];
};

const defaults = { node: 'host-a', scriptChecks: true };

function outcomeOf(read: Reader, [fields, , base = {}]: Row): Outcome {
  const [without, added] = [read(base), read({ ...base, ...fields })];
  if (added.problems.length > 0) return 'refused';
  if ((added.warnings?.length ?? 0) > (without.warnings?.length ?? 0)) return 'warning';
  return JSON.stringify(added.result) === JSON.stringify(without.result) ? 'nothing' : 'effect';
}

/** As templates write them. */
function inQuotes(value: unknown): unknown {
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (!isMapping(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, inQuotes(each)]));
}

function check(way: string, read: Reader, rows: readonly Row[]): void {
  test(`each field has its effect, is refused or gets a warning: ${way}`, (t) => {
    for (const row of rows) {
      const [fields, expected, base] = row;
      t.is(outcomeOf(read, row), expected, JSON.stringify(fields));
      const [plain, quoted] = [fields, inQuotes(fields) as Fields].map((each) => read({ ...base, ...each }).result);
      t.deepEqual(quoted, plain, `${JSON.stringify(fields)} in quotes`);
    }
  });
}

function hcl(fields: Fields, assigns: string): string {
  const lineOf = ([name, value]: [string, unknown]): string =>
    isMapping(value)
      ? `${name}${assigns} {\n${hcl(value, assigns)}}\n`
      : Array.isArray(value) && value.every(isMapping)
        ? value.map((each) => lineOf([name, each])).join('')
        : `${name} = ${JSON.stringify(value)}\n`;
  return Object.entries(fields).map(lineOf).join('');
}

const syntaxes: readonly (readonly [string, (file: Fields) => string])[] = [
  ['a.json', (file) => JSON.stringify(file)],
  ['a.yaml', (file) => stringify(file)],
  ['blocks.hcl', (file) => hcl(file, '')],
  ['objects.hcl', (file) => hcl(file, ' =')],
];

function readFile(name: string, text: string): ReturnType<Reader> {
  const { problems, warnings = [], ...result } = parseDefinitions(name, text, defaults);
  return { result, problems, warnings };
}

function readRequest(body: Fields): ReturnType<Reader> {
  const { definition, fields, ignored, problems } = readConsulRegistration(body, defaults);
  // An older agent reads the stored fields.
  return { result: definition && [definition, fields], problems, warnings: ignored };
}

function readWith(parse: (body: unknown, reader: FieldReader) => unknown, body: Fields): ReturnType<Reader> {
  const warnings: Problem[] = [];
  const reader = new FieldReader('', { ignored: warnings });
  return { result: parse(body, reader), problems: reader.problems, warnings };
}

const ttl = { TTL: '1m' };
const serviceRows: readonly Row[] = [
  [{ ID: 'web-1' }, 'effect'],
  [{ Tags: ['a'] }, 'effect'],
  [{ Address: '10.0.0.1' }, 'effect'],
  [{ Port: 8080 }, 'effect'],
  [{ Meta: { a: 'b' } }, 'effect'],
  [{ TaggedAddresses: { wan: { Address: '192.0.2.1', Port: 80 } } }, 'effect'],
  [{ Weights: { Passing: 3, Warning: 2 } }, 'effect'],
  [{ Weights: { Passing: 0, Warning: 2 } }, 'refused'],
  [{ EnableTagOverride: true }, 'effect'],
  [{ Locality: { Zone: 'a' } }, 'effect'],
  [{ Locality: { Region: 'eu' } }, 'effect'],
  [{ Locality: { Rack: 'r1' } }, 'refused'],
  [{ Locality: 'eu' }, 'warning'],
  [{ Token: 'secret' }, 'warning'],
  [{ enable_tag_override: false }, 'warning', { EnableTagOverride: true }],
  [{ Kind: 'connect-proxy' }, 'refused'],
  [{ SocketPath: '/run/web' }, 'refused'],
  [{ Ports: [{ Name: 'http', Port: 80, Default: true }] }, 'effect'],
  [{ Ports: [{ Name: 'http', Port: 80 }] }, 'refused'],
  [{ Namespace: 'team' }, 'refused'],
  [{ Partition: 'team' }, 'refused'],
  [{ Proxy: { DestinationServiceName: 'db' } }, 'refused'],
  [{ Connect: { Native: true } }, 'refused'],
  [{ Connect: { SidecarService: { Port: 1 } } }, 'refused'],
  [{ Connect: { SidecarService: {} } }, 'warning'],
  [{ connect: { sidecar_service: {} } }, 'warning'],
  [{ Connect: { Native: false, SidecarService: { Port: 0 } } }, 'warning'],
  // These ask for what there is.
  [{ Port: 0, Kind: '', Namespace: 'default', Connect: { Native: false }, Proxy: {} }, 'nothing'],
];
const agentRows: readonly Row[] = [
  [{ Name: 'api' }, 'effect'],
  [{ Check: ttl }, 'effect'],
  [{ Checks: [ttl] }, 'effect'],
  [{ DropExpired: true }, 'effect'],
  [{ Check: { ...ttl, ServiceID: 'other' } }, 'warning', { Check: ttl }],
];

const [http, tcp, grpc] = [{ HTTP: 'https://localhost/' }, { TCP: 'localhost:1' }, { GRPC: 'localhost:1' }];
const alias = { AliasService: 'db' };
const checkRows: readonly Row[] = [
  ...[
    ttl,
    http,
    tcp,
    grpc,
    alias,
    { UDP: 'localhost:1' },
    { H2PING: 'localhost:1' },
    { OSService: 'web' },
    { AliasNode: 'b' },
  ].map((target): Row => [target, 'effect']),
  ...[
    { ID: 'a' },
    { CheckID: 'a' },
    { Name: 'a' },
    { Notes: 'a' },
    { Status: 'passing' },
    { Interval: '7s' },
    { Timeout: '7s' },
    { SuccessBeforePassing: 7 },
    { FailuresBeforeCritical: 7 },
    { FailuresBeforeWarning: 1 },
    { Method: 'POST' },
    { Header: { A: ['b'] } },
    { Body: 'a' },
    { DisableRedirects: true },
    { TLSServerName: 'a' },
    { TLSSkipVerify: true },
  ].map((fields): Row => [fields, 'effect', http]),
  [{ TCPUseTLS: true }, 'effect', tcp],
  [{ GRPCUseTLS: true }, 'effect', grpc],
  [{ H2PingUseTLS: false }, 'effect', { H2PING: 'localhost:1' }],
  ...[
    { Token: 'secret' },
    { OutputMaxSize: 100 },
    { Shell: 'sh' },
    { Timeout: '7s' },
    { SuccessBeforePassing: 2 },
    { FailuresBeforeCritical: 2 },
    { FailuresBeforeWarning: 2 },
    { Method: 'POST' },
    { Header: { A: ['b'] } },
    { Body: 'a' },
    { DisableRedirects: true },
    { TLSServerName: 'a' },
    { TLSSkipVerify: true },
    { TCPUseTLS: true },
    { GRPCUseTLS: true },
    { H2PingUseTLS: true },
  ].map((fields): Row => [fields, 'warning', ttl]),
  [{ Interval: '7s' }, 'warning', alias],
  [{ TLSSkipVerify: true }, 'warning', tcp],
  [{ TLSServerName: 'a' }, 'warning', grpc],
  [{ ID: 'b' }, 'warning', { ...ttl, CheckID: 'a' }],
  ...[
    { Interval: '7s' },
    { Script: 'true' },
    { DockerContainerID: 'a' },
    { ProxyHTTP: 'a' },
    { ProxyGRPC: 'a' },
    { Namespace: 'team' },
    { Partition: 'team' },
    tcp,
  ].map((fields): Row => [fields, 'refused', ttl]),
  [{ Timeout: '0s', Interval: '0s', OutputMaxSize: 0, TLSSkipVerify: false }, 'nothing', ttl],
];
const deregisters = { DeregisterCriticalServiceAfter: '5m' };
const scriptRows: readonly Row[] = [
  [{ Args: ['a'] }, 'effect'],
  [{ ScriptArgs: ['a'] }, 'effect'],
  [{ ScriptArgs: ['b'] }, 'warning', { Args: ['a'] }],
];

check('a service over the API', (fields) => readRequest({ Name: 'web', ...fields }), [
  ...serviceRows,
  ...agentRows,
  [{ Frob: 1 }, 'refused'],
]);
check('its check', (Check) => readRequest({ Name: 'web', Check }), [...checkRows, [deregisters, 'effect', ttl]]);
check(
  'a check of the node over the API',
  (fields) => {
    const read = readRegisteredCheck({ Name: 'disk', ...fields });
    return { result: read.definitionForNode(), problems: read.problems, warnings: read.ignored };
  },
  [...checkRows, [deregisters, 'warning', ttl], [{ Args: ['a'] }, 'refused']],
);
for (const [name, write] of syntaxes) {
  const service: Reader = (fields) => readFile(name, write({ service: { Name: 'web', ...fields } }));
  const ofNode: Reader = (fields) => readFile(name, write({ check: { Name: 'disk', ...fields } }));
  check(`a service in ${name}`, service, [...serviceRows, ...agentRows, [{ Frob: 1 }, 'refused']]);
  check(`its check in ${name}`, (Check) => service({ Check }), [
    ...checkRows,
    ...scriptRows,
    [deregisters, 'effect', ttl],
  ]);
  check(`a check of the node in ${name}`, ofNode, [
    ...checkRows,
    [deregisters, 'warning', ttl],
    [{ ServiceID: 'web' }, 'effect', ttl],
  ]);
}

const ofCatalog: Reader = (fields) => readWith(readExternalRegistration, { Node: 'a', Address: '10.0.0.9', ...fields });
const envelopeRows = [
  { Namespace: 'a' },
  { Partition: 'a' },
  { PeerName: 'a' },
  { Token: 'a' },
  { WriteRequest: { Token: 'a' } },
].map((fields): Row => [fields, 'warning']);
check('a node in the catalog', ofCatalog, [
  ...[
    { ID: 'a' },
    { Node: 'b' },
    { Address: '10.0.0.1' },
    { TaggedAddresses: { wan: 'a' } },
    { NodeMeta: { a: 'b' } },
    { Locality: { Zone: 'a' } },
    { SkipNodeUpdate: true },
  ].map((fields): Row => [fields, 'effect']),
  ...envelopeRows,
  [{ Locality: { Rack: 'a' } }, 'refused'],
  [{ SkipNodeUpdate: 'yes' }, 'warning'],
  [{ Frob: 1 }, 'refused'],
]);
check('a service in the catalog', (fields) => ofCatalog({ Service: { Service: 'web', ...fields } }), [
  ...serviceRows,
  [{ Check: ttl }, 'refused'],
  [{ Checks: [ttl] }, 'refused'],
  [{ Weights: { Frob: 0 } }, 'refused'],
  ...[{ DropExpired: true }, { PeerName: 'a' }, { Name: 'api' }].map((fields): Row => [fields, 'warning']),
  // Consul sets these itself, and ignores them when a client sends an entry back.
  [{ CreateIndex: 1, ModifyIndex: 1, ContentHash: 'a', Datacenter: 'dc1' }, 'nothing'],
]);
check('a check in the catalog', (fields) => ofCatalog({ Check: { CheckID: 'c', ...fields } }), [
  ...[
    { Name: 'a' },
    { Notes: 'a' },
    { Status: 'passing' },
    { Output: 'a' },
    { ServiceID: 'a' },
    { Type: 'tcp' },
    { Interval: '1s' },
    { Timeout: '1s' },
    { Definition: tcp },
  ].map((fields): Row => [fields, 'effect']),
  ...envelopeRows,
  [{ Locality: { Zone: 'a' } }, 'warning'],
  [{ ExposedPort: 1 }, 'warning'],
  [{ Node: 'b' }, 'refused'],
  [{ CreateIndex: 1, ModifyIndex: 1, ServiceName: 'a', ServiceTags: ['a'] }, 'nothing'],
]);
check('a removal from the catalog', (fields) => readWith(readExternalRemoval, { Node: 'a', ...fields }), [
  [{ ServiceID: 'a' }, 'effect'],
  [{ CheckID: 'a' }, 'effect'],
  [{ Address: '10.0.0.1' }, 'warning'],
  ...envelopeRows.map(([fields], index): Row => [fields, index < 3 ? 'refused' : 'warning']),
]);

const own: Reader = (fields) => readFile('a.yaml', stringify({ service: 'web', ...fields }));
check('a service in our own format', own, [
  ...[{ port: 80 }, { weight: 0 }, { priority: 2 }, { drop_expired: true }].map((fields): Row => [fields, 'effect']),
  [{ connect: { sidecar_service: {} } }, 'refused'],
  [{ port: 70000 }, 'refused'],
  [{ port: 1.5 }, 'refused'],
]);
check('a check in our own format', (fields) => own({ checks: [{ tcp: ':1', ...fields }] }), [
  ...[{ rise: 7 }, { fall: 7 }, { fall_warning: 1 }, { tls: true }].map((fields): Row => [fields, 'effect']),
  [{ tls_skip_verify: true }, 'warning'],
]);

test('every spelling of an empty sidecar gets a warning', (t) => {
  const json = (connect: string): string => `{"service": {"name": "web", "connect": ${connect}}}`;
  for (const [name, text] of [
    ['a.json', json('[{"sidecar_service": [{}]}]')],
    ['a.json', json('{"sidecar_service": []}')],
    ['a.json', json('{"sidecar_service": null}')],
    ['a.json', json('{"sidecar_service": {"proxy": {"upstreams": []}}}')],
    ['a.yaml', 'service:\n  name: web\n  connect:\n    sidecar_service:\n'],
    ['a.hcl', 'service {\n name = "web"\n connect "sidecar_service" {}\n}'],
    ['a.hcl', 'service {\n name = "web"\n connect {}\n connect { sidecar_service {} }\n}'],
  ] as const) {
    t.regex(readFile(name, text).warnings?.[0]?.message ?? '', /no sidecar is registered/, text);
  }
});

test('the log names the fields without effect once, and never their values', async (t) => {
  const agent = await serving(t);
  const service = { Service: 'web', Connect: { SidecarService: {} } };
  const node = { Node: 'ext', Address: '192.0.2.1' };
  for (const [path, body, field] of [
    ['agent/service/register', { Name: 'web', Token: 'hunter2' }, 'Token'],
    ['agent/check/register', { Name: 'disk', ...ttl, Token: 'hunter2' }, 'Token'],
    ['agent/check/register', { Name: 'more', ServiceID: 'web', ...ttl, Body: 'hunter2' }, 'Body'],
    ['catalog/register', { ...node, Service: service }, 'Service.Connect'],
    ['catalog/deregister', { Node: 'none', Token: 'hunter2' }, 'Token'],
    ['txn', [{ Node: { Verb: 'set', Node: { ...node, Partition: 'hunter2' } } }], 'Node.Partition'],
    ['txn', [{ Service: { Verb: 'set', Node: 'ext', Service: service } }], 'Service.Connect'],
  ] as const) {
    agent.log.lines.length = 0;
    for (const _ of [1, 2]) t.like(await whileTimePasses(agent, 'PUT', path, body), { status: 200 });
    const lines = agent.log.of('warn', 'a registration has fields without effect');
    t.deepEqual(
      lines.map(({ fields }) => String(fields.fields).split(':')[0]),
      [field],
      path,
    );
    t.notRegex(agent.log.texts.join(), /hunter2/);
  }
});
