// What Consul accepts in a registration, Rollcall accepts and returns in the same way, unless docs/reference/consul-differences.md
// says why not. consul-registrations.json has the results of Consul 1.14.5; with RECORD=1 and that Consul
// first on PATH, the second test writes it again.

import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import { parseDefinitions } from '../../agent/definitions/parse-definitions.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { nextEvent } from '../harness/next-event.ts';
import { send, startRealConsul } from '../harness/real-consul.ts';
import { execute, memoryDirectory, type Scope, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { generatedRegistrations, type Registration } from './generated-registrations.ts';

const root = join(import.meta.dirname, '../..');
const recording = join(root, 'test/compat/consul-registrations.json');

async function generated(t: Scope): Promise<readonly Registration[]> {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await nextEvent(server, 'listening');
  t.teardown(() => server.close().closeAllConnections());
  return generatedRegistrations(67, `127.0.0.1:${(server.address() as AddressInfo).port}`);
}

/** Files have their own spelling of each field. */
function fileText({ check: { CheckID, ...check }, service }: Registration): string {
  const spelled = (fields: object) =>
    Object.fromEntries(
      Object.entries(fields).map(([name, value]) => [
        name.replace(/(?<=[a-z]|TLS)(?=[A-Z])/g, '_').toLowerCase(),
        value,
      ]),
    );
  return JSON.stringify({ service: { ...spelled(service), check: spelled({ ...check, ID: CheckID }) } });
}

/** The fields that were sent with a value, and have come back with another. */
function changed(where: string, sent: Record<string, unknown>, got: Record<string, unknown>, names: readonly string[]) {
  return names.flatMap((name) => {
    const value = sent[name];
    if (!value || (typeof value === 'object' && Object.keys(value).length === 0)) return [];
    // An agent adds tagged addresses.
    const back =
      name === 'TaggedAddresses' ? Object.keys(value).map((key) => [key, Object(got[name])[key]]) : undefined;
    return isDeepStrictEqual(value, back ? Object.fromEntries(back) : got[name]) ? [] : `${where}.${name}`;
  });
}

/** Registers it, reads it back and removes it. Returns `refused`, or `accepted` with the fields that have changed. */
async function outcomeAt(url: string, ownNode: string, { check, node, service, way }: Registration): Promise<string> {
  const ask = (method: string, path: string, body?: unknown) => send(`${url}/v1/${path}`, { method, body, token: '' });
  const { Name: Service, ...entry } = service;
  const { status } = await (way === 'agent'
    ? ask('PUT', 'agent/service/register', { ...service, Check: check })
    : way === 'check'
      ? ask('PUT', 'agent/check/register', { ...check, CheckID: undefined, ID: check.CheckID })
      : ask('PUT', 'catalog/register', {
          ...node,
          Service: { ...entry, Service },
          Check: { ...check, ServiceID: service.ID },
        }));
  if (status !== 200) return 'refused';
  const nodeName = encodeURIComponent(way === 'catalog' ? node.Node : ownNode);
  const listed = await eventually(`the catalog has ${check.CheckID}`, async () =>
    (await ask('GET', `health/node/${nodeName}`)).json.find(({ CheckID }) => CheckID === check.CheckID),
  );
  const changes = changed('check', check, listed, ['Name', 'Notes', 'Output']);
  const fields = ['Service', 'Tags', 'Address', 'Port', 'Meta', 'Weights', 'TaggedAddresses', 'EnableTagOverride'];
  const { Node, Services } = (await ask('GET', `catalog/node/${nodeName}`)).json;
  if (way !== 'check') changes.push(...changed('catalog', { ...entry, Service }, Services[service.ID], fields));
  if (way === 'agent') {
    const own = (await ask('GET', 'agent/services')).json[service.ID];
    changes.push(...changed('agent', { ...entry, Service }, own, fields));
    await ask('PUT', `agent/service/deregister/${encodeURIComponent(service.ID)}`);
  } else if (way === 'check') {
    await ask('PUT', `agent/check/deregister/${encodeURIComponent(check.CheckID)}`);
  } else {
    changes.push(...changed('node', { ...node, Meta: node.NodeMeta }, Node, ['Address', 'Meta', 'TaggedAddresses']));
  }
  return ['accepted', ...changes].join(' ');
}

test('generated registrations are accepted and returned as by Consul 1.14.5, or the manual says why not', async (t) => {
  t.timeout(180_000);
  const [client, peer, http] = (await freePorts(3)) as [number, number, number];
  await startRollcall(t, serverArgs(memoryDirectory(t), { client, peer }));
  const flags = [`--endpoints=http://127.0.0.1:${client}`, `--http-addr=${http}`, '--advertise=127.0.0.1', '--node=a'];
  await startRollcall(t, ['agent', ...flags]);
  const recorded: Record<string, string> = JSON.parse(readFileSync(recording, 'utf8'));
  const manual = readFileSync(join(root, 'docs/reference/consul-differences.md'), 'utf8');
  const all = await generated(t);
  t.deepEqual(
    all.map(({ title }) => title),
    Object.keys(recorded),
  );
  const differences: string[] = [];
  for (const each of all.filter(({ title }) => recorded[title] !== 'refused')) {
    const inFile = () => parseDefinitions('web.json', fileText(each), { node: 'a' }).problems.length === 0;
    const ours =
      each.way === 'file'
        ? inFile()
          ? 'accepted'
          : 'refused'
        : await outcomeAt(`http://127.0.0.1:${http}`, 'a', each);
    const reason = each.traits.map((trait) => (ours === 'refused' ? trait.refused : trait.changed)).find(Boolean);
    const isExplained = reason !== undefined && manual.includes(reason);
    if (ours !== recorded[each.title] && !isExplained) differences.push(`${each.title}: ${ours}`);
  }
  t.deepEqual(differences, []);
});

// It takes minutes, and other releases of Consul accept other things.
if (process.env.RECORD) {
  test('the recording is what a real Consul gives', async (t) => {
    t.timeout(600_000);
    const consul = await startRealConsul(t);
    const directory = memoryDirectory(t);
    const [settings, file] = [join(directory, 'settings.json'), join(directory, 'web.json')];
    writeFileSync(settings, JSON.stringify({ data_dir: directory, bind_addr: '127.0.0.1' }));
    const results: Record<string, string> = {};
    for (const each of await generated(t)) {
      if (each.way === 'file') {
        writeFileSync(file, fileText(each));
        results[each.title] =
          (await execute('consul', ['validate', settings, file])).code === 0 ? 'accepted' : 'refused';
      } else {
        results[each.title] = await outcomeAt(consul.url, 'consul-server', each);
      }
    }
    writeFileSync(recording, `${JSON.stringify(results, null, 2)}\n`);
    t.pass();
  });
}
