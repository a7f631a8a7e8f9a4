import { randomBytes } from 'node:crypto';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { spawnProgram } from '../../harness/rollcall.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { echoAs, exchange, openClient, Routed, routeOf, startServer } from './routed.ts';

test('a client may end its side and still gets the whole answer', async (t) => {
  const routed = await Routed.start(t, [await startServer(t, echoAs('a'))]);
  const text = 'x'.repeat(300_000);
  t.deepEqual(await exchange(routed.port, text), { text: `a:${text}`, error: undefined });
});

test('an instance that cannot be reached is skipped, without losing what the client has sent', async (t) => {
  const routed = await Routed.start(t, [await freePort(), await startServer(t, echoAs('b'))]);
  for (let round = 0; round < 10; round++) {
    t.deepEqual(await exchange(routed.port, `${round}`), { text: `b:${round}`, error: undefined });
  }
  const [service] = routed.registry.balancer.services();
  t.is(service!.failures.list().length, 1, 'the others avoided it');
  t.regex(service!.failures.list()[0]!.cause, /ECONNREFUSED/);
  t.is(routed.registry.log.of('warn', 'cannot reach an instance: using the others').length, 1);
});

test('an instance that accepts no connections costs one connect timeout', async (t) => {
  // The process never accepts, so the system's queue for new connections fills up.
  const port = await freePort();
  const frozen = spawnProgram(t, [
    process.execPath,
    '-e',
    `require('net').createServer().listen({port: ${port}, host: '127.0.0.1', backlog: 1}, () => {
       console.log('listening'); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0) })`,
  ]);
  await frozen.waitFor('listening');
  await Promise.all([openClient(t, port), openClient(t, port)]);
  const routed = await Routed.start(t, [port, await startServer(t, echoAs('b'))], 'connect-timeout=3s');
  const answers = await Promise.all([1, 2, 3, 4].map(() => exchange(routed.port, 'x')));
  t.deepEqual(new Set(answers.map(({ text }) => text)), new Set(['b:x']));
  const [service] = routed.registry.balancer.services();
  t.is(service!.failures.list()[0]!.cause, 'no connection within 3s');
});

/** Lets time pass until the route asks a second instance. */
async function hedge(routed: Routed, clock: SimulatedClock): Promise<void> {
  await clock.runUntil(() => [...routed.registry.balancer.services()][0]!.open === 2, 200);
}

test('with an answer timeout, a frozen instance costs time, but no connection', async (t) => {
  const received: string[] = [];
  const silent = (name: string) => (socket: Socket) => void socket.on('data', (chunk) => received.push(name + chunk));
  const ports = [await startServer(t, silent('a')), await startServer(t, echoAs('c'))];
  const clock = new SimulatedClock();
  const instances = ports.map((port, priority) => ({ port, priority }));
  const routed = await Routed.start(t, instances, 'answer-timeout=100ms', clock);
  const answer = exchange(routed.port, 'hello');
  await eventually('the request at the frozen instance', () => received.length > 0);
  await hedge(routed, clock);
  t.deepEqual(await answer, { text: 'c:hello', error: undefined });
  t.deepEqual(received, ['ahello']);
  const [service] = routed.registry.balancer.services();
  await eventually('no connection is left', () => service!.open === 0);
});

test('with an answer timeout, a slow instance keeps its client if it answers first', async (t) => {
  let answer: (() => void) | undefined;
  const slow = await startServer(t, (socket) => {
    socket.on('data', () => {
      answer = () => void socket.write('slow');
    });
    socket.on('end', () => socket.end(' end'));
  });
  const other = await startServer(t, (socket) => void socket.on('data', () => answer!()));
  const instances = [slow, other].map((port, priority) => ({ port, priority }));
  const clock = new SimulatedClock();
  const routed = await Routed.start(t, instances, 'answer-timeout=100ms', clock);
  const client = await openClient(t, routed.port);
  const first = nextEvent(client, 'data');
  client.write('x');
  await eventually('the request at the slow instance', () => answer !== undefined);
  await hedge(routed, clock);
  t.is(String((await first)[0]), 'slow');
  const [[last]] = await Promise.all([nextEvent(client, 'data'), nextEvent(client.end(), 'close')]);
  t.is(String(last), ' end');
  await eventually('no connection is left', () => [...routed.registry.balancer.services()][0]!.open === 0);
});

test('with an answer timeout, an instance that dies before its answer is replaced at once', async (t) => {
  const dying = await startServer(t, (socket) => void socket.once('data', () => socket.destroy()));
  const resetting = await startServer(t, (socket) => void socket.once('data', () => socket.resetAndDestroy()));
  const good = await startServer(t, echoAs('good'));
  const ranked = (...ports: number[]) => ports.map((port, priority) => ({ port, priority }));
  const routed = await Routed.start(t, ranked(dying, resetting, good), 'answer-timeout=1h');
  const unlucky = await openClient(t, routed.port);
  unlucky.resume().write('hello');
  t.is((await nextEvent(unlucky, 'error'))[0].code, 'ECONNRESET', 'two instances at most');
  routed.serve(ranked(dying, good));
  const client = await openClient(t, routed.port);
  client.write('hello');
  await eventually('the failure', () => [...routed.registry.balancer.services()][0]?.failed === 3);
  client.end();
  t.is(String((await nextEvent(client, 'data'))[0]), 'good:hello');
  routed.serve([good]);
  const long = 'x'.repeat(300_000);
  t.deepEqual(await exchange(routed.port, long), { text: `good:${long}`, error: undefined });
  routed.serve([dying]);
  // After the client has ended, an end without a byte is an answer.
  t.deepEqual(await exchange(routed.port, 'x'), { text: '', error: undefined });
});

test('a slow reader slows the sender down, and the proxy keeps little in between', async (t) => {
  let accepted: Socket | undefined;
  const port = await startServer(t, (socket) => {
    accepted = socket.pause();
  });
  const routed = await Routed.start(t, [port]);
  const client = await openClient(t, routed.port);
  const mebibyte = Buffer.alloc(1024 * 1024, 'x');
  let left = 128;
  const writeMore = (): void => {
    while (left > 0 && !client.writableNeedDrain) {
      left--;
      client.write(mebibyte);
    }
    if (left === 0) client.end();
  };
  client.on('drain', writeMore);
  writeMore();
  await standsStill(() => left);
  const [service] = routed.registry.balancer.services();
  t.true(left > 64, `only ${left} MiB are left`);
  let received = 0;
  accepted!.on('data', (data) => {
    received += data.length;
  });
  accepted!.resume();
  await nextEvent(accepted!, 'end');
  t.is(received, 128 * mebibyte.length);
  t.is(service!.bytesSent, received);
});

test('long answers to several clients stay apart while some of them do not read', async (t) => {
  const answers = [0, 1, 2, 3].map(() => randomBytes(8 * 1024 * 1024));
  const instance = await startServer(t, (socket) => socket.once('data', ([index]) => socket.end(answers[index!]!)));
  const routed = await Routed.start(t, [instance]);
  const clients = answers.map((_, index) => connect(routed.port, '127.0.0.1').end(Buffer.of(index)));
  for (const [index, client] of clients.entries())
    t.true(Buffer.concat(await client.toArray()).equals(answers[index]!));
});

test('a reset is passed on in both directions', async (t) => {
  const accepted: Socket[] = [];
  const errors: (string | undefined)[] = [];
  const port = await startServer(t, (socket) => {
    socket.on('error', (error: NodeJS.ErrnoException) => errors.push(error.code)).resume();
    accepted.push(socket);
  });
  const routed = await Routed.start(t, [port]);
  const [first, second] = [await openClient(t, routed.port), await openClient(t, routed.port)];
  await eventually('both connections', () => accepted.length === 2);
  first.resetAndDestroy();
  await eventually('the reset at the instance', () => errors.includes('ECONNRESET'));
  const failure = nextEvent(second, 'error');
  second.resume();
  accepted.find((socket) => !socket.destroyed)!.resetAndDestroy();
  t.is(((await failure) as NodeJS.ErrnoException[])[0]!.code, 'ECONNRESET');
  await eventually('no connection left', () => [...routed.table.routes()][0]!.connections === 0);
  t.is([...routed.registry.balancer.services()][0]!.open, 0);
});

test('without an instance, connections are closed, and the cause is logged once', async (t) => {
  const routed = await Routed.start(t, [{ port: 1, status: 'critical' }]);
  for (let round = 0; round < 3; round++) t.is((await exchange(routed.port, '')).error, 'ECONNRESET');
  t.deepEqual(
    routed.registry.log.lines.map(({ fields }) => fields.cause),
    ['not passing'],
  );
  routed.serve([await startServer(t, echoAs('a'))]);
  t.is((await exchange(routed.port, 'x')).text, 'a:x');
  t.is(routed.registry.log.lines.length, 2);
});

test('a route has at most max-connections', async (t) => {
  const routed = await Routed.start(t, [await startServer(t, echoAs('a'))], 'max-connections=2&connect-timeout=1s');
  const open = [await openClient(t, routed.port), await openClient(t, routed.port)];
  const [route] = routed.table.routes();
  await eventually('two connections', () => route!.connections === 2);
  t.is((await exchange(routed.port, '')).error, 'ECONNRESET');
  const [line] = routed.registry.log.of('warn', 'too many connections: refused a new one');
  t.is(line?.fields.limit, 'max-connections=2');
  open[0]!.destroy();
  await eventually('room for another one', async () => (await exchange(routed.port, 'x')).text === 'a:x');
});

test('a connection without traffic is closed after the idle timeout', async (t) => {
  const closed: string[] = [];
  const port = await startServer(t, (socket) => socket.resume().on('end', () => closed.push('instance')));
  const routed = await Routed.start(t, [port], 'idle-timeout=50ms');
  const client = await openClient(t, routed.port);
  client.resume();
  await nextEvent(client, 'end');
  await eventually('the end at the instance', () => closed.length === 1);
  t.pass();
});

test('with unmatched-timeout, a pool leaves the instance that has lost its tag', async (t) => {
  const named = (name: string) => startServer(t, (socket) => void socket.write(name));
  const [a, b] = [await named('a'), await named('b')];
  const routed = await Routed.start(t, [{ port: a, tags: ['primary'] }, b], 'tag=primary&unmatched-timeout=1ms');
  const client = await openClient(t, routed.port);
  t.is(String((await nextEvent(client, 'data'))[0]), 'a');
  routed.serve([a, { port: b, tags: ['primary'] }]);
  t.is((await nextEvent(client, 'error'))[0].code, 'ECONNRESET');
  t.is(String((await nextEvent(await openClient(t, routed.port), 'data'))[0]), 'b');
});

test('a removed route stops listening, a changed one keeps its port, and connections go on', async (t) => {
  const [a, b] = [await startServer(t, echoAs('a')), await startServer(t, echoAs('b'))];
  const routed = await Routed.start(t, [a]);
  const port = await freePort();
  await routed.table.replace([routeOf(`${port}=web`)]);
  const client = await openClient(t, port);
  await eventually('the connection', () => [...routed.registry.balancer.services()][0]?.open === 1);
  routed.registry.set({ 'web/0': { address: '127.0.0.1', port: a }, 'db/0': { address: '127.0.0.1', port: b } });
  await routed.table.replace([routeOf(`${port}=db`)]);
  t.is((await exchange(port, 'x')).text, 'b:x');
  await routed.table.replace([]);
  t.is((await exchange(port, 'x')).error, 'ECONNREFUSED');
  const answer = nextEvent(client, 'data');
  client.end('still here');
  t.is(String((await answer)[0]), 'a:still here');
});

test('a route that cannot listen is reported and tried again, and the others work', async (t) => {
  const owner = createServer();
  await new Promise<void>((resolve) => owner.listen(0, '127.0.0.1', resolve));
  t.teardown(() => owner.close());
  const taken = (owner.address() as AddressInfo).port;
  const routed = await Routed.start(t, [await startServer(t, echoAs('a'))]);
  const port = await freePort();
  const failures = await routed.table.replace([routeOf(`${taken}=web`), routeOf(`${port}=web`)]);
  t.deepEqual(
    failures.map(({ error }) => error.code),
    ['EADDRINUSE'],
  );
  t.is((await exchange(port, 'x')).text, 'a:x');
  owner.close();
  await eventually('the port is free', async () => (await exchange(taken, 'x')).text === 'a:x');
});

test('with the PROXY protocol, the instance learns the address of the client', async (t) => {
  const routed = await Routed.start(t, [await startServer(t, echoAs('a'))], 'proxy-protocol=v2');
  const client = await openClient(t, routed.port);
  const answer: Buffer[] = [];
  client.on('data', (chunk) => answer.push(chunk));
  const { localPort } = client;
  client.end('hello');
  await nextEvent(client, 'end');
  const bytes = Buffer.concat(answer);
  t.is(bytes.toString('latin1', 2, 14), '\r\n\r\n\0\r\nQUIT\n');
  t.deepEqual([...bytes.subarray(14, 18)], [0x21, 0x11, 0, 12]);
  t.deepEqual([...bytes.subarray(18, 26)], [127, 0, 0, 1, 127, 0, 0, 1]);
  t.deepEqual([bytes.readUInt16BE(26), bytes.readUInt16BE(28)], [localPort, routed.port]);
  t.is(bytes.toString('latin1', 30), 'hello');
});

/** Resolves once the number is the same at many checks in a row. */
async function standsStill(read: () => number): Promise<void> {
  let before = Number.NaN;
  let equal = 0;
  await eventually('the end of changes', () => {
    equal = read() === before ? equal + 1 : 0;
    before = read();
    return equal === 30;
  });
}

test("with --balance source, PostgreSQL's unanswered cancel requests all reach one instance", async (t) => {
  const reached: string[] = [];
  const server = (name: string) =>
    startServer(t, (socket) => socket.on('data', () => reached.push(name) && socket.end()));
  const routed = await Routed.start(t, [await server('a'), await server('b')]);
  routed.registry.setRules({ web: { balance: 'source' } });
  for (let count = 0; count < 8; count++) {
    const client = await openClient(t, routed.port);
    client.resume().write(Buffer.from('0000001004d2162e0000000100000002', 'hex'));
    await nextEvent(client, 'end');
  }
  t.regex(reached.join(''), /^(a{8}|b{8})$/);
});

test('a reset in the turn of a handover leaves the next process nothing to end in order', async (t) => {
  const routed = await Routed.start(t, [await startServer(t, (socket) => socket.write('hello'))]);
  const client = await openClient(t, routed.port);
  await nextEvent(client, 'data');
  const [joined] = routed.joined;
  t.is(joined!.remaining().length, 2);

  client.resetAndDestroy();
  await nextEvent(joined!.client.socket, 'error');

  t.false(joined!.instance.socket.destroyed, 'the close is not reported yet');
  t.is(joined!.remaining().length, 0);
});
