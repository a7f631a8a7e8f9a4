// An address of a real host stays with its name, and leads to the instances that the name has now.

import { rmSync } from 'node:fs';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import { testUnless } from '../harness/tools.ts';
import { dial, domain, resolve, VirtualWorld } from './virtual-world.ts';

const test = testUnless(missingIsolation('curl')).serial;

test('each twin leads to its instances on any port, and operators see its address', async (t) => {
  const world = await VirtualWorld.create(t);
  const { machine } = world;
  await world.greeter('admin of db/b', 6000);
  await world.serve('db/a', { tags: ['primary'] });
  await world.serve('db/b', { ports: [{ name: 'admin', port: 6000 }] });
  await world.setUp();
  await world.host.start();
  const query = JSON.stringify({ Name: 'writer', Service: { Service: 'db', Tags: ['primary'] } });
  await machine.shell(`curl -sf -d '${query}' 127.0.0.1:8500/v1/query`);
  const details = async () => JSON.parse(await machine.shell('curl -sf 127.0.0.1:8500/ui/data/service/db')).virtual;
  t.deepEqual(await details(), { name: `db.virtual.${domain}` });
  t.regex((await world.rollcall('explain', 'db')).stdout, /virtual address on this machine: none yet/);

  for (const [name, expected] of Object.entries({
    'primary.db.virtual': 'db/a',
    'primary.db.virtual.dc1': 'db/a',
    'db.virtual.admin.port': 'admin of db/b',
    'b.db.instance.virtual': 'db/b',
    'writer.query.virtual': 'db/a',
  })) {
    const address = await world.addressOf(name);
    for (const port of [1, 65_535]) t.is(await dial(machine, address, port), expected, name);
    t.regex((await world.rollcall('virtual', 'list')).stdout, new RegExp(`^${address} +${name} `, 'm'));
  }
  const address = await world.addressOf('db.virtual');
  t.deepEqual([await dial(machine, address), await dial(machine, address)].sort(), ['db/a', 'db/b']);
  t.is((await details()).address, address);
  t.true((await world.rollcall('explain', 'db')).stdout.includes(`${address} for db.virtual\n`));
});

test('an address outlasts its instances, a kill and an outage, and fails after the table is lost', async (t) => {
  const world = await VirtualWorld.create(t);
  const { host, machine } = world;
  await world.serve('db/a');
  await world.setUp();
  await host.start();
  const address = await world.addressOf('db.virtual');
  await world.rollcall('del', '/rollcall/services/db/a');
  await eventually('the end of the name', async () => (await resolve(machine, 'db.virtual'))[0] === 'ENOTFOUND');
  t.is(await dial(machine, address), 'ECONNREFUSED');
  await host.restart('SIGKILL');
  await world.serve('db/b');
  await eventually('the new instance', async () => (await dial(machine, address)) === 'db/b');

  await host.process.end('SIGTERM');
  world.core.kill('SIGSTOP');
  await host.start();
  t.is(await dial(machine, address), 'db/b');
  t.is(await dial(machine, await world.addressOf('b.db.instance.virtual')), 'db/b');
  world.core.kill('SIGCONT');

  await host.process.end('SIGKILL');
  rmSync(world.dataDir, { recursive: true });
  await host.start();
  t.is(await dial(machine, address), 'ECONNRESET');
  t.regex((await world.rollcall('virtual', 'list')).stdout, /db.virtual .* fails until its name is looked up again/);
  t.is(await world.addressOf('db.virtual'), address);
  t.is(await dial(machine, address), 'db/b');
});

test('without a data directory, an address lasts as long as the machine runs', async (t) => {
  const world = await VirtualWorld.create(t, '--data-dir=');
  await world.serve('db/a');
  await world.setUp();
  await world.host.start();
  const address = await world.addressOf('db.virtual');
  await world.host.restart('SIGKILL');
  t.is(await dial(world.machine, address), 'db/a');
});

test('on a full disk, a name gets no address that could be forgotten', async (t) => {
  const world = await VirtualWorld.create(t);
  const { dataDir, host, machine } = world;
  await machine.shell(
    `mkdir ${dataDir}; mount -t tmpfs -o size=4m tmpfs ${dataDir}; cat /dev/zero > ${dataDir}/filler || true`,
  );
  await world.serve('db/a');
  await world.setUp();
  await host.start();
  await eventually('the service', async () => (await resolve(machine, 'db.service'))[0] === '127.0.0.1');
  t.deepEqual(await resolve(machine, 'db.virtual'), ['ESERVFAIL']);
  t.regex(host.process.output(), /cannot give a name a virtual address.*ENOSPC/);
  await machine.shell(`rm ${dataDir}/filler`);
  t.is(await dial(machine, await world.addressOf('db.virtual')), 'db/a');
});

test('an instance at a virtual address is never dialed, however it is written', async (t) => {
  const world = await VirtualWorld.create(t, '--proxy-access-log=-');
  await world.serve('db/a');
  await world.setUp();
  await world.host.start();
  const address = await world.addressOf('db.virtual');
  for (const [at, spelling] of [address, `::ffff:${address}`, `db.virtual.${domain}`].entries()) {
    await world.register(`loop${at}/a`, { address: spelling, port: 1 });
    t.is(await dial(world.machine, await world.addressOf(`loop${at}.virtual`)), 'ECONNRESET');
  }
  await eventually('three lines', () => world.host.process.stdout.match(/is a virtual address/g)?.length === 3);
  t.notRegex(world.host.process.stdout, /"service":"db"/);
});

test('an HTTP service is balanced for each request, and the address decides the service', async (t) => {
  const world = await VirtualWorld.create(t, '--proxy-http-listen=127.0.0.1:8080');
  const { machine } = world;
  const program = `for (const port of [7001, 7002, 7003]) http.createServer((_, response) => response.end(port + ' ')).listen(port, () => console.log('ready', port))`;
  await machine.start([process.execPath, '-e', program]).waitFor('ready 7003');
  for (const [instance, port, protocol] of [
    ['web/a', 7001, 'http'],
    ['web/b', 7002, 'http'],
    ['other/a', 7003, 'http'],
    ['mixed/a', 7001, 'http'],
    ['mixed/b', 7002, 'tcp'],
  ] as const) {
    await world.register(instance, { port, protocol });
  }
  await world.setUp();
  await world.host.start();
  await world.addressOf('mixed.virtual');
  const ports = async (flags: string, service = 'web') => {
    const answers = await machine.shell(`no_proxy= curl -sSf ${flags} 'http://${service}.virtual.${domain}/[1-4]'`);
    return [...new Set(answers.trim().split(' '))].sort();
  };
  const direct = "--noproxy '*'";
  t.deepEqual(await ports(direct), ['7001', '7002']);
  t.deepEqual(await ports(`${direct} -H 'Host: other.service.${domain}'`), ['7001', '7002']);
  t.deepEqual(await ports(`${direct} --http1.0 -H Host:`), ['7001', '7002']);
  t.deepEqual(await ports("--noproxy '' --proxy 127.0.0.1:8080"), ['7001', '7002']);
  t.is((await ports(direct, 'mixed')).length, 1);
});
