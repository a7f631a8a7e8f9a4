// Real clients without any setting, on the host and in a container, while the host restarts and all
// instances are replaced.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../harness/eventually.ts';
import { missingIsolation } from '../harness/isolated-machine.ts';
import type { Scope } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { domain, VirtualWorld } from './virtual-world.ts';

const withClients = (...programs: string[]) => testUnless(missingIsolation(...programs)).serial;

async function startWorld(t: Scope) {
  const world = await VirtualWorld.create(t);
  const container = await world.machine.attach('docker0', '172.17.0');
  await world.setUp('--interface=docker0');
  await world.host.start();
  return { world, places: [world.machine, container] };
}

withClients(
  'initdb',
  'postgres',
  'psql',
  'pgbench',
  'setpriv',
)('psql reaches the primary beside a local PostgreSQL, and pgbench notices no restart', async (t) => {
  const { places, world } = await startWorld(t);
  const { machine } = world;
  const asNobody = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
  await machine.shell(`cd /dev/shm; ${asNobody} initdb -D 5432 -A trust -U app -N; cp -Rp 5432 7001`);
  for (const port of [5432, 7001]) {
    machine.start([
      'sh',
      '-c',
      `cd /dev/shm; exec ${asNobody} postgres -D ${port} -p ${port} -k /dev/shm -h 0.0.0.0 -F`,
    ]);
    await eventually('PostgreSQL', () => machine.shell(`psql -h 127.0.0.1 -p ${port} -U app postgres -c ''`));
  }
  await world.register('db/a', { port: 7001, tags: ['primary'] });
  await world.addressOf('primary.db.virtual');
  const target = `-h primary.db.virtual.${domain} -U app postgres`;
  for (const place of places) t.is(await place.shell(`psql -Atc 'show port' ${target}`), '7001\n');

  await machine.shell(`pgbench -iq ${target}`);
  const load = machine.start(['pgbench', '-c4', '-T8', '-P1', ...target.split(' ')]);
  await eventually('transactions', () => load.stderr.includes('progress'));
  await world.host.restart();
  t.regex(world.host.process.output(), /took over the connections/);
  await world.host.restart();
  t.like(await load.ended, { code: 0 });
});

withClients('redis-server', 'redis-cli')(
  'no new connection of redis-cli fails while all instances are replaced',
  async (t) => {
    const { places, world } = await startWorld(t);
    const start = async (id: string) => {
      const port = world.nextPort();
      const server = world.machine.start(['redis-server', '--port', String(port), '--save', '', '--dir', '/dev/shm']);
      await server.waitFor('Ready to accept');
      await world.register(`cache/${id}`, { port });
      return { id, server };
    };
    const old = [await start('a'), await start('b')];
    const address = await world.addressOf('cache.virtual');
    const loop = `while :; do redis-cli -h ${address} config get port 2>&1 | tail -1; sleep 0.02; done`;
    const clients = places.map((place) => place.start(['sh', '-c', loop]));
    for (const client of clients) await client.waitFor('7001');
    for (const { id, server } of old) {
      await start(`${id}2`);
      t.like(await world.rollcall('service', 'drain', 'cache', id, '--connections'), { code: 0 });
      await server.end('SIGTERM');
      await world.host.restart();
    }
    for (const client of clients) {
      await client.waitFor('7003');
      await client.end('SIGTERM');
      t.deepEqual([...new Set(client.stdout.trim().split('\n'))].sort(), ['7000', '7001', '7002', '7003']);
    }
  },
);

const grpcServer = `
import grpc, concurrent.futures as futures
servers = []
for port in (7001, 7002, 7003):
    server = grpc.server(futures.ThreadPoolExecutor(2))
    reply = grpc.unary_unary_rpc_method_handler(lambda *_, port=port: str(port).encode())
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler('Ports', {'Get': reply})])
    server.add_insecure_port(f'127.0.0.1:{port}')
    server.start()
    servers.append(server)
print('ready', flush=True)
servers[0].wait_for_termination()`;
const grpcClient = `
import grpc
call = grpc.insecure_channel('api.virtual.${domain}:443').unary_unary('/Ports/Get')
print(*sorted({call(b'', timeout=30).decode() for _ in range(100)}))`;

withClients()('100 calls on one gRPC channel reach all instances', async (t) => {
  const { places, world } = await startWorld(t);
  await world.machine.start(['/usr/bin/python3', '-c', grpcServer]).waitFor('ready');
  for (const port of [7001, 7002, 7003]) await world.register(`api/i${port}`, { port, protocol: 'grpc' });
  await world.addressOf('i7003.api.instance.virtual');
  for (const place of places)
    t.like(await place.run(['/usr/bin/python3', '-c', grpcClient]), { stdout: '7001 7002 7003\n' });
});

const javaClient = `class Client { public static void main(String[] args) throws Exception {
  java.security.Security.setProperty("networkaddress.cache.ttl", "-1");
  for (String last = ""; ; Thread.sleep(20)) {
    try (var socket = new java.net.Socket("db.virtual.${domain}", 3306)) {
      var text = new String(socket.getInputStream().readAllBytes());
      if (!text.equals(last)) System.out.println(last = text);
    }
  }
} }`;

withClients('javac')('a Java program that caches its address for ever follows the instances', async (t) => {
  const { places, world } = await startWorld(t);
  const first = await world.serve('db/a');
  await world.addressOf('db.virtual');
  writeFileSync(join(world.directory, 'Client.java'), javaClient);
  const clients = places.map((place) => place.start(['java', join(world.directory, 'Client.java')]));
  for (const client of clients) await client.waitFor('db/a');
  await world.serve('db/b');
  await world.rollcall('service', 'drain', 'db', 'a', '--connections');
  await first.end('SIGKILL');
  for (const client of clients) await client.waitFor('db/b');
  t.deepEqual(
    clients.map(({ stderr }) => /Exception/.test(stderr)),
    [false, false],
  );
});
