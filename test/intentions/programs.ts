// Small servers and clients for machines of a test. A client without a `user` runs as root.

import { eventually } from '../harness/eventually.ts';
import type { IsolatedMachine } from '../harness/isolated-machine.ts';
import type { Running } from '../harness/rollcall.ts';

export interface Call {
  readonly host: string;
  readonly port: number;
  readonly from?: string;
  readonly fromPort?: number;
  readonly isUdp?: boolean;
  /** It is waited for. The others get a moment longer than the last of these. */
  readonly passes: boolean;
}

const as = (user = 0) => `process.setuid(${user});`;

/** Echoes TCP and UDP, and prints the first word of each connection that ends. */
export async function echo(
  machine: IsolatedMachine,
  ports: readonly number[],
  udpHosts = ['0.0.0.0'],
): Promise<Running> {
  const program = `Promise.all(${JSON.stringify(ports)}.flatMap((port) => [
      net.createServer((socket) => {
        socket.on('error', () => {});
        socket.once('data', (name) => socket.on('close', () => console.log('ended ' + name))).pipe(socket);
      }).listen({ port, backlog: 4096 }),
      ...${JSON.stringify(udpHosts)}.map((host) => dgram.createSocket('udp' + net.isIP(host), function (text, peer) {
        this.send(text, peer.port, peer.address, () => {});
      }).bind(port, host)),
    ]).map((server) => new Promise((resolve) => server.on('listening', resolve)))).then(() => console.log('ready'))`;
  const running = machine.start([process.execPath, '-e', program]);
  await running.waitFor('ready');
  return running;
}

/** Makes all calls at once, and returns those whose echo came or stayed away against expectation. */
export async function surprises(machine: IsolatedMachine, calls: readonly Call[], user?: number): Promise<object[]> {
  const program = `${as(user)} const calls = ${JSON.stringify(calls)}, echoed = new Set();
    const done = calls.map((call) => new Promise((resolve) => {
      const { host, port, from, fromPort } = call, got = () => resolve(echoed.add(call));
      if (!call.passes) resolve();
      if (!call.isUdp) return net.connect({ host, port, localAddress: from, localPort: fromPort }).on('error', resolve).on('data', got).write('x');
      const socket = dgram.createSocket('udp' + (net.isIP(host) || 4), got).bind(fromPort ?? 0, from);
      setInterval(() => echoed.has(call) || socket.send('x', port, host, () => {}), 100);
    }));
    const end = () => process.stdout.write(JSON.stringify(calls.filter((call) => echoed.has(call) !== call.passes)), () => process.exit());
    Promise.all(done).then(() => setTimeout(end, 300));
    setTimeout(end, 20000)`;
  const { stderr, stdout } = await machine.run([process.execPath, '-e', program]);
  if (stdout === '') throw new Error(stderr);
  return JSON.parse(stdout).map((call) => ({ ...call, user }));
}

/** An idle connection to `echo`. It sends `more` at SIGUSR2, prints what it gets, and exits when it ends. */
export async function session(
  machine: IsolatedMachine,
  name: string,
  place: { host: string; port: number },
  user?: number,
): Promise<Running> {
  const program = `${as(user)} const socket = net.connect(${JSON.stringify(place)}).on('error', ({ code }) => console.log(code));
    socket.on('data', (text) => console.log('got ' + text)).write('${name}');
    process.on('SIGUSR2', () => socket.write('more'))`;
  const running = machine.start([process.execPath, '-e', program]);
  await running.waitFor(`got ${name}`);
  return running;
}

/** Resolves with whether a session still works. */
export async function isAlive(running: Running): Promise<boolean> {
  const before = running.output().length;
  running.child.kill('SIGUSR2');
  const hasEcho = () => running.output().slice(before).includes('more');
  await eventually('an echo or an end', () => hasEcho() || running.child.exitCode !== null);
  return hasEcho();
}
