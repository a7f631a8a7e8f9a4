import test from 'ava';
import { readConsulRegistration } from '../../../agent/definitions/consul-registration.ts';
import { formatProblem } from '../../../agent/definitions/field-reader.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import { recoveredFields } from '../../../agent/definitions/recovered-fields.ts';
import type { DefinitionFields, ServiceDefinition } from '../../../agent/definitions/service-definition.ts';
import { instanceRecord } from '../../../agent/state/desired-records.ts';
import { restore } from '../../../agent/state/restore.ts';
import { entryKey } from '../../../agent/store/registration-store.ts';
import type { Instance } from '../../../registry/records/instances/instance.ts';
import { namedProtocol } from '../../../registry/records/instances/named-ports.ts';
import { portViews } from '../../../registry/records/instances/port-views.ts';
import { parseInstance } from '../../../registry/records/layouts/key-layout.ts';

const defaults = { node: 'a' };
const http = { Name: 'http', Port: 8080, Default: true };
const grpc = { Name: 'grpc', Port: 9090 };
const ports = [
  { name: 'http', port: 8080, isDefault: true },
  { name: 'grpc', port: 9090 },
];
const dnsFile = `service: dns
ports:
  - { name: dns, port: 53, protocol: UDP, default: true }
  - { name: dns-tcp, port: 53 }
`;

function restored(fields: DefinitionFields): ServiceDefinition | undefined {
  const id = String(fields.id);
  const entries = new Map([[entryKey('service', id), JSON.stringify(fields)]]);
  return restore(entries, defaults, new Map()).parts.get(id)?.api?.definition;
}

test('every format of a file gives the same ports', (t) => {
  const [first, second] = ['name = "http"\nport = 8080\ndefault = true', 'name = "grpc"\nport = 9090'];
  for (const [name, text] of Object.entries({
    'own.yaml': 'service: api\nports: [{name: http, port: 8080, default: yes}, {name: grpc, port: "9090"}]',
    'consul.json': JSON.stringify({ service: { name: 'api', ports: [http, grpc] } }),
    'list.hcl': `service {\nname = "api"\nports = [{\n${first}\n}, {\n${second}\n}]\n}`,
    'blocks.hcl': `service {\nname = "api"\nports {\n${first}\n}\nports {\n${second}\n}\n}`,
  })) {
    const { problems, services } = parseDefinitions(name, text, defaults);
    t.deepEqual([problems, services[0]?.port, services[0]?.ports], [[], 8080, ports], name);
  }
});

test('the default port gives the service its protocol, and the others keep theirs', (t) => {
  const [service] = parseDefinitions('dns.yaml', dnsFile, defaults).services;
  t.like(service, { id: 'a-dns-53', port: 53, protocol: 'udp' });
  t.deepEqual(service?.ports, [
    { name: 'dns', port: 53, isDefault: true },
    { name: 'dns-tcp', port: 53, protocol: 'tcp' },
  ]);
});

test('each mistake is reported once, where the client made it', (t) => {
  const many = Array.from({ length: 33 }, (_, index) => ({ ...grpc, Name: `p${index}` }));
  for (const [body, expected] of [
    [{ Ports: [grpc] }, /^Ports: one port must be the default/],
    [{ Ports: [http, { ...grpc, default: true }] }, /^Ports\[1\]\.default: the port "http" is the default already/],
    [{ Ports: [http, { ...grpc, Name: 'HTTP' }] }, /^Ports\[1\]\.Name: another port also has the name "http"/],
    [{ Ports: [{ ...http, Name: '' }] }, /^Ports\[0\]\.Name: is required/],
    [{ Ports: [{ ...http, Name: ' ' }] }, /^Ports\[0\]\.Name: expected a name/],
    [{ Ports: [{ ...http, Port: 0 }] }, /^Ports\[0\]\.Port: expected a whole number from 1 to 65535/],
    [{ Ports: [http, null] }, /^Ports\[1\]: expected a mapping/],
    [{ Ports: { http: 80 } }, /^Ports: expected a list/],
    [{ Ports: many }, /^Ports: at most 32/],
    [{ Port: 9090, Ports: [http, grpc] }, /^Port: is 9090, but the default port "http" is 8080/],
  ] as const) {
    const { problems } = readConsulRegistration({ Name: 'api', ...body }, defaults);
    t.is(problems.length, 1, String(expected));
    t.regex(`${problems[0]?.field}: ${problems[0]?.message}`, expected);
  }
  const { problems } = parseDefinitions('dns.yaml', dnsFile.replace('dns-tcp', 'dns/tcp'), defaults);
  t.regex(problems.map(formatProblem).join(), /^dns\.yaml:4: ports\[1\]\.name: .* use "dns-tcp" instead$/);
});

test('a saved registration has its ports, and the default one for an agent that cannot read them', (t) => {
  const { fields } = readConsulRegistration({ Name: 'api', Ports: [http, grpc] }, defaults);
  t.deepEqual(restored(fields)?.ports, ports);
  t.like(restored({ ...fields, ports: 'of another version' }), { port: 8080, ports: undefined });
});

test('a service that is recovered from its record has the same ports', (t) => {
  const definition = parseDefinitions('dns.yaml', dnsFile, defaults).services[0]!;
  const { key, record } = instanceRecord({ definition, address: '10.0.0.1', checks: [], node: 'a', since: 1 });
  const { instance } = parseInstance(key, record.value) as { readonly instance: Instance };
  const recovered = restored(recoveredFields(instance, { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs: 1 }));
  t.deepEqual([recovered?.protocol, recovered?.ports], ['udp', definition.ports]);
});

function published(definition: ServiceDefinition | undefined): Instance {
  const { key, record } = instanceRecord({
    definition: definition!,
    address: '10.0.0.1',
    checks: [],
    node: 'a',
    since: 1,
  });
  return (parseInstance(key, record.value) as { readonly instance: Instance }).instance;
}

const namedProtocols = (instance: Instance) => [instance, ...portViews(instance).values()].map(namedProtocol);

test('readers know which protocol each port names, also after a recovery from the record', (t) => {
  const choices = [undefined, 'tcp', 'http'];
  const rows = choices.flatMap((a) => choices.flatMap((b) => choices.map((c) => [a, b, c])));
  for (const [protocol, main, other] of rows) {
    const list = [
      { name: 'a', port: 1, default: true, protocol: main },
      { name: 'b', port: 2, protocol: other },
    ];
    for (const ports of [list, undefined]) {
      const text = JSON.stringify({ service: 'web', port: 1, protocol, ports });
      const wanted = ports === undefined ? [protocol] : [main, main, other].map((own) => own ?? protocol);
      const instance = published(parseDefinitions('web.json', text, defaults).services[0]);
      const saved = recoveredFields(instance, { leaseTtlMs: 15_000, udpPorts: new Set(), nowMs: 1 });
      t.deepEqual([instance, published(restored(saved))].map(namedProtocols), [wanted, wanted], text);
      t.is(JSON.stringify(instance).includes('namesTcp'), wanted.includes('tcp'), text);
    }
  }
});

test('the tcp in a service that 0.4.0 has recovered is only the default', (t) => {
  const saved = { recovered: true, service: 'web', id: 'w', port: 1, protocol: 'tcp' };
  const ports = [
    { name: 'a', port: 1, default: true },
    { name: 'b', port: 2, protocol: 'tcp' },
  ];
  t.deepEqual(namedProtocols(published(restored(saved))), [undefined]);
  t.deepEqual(namedProtocols(published(restored({ ...saved, protocol: 'udp', ports }))), ['udp', 'udp', undefined]);
});
