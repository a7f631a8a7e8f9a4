// What the applications of one host may register. In each case, one of them leaks, and another one can
// still register.

import test, { type ExecutionContext } from 'ava';
import { PermissionsOnDemand } from '../../access/join/permissions-on-demand.ts';
import { FieldReader } from '../../agent/definitions/field-reader.ts';
import { readService } from '../../agent/definitions/read-service.ts';
import { RegistrationRoom } from '../../agent/state/registration-room.ts';
import { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { recordPutter } from '../../registry/publish/record-calls.ts';
import { type Answer, type Serving, serving, whileTimePasses } from '../agent/api/serving-agent.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { TestNode, testCall } from '../harness/test-node.ts';
import { addUser, callAs, enableAuth } from '../server/auth/node-users.ts';

const tags = Array.from({ length: 10 }, (_, at) => String(at).repeat(1_000));
const definitionOf = (fields: object) =>
  readService({ port: 80, ...fields }, [], new FieldReader(''), { node: 'a', lenientNames: true })!;

interface Registration {
  readonly Service: string;
  readonly ID: string;
  readonly Tags?: readonly string[];
}

const node = { Node: 'far', Address: '10.1.0.1' };
const put = (host: Serving, path: string, body?: unknown): Promise<Answer> => whileTimePasses(host, 'PUT', path, body);
const ways: Record<string, (host: Serving, service: Registration) => Promise<Answer>> = {
  'the API of the agent': (host, { Service, ...rest }) =>
    put(host, 'agent/service/register', { Name: Service, ...rest, Check: { TTL: '1h' } }),
  'the catalog': (host, Service) =>
    put(host, 'catalog/register', { ...node, Service, Check: { Name: Service.ID, ServiceID: Service.ID } }),
  transactions: (host, Service) =>
    put(host, 'txn', [{ Node: { Verb: 'set', Node: node } }, { Service: { Verb: 'set', Node: 'far', Service } }]),
};
const names: Record<string, (at: number) => string> = {
  'one name': () => 'report',
  'many names': (at) => `${String.fromCharCode(97 + at)}x`,
};

async function filled(t: ExecutionContext, way: string, nameOf = names['one name']!) {
  const limitList = new LimitList();
  const host = await serving(t, {}, { limitList, registeredBytesMax: 256 * 1024 });
  const register = (service: Registration): Promise<Answer> => ways[way]!(host, service);
  const leak = (at: number): Promise<Answer> => register({ Service: nameOf(at), ID: `r${at}`, Tags: tags });
  let count = 0;
  while (count < 20 && (await leak(count)).status === 200) count++;
  return { count, host, leak, limitList, register };
}

for (const way of Object.keys(ways)) {
  for (const [words, nameOf] of Object.entries(names)) {
    test(`large registrations under ${words} through ${way} are refused, and another service is not`, async (t) => {
      const { count, leak, limitList, register } = await filled(t, way, nameOf);
      t.true(count >= 5 && count <= 7, `${count} were accepted`);
      const { status, text } = await leak(count);
      t.is(status, 429);
      t.regex(text, /limit of 65536 \w+ bytes in large records; see --max-registered-bytes/);
      t.is((await register({ Service: 'web', ID: 'web' })).status, 200);
      t.is((await leak(0)).status, 200, 'the same again');
      t.regex(limitList.near()[0]!.holder!, words === 'one name' ? /^large registrations, service report$/ : /^large/);
    });
  }
}

test('at the limit, a service changes its health and leaves, but does not grow', async (t) => {
  const { count, host, leak, register } = await filled(t, 'the API of the agent');
  t.is((await register({ Service: 'report', ID: 'r0', Tags: [...tags, ...tags] })).status, 429);
  t.is((await put(host, 'agent/check/update/service:r0', { Status: 'warning', Output: tags.join() })).status, 200);
  t.is((await put(host, 'agent/service/deregister/r0')).status, 200);
  t.is((await leak(count)).status, 200);
});

test('at the limit of the catalog, health changes, and a removal by anybody makes room', async (t) => {
  const { count, host, leak, register } = await filled(t, 'the catalog');
  t.is((await register({ Service: 'report', ID: 'r0', Tags: [...tags, ...tags] })).status, 429);
  const Check = { Name: 'r0', ServiceID: 'r0', Status: 'warning', Output: 'x'.repeat(200) };
  t.is((await put(host, 'catalog/register', { ...node, Check })).status, 200);
  t.is((await put(host, 'catalog/deregister', { Node: 'far', ServiceID: 'r0' })).status, 200);
  t.deepEqual([(await leak(count)).status, (await leak(count + 1)).status], [200, 429]);
  const { etcd } = host.cluster;
  etcd.delete([...etcd.rows.keys()].find((key) => key.includes('/services/report/'))!);
  await host.clock.runFor(100);
  t.is((await leak(count + 1)).status, 200);
});

test('what was saved before loads beyond the limit', async (t) => {
  const { agent } = await serving(t, {}, { registeredBytesMax: 256 * 1024 });
  for (let at = 0; at < 20; at++) {
    const fields = { service: 'report', id: `r${at}`, tags };
    agent.table.submit(fields.id, { kind: 'stored', part: { api: { fields, definition: definitionOf(fields) } } });
  }
  t.is(agent.services().length, 20);
});

for (const [words, nameOf] of Object.entries({
  'one name': () => 'job',
  'numbered names': (at: number) => `job-${at}`,
  'random names': (at: number) =>
    `${Math.imul(at + 1, 2_654_435_761)
      .toString(36)
      .replace('-', '')}0`,
})) {
  test(`10,000 small services with ${words} fit, and leave room for another service`, (t) => {
    const room = new RegistrationRoom({});
    const template = definitionOf({ service: 'job', tags: ['a', 'b'], checks: [{ http: '/health' }, { ttl: '30s' }] });
    const leaked = (at: number) => ({ ...template, service: nameOf(at), id: `job-${at}` });
    let count = 0;
    for (; room.refusalOf(leaked(count)) === undefined; count++) room.set(`job-${count}`, leaked(count));
    t.true(count >= 10_000 && count < 11_000);
    t.is(room.refusalOf(leaked(count)), 'this agent has 10000 services, the maximum');
    t.is(room.refusalOf(definitionOf({ service: 'web' })), undefined);
  });
}

test('small services reach the limit of bytes too, and leave room for another service', (t) => {
  const room = new RegistrationRoom({ registeredBytesMax: 256 * 1024 });
  const leaked = definitionOf({ service: 'job', tags: tags.slice(0, 1) });
  for (let count = 0; room.refusalOf(leaked) === undefined; count++) room.set(`job-${count}`, leaked);
  t.regex(room.refusalOf(leaked)!, /limit of 262144 registered bytes;/);
  t.is(room.refusalOf(definitionOf({ service: 'web' })), undefined);
});

test('a program that leaks service names on a joined host is refused before the rights of that host run out', (t) => {
  const limitList = new LimitList();
  const room = new RegistrationRoom({ hasJoined: true, limitList });
  const register = (name, id = name) => {
    const definition = definitionOf({ service: name, id });
    const refusal = room.refusalOf(definition);
    if (refusal === undefined) room.set(id, definition);
    return refusal;
  };
  let count = 0;
  while (register(`job-${count}`) === undefined) count++;
  t.true(count >= 1_000 && count < 1_100, String(count));
  t.regex(register('job-x1'), /1000 different names/);
  t.like(limitList.near(), [{ name: 'service names', holder: 'names with digits, services job*' }]);
  t.deepEqual(
    [register('job-1', 'another instance'), register('web'), register('s3')],
    [undefined, undefined, undefined],
  );
  for (let at = 0; at < 100; at++) room.set(`job-${at}`, undefined);
  t.is(register('job-x1'), undefined);
});

test('a service for which the host gets no right does not fail the others in its transaction', async (t) => {
  const node = await TestNode.open();
  await addUser(node, 'a', [['READWRITE', '/rollcall/services/web/', '/rollcall/services/web0']]);
  await enableAuth(node);
  const { clock, service } = node;
  const call = await callAs(node, 'a');
  const environment = { clock, random: seededRandom(1), log: new RecordingLogger() };
  const ask = () => Promise.reject(new Error('no more rights'));
  const rights = new PermissionsOnDemand({ ...environment, node: 'a', tokenId: () => '', ask });
  const client = { ...service, put: (it) => service.put(it, call), txn: (it) => service.txn(it, call) };
  const putter = recordPutter(rights.over(client), clock);
  const puts = ['web', 'job'].map((name) =>
    putter.put({ key: `/rollcall/services/${name}/a~1~m`, value: Buffer.from('x'), leaseId: 0n }),
  );
  t.like(await clock.outcome(Promise.allSettled(puts)), [
    { status: 'fulfilled' },
    { reason: { message: 'no more rights' } },
  ]);
});

test('a host that has just joined asks for its first rights before it writes, and writes even if that fails', async (t) => {
  const { clock, service } = await TestNode.open();
  const steps: string[] = [];
  const ask = (names) => Promise.reject(new Error(`step ${steps.push(`ask ${names}`)} fails`));
  const environment = { clock, random: seededRandom(1), log: new RecordingLogger() };
  const rights = new PermissionsOnDemand({ ...environment, node: 'a', tokenId: () => '', isNew: true, ask });
  const client = rights.over({ ...service, put: () => void steps.push('put') as never });
  const write = (name) => client.put({ key: Buffer.from(`/rollcall/services/${name}/a~1`) } as never, testCall);
  await Promise.all(['web', 'db'].map(write));
  await write('job');
  rights.close();
  t.deepEqual(steps, ['ask web,db', 'put', 'put', 'put']);
});
