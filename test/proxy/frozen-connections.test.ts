// Clients that were connected before their instance froze, or before its host lost the network.
// They get an error within the limit, and reach another instance when they connect again.

import { connect, type Socket } from 'node:net';
import test from 'ava';
import { freePorts } from '../harness/free-ports.ts';
import { Lan, withLan } from '../harness/lan.ts';
import { nextEvent } from '../harness/next-event.ts';
import { rollcallBin, type Scope, spawnProgram, temporaryDirectory } from '../harness/rollcall.ts';
import { startRegisteredService } from './registered-service.ts';

/** Like a database: answers each line with its name, and `slow` after five seconds. */
const server = (name: string, host: string, port: number): string[] => [
  process.execPath,
  '-e',
  `require('net').createServer((socket) => socket.on('error', () => {}).on('data', (line) =>
     setTimeout(() => socket.write('${name}'), String(line).startsWith('slow') ? 5000 : 0)))
   .listen(${port}, '${host}', () => console.log('listening'))`,
];

async function open(t: Scope, port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => void socket.destroy());
  await nextEvent(socket, 'connect');
  return socket;
}

/** The answer, or the code of the error that ended the connection. */
function ask(socket: Socket, line: string): Promise<string> {
  return new Promise((resolve) => {
    socket.once('data', (answer) => resolve(String(answer)));
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code!));
    socket.write(`${line}\n`);
  });
}

test('clients of a frozen instance reach another one; quiet and slow connections stay', async (t) => {
  const ports = (await freePorts(2)) as [number, number];
  const servers = ports.map((port) => spawnProgram(t, server(String(port), '127.0.0.1', port)));
  await Promise.all(servers.map((each) => each.waitFor('listening')));
  const { routePort, register } = await startRegisteredService(t, 'frozen-timeout=3s');
  await register(...ports);
  const sockets = await Promise.all([1, 2, 3, 4].map(() => open(t, routePort)));
  const names = await Promise.all(sockets.map((socket) => ask(socket, 'hello')));
  const of = (port: number): Socket[] => sockets.filter((_, index) => names[index] === String(port));
  const [waiting, quiet] = of(ports[0]) as [Socket, Socket];
  const [slow] = of(ports[1]) as [Socket];
  servers[0]!.kill('SIGSTOP');
  const [error, late] = await Promise.all([ask(waiting, 'hello'), ask(slow, 'slow')]);
  t.is(error, 'ECONNRESET');
  t.is(late, String(ports[1]));
  t.is(await ask(await open(t, routePort), 'hello'), String(ports[1]));
  servers[0]!.kill('SIGCONT');
  t.is(await ask(quiet, 'hello'), String(ports[0]));
});

withLan('clients of a host that has lost its network reach another one', async (t) => {
  const lan = new Lan(t);
  const [edge, first, second] = ['172.16.1.1', '172.16.1.2', '172.16.1.3'].map((address) => lan.machine(address));
  const rollcall = (...args: string[]): string[] => [process.execPath, rollcallBin, ...args];
  for (const machine of [first!, second!]) {
    await machine.start(server(machine.address, machine.address, 5432)).waitFor('listening');
  }
  await edge!.start(rollcall('server', '--data-dir', temporaryDirectory(t))).waitFor('ready');
  for (const { address } of [first!, second!]) {
    const value = JSON.stringify({ address, port: 5432 });
    t.is((await edge!.run(rollcall('put', `/rollcall/services/db/${address}`, value))).code, 0);
  }
  await edge!
    .start(rollcall('proxy', '--listen-addr=127.0.0.1:23790', '--route=5432=db?frozen-timeout=3s'))
    .waitFor('ready');
  // Asks again after each answer, and connects again after an error.
  const client = edge!.start([
    process.execPath,
    '-e',
    `const talk = () => { const socket = require('net').connect(5432, '127.0.0.1');
       socket.on('data', (name) => { console.log('answer ' + name); setTimeout(() => socket.write('x'), 200) })
         .on('error', ({ code }) => { console.log('error ' + code); talk() });
       socket.write('x') }; talk()`,
  ]);
  await client.waitFor('answer');
  const used = client.stdout.includes(first!.address) ? first! : second!;
  used.unplug();
  await client.waitFor('error ECONNRESET');
  await client.waitFor(`answer ${used === first ? second!.address : first!.address}`);
});
