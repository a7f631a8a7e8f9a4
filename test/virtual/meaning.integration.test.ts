// What a program can tell about its server directly, it can tell through a virtual name of a real host.

import ava from 'ava';
import { eventually } from '../harness/eventually.ts';
import { type IsolatedMachine, missingIsolation } from '../harness/isolated-machine.ts';
import type { Scope } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { dial, domain, range, resolve, rollcall, VirtualWorld } from './virtual-world.ts';

const test = testUnless(missingIsolation('curl', 'python3', 'ss')).serial;

/** All tests share it, and use services of their own. */
let shared: ReturnType<typeof startWorld> | undefined;
const teardowns: (() => void | Promise<void>)[] = [];
ava.after.always(async () => {
  for (const end of teardowns.reverse()) await end();
});

async function startWorld(t: Scope) {
  const world = await VirtualWorld.create(t, '--proxy-access-log=-');
  const container = await world.machine.attach('docker0', '172.17.0');
  await world.setUp('--interface=docker0');
  await world.host.start();
  return { world, machine: world.machine, places: [world.machine, container] };
}

function sharedWorld() {
  shared ??= startWorld({ teardown: (end) => teardowns.push(end) });
  return shared;
}

async function startProgram(place: IsolatedMachine, program: string) {
  const running = place.start([process.execPath, '-e', program]);
  await running.waitFor('ready');
  return running;
}

/** It prints what it gets, and how the connection has ended. */
function subscriber(address: string): string {
  return `const socket = net.connect(9, '${address}', () => console.log('ready')).on('data', (it) => console.log('got ' + it));
    socket.on('error', ({ code }) => console.log('ended ' + code)).on('end', () => console.log('ended in order'))`;
}

/** It sends its clients `news N` at the Nth SIGUSR2. */
function publisher(port: number): string {
  return `const all = []; let count = 0;
    net.createServer((it) => all.push(it.resume().on('error', ({ code }) => console.log('ended ' + code))) && it.write('hello'))
      .listen(${port}, () => console.log('ready'));
    process.on('SIGUSR2', () => { count++; for (const it of all) it.write('news ' + count) })`;
}

test('connecting fails while no instance is available, also after a restart', async (t) => {
  const { places, world } = await sharedWorld();
  const port = world.nextPort();
  await world.greeter('db', port);
  const address = await world.register('db/a', { port, status: 'critical' }).then(() => world.addressOf('db.virtual'));
  for (const place of places) t.is(await dial(place, address), 'ECONNREFUSED');
  await world.host.restart();
  await eventually('the refusal', async () => (await dial(world.machine, address)) === 'ECONNREFUSED');
  await world.register('db/a', { port });
  for (const place of places) await eventually('the instance', async () => (await dial(place, address)) === 'db');
});

test('connecting fails while all instances refuse, and works again when one listens', async (t) => {
  const { machine, places, world } = await sharedWorld();
  const [a, b, admin] = [world.nextPort(), world.nextPort(), world.nextPort()];
  await world.greeter('admin', admin);
  await world.register('half/a', { port: a, ports: [{ name: 'admin', port: admin }] });
  await world.register('page/a', { port: a, protocol: 'http' });
  for (const [id, port] of Object.entries({ a, b })) await world.register(`down/${id}`, { port });
  const [half, page, down] = await Promise.all(['half', 'page', 'down'].map((it) => world.addressOf(`${it}.virtual`)));
  const isRefused = async (address) => (await dial(machine, address, 80, 2_000)) === 'ECONNREFUSED';
  await eventually('the refusal', () => isRefused(down));
  for (const place of places) t.is(await dial(place, down), 'ECONNREFUSED');
  t.regex((await machine.run(['curl', '-s', `http://${page}/`])).stdout, /cannot reach any instance/);
  t.true(await isRefused(page));
  for (const _ of 'ab') t.false(await isRefused(half), 'its other port may work');
  t.is(await dial(machine, half, admin), 'admin');
  const server = await world.greeter('b', b);
  await eventually('the return', async () => (await dial(machine, down)) === 'b');
  await server.end('SIGKILL');
  await eventually('the next refusal', () => isRefused(down));
  await world.serve('down/c');
  await eventually('the new instance', async () => (await dial(machine, down)) === 'down/c');
});

test('the number of a named port leads to that port, and only UDP gets no address', async (t) => {
  const { machine, places, world } = await sharedWorld();
  const [plain, secure] = [world.nextPort(), world.nextPort()];
  await Promise.all([world.greeter('plain', plain), world.greeter('secure', secure)]);
  const ports = [
    { name: 'plain', port: plain, isDefault: true },
    { name: 'secure', port: secure },
    { name: 'stats', port: 8125, protocol: 'udp' },
  ];
  await world.register('mq/a', { port: plain, ports });
  await machine.shell(`curl -sf -d '{"Name":"broker","Service":{"Service":"mq"}}' 127.0.0.1:8500/v1/query`);
  for (const [at, name] of ['mq.virtual', 'broker.query.virtual'].entries()) {
    const address = await world.addressOf(name);
    const answers = await Promise.all([plain, secure, 8125].map((port) => dial(places[at]!, address, port)));
    t.deepEqual(answers, ['plain', 'secure', 'plain']);
  }
  t.is(await dial(machine, await world.addressOf('mq.virtual.secure.port'), plain), 'secure');
  t.deepEqual(await resolve(machine, 'mq.virtual.stats.port'), ['ENODATA']);
});

test('an open HTTP connection follows the port that its number means', async (t) => {
  const { machine, world } = await sharedWorld();
  const [front, back] = [world.nextPort(), world.nextPort()];
  await startProgram(
    machine,
    `const serve = (name) => http.createServer((_, it) => it.end(name));
     serve('front').listen(${front}, () => serve('back').listen(${back}, () => console.log('ready')))`,
  );
  const register = (...names) => {
    const ports = [{ name: 'web', port: front, isDefault: true }, ...names.map((name) => ({ name, port: back }))];
    return world.register('shop/a', { port: front, protocol: 'http', ports });
  };
  await register();
  const client = await startProgram(
    machine,
    `const socket = net.connect(${back}, '${await world.addressOf('shop.virtual')}', () => console.log('ready'));
     const ask = () => socket.write('GET / HTTP/1.1\\r\\nHost: shop\\r\\n\\r\\n');
     socket.on('data', (it) => (console.log(String(it).split('\\n').at(-1)), setTimeout(ask, 20))); ask()`,
  );
  await client.waitFor('front');
  await register('adm');
  await client.waitFor('back');
  await register('admin');
  await world.addressOf('shop.virtual.admin.port');
  await register();
  await eventually('the default port', () => client.output().endsWith('front\n'));
  t.regex(client.output(), /^ready\n(front\n)+(back\n)+(front\n)+$/);
});

test("the connection to an instance ends with the client's, so it does not occupy a worker", async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const server = await startProgram(
    machine,
    `http.createServer({ keepAliveTimeout: 0 }, ({ socket }, it) => {
       const sinceMs = Date.now();
       socket.on('close', () => console.log(Date.now() - sinceMs < 25000 ? 'closed' : 'closed when idle'));
       it.end();
     }).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('single/a', { port, protocol: 'http' });
  await machine.shell(`curl -sSf --noproxy '*' ${await world.addressOf('single.virtual')}`);
  await server.waitFor('closed');
  t.is(server.output(), 'ready\nclosed\n');
});

test("a client's first POST does not get the connection of another client, which the server may be closing", async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  await startProgram(
    machine,
    `http.createServer(({ socket }, it) => (socket.isUsed ? socket.destroy() : (socket.isUsed = true, it.end())))
       .listen(${port}, () => console.log('ready'))`,
  );
  await world.register('reloading/a', { port, protocol: 'http' });
  const program = `const post = (left) => net.connect(80, '${await world.addressOf('reloading.virtual')}')
    .once('data', (it) => (console.log(String(it).split(' ')[1]), left > 1 ? post(left - 1) : process.exit()))
    .write('POST / HTTP/1.1\\r\\nHost: a\\r\\nContent-Length: 0\\r\\n\\r\\n'); post(5)`;
  t.like(await machine.run([process.execPath, '-e', program]), { stdout: '200\n'.repeat(5) });
});

test('a client that pauses between two POSTs does not wait behind its own idle connection', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  await startProgram(
    machine,
    `const worker = http.createServer({ keepAliveTimeout: 0 }, (_, it) => it.end('done;'));
     let turn = Promise.resolve();
     net.createServer({ pauseOnConnect: true }, (it) => {
       turn = turn.then(() => new Promise((next) => (worker.emit('connection', it.on('close', next)), it.resume())));
     }).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('worker/a', { port, protocol: 'http' });
  const url = `http://${await world.addressOf('worker.virtual')}/`;
  t.is(await machine.shell(`curl -sS --noproxy '*' -m 25 --rate 40/m -d x ${url} ${url}`), 'done;done;');
});

test("a client's keepalive gets no answer while its server is paused, and the call goes on afterwards", async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const server = await startProgram(
    machine,
    `http2.createServer((request, it) => request.pipe(it)).listen(${port}, () => console.log('ready'))`,
  );
  t.teardown(() => server.child.kill('SIGCONT'));
  await world.register('feed/a', { port, protocol: 'grpc' });
  for (const address of ['127.0.0.1', await world.addressOf('feed.virtual')]) {
    const client = await startProgram(
      machine,
      `const session = http2.connect('http://${address}:${port}');
       const call = session.request({ ':method': 'POST', 'content-type': 'application/grpc' });
       const ping = () => {
         let isLate = false;
         const timer = setTimeout(() => (isLate = true, console.log('unanswered')), 1000);
         session.ping(() => (clearTimeout(timer), isLate ? call.write('resumed') : setTimeout(ping, 100)));
       };
       call.on('data', (it) => console.log(String(it))).once('data', ping).write('ready')`,
    );
    server.child.kill('SIGSTOP');
    await client.waitFor('unanswered');
    server.child.kill('SIGCONT');
    await client.waitFor('resumed');
    t.is(client.output(), 'ready\nunanswered\nresumed\n', address);
  }
});

test('a keepalive is answered while the question of the proxy waits behind an upload', async (t) => {
  const { machine, world } = await sharedWorld();
  const [far, port] = [await machine.attach('narrow', '10.77.0'), world.nextPort()];
  await machine.shell('tc qdisc add dev narrow root tbf rate 40kbit burst 4k limit 2m');
  const server = await startProgram(
    far,
    `http2.createServer({ settings: { initialWindowSize: 2 ** 24 } }, (request, it) => (request.resume(), it.write('x')))
       .on('session', (it) => it.setLocalWindowSize(2 ** 24)).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('store/a', { address: '10.77.0.2', port, protocol: 'grpc' });
  const client = await startProgram(
    machine,
    `const session = http2.connect('http://${await world.addressOf('store.virtual')}', () => console.log('ready'));
     const call = session.request({ ':method': 'POST', 'content-type': 'application/grpc' });
     const ping = (left) => session.ping(() => (left > 0 ? setTimeout(ping, 500, left - 1) : console.log('answered')));
     call.once('data', () => (call.write(Buffer.alloc(6e6)), ping(10)))`,
  );
  await client.waitFor('answered');
  t.is(client.output(), 'ready\nanswered\n');
  await Promise.all([client, server].map((it) => it.end('SIGKILL')));
});

test('a gateway can call a service, a loop ends, and odd requests arrive as they were sent', async (t) => {
  const { machine, world } = await sharedWorld();
  const [gate, raw] = [world.nextPort(), world.nextPort()];
  await startProgram(
    machine,
    `http.createServer((request, response) => http.get({ host: request.url.slice(1), path: request.url, headers: request.headers },
       (answer) => answer.pipe(response.writeHead(answer.statusCode)))).listen(${gate});
     net.createServer((it) => it.once('data', (head) => it.end('HTTP/1.0 200 OK\\r\\n\\r\\n' + head))).listen(${raw}, () => console.log('ready'))`,
  );
  await world.register('gate/a', { port: gate, protocol: 'http' });
  await world.register('raw/a', { port: raw, protocol: 'http' });
  const [gateAt, rawAt] = [await world.addressOf('gate.virtual'), await world.addressOf('raw.virtual')];
  const curl = (args: string) => machine.shell(`no_proxy= NO_PROXY= http_proxy= curl -sS ${args}`);
  const passed = await curl(`${gateAt}/${rawAt}`);
  t.regex(passed, /^GET \/198/);
  t.notRegex(passed, /^via:/im, 'nginx would not compress its answer');
  t.regex(await curl(`-w '%{http_code}' ${gateAt}/${gateAt}`), /508$/);
  const odd = [
    '-U a:b -x @ http://shop.test/a',
    '-X CONNECT --request-target shop.test:443 -H Host:shop.test @',
    "-X BAN -H 'Host: a b' @",
    "-X OPTIONS -H 'Max-Forwards: 0' -H Host:a @",
    "-H 'Upgrade: tcp' -H Host:a @",
  ];
  for (const args of odd) {
    t.is(await curl(args.replace('@', `${rawAt}:${raw}`)), await curl(args.replace('@', `127.0.0.1:${raw}`)), args);
  }
});

test('after any 2xx to an Upgrade, the bytes of the client reach the same connection', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const head = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n';
  await startProgram(
    machine,
    `net.createServer((it) => it.once('data', () => it.write(${JSON.stringify(head)}) && it.once('data', (raw) => it.end(raw))))
      .listen(${port}, () => console.log('ready'))`,
  );
  await world.register('shell/a', { port, protocol: 'http' });
  const client = `const socket = net.connect(80, '${await world.addressOf('shell.virtual')}');
    socket.write('GET / HTTP/1.1\\r\\nHost: a\\r\\nConnection: Upgrade\\r\\nUpgrade: tcp\\r\\n\\r\\n');
    socket.once('data', () => socket.write('raw')).pipe(process.stdout)`;
  t.is((await machine.run([process.execPath, '-e', client])).stdout, `${head}raw`);
});

test('clients read a response with an invalid header line as they do by plain name', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const response = 'HTTP/1.0 200 OK\\r\\nCache Control: no\\r\\nPowered by hand\\r\\n\\r\\nbody';
  await startProgram(
    machine,
    `net.createServer((it) => it.once('data', () => it.end('${response}'))).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('sloppy/a', { port, protocol: 'http' });
  const python = 'import http.client as h, sys; c = h.HTTPConnection(sys.argv[1]); c.request("GET", "/")';
  for (const address of ['127.0.0.1', await world.addressOf('sloppy.virtual')]) {
    const read = await machine.shell(`python3 -c '${python}; print(c.getresponse().read())' ${address}:${port}`);
    t.is(read.trim(), "b'body'", address);
  }
});

test('after an invalid header line, the next request gets another connection to the instance', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const program = `let count = 0;
    net.createServer((it) => {
      const id = ++count;
      it.on('error', () => {}).on('data', (request) => {
        const line = request.includes('/odd') ? 'Con nection: close' : 'Connection: keep-alive';
        it.write(['HTTP/1.1 200 OK', 'Content-Length: 3', line, '', String(id).padStart(3, '0')].join('\\r\\n'));
      });
    }).listen(${port}, () => console.log('ready'))`;
  await startProgram(machine, program);
  await world.register('closing/a', { port, protocol: 'http' });
  const address = await world.addressOf('closing.virtual');
  const urls = ['plain', 'odd', 'plain'].map((path) => `http://${address}:${port}/${path}`).join(' ');
  const [first, odd, next] = (await machine.shell(`curl -sS --noproxy '*' -w ' ' ${urls}`)).trim().split(' ');
  t.is(odd, first);
  t.not(next, odd);
});

test('quiet connections outlast two flushes of the tracked connections, and a kill resets them', async (t) => {
  const { machine, places, world } = await sharedWorld();
  const port = world.nextPort();
  const server = await startProgram(machine, publisher(port));
  const address = await world.register('news/a', { port }).then(() => world.addressOf('news.virtual'));
  const clients = await Promise.all(places.map((place) => startProgram(place, subscriber(address))));
  for (const client of clients) await client.waitFor('got hello');
  const flush = `import socket, struct; kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12)
kernel.send(struct.pack('IHHII4x', 20, 0x102, 5, 1, 0)); exit(struct.unpack_from('i', kernel.recv(99), 16)[0])`;
  for (const count of [1, 2]) {
    t.like(await machine.run(['python3', '-c', flush]), { code: 0 });
    server.kill('SIGUSR2');
    for (const client of clients) await client.waitFor(`got news ${count}`);
  }
  await world.host.restart('SIGKILL');
  for (const end of [server, ...clients]) await end.waitFor('ended ECONNRESET');
});

test('a drain waits for a client that waits, whatever its protocol, and not for a closed connection', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const server = await startProgram(
    machine,
    `net.createServer((it) => { it.once('data', () => console.log('asked')); process.on('SIGUSR2', () => it.end('done')) })
       .listen(${port}, () => console.log('ready'))`,
  );
  const address = await world.register('slow/a', { port }).then(() => world.addressOf('slow.virtual'));
  const stay = `const socket = net.connect({ port: 9, host: '${address}', allowHalfOpen: true }, () => console.log('ready'));
    socket.write('?'); socket.pipe(process.stdout); setInterval(() => {}, 1000)`;
  await startProgram(machine, stay);
  await server.waitFor('asked');
  const drain = (...flags: string[]) => world.rollcall('service', 'drain', 'slow', 'a', ...flags);
  t.regex((await drain('--requests-only', '--timeout=1m')).stdout, /^still open: 1 busy connection/m);
  t.like(await drain('--timeout=0s'), { code: 1 });
  server.kill('SIGUSR2');
  t.like(await drain('--connections', '--timeout=1m'), { code: 0 });
});

test('a name gets an address after the ledger was deleted, and another table gets none', async (t) => {
  const { machine, world } = await sharedWorld();
  await world.serve('old/a');
  const address = await world.addressOf('old.virtual');
  await machine.shell('rm -r /dev/shm/rollcall-virtual.*');
  await world.serve('new/a');
  t.is(await dial(machine, await world.addressOf('new.virtual')), 'new/a');

  await world.host.stop();
  const flags = [`--virtual-range=${range}`, '--dns-listen=127.0.0.1:53', `--data-dir=${world.directory}/other`];
  const other = machine.start([...rollcall, 'host', ...flags]);
  await other.waitFor('ready');
  t.regex(other.output(), /the set-up of this machine belongs to the host with --data-dir/);
  t.deepEqual(await resolve(machine, 'old.virtual'), ['ESERVFAIL']);
  t.is(await dial(machine, address), 'ECONNREFUSED');
  await other.end('SIGINT');
  await machine.shell(`mv ${world.dataDir} ${world.directory}/moved`);
  const moved = machine.start([...rollcall, 'host', ...flags.slice(0, 2), `--data-dir=${world.directory}/moved`]);
  await moved.waitFor('ready');
  t.is(await dial(machine, `old.virtual.${domain}`), 'old/a');

  // Later tests read the log of the world's host.
  await moved.end('SIGTERM');
  await machine.shell(`mv ${world.directory}/moved ${world.dataDir}`);
  await world.host.start();
});

test('a start with a wrong setting resets open connections, and refuses new ones', async (t) => {
  const world = await VirtualWorld.create(t);
  const { host, machine } = world;
  await startProgram(machine, publisher(7001));
  await Promise.all([world.register('news/a', { port: 7001 }), world.setUp()]);
  await host.start();
  const address = await world.addressOf('news.virtual');
  const client = await startProgram(machine, subscriber(address));
  await client.waitFor('got hello');
  await host.process.end('SIGTERM');
  t.like(await host.spawn('--dns-ttl=5x').ended, { code: 2 });
  await client.waitFor('ended ECONNRESET');
  await eventually('the refusal', async () => (await dial(machine, address)) === 'ECONNREFUSED');
});

test('a plain request to a gRPC service arrives as it does by plain name, and a large one harms no other', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  await startProgram(
    machine,
    `http2.createServer((request, answer) => request.resume().on('end', () => {
      const { headers, stream, trailers } = request;
      if (headers.cookie) return stream.session.destroy();
      const seen = JSON.stringify([headers['content-length'], trailers.sum, stream.endAfterHeaders]);
      setTimeout(() => answer.writeHead(200, { seen, 'content-length': 2 }).end('ok'), Number(headers.pause ?? 0));
    })).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('same/a', { port, protocol: 'grpc' });
  await world.addressOf('same.virtual');
  const client = (kind) => `const ask = (headers, body) => new Promise((resolve) => {
      const session = http2.connect('http://same.${kind}.${domain}:${port}').on('error', () => {});
      const stream = session.request(headers, { waitForTrailers: body !== undefined }).on('error', () => {});
      stream.on('wantTrailers', () => stream.sendTrailers({ sum: '7' })).on('close', () => resolve('closed', session.destroy()));
      stream.on('response', (it) => resolve([it[':status'], it.seen].join())).resume().end(body);
    });
    const put = { ':method': 'PUT', 'content-length': 5 }, slow = ask({ ...put, ':method': 'POST', pause: 1000, a: 'a'.repeat(5000), b: 'b'.repeat(4000) }, 'hello');
    Promise.all([ask({}), ask({ ':method': 'HEAD' }), ask(put, 'hello')]).then(async (answers) => {
      await ask({ cookie: 'x'.repeat(12000) });
      console.log([...answers, await slow].join(' '));
    })`;
  for (const kind of ['service', 'virtual']) {
    const { stdout } = await machine.run([process.execPath, '-e', client(kind)]);
    t.is(stdout, '200,[null,null,true] 200,[null,null,true] 200,["5","7",false] 200,["5","7",false]\n', kind);
  }
});

test('a gRPC service that speaks only HTTP/2 gets plain requests too', async (t) => {
  const { machine, world } = await sharedWorld();
  const port = world.nextPort();
  const server = await startProgram(
    machine,
    `http2.createServer((request, answer) => request.url === '/slow' || request.pipe(answer)).listen(${port}, () => console.log('ready'))`,
  );
  await world.register('rpc/a', { port, protocol: 'grpc' });
  await world.addressOf('rpc.virtual');
  const ask = (kind, flags = '-d hello') =>
    machine.shell(`curl -sS --http2-prior-knowledge ${flags} -w ' %{http_code}' http://rpc.${kind}.${domain}:${port}/`);
  t.deepEqual([await ask('service'), await ask('virtual')], ['hello 200', 'hello 200']);
  await world.rollcall('service', 'rules', 'set', 'rpc', '--response-timeout=1s');
  t.regex(await ask('virtual', '--request-target /slow'), /^rollcall: .*no response within 1s.*\n 504$/);
  await server.end('SIGKILL');
  t.regex(await ask('virtual', '-G -d token=secret'), /^rollcall: cannot reach any instance of rpc: .*\n 502$/);
  await world.host.process.waitFor('"path":"/slow","status":504');
  await world.host.process.waitFor('"path":"/?token=***","status":502');

  // Whichever instance gets the request first leaves it unanswered.
  const ports = [world.nextPort(), world.nextPort()];
  await startProgram(
    machine,
    `const seen = new Set(), serve = ({ url }, answer) => (seen.has(url) ? answer.end('second') : seen.add(url));
    http2.createServer(serve).listen(${ports[0]}, () => http2.createServer(serve).listen(${ports[1]}, () => console.log('ready')))`,
  );
  for (const port of ports) await world.register(`pair/${port}`, { port, protocol: 'grpc' });
  await world.addressOf('pair.virtual');
  for (const rule of ['--response-timeout=1s', '--response-timeout=60s --hedge-after=100ms']) {
    await world.rollcall('service', 'rules', 'set', 'pair', ...rule.split(' '));
    const url = `http://pair.virtual.${domain}/${rule.length}`;
    t.is(await machine.shell(`curl -sS -m 30 --http2-prior-knowledge ${url}`), 'second', rule);
  }
});

test('requests go on after the machine has changed its address', async (t) => {
  const { machine, world } = await sharedWorld();
  const remote = await machine.attach('lan7', '10.7.0');
  await startProgram(
    remote,
    `http2.createServer((_, answer) => answer.end('two')).listen(82);
    Object.assign(http.createServer((_, answer) => answer.end('one')), { keepAliveTimeout: 0 }).listen(81, () => console.log('ready'))`,
  );
  await world.register('one/a', { address: '10.7.0.2', port: 81, protocol: 'http' });
  await world.register('two/a', { address: '10.7.0.2', port: 82, protocol: 'grpc' });
  for (const name of ['one', 'two']) await world.addressOf(`${name}.virtual`);
  const ask = () =>
    machine.shell(
      `curl -sS -m 60 one.virtual.${domain} && curl -sS -m 60 --http2-prior-knowledge two.virtual.${domain}`,
    );
  t.is(await ask(), 'onetwo');
  await machine.shell('ip address flush dev lan7 && ip address add 10.7.0.9/24 dev lan7');
  await eventually(
    'the proxy has noticed',
    async () => (await machine.shell('ss -Htn state established dst 10.7.0.2')) === '',
  );
  t.is(await ask(), 'onetwo');
});
