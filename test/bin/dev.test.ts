// `rollcall dev` as a newcomer meets it: it prints four ready lines, and every command that it
// suggests works.

import { createServer } from 'node:net';
import { join } from 'node:path';
import test from 'ava';
import { listenHttp } from '../../agent/listen.ts';
import { settlePorts, startOnPorts } from '../../bin/dev/dev-ports.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { StartError } from '../../common/runtime/role.ts';
import type { Hello } from '../../dashboard/messages.ts';
import {
  execute,
  memoryDirectory,
  type Running,
  rollcallBin,
  spawnProgram,
  spawnRollcall,
} from '../harness/rollcall.ts';

const anyPorts = ['--client-port=0', '--peer-port=0', '--http-port=0', '--dns-port=0', '--proxy-port=0'];

test.serial('dev starts all four roles, and what it says to try works', async (t) => {
  const directory = memoryDirectory(t);
  const dev = spawnRollcall(t, ['dev', '--data-dir', join(directory, 'data'), ...anyPorts]);
  await dev.waitFor('Ctrl-C stops everything');
  const ready = dev.stdout.split('\n').filter((line) => line.startsWith('ready'));
  t.deepEqual(
    ready.map((line) => line.split(':')[1]?.trim()),
    ['server', 'agent', 'dns', 'proxy'],
  );
  const commands = dev.stdout.match(/(?<=^ {2})\S.*/gm);
  t.is(commands.length, 2);
  // The dashboard suggests commands as well.
  const page = await fetch(`${/The dashboard: (\S+)/.exec(dev.stdout)?.[1]}data/stream`);
  const { value } = await page.body!.getReader().read();
  const hello = /^event: hello\ndata: (.*)\n/.exec(Buffer.from(value!).toString())?.[1] ?? '{}';
  t.is((JSON.parse(hello) as Hello).command, /^(\S+) run/.exec(commands[0])?.[1]);
  const service = spawnProgram(t, ['sh', '-c', `exec ${commands[0].replace(/ &$/, '')}`], { ROLLCALL_RUN_DRAIN: '0s' });
  t.teardown(() => service.end('SIGTERM'));
  if ((await execute('curl', ['--version'])).code === 0)
    t.like(await execute('sh', ['-c', commands[1]]), { code: 0, stdout: 'hello\n' });
  await service.end('SIGTERM');
  dev.kill('SIGINT');
  t.is((await dev.ended).code, 0, dev.stderr);
  // On a busy machine, a role may have waited for the server.
  t.notRegex(dev.stderr, /\bERROR\b|\bWARN\b(?!.*(: connecting\)|handshake timed out))/);
});

test.serial('dev’s data survives a restart', async (t) => {
  const directory = memoryDirectory(t);
  const argv = ['dev', '--data-dir', join(directory, 'data'), ...anyPorts];
  const port = (process: Running): string => /clients http:\/\/127\.0\.0\.1:(\d+)/.exec(process.stdout)![1]!;
  const first = spawnRollcall(t, argv);
  await first.waitFor('Ctrl-C');
  const put = await execute(process.execPath, [
    rollcallBin,
    '--endpoints',
    `127.0.0.1:${port(first)}`,
    'put',
    'k',
    'v',
  ]);
  t.is(put.stdout, 'OK\n');
  first.kill('SIGTERM');
  t.is((await first.ended).code, 0);
  const second = spawnRollcall(t, argv);
  await second.waitFor('Ctrl-C');
  const got = await execute(process.execPath, [rollcallBin, '--endpoints', `127.0.0.1:${port(second)}`, 'get', 'k']);
  t.is(got.stdout, 'k\nv\n');
});

test.serial('ports that are taken are named in one line with their flags', async (t) => {
  const taken = createServer();
  await new Promise<void>((resolve) => taken.listen(0, '127.0.0.1', resolve));
  t.teardown(() => taken.close());
  const { port } = taken.address() as { port: number };
  const directory = memoryDirectory(t);
  const argv = ['dev', '--data-dir', directory, ...anyPorts, `--http-port=${port}`, `--proxy-port=${port}`];
  const dev = spawnRollcall(t, argv);
  t.is((await dev.ended).code, 1);
  t.is(dev.stdout, '');
  t.is(dev.stderr, `rollcall dev: port ${port} (--proxy-port) is given to two roles\n`);
  const other = spawnRollcall(t, ['dev', '--data-dir', directory, ...anyPorts, `--http-port=${port}`]);
  t.is((await other.ended).code, 1);
  t.is(other.stderr, `rollcall dev: already in use on 127.0.0.1: port ${port} (--http-port)\n`);
});

test.serial('free ports are found for TCP and UDP, each once', async (t) => {
  const wanted = Array.from({ length: 8 }, (_, index) => ({ flag: `--p${index}`, port: 0, udp: index % 2 === 0 }));
  const ports = await settlePorts('127.0.0.1', wanted);
  t.is(new Set(ports).size, 8);
  t.true(ports.every((port) => port > 0));
  await t.throwsAsync(settlePorts('192.0.2.1', [{ flag: '--p', port: 0, udp: false }]), {
    instanceOf: StartError,
    message: /^cannot listen: /,
  });
});

test.serial('a free port that is taken before its role listens is replaced, but not without end', async (t) => {
  const host = '127.0.0.1';
  const tried: number[] = [];
  const start = (thefts: number) =>
    startOnPorts(host, [{ flag: '--http-port', port: 0, udp: false }], async ([port = 0]) => {
      if (tried.push(port) <= thefts) {
        const thief = createServer();
        await new Promise<void>((resolve) => thief.listen(port, host, resolve));
        t.teardown(() => thief.close());
      }
      return listenHttp({ host, port }, '--http-addr', { clock: realClock, log: silentLogger });
    });
  const listener = await start(1);
  await listener.close();
  t.is(listener.address.port, tried[1]!);
  await t.throwsAsync(start(Number.POSITIVE_INFINITY), { instanceOf: StartError, message: /in use/ });
  t.is(tried.length, 5);
});
