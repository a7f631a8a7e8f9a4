// The ports of Rollcall trust local programs, and a proxy is one. No client of a proxy reaches them.

import { connect as connectHttp2 } from 'node:http2';
import { createServer } from 'node:net';
import test from 'ava';
import { bind } from '../../common/port/listener/bind.ts';
import { isMarked, markName } from '../../common/port/listener/port-marks.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { Lan, withLan } from '../harness/lan.ts';
import { nextEvent } from '../harness/next-event.ts';
import {
  memoryDirectory,
  rollcallBin,
  serverArgs,
  spawnProgram,
  startRollcall,
  temporaryDirectory,
} from '../harness/rollcall.ts';
import { missingTools, testUnless } from '../harness/tools.ts';
import { ask, exchangeBytes, httpInstance, startPort, web } from './http/port.ts';
import { exchange, Routed } from './routes/routed.ts';

const notLinux = process.platform === 'linux' ? undefined : 'only on Linux';
const refusal = /belongs to Rollcall on this machine/;
const endless = '--endpoints=127.0.0.1:1';

/** A port of Rollcall that speaks first, and records what it gets. */
async function ownPort(t, options = {}) {
  const own = { port: 0, received: '' };
  const server = createServer((socket) => {
    socket.on('error', () => {}).on('data', (chunk) => (own.received += chunk));
    socket.write('HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nsecret');
    t.teardown(() => socket.destroy());
  });
  ({ port: own.port } = await bind(server, { host: '127.0.0.1', port: 0, ...options }));
  t.teardown(() => void server.close());
  return own;
}

test('no protocol of the proxy carries a byte of a client to an own port, or one back', async (t) => {
  const own = await ownPort(t);
  const { port, url, serve } = await startPort(t);
  serve(own.port);
  const requests = [
    `PUT /stranger HTTP/1.1\r\nHost: ${web}\r\nConnection: close\r\n\r\n`,
    `GET /stranger HTTP/1.1\r\nHost: ${web}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n`,
    `CONNECT ${web}:80 HTTP/1.1\r\n\r\nstranger`,
  ];
  for (const request of requests) t.regex(await exchangeBytes(port, request), /^HTTP\/1\.1 502 .*belongs to Rollcall/s);

  const session = connectHttp2(url);
  t.teardown(() => session.destroy());
  const call = session.request({ ':method': 'POST', ':authority': web, 'content-type': 'application/grpc' });
  const [headers] = await nextEvent(call.end('stranger'), 'response');
  t.regex(decodeURIComponent(headers['grpc-message']), refusal);

  for (const settings of ['', 'answer-timeout=1s']) {
    const routed = await Routed.start(t, [own.port], settings);
    t.is((await exchange(routed.port, 'stranger')).text, '');
  }
  t.notRegex(own.received, /stranger/);
});

test('no name or spelling of an address leads around it', async (t) => {
  const { port } = await startPort(t, { httpAllowHost: ['*'] });
  const hosts = ['127.0.0.1', 'localhost', '0.0.0.0', '127.1', '2130706433', '[::ffff:7f00:1]'];
  const own = await ownPort(t);
  for (const host of hosts) {
    t.regex(await exchangeBytes(port, `CONNECT ${host}:${own.port} HTTP/1.1\r\n\r\n`), /^HTTP\/1\.1 502 /, host);
  }
});

test('the HTTP port and routes are own ports as well', async (t) => {
  const { port, serve } = await startPort(t);
  const routed = await Routed.start(t, [await httpInstance(t, (_request, response) => response.end('ok'))]);
  for (const own of [port, routed.port]) {
    serve(own);
    t.regex((await ask(port)).body, refusal);
  }
});

test('the other instances of the service get the clients, and so does a port that lends nothing', async (t) => {
  const { port, serve } = await startPort(t);
  serve((await ownPort(t)).port, await httpInstance(t, (_request, response) => response.end('ok')));
  for (let count = 0; count < 4; count++) t.is((await ask(port, { method: 'POST' })).body, 'ok');
  serve((await ownPort(t, { mayBeInstance: true })).port);
  t.is((await ask(port)).body, 'secret');
});

testUnless(notLinux)(
  'the ports of separate roles are refused while they run, those of a core node never',
  async (t) => {
    t.timeout(120_000);
    const [api, etcd, dns, metrics, client, peer] = await freePorts(6);
    const [agent] = await Promise.all([
      startRollcall(t, ['agent', `--http-addr=127.0.0.1:${api}`, endless]),
      startRollcall(t, ['proxy', `--listen-addr=127.0.0.1:${etcd}`, endless]),
      startRollcall(t, [
        'dns',
        `--listen=127.0.0.1:${dns}`,
        `--listen-metrics-urls=http://127.0.0.1:${metrics}`,
        endless,
      ]),
      startRollcall(t, serverArgs(memoryDirectory(t), { client, peer })),
    ]);
    const { port, serve } = await startPort(t);
    for (const own of [api, etcd, dns, metrics]) {
      serve(own);
      t.regex((await ask(port)).body, refusal);
    }
    serve(client);
    t.is((await ask(port, { path: '/health' })).status, 200);

    t.false(await isMarked({ host: '127.0.0.2', port: api }));
    await agent.end('SIGKILL');
    t.false(await isMarked({ host: '127.0.0.1', port: api }));
  },
);

testUnless(notLinux)('a process marks its port although the last one there still has connections', async (t) => {
  t.timeout(120_000);
  const [api] = await freePorts(1);
  const last = createServer();
  await bind(last, { host: '127.0.0.1', port: api });
  void exchange(api, '');
  const [lingering] = await nextEvent(last, 'connection');
  lingering.allowHalfOpen = true;
  const closed = nextEvent(last, 'close');
  last.close();
  await startRollcall(t, ['agent', `--http-addr=127.0.0.1:${api}`, endless]);
  lingering.destroy();
  await closed;
  t.true(await eventually('the mark of the agent', () => isMarked({ host: '127.0.0.1', port: api })));
});

/** Instead of systemd: keeps the sockets of a role, stops it, and starts it again on SIGUSR1. */
const keeper = `
import os, signal, socket, subprocess, sys
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notices.bind(os.environ['NOTIFY_SOCKET'])
role = subprocess.Popen(sys.argv[1:], stdout=subprocess.PIPE)
kept = {}
while len(kept) < 2:
    text, fds, _, _ = socket.recv_fds(notices, 1024, 1)
    if b'FDNAME=' in text: kept[text.split(b'FDNAME=')[1].decode()] = fds[0]
role.stdout.readline()
role.kill()
role.wait()
print('between', flush=True)
signal.sigwait([signal.SIGUSR1])
for number, fd in enumerate(kept.values(), 3): os.dup2(fd, number + 100)
for number in (3, 4): os.dup2(number + 100, number)
os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS='2', LISTEN_FDNAMES=':'.join(kept))
os.execv(sys.argv[1], sys.argv[1:])
`;

testUnless(notLinux ?? missingTools('python3'))('a port that systemd keeps over a restart stays marked', async (t) => {
  t.timeout(120_000);
  const [api] = await freePorts(1);
  const agent = [process.execPath, rollcallBin, 'agent', `--http-addr=127.0.0.1:${api}`, endless];
  const unit = spawnProgram(t, ['python3', '-c', keeper, ...agent], { NOTIFY_SOCKET: `${temporaryDirectory(t)}/n` });
  await unit.waitFor('between');
  const { port, serve } = await startPort(t);
  serve(api);
  t.regex((await ask(port)).body, refusal);
  unit.kill('SIGUSR1');
  await unit.waitFor('ready');
  t.regex((await ask(port)).body, refusal);
});

withLan('a port on all addresses is refused at each of them, but not on another machine', async (t) => {
  t.timeout(120_000);
  const lan = new Lan(t);
  const [here, there] = [lan.machine('172.16.9.1'), lan.machine('172.16.9.2')];
  // Connections to a secondary address come from the primary one, like those to another machine.
  const setUp = [
    'ip addr add 172.16.9.3/24 dev eth0',
    'ip link add unplugged up type veth peer name down',
    'ip addr add 172.17.0.1/16 dev unplugged',
    'ip addr add 172.17.0.9/16 dev unplugged',
    'ip route add local 10.77.0.0/24 dev lo src 127.0.0.1',
  ];
  t.like(await here.run(['sh', '-ec', setUp.join(';')]), { code: 0 });
  const rollcall = [process.execPath, rollcallBin];
  const roles = [
    here.start([...rollcall, 'agent', '--http-addr=0.0.0.0:8500', endless]),
    there.start([...rollcall, 'agent', '--http-addr=0.0.0.0:8500', endless]),
    here.start([...rollcall, 'proxy', '--http-listen=127.0.0.1:8080', '--http-allow-host=*', endless]),
  ];
  for (const role of roles) await role.waitFor('ready');
  const through = async (host) => {
    const url = `http://${host}:8500/v1/agent/self`;
    return (await here.run(['curl', '-s', '--noproxy', '', '-x', '127.0.0.1:8080', url])).stdout;
  };
  const ours = ['127.0.0.1', '127.3.2.1', '172.16.9.1', '172.16.9.3', '172.17.0.9', '10.77.0.5'];
  for (const host of ours) t.regex(await through(host), refusal, host);
  const ofOther = /^Permission denied: this agent has no tokens/;
  t.regex(await through('172.16.9.2'), ofOther);

  // As keepalived and HAProxy are set up: programs may bind addresses that have not moved here yet.
  await here.run(['sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_nonlocal_bind']);
  await there.run(['ip', 'addr', 'add', '172.16.9.4/24', 'dev', 'eth0']);
  t.regex(await through('172.16.9.4'), ofOther);
  await here.run(['ip', 'addr', 'add', '172.16.9.5/24', 'dev', 'eth0']);
  t.regex(await through('172.16.9.5'), refusal);

  const program = "http.createServer((_, r) => r.end('ok')).listen(8500, '::1', () => console.log('ready'))";
  await here.start([process.execPath, '-e', program]).waitFor('ready');
  t.is(await through('[::1]'), 'ok', 'a listener on all addresses of IPv4 is not on those of IPv6');
});

testUnless(notLinux)('a burst of questions about one port takes one socket, and a later one asks again', async (t) => {
  const place = { host: '127.0.0.1', port: (await freePorts(1))[0]! };
  let askers = 0;
  const mark = createServer((asker) => {
    askers++;
    asker.destroy();
  });
  await nextEvent(mark.listen(markName(place)), 'listening');
  const answers = await Promise.all(Array.from({ length: 200 }, () => isMarked(place)));
  t.true(answers.every(Boolean));
  await eventually('the question', () => askers > 0);
  await new Promise((resolve) => mark.close(resolve));
  t.is(askers, 1);
  t.false(await isMarked(place));
});
