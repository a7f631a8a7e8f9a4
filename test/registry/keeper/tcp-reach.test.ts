// Probes of real sockets. On a busy machine a server may see a probe, so these tests compare what
// the server got with what the probes reported.

import { type AddressInfo, connect, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import test, { type ExecutionContext } from 'ava';
import { loadCLibrary } from '../../../common/linux/c-library.ts';
import { quietSockets } from '../../../registry/keeper/quiet-socket.ts';
import { type ProbeResult, plainProbe, probePort, tcpReach } from '../../../registry/keeper/tcp-reach.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { testUnless } from '../../harness/tools.ts';

const library = await loadCLibrary();
const noLibrary = library === undefined ? 'needs Linux' : undefined;
const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
const withLibrary = testUnless(noLibrary);

async function countingServer(t: ExecutionContext, host = '127.0.0.1') {
  let accepted = 0;
  const server = createServer((socket) => {
    accepted++;
    socket.on('error', () => {}).once('data', () => socket.end(String(--accepted)));
  });
  await nextEvent(server.listen(0, host), 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  /** The server accepts in order, so its answer includes all earlier connections. */
  const count = async (): Promise<number> => {
    const [answer] = await nextEvent(connect({ host, port }).end('?'), 'data');
    return Number(String(answer));
  };
  return { port, count };
}

for (const [host, listenHost, reason] of [
  ['127.0.0.1', '127.0.0.1', noLibrary],
  ['::1', '::1', hasIpv6 ? noLibrary : 'needs IPv6'],
  ['localhost', '127.0.0.1', noLibrary],
] as const) {
  testUnless(reason).serial(`a server at ${host} gets no connection from a probe that says so`, async (t) => {
    const { port, count } = await countingServer(t, listenHost);
    const results: ProbeResult[] = [];
    const all = (result: ProbeResult): number => results.filter((other) => other === result).length;
    while (all('alive') < 20 && results.length < 200) results.push(await probePort(host, port));
    t.is(all('alive'), 20);
    t.true((await count()) <= all('seen'));
  });
}

withLibrary('a socket that is closed too late says that the server has seen it', async (t) => {
  const { port, count } = await countingServer(t);
  const socket = quietSockets(library!)('127.0.0.1', port);
  await eventually('the kernel has completed the handshake', async () => (await count()) === 1);
  t.is(socket.close(), 'seen');
});

test('an ordinary connection always counts as seen', async (t) => {
  const { port, count } = await countingServer(t);
  t.is(await plainProbe('127.0.0.1', port), 'seen');
  t.is(await count(), 1);
});

test('a caller without a ration learns only that the port is open', async (t) => {
  const { port } = await countingServer(t);
  t.is(await tcpReach('127.0.0.1', port), 'alive');
});

test('a closed port is dead', async (t) => {
  const port = await freePort();
  t.is(await probePort('127.0.0.1', port), 'dead');
  t.is(await probePort('localhost', port), 'dead');
  t.is(await plainProbe('127.0.0.1', port), 'dead');
});
