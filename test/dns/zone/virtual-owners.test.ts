import test from 'ava';
import { accessOf } from '../../../access/acl/access.ts';
import { Rights } from '../../../access/acl/rights.ts';
import { nameInDomain } from '../../../registry/records/names/service-name.ts';
import { TableWorld } from '../../network/virtual/table-world.ts';
import { buildQuery } from '../harness/build-query.ts';
import { decodeMessage } from '../harness/decode-message.ts';
import { TestZone } from '../harness/zone-view.ts';

const registry = {
  '/rollcall/services/web/a': { address: '10.0.0.1', port: 80, tags: ['v1.2'], ports: [{ name: 'grpc', port: 9001 }] },
  '/rollcall/services/down/a': { address: '10.0.0.2', port: 80, status: 'critical' },
  '/rollcall/services/query/a': { address: '10.0.0.3', port: 80, tags: ['thanos'] },
  '/rollcall/services/portless/a': { address: '10.0.0.4', port: 0 },
};
const [noError, serverFailure, noName, refused] = [0, 2, 3, 5];

async function virtualZone() {
  const world = await new TableWorld('198.18.0.0/16').start();
  const zone = new TestZone({ registry });
  const { range, table } = world;
  zone.virtual = {
    setup: { id: '1', range, port: 986, interfaces: [], users: [] },
    admits: (client) => client === '127.0.0.1',
    addressOf: (name) => table.addressOf(name),
    allocate: (name, options) =>
      table.allocate(name, options).then(
        () => true,
        () => false,
      ),
  };
  const ask = async (name: string, type = 'A', address = '127.0.0.1') => {
    const query = buildQuery(`${name}.rollcall.internal`, { type });
    const { answer, rcode } = decodeMessage((await zone.responder.respond(query, { transport: 'udp', address }))!);
    return answer.length === 0 ? rcode : answer.map((line) => line.split(' ').at(-1)).join();
  };
  return { ask, world, zone };
}

test('each twin has one address whatever its health, and means the same on the HTTP port', async (t) => {
  const { ask, world } = await virtualZone();
  for (const [name, meaning] of Object.entries({
    'web.virtual': { service: 'web' },
    'down.virtual': { service: 'down' },
    'v1-2.web.virtual': { service: 'web', tag: 'v1-2' },
    'web.virtual.dc1': { service: 'web', datacenter: 'dc1' },
    'web.virtual.grpc.port': { service: 'web', portName: 'grpc' },
    'v1-2.web.virtual.grpc.port.dc1.dc': { service: 'web', tag: 'v1-2', portName: 'grpc', datacenter: 'dc1' },
    'a.web.instance.virtual': { service: 'web', id: 'a' },
    'a.web.instance.virtual.grpc.port.dc1': { service: 'web', id: 'a', portName: 'grpc', datacenter: 'dc1' },
    'query.virtual': { service: 'query' },
  })) {
    t.deepEqual(world.table.nameAt(String(await ask(name))), meaning, name);
    t.deepEqual(nameInDomain(name.split('.')), meaning, name);
  }
  t.is(await ask('V1.2.WEB.virtual'), await ask('v1-2.web.virtual'));
  t.deepEqual(world.table.nameAt(String(await ask('thanos.query.virtual'))), { service: 'query', tag: 'thanos' });
  t.deepEqual(nameInDomain('a.b.query.virtual.dc2'.split('.')), {
    service: 'a.b',
    isQuery: true,
    datacenter: 'dc2',
  });
});

test('unknown names, other types and the names above a twin take no address', async (t) => {
  const { ask, world } = await virtualZone();
  for (let at = 0; at < 2_000; at++) {
    for (const name of [
      `x${at}.virtual`,
      `x${at}.web.virtual`,
      `web.virtual.x${at}.port`,
      `x${at}.web.instance.virtual`,
    ]) {
      if ((await ask(name)) !== noName) t.fail(name);
    }
  }
  for (const type of ['AAAA', 'SRV', 'HTTPS']) t.is(await ask('web.virtual', type), noError);
  for (const name of ['virtual', '2.web.virtual', 'web.instance.virtual', 'instance.virtual'])
    t.is(await ask(name), noError, name);
  t.is(world.ledger.entries.size + world.saved!.entries.size, 0);
});

test('instances without a port are reached at their own addresses, as by the plain name', async (t) => {
  const { ask, world } = await virtualZone();
  for (const name of ['portless.service', 'portless.virtual', 'a.portless.instance.virtual'])
    t.is(await ask(name), '10.0.0.4', name);
  t.is(await ask('portless.virtual', 'A', '10.0.0.9'), refused);
  t.is(world.ledger.entries.size, 0);
});

test('another machine is refused, also after this one has asked', async (t) => {
  const { ask } = await virtualZone();
  t.regex(String(await ask('web.virtual')), /^198\.18\./);
  for (const name of ['web.virtual', '_proxy.virtual', 'nothing.virtual'])
    t.is(await ask(name, 'A', '10.0.0.9'), refused);
});

test('an address that cannot be saved is SERVFAIL, and the others are still answered', async (t) => {
  const { ask, world } = await virtualZone();
  const address = await ask('web.virtual');
  world.saved!.isFull = true;
  t.deepEqual([await ask('down.virtual'), await ask('web.virtual')], [serverFailure, address]);
});

test('a service that the ACLs hide has no twin, even if it has an address', async (t) => {
  const { ask, zone } = await virtualZone();
  await ask('web.virtual');
  const rights = new Rights([]);
  zone.rights = { current: () => accessOf({ mode: 'enforce', rules: rights }) };
  t.is(await ask('web.virtual'), noName);
});

test('a responder without virtual addresses has no such names', (t) => {
  t.is(new TestZone({ registry }).ask('web.virtual').rcode, noName);
});

test('on the HTTP port, the service of a datacenter called virtual keeps its names', (t) => {
  t.deepEqual(nameInDomain('web.service.virtual'.split('.')), { service: 'web', datacenter: 'virtual' });
  t.like(nameInDomain('web.service.grpc.port.virtual'.split('.')), {
    service: 'web',
    datacenter: 'virtual',
    portName: 'grpc',
  });
});
