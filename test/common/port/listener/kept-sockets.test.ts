import { type AddressInfo, connect, createServer } from 'node:net';
import test from 'ava';
import { inheritedSockets, KeptSockets } from '../../../../common/port/listener/kept-sockets.ts';
import { nextEvent } from '../../../harness/next-event.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';
import { rollcallBin, spawnProgram, temporaryDirectory } from '../../../harness/rollcall.ts';
import { withTools } from '../../../harness/tools.ts';

const place = { transport: 'tcp', host: '::1', port: 53 } as const;

function sockets(inherited: ReadonlyMap<string, number> = new Map()) {
  const calls: string[] = [];
  const store = {
    add: (name: string, fd: number) => void calls.push(`add ${name}: ${fd}`),
    remove: (name: string) => void calls.push(`remove ${name}`),
  };
  return { calls, kept: new KeptSockets(store, inherited, new RecordingLogger()) };
}

test('descriptors belong to the process that systemd names', (t) => {
  const env = { LISTEN_PID: '7', LISTEN_FDS: '2', LISTEN_FDNAMES: 'tcp __1 53:udp __1 53' };
  t.deepEqual(
    [...inheritedSockets(env, 7)],
    [
      ['tcp __1 53', 3],
      ['udp __1 53', 4],
    ],
  );
  t.deepEqual([...inheritedSockets(env, 8)], []);
  t.deepEqual([...inheritedSockets({}, 7)], []);
});

test('a new socket is stored, an inherited one is used again', async (t) => {
  const first = sockets();
  await first.kept.open(place, async (inherited) => {
    t.is(inherited, undefined);
    return 20;
  });
  t.deepEqual(first.calls, ['add tcp __1 53: 20']);
  t.true(first.kept.has(place));
  t.false(first.kept.has({ ...place, port: 54 }));
  const next = sockets(new Map([['tcp __1 53', 3]]));
  await next.kept.open(place, async (inherited) => inherited);
  next.kept.dropUnused();
  t.deepEqual(next.calls, []);
});

test('a port that closes is removed, unless the process ends', async (t) => {
  const { calls, kept } = sockets();
  for (const port of [1, 2]) await kept.open({ ...place, port }, async () => 20 + port);
  kept.drop({ ...place, port: 1 });
  kept.leave();
  kept.drop({ ...place, port: 2 });
  t.deepEqual(calls.slice(2), ['remove tcp __1 1']);
});

test('a role that does not start leaves no socket to which clients would connect', async (t) => {
  const { calls, kept } = sockets();
  await kept.open(place, async () => 20);
  kept.dropAll();
  t.deepEqual(calls.slice(1), ['remove tcp __1 53']);
});

withTools('sh')('a client that connects before the next process has started gets its answer', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await nextEvent(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const { fd } = (server as unknown as { _handle: { fd: number } })._handle;
  // Instead of systemd: the shell has the socket as descriptor 3, and becomes the agent.
  const start = `LISTEN_PID=$$ LISTEN_FDS=1 LISTEN_FDNAMES='tcp 127.0.0.1 ${port}' exec "$@"`;
  const args = [process.execPath, rollcallBin, 'agent', `--http-addr=127.0.0.1:${port}`, '--endpoints=127.0.0.1:1'];
  const env = { NOTIFY_SOCKET: `${temporaryDirectory(t)}/none` };
  const agent = spawnProgram(t, ['sh', '-c', start, 'sh', ...args], env, [fd]);
  server.close();
  const client = connect(port, '127.0.0.1');
  t.teardown(() => void client.destroy());
  client.write('GET /v1/agent/self HTTP/1.0\r\n\r\n');
  t.regex(String((await nextEvent(client, 'data'))[0]), /^HTTP\/1.1 200/);
  t.regex(agent.output(), /ready/);

  // The next process takes over the port, so a client that waits for a change may ask again.
  const url = `http://127.0.0.1:${port}/v1`;
  const waiting = fetch(`${url}/event/list?index=1&wait=60s`);
  // This request comes later, so the agent has accepted both connections.
  await fetch(`${url}/agent/self`);
  await agent.end('SIGTERM');
  t.is((await waiting).status, 200);
});
