// Open connections while a unit restarts: every byte arrives once, and drains and time limits go on.

import { readFileSync } from 'node:fs';
import { createServer as createHttpServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { eventually } from '../../harness/eventually.ts';
import { inTime, nextEvent } from '../../harness/next-event.ts';
import { testUnless } from '../../harness/tools.ts';
import { bytesAt, Checker, Source, untilStalled } from './checked-stream.ts';
import { restartedHost } from './restarted-host.ts';

const test = testUnless(process.platform === 'linux' ? undefined : 'needs Linux').serial;

const echoServer = () => createServer({ allowHalfOpen: true }, (socket) => socket.pipe(socket));

async function echo(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  return String((await nextEvent(socket, 'data'))[0]);
}

/** Sends the head of a request, and reads that of its response. */
async function afterHead(socket: Socket, head: string): Promise<Socket> {
  await echo(socket, `${head}\r\n\r\n`);
  return socket.pause();
}

test('routes, tunnels and upgrades keep every byte, whether they flow, stand still or are half closed', async (t) => {
  const host = await restartedHost(t);
  const accepted: Socket[] = [];
  await host.register(
    'db',
    createServer({ allowHalfOpen: true }, (socket) => accepted.push(socket)),
  );
  const web = createHttpServer().on('upgrade', (_, socket: Socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: bytes\r\n\r\n');
    accepted.push(socket);
  });
  await host.register('web', web);
  await host.unit.start();
  const ways = [
    () => host.connect(host.routePort),
    async () => afterHead(await host.connect(host.httpPort), 'CONNECT db.service.rollcall.internal:1 HTTP/1.1'),
    async () =>
      afterHead(
        await host.connect(host.httpPort),
        'GET / HTTP/1.1\r\nHost: web.service.rollcall.internal\r\nConnection: Upgrade\r\nUpgrade: bytes',
      ),
  ];
  const flows: { source: Source; checker: Checker; reader: Socket; manner: string }[] = [];
  for (const open of ways) {
    for (const manners of ['flows flows', 'stalls stalls', 'ends stalls', 'stalls ends', 'ends flows']) {
      const client = await open();
      const instance = await eventually('the connection at the instance', () => accepted.pop());
      for (const [at, manner] of manners.split(' ').entries()) {
        const [writer, reader] = at === 0 ? [client, instance] : [instance, client];
        const flow = { source: new Source(writer), checker: new Checker(reader), reader, manner };
        if (manner === 'ends') flow.source.end();
        if (manner === 'ends') reader.resume();
        else reader.pause();
        flows.push(flow);
      }
    }
  }
  const stalled = flows.filter(({ manner }) => manner === 'stalls');
  const flowing = flows.filter(({ manner }) => manner === 'flows');
  /** Reads five more megabytes of each. */
  const advance = (some: typeof flows) =>
    some.map(({ checker, reader }) => {
      const enough = checker.bytes + 5_000_000;
      return new Promise<void>((resolve) => {
        const look = () => checker.bytes >= enough && resolve(void reader.off('data', look).pause());
        reader.on('data', look).resume();
        void checker.outcome.then(() => resolve());
      });
    });
  for (let round = 0; round < 3; round++) {
    await untilStalled(stalled.map(({ source }) => source));
    // They flow at full speed during a restart. In between, they would only take the processor from other tests.
    await Promise.all(advance(flowing));
    for (const { reader } of flowing) reader.resume();
    await host.unit.restart();
    t.regex(host.unit.process.output(), /took over the connections.*connections\W+15/);
    // The next restart finds other bytes in the buffers.
    await Promise.all(advance([...flowing, ...stalled]));
  }
  for (const { reader, source } of flows) {
    source.end();
    reader.resume();
  }
  for (const { checker, source } of flows) {
    t.is(await inTime('the end of a stream', checker.outcome), 'end');
    t.is(checker.bytes, source.bytes);
  }
  const lines = await eventually('one line for each connection', () => {
    const all = readFileSync(host.accessLog, 'utf8').trim().split('\n');
    return all.length >= 15 && all.map((line) => JSON.parse(line));
  });
  t.deepEqual(
    lines.map(({ instance, problem }) => ({ instance, problem })),
    Array(15).fill({ instance: 'one', problem: undefined }),
  );
});

test('a response continues, whatever its framing, also if it has not begun or its client is slow', async (t) => {
  const host = await restartedHost(t);
  const responses = new Map<string, ServerResponse>();
  const sizes = { '/counted': 30_000_000, '/nearly-done': 900_000 };
  const web = createHttpServer((request, response) => {
    const path = request.url!;
    responses.set(path, response);
    if (path === '/until-close') response.removeHeader('Transfer-Encoding');
    if (!(path in sizes)) return;
    const size = sizes[path as keyof typeof sizes];
    response.setHeader('Content-Length', size);
    for (let at = 0; at < size; at += 100_000) response.write(bytesAt(at, 100_000));
    response.end();
  });
  await host.register('web', web);
  await host.unit.start();
  const headers = { host: 'web.service.rollcall.internal' };
  const paths = ['/counted', '/nearly-done', '/chunked', '/until-close', '/late'];
  const answers = paths.map(async (path) => {
    const [answer] = await nextEvent(get({ port: host.httpPort, path, headers, agent: false }), 'response');
    return answer as IncomingMessage;
  });
  await eventually('all requests', () => responses.size === paths.length);
  const sources = ['/chunked', '/until-close'].map((path) => new Source(responses.get(path)!));
  await untilStalled(sources);
  await host.unit.restart();
  await host.unit.restart();

  responses.get('/late')!.end(bytesAt(0, 5));
  for (const source of sources) source.end();
  const checkers = (await Promise.all(answers)).map((answer) => new Checker(answer));
  t.deepEqual(await Promise.all(checkers.map(({ outcome }) => outcome)), Array(paths.length).fill('end'));
  t.deepEqual(
    checkers.map(({ bytes }) => bytes),
    [...Object.values(sizes), ...sources.map(({ bytes }) => bytes), 5],
  );
});

for (const role of ['host', 'proxy'] as const) {
  test(`a drain waits for the connections of a ${role} through its restart, and while it is away`, async (t) => {
    const host = await restartedHost(t, role);
    await host.register('db', echoServer());
    await host.unit.start();
    const client = await host.connect(host.routePort);
    t.is(await echo(client, 'before'), 'before');
    const drain = ['service', 'drain', 'db', 'one'];
    t.regex((await host.rollcall(...drain)).stdout, /still open: 1 connection at db\/one/);
    let isOver = false;
    const waiting = host.rollcall(...drain, '--connections').finally(() => {
      isOver = true;
    });

    await host.unit.process.end('SIGTERM');
    t.regex((await host.rollcall(...drain, '--connections', '--timeout=0s')).stderr, /not confirmed by/);
    await host.unit.start();
    t.is(await echo(client, 'after'), 'after');
    await eventually('one record for drains', async () => {
      const { stdout } = await host.rollcall('get', '--prefix', '--keys-only', '/rollcall/answering/');
      return stdout.trim().split('\n').length === 1;
    });
    t.regex((await host.rollcall(...drain)).stdout, /still open: 1 connection at db\/one/);
    t.false(isOver);
    client.destroy();
    t.like(await waiting, { code: 0 });
  });
}

test('a connection keeps its limits after its route was removed from the settings', async (t) => {
  const host = await restartedHost(t, 'proxy', 'db?unmatched-timeout=100ms');
  await host.register('db', echoServer());
  await host.unit.start();
  const client = await host.connect(host.routePort);
  t.is(await echo(client, 'before'), 'before');
  host.unit.argv = host.unit.argv.filter((flag) => !/^--(route|http-listen)/.test(flag));
  await host.unit.restart();
  await host.unit.restart();
  t.is(await echo(client, 'after'), 'after');
  const reset = nextEvent(client, 'error');
  await host.rollcall('del', '/rollcall/services/db/one');
  t.like((await reset)[0], { code: 'ECONNRESET' });
});

test('a process that is stopped before it is ready passes the connections on', async (t) => {
  const host = await restartedHost(t);
  await host.register('db', echoServer());
  await host.unit.start();
  const client = await host.connect(host.routePort);
  t.is(await echo(client, 'before'), 'before');
  await host.unit.process.end('SIGTERM');
  // Without a cluster and a copy of the registry, the start takes seconds.
  const { argv } = host.unit;
  host.unit.argv = [...argv.filter((flag) => !/^--(endpoints|data-dir)/.test(flag)), '--endpoints=127.0.0.1:1'];
  host.unit.spawn();
  t.is(await echo(client, 'early'), 'early');
  host.unit.argv = argv;
  await host.unit.restart();
  t.is(await echo(client, 'after'), 'after');
});

test('after a crash, no process resumes from the state of an earlier one', async (t) => {
  const host = await restartedHost(t);
  await host.register('db', echoServer());
  await host.unit.start();
  const client = await host.connect(host.routePort);
  await echo(client, 'before');
  await host.unit.restart();
  const ended = nextEvent(client, 'error');
  await host.unit.restart('SIGKILL');
  t.like((await ended)[0], { code: 'ECONNRESET' });
  t.notRegex(host.unit.process.output(), /took over/);
  t.is(await echo(await host.connect(host.routePort), 'new'), 'new');
});

for (const how of ['a stop', 'a restart without a store of descriptors']) {
  test(`${how} ends the connections, and leaves no record for drains`, async (t) => {
    const host = await restartedHost(t, 'proxy');
    host.unit.keepsDescriptors = how === 'a stop';
    await host.register('db', echoServer());
    await host.unit.start();
    const client = await host.connect(host.routePort);
    await echo(client, 'before');
    const ended = nextEvent(client, 'error');
    await host.unit.process.end(how === 'a stop' ? 'SIGINT' : 'SIGTERM');
    t.like((await ended)[0], { code: 'ECONNRESET' });
    t.notRegex(host.unit.process.output(), /left the open connections/);
    t.is((await host.rollcall('get', '--prefix', '/rollcall/answering/')).stdout, '');
  });
}

test('the record that a host leaves for drains expires if no reader follows it', async (t) => {
  const host = await restartedHost(t);
  await host.register('db', echoServer());
  await host.unit.start();
  await echo(await host.connect(host.routePort), 'before');
  const leases = async (prefix: string) => {
    const { stdout } = await host.rollcall('get', '--prefix', prefix, '-w', 'fields');
    return Array.from(stdout.matchAll(/"Lease" : (\d+)/g), ([, id]) => id);
  };
  const [ofAgent] = await eventually('the record', async () => {
    const found = await leases('/rollcall/answering/');
    return found.length > 0 && found;
  });
  await host.unit.process.end('SIGTERM');
  const left = await leases('/rollcall/answering/');
  t.is(left.length, 1);
  t.false([ofAgent, '0'].includes(left[0]));
});
