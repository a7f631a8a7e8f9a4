// `service drain` and `node drain` with a real DNS responder and a real proxy, on a real etcd.

import type { ServerResponse } from 'node:http';
import { Etcd, etcdctl } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort, freePorts } from '../harness/free-ports.ts';
import { startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { DnsAnswers } from '../outage/dns-answers.ts';
import { ask, httpInstance } from '../proxy/http/port.ts';
import { openClient, startServer } from '../proxy/routes/routed.ts';
import { RunningVerb, runToEnd, type VerbResult } from './verb-run.ts';

withEtcd('a drain returns when DNS has dropped the instance, or names the responder that has not', async (t) => {
  const etcd = await Etcd.start(t);
  const verb = (command: string): Promise<VerbResult> =>
    runToEnd(['--endpoints', etcd.endpoint, ...command.split(' ')]);
  for (const port of [1, 2]) {
    const value = JSON.stringify({ address: '10.0.0.1', port, node: 'host-a' });
    await etcdctl(etcd.endpoint, 'put', `/rollcall/services/web/web-${port}`, value);
  }
  const port = await freePort();
  const dns = await startRollcall(t, ['dns', `--endpoints=${etcd.endpoint}`, `--listen=127.0.0.1:${port}`, '--ttl=0s']);
  const answers = new DnsAnswers(port);
  await eventually('DNS answers', async () => (await answers.ports('web')).length === 2);
  await eventually('DNS is known', async () => (await verb('get --prefix /rollcall/answering/')).stdout !== '');

  t.is(
    (await verb('service drain web web-1')).stdout,
    'drained web/web-1: 1 DNS responder or proxy has confirmed it\n',
  );
  t.deepEqual(await answers.ports('web'), [2]);
  t.regex((await verb('service show web')).stdout, /web-1 .* draining /);

  dns.kill('SIGSTOP');
  const late = await verb('service drain web web-2 --timeout 200ms');
  dns.kill('SIGCONT');
  t.is(late.exitCode, 1);
  t.regex(
    late.stderr,
    /^Error: not confirmed by dns on \S+: clients may still get web\/web-2; the drain stays in force, /m,
  );
  await eventually('both are drained', async () => (await answers.ports('web')).length === 0);

  await verb('service drain web web-2 --undo');
  for (const _ of [1, 2]) t.is((await verb('node drain host-a')).exitCode, 0);
  t.like(await verb('node drain host-a --undo'), {
    stdout: 'no longer drained: 1 instance on host-a\n',
    stderr: 'Note: web/web-1 was drained by itself, and stays so until "rollcall service drain web web-1 --undo"\n',
  });
  await eventually('one is back', async () => `${await answers.ports('web')}` === '2');

  // As release 0.7.0 has left them: the drain of an instance, and later that of its node.
  for (const [key, since] of [
    ['drained/web/web-1', 1],
    ['drained-nodes/host-a', 2],
    ['drained/web/web-2', 3],
  ])
    await verb(`put /rollcall/registry/${key} {"since":${since}}`);
  t.is((await verb('node drain host-a --undo')).stdout, 'no longer drained: 1 instance on host-a\n');
  await verb('service drain web web-1 --undo');
  await eventually('both are back', async () => (await answers.ports('web')).length === 2);
  await verb('service drain web web-2');
  await etcdctl(etcd.endpoint, 'del', '/rollcall/services/web/web-2');
  await eventually('the mark goes with the instance', async () => {
    return (await verb('get --prefix /rollcall/registry/drained/')).stdout === '';
  });
});

withEtcd('a drain waits for the requests that a proxy has at the instance, and names its connections', async (t) => {
  const etcd = await Etcd.start(t);
  const words = (command: string): string[] => ['--endpoints', etcd.endpoint, ...command.split(' ')];
  const responses: ServerResponse[] = [];
  const port = await httpInstance(t, (_request, response) => responses.push(response));
  for (const [key, node] of [
    ['web/a', 'host-a'],
    ['db/a', 'host-b'],
  ]) {
    await etcdctl(
      etcd.endpoint,
      'put',
      `/rollcall/services/${key}`,
      JSON.stringify({ address: '127.0.0.1', port, node }),
    );
  }
  const [own, http, route] = (await freePorts(3)) as [number, number, number];
  const listen = [`--listen-addr=127.0.0.1:${own}`, `--http-listen=127.0.0.1:${http}`, `--route=${route}=web`];
  await startRollcall(t, ['proxy', `--endpoints=${etcd.endpoint}`, ...listen]);
  await eventually(
    'the proxy is known',
    async () => (await runToEnd(words('get --prefix /rollcall/answering/'))).stdout !== '',
  );
  const answer = ask(http, { method: 'POST' });
  (await openClient(t, route)).write('GET / HTTP/1.1\r\nHost: web\r\n\r\n');
  await eventually('both requests', () => responses.length === 2);

  t.is((await runToEnd(words('service drain db a'))).exitCode, 0, 'requests at other instances do not count');
  const late = await runToEnd(words('node drain host-a --timeout 0s'));
  t.is(late.exitCode, 1);
  const waiting = new RunningVerb(words('service drain web a'));
  await eventually('its progress', () => /^waiting for 1 request at web\/a through proxy on /m.test(waiting.stderr));
  for (const response of responses) response.end();
  t.is((await answer).status, 200);
  const { exitCode, stdout } = await waiting.done;
  t.is(exitCode, 0);
  t.regex(stdout, /^drained web\/a: .*\nstill open: 1 connection at web\/a through proxy on \S+\n$/);
});

withEtcd(
  'a drain fails while a client keeps sending short requests on a connection, and succeeds when it rests',
  async (t) => {
    const etcd = await Etcd.start(t);
    const verb = (command: string): Promise<VerbResult> =>
      runToEnd(['--endpoints', etcd.endpoint, ...command.split(' ')]);
    const port = await startServer(t, (socket) => socket.pipe(socket));
    await verb(`put /rollcall/services/web/a ${JSON.stringify({ address: '127.0.0.1', port, node: 'host-a' })}`);
    const [own, route] = await freePorts(2);
    await startRollcall(t, [
      'proxy',
      `--endpoints=${etcd.endpoint}`,
      `--listen-addr=127.0.0.1:${own}`,
      `--route=${route}=web`,
    ]);
    await eventually('the proxy is known', async () => (await verb('get --prefix /rollcall/answering/')).stdout !== '');
    const client = await eventually('the route', () => openClient(t, route!).catch(() => false as const));
    let answers = 0;
    client.on('data', () => answers++).resume();
    const asking = setInterval(() => client.write('?'), 100);
    t.teardown(() => clearInterval(asking));
    await eventually('some answers', () => answers > 2);

    const failed = await verb('node drain host-a --timeout 2s');
    t.like(failed, { exitCode: 1, stdout: '' });
    t.regex(failed.stderr, /^Error: still in progress: 1 busy connection at web\/a through proxy on .* keeps sending/m);
    clearInterval(asking);
    t.regex((await verb('node drain host-a')).stdout, /^drained 1 instance .*\nstill open: 1 connection at/);
  },
);

withEtcd('a user that may only drain instances cannot drain a node or undo that', async (t) => {
  const etcd = await Etcd.start(t);
  const value = JSON.stringify({ address: '10.0.0.1', port: 1, node: 'host-a' });
  for (const line of [
    `put /rollcall/services/web/web-1 ${value}`,
    'user add root:r',
    'user grant-role root root',
    'user add host:h',
    'role add host',
    'role grant-permission host read --prefix /rollcall/',
    'role grant-permission host readwrite --prefix /rollcall/registry/drained/',
    'user grant-role host host',
    'auth enable',
  ]) {
    await etcdctl(etcd.endpoint, ...line.split(' '));
  }
  const as = (user: string, command: string): Promise<VerbResult> =>
    runToEnd(['--endpoints', etcd.endpoint, '--user', user, ...command.split(' ')]);
  t.like(await as('host:h', 'node drain host-a'), { exitCode: 1, stdout: '' });
  t.is((await as('host:h', 'get --prefix /rollcall/registry/drained')).stdout, '');
  const [root, note] = ['--user=root:r', '/rollcall/registry/notes/host-a'];
  await etcdctl(etcd.endpoint, root, 'put', '/rollcall/services/web/host-a~web-2~1', value);
  await etcdctl(etcd.endpoint, root, 'role', 'grant-permission', 'host', 'readwrite', note);
  await as('host:h', 'service drain web host-a~web-2~1');
  t.regex((await as('root:r', `get ${note}`)).stdout, /"by":"\S+ \(as host\) on \S+","why":"rollcall service drain"/);
  t.is((await as('root:r', 'node drain host-a')).exitCode, 0);
  const refused = await as('host:h', 'node drain host-a --undo');
  t.like(refused, { exitCode: 1, stdout: '' });
  t.regex(refused.stderr, /permission denied; "rollcall access grant USER operator" allows this/);
});
