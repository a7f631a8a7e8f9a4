// What an agent reads: requests to its API, files of definitions, answers to its checks, what the
// container engine reports, and the values that it stores.

import assert from 'node:assert/strict';
import { parse as parseQuery } from 'node:querystring';
import { mapClaims } from '../../access/login/binding.ts';
import { checkClaims } from '../../access/login/check-claims.ts';
import { readJwtSettings } from '../../access/login/jwt-settings.ts';
import { LoginRefusal } from '../../access/login/login-refusal.ts';
import { bindingFields, methodFields } from '../../access/login/method-records.ts';
import { bodyMessage } from '../../agent/checks/body-message.ts';
import { probeOutput } from '../../agent/checks/probe.ts';
import { readConsulRegistration } from '../../agent/definitions/consul-registration.ts';
import { readRegisteredCheck } from '../../agent/definitions/registered-check.ts';
import { containerServices } from '../../agent/docker/container-services.ts';
import { inspectedContainer } from '../../agent/docker/inspected-container.ts';
import { debuggerPorts } from '../../agent/exec/listening-sockets.ts';
import { readBody } from '../../agent/external/external-nodes.ts';
import { readExternalRegistration, readExternalRemoval } from '../../agent/external/read-external.ts';
import { readOperation } from '../../agent/external/txn-routes.ts';
import { readSettings } from '../../agent/kv/session.ts';
import { Refusal } from '../../agent/refusal.ts';
import { parseJsonBody } from '../../agent/requests/json-body.ts';
import { readQuery } from '../../agent/requests/read-query.ts';
import { parseFilter } from '../../common/consul/filter-expression.ts';
import { FieldProblem, JsonFields } from '../../common/consul/json-fields.ts';
import { FilterProblem } from '../../common/consul/linear-pattern.ts';
import { JsonError, parseExactJson } from '../../common/wire/api/exact-json.ts';
import { readStoredValue } from '../../registry/records/kv/kv-entry.ts';
import { inspectResponse } from '../agent/docker/fake-engine.ts';
import { type FuzzTarget, jsonTarget, textTarget } from './target.ts';

const node = 'host-a';
const check = { Name: 'up', HTTP: 'http://127.0.0.1:80/a?b=c', Header: { A: ['b'] }, Interval: '1m30s', Timeout: '1s' };
const service = {
  ...{ Name: 'web', ID: 'web-1', Address: '10.0.0.1', Port: 80, Tags: ['a', 'b'], Meta: { k: 'v' } },
  ...{ Weights: { Passing: 3, Warning: 1 }, TaggedAddresses: { wan: { Address: '::1', Port: 1 } } },
  Checks: [check, { TTL: '10s', Status: 'passing', DeregisterCriticalServiceAfter: '1h' }, { GRPC: 'a:1/b' }],
};
const row = { Service: { Service: 'web', Port: 80, Tags: ['a'], Meta: { k: 'v' } }, Checks: [{ Status: 'passing' }] };
const container = inspectResponse({
  name: 'shop',
  ports: { '80/tcp': '0.0.0.0:8080' },
  env: ['SERVICE_NAME=web', 'SERVICE_TAGS=a,b\\,c', 'SERVICE_80_CHECK_HTTP=/a', 'SERVICE_CHECK_INTERVAL=5s'],
});

function readRegistration(body: unknown): void {
  const { definition, problems } = readConsulRegistration(body, { node });
  assert.ok(definition !== undefined || problems.length > 0);
}

function readContainer(value: unknown): void {
  const inspected = inspectedContainer(value);
  if (inspected !== undefined) containerServices(inspected, { node, internal: false, explicit: false });
}

function readFailedAnswer(body: string): void {
  for (const contentType of ['application/json', 'text/html', 'text/plain']) {
    probeOutput(bodyMessage({ statusLine: '503 Service Unavailable', contentType, body }));
  }
}

export const agentTargets: readonly FuzzTarget[] = [
  textTarget(
    'request bodies',
    [JSON.stringify(service), '["\\ud800",[[{"a":"\\""}]]]'],
    (text) => parseJsonBody(text),
    Refusal,
  ),
  textTarget('exact JSON', ['{"Flags":18446744073709551615,"a":[1.5e3,"\\u00e9",null]}'], parseExactJson, JsonError),
  jsonTarget('registrations', [service], readRegistration, Refusal),
  jsonTarget('registered checks', [{ ...check, ServiceID: 'web-1' }], readRegisteredCheck, Refusal),
  jsonTarget(
    'catalog registrations',
    [
      {
        Node: 'n',
        Address: '10.0.0.9',
        NodeMeta: { a: 'b' },
        Service: { Service: 'a', Port: 1 },
        Check: { Name: 'c' },
      },
    ],
    (body) => readBody(body, readExternalRegistration),
    Refusal,
  ),
  jsonTarget(
    'catalog removals',
    [{ Node: 'n', ServiceID: 'a' }],
    (body) => readBody(body, readExternalRemoval),
    Refusal,
  ),
  jsonTarget(
    'sessions',
    [
      {
        Name: 's',
        TTL: '15s',
        LockDelay: '1s',
        Behavior: 'delete',
        Checks: ['serfHealth'],
        ServiceChecks: [{ ID: 'a' }],
      },
    ],
    (body) => readSettings(body, node),
    Refusal,
  ),
  jsonTarget(
    'transactions',
    [
      { KV: { Verb: 'cas', Key: 'a', Value: 'YQ==', Flags: 1, Index: 2 } },
      { Node: { Verb: 'get', Node: { Node: 'n' } } },
    ],
    (operation) => readOperation(operation, 0, []),
    Refusal,
  ),
  textTarget(
    'queries',
    ['index=7&wait=1m30s&passing=true&tag=a&tag=b&node-meta=k:v&near=n&stale&filter=Service.Port==80'],
    (text) => readQuery(parseQuery(text)),
    Refusal,
    FilterProblem,
  ),
  jsonTarget(
    'auth methods and binding rules',
    [
      {
        Type: 'jwt',
        MaxTokenTTL: '1h',
        Config: { JWKSURL: 'https://a/b', BoundAudiences: ['a'], ClaimMappings: { '/a/b': 'b' }, ClockSkewLeeway: 5e9 },
        Rule: { Selector: 'value.b matches "^a"', BindType: 'role', BindName: `a-\${value.b}` },
      },
    ],
    (value) =>
      JsonFields.read(value, (fields) => {
        const method = { id: 'a', name: 'a', ...methodFields(fields, true) };
        return fields.object('Rule', (rule) => bindingFields(rule, method));
      }),
    FieldProblem,
  ),
  jsonTarget(
    'claims of a JWT',
    [{ iss: 'a', aud: ['a'], exp: 9, iat: 1, a: { b: 7 }, groups: ['x', true] }],
    (claims) => {
      const mappings = { ClaimMappings: { '/a/b': 'b' }, ListClaimMappings: { groups: 'groups' } };
      const settings = readJwtSettings({ JWKSURL: 'https://a/b', BoundAudiences: ['a'], ...mappings });
      checkClaims({ ...(claims as object) }, settings, 5000);
      return mapClaims({ ...(claims as object) }, settings);
    },
    LoginRefusal,
  ),
  textTarget(
    'filters',
    [
      'Service.Port == 80 and not ("a" in Service.Tags or Service.Meta["k"] is empty)',
      'Checks.Status matches `(?i)^p(a|s+)*[a-z]{2,3}$`',
    ],
    (text) => parseFilter(text)(row),
    FilterProblem,
  ),
  textTarget(
    'answers to checks',
    [
      '{"status":"DOWN","error":{"message":"no db"}}',
      '<html><title>a &amp; b</title><h1>c</h1></html>',
      '\u001b[31mdown\n',
    ],
    readFailedAnswer,
  ),
  jsonTarget('containers', [container], readContainer),
  textTarget('processes', ['java -agentlib:jdwp=a=b,address=*:5005 --inspect=a:1'], (text) => debuggerPorts([text])),
  textTarget(
    "values of Consul's KV",
    ['rollcall-kv {"flags":"7","lockIndex":1,"holder":{"session":"a"}}\nvalue'],
    (text) => readStoredValue(Buffer.from(text)),
  ),
];
