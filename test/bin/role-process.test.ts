// A role as a process: ready line, signals, exit codes, systemd. The tests use the server, because
// bin/ treats all roles alike.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { freePort } from '../harness/free-ports.ts';

interface Served {
  readonly argv: readonly string[];
  readonly clientPort: number;
}

async function serverArguments(t: ExecutionContext): Promise<Served> {
  const directory = memoryDirectory(t);
  const [clientPort, peerPort] = [await freePort(), await freePort()];
  const client = `http://127.0.0.1:${clientPort}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  return {
    clientPort,
    argv: [
      ...['server', '--name', 'one', '--data-dir', join(directory, 'data')],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ],
  };
}

test.serial(
  'a ready role has said so in one line, stops on SIGTERM with 0, and starts again with its data',
  async (t) => {
    const { argv, clientPort } = await serverArguments(t);
    for (const round of [1, 2]) {
      const server = spawnRollcall(t, argv);
      await server.waitFor('\n');
      t.regex(
        server.stdout,
        new RegExp(`^ready: clients http://127\\.0\\.0\\.1:${clientPort}, peers http://[^\n]*\n$`),
      );
      const version = await fetch(`http://127.0.0.1:${clientPort}/version`);
      t.is(version.status, 200, `round ${round}`);
      server.kill('SIGTERM');
      t.is((await server.ended).code, 0, server.stderr);
    }
  },
);

test.serial('a port that is taken is one line and exit code 1', async (t) => {
  const { argv } = await serverArguments(t);
  const server = spawnRollcall(t, argv);
  await server.waitFor('ready: ');
  const directory = memoryDirectory(t);
  const other = argv.map((word, index) => (argv[index - 1] === '--data-dir' ? join(directory, 'other') : word));
  const second = spawnRollcall(t, other);
  t.is((await second.ended).code, 1);
  const complaint = second.stderr.split('\n').filter((line) => line.startsWith('rollcall server: '));
  t.is(complaint.length, 1, second.stderr);
  t.regex(complaint[0]!, /--listen-client-urls.*(in use|taken)|(in use|taken).*--listen-client-urls/);
  t.false(second.stderr.includes('    at '), 'no stack trace');
});

test.serial('SIGHUP does not end a role, and SIGKILL frees its ports at once', async (t) => {
  const { argv, clientPort } = await serverArguments(t);
  const server = spawnRollcall(t, [...argv, '--log-level', 'info']);
  await server.waitFor('ready: ');
  server.kill('SIGHUP');
  await eventually('the signal is answered', () => server.stderr.includes('nothing to reload'));
  t.is((await fetch(`http://127.0.0.1:${clientPort}/version`)).status, 200);
  server.kill('SIGKILL');
  t.is((await server.ended).signal, 'SIGKILL');
  const again = spawnRollcall(t, argv);
  await again.waitFor('ready: ');
  again.kill('SIGINT');
  t.is((await again.ended).code, 0);
});

test.serial('settings come from an environment file, and logs go where they are sent as JSON', async (t) => {
  const { argv } = await serverArguments(t);
  const directory = memoryDirectory(t);
  const flags = argv.slice(1);
  const env: Record<string, string> = {};
  for (let index = 0; index < flags.length; index += 2) {
    env[`ETCD_${flags[index]!.slice(2).toUpperCase().replaceAll('-', '_')}`] = `"${flags[index + 1]}"`;
  }
  const log = join(directory, 'server.log');
  const server = spawnRollcall(t, ['server'], {
    ...env,
    ROLLCALL_LOG_FORMAT: 'json',
    ROLLCALL_LOG_OUTPUTS: log,
    ETCD_SNAPSHOT_COUNT: '5',
  });
  await server.waitFor('ready: ');
  server.kill('SIGTERM');
  t.is((await server.ended).code, 0);
  t.is(server.stderr, '');
  const { stdout } = await execute('cat', [log]);
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { level: string; msg: string });
  t.true(lines.some(({ level, msg }) => level === 'warn' && msg.startsWith('ETCD_SNAPSHOT_COUNT: ignored: ')));
});

/** Prints each datagram that arrives on a unix socket, as systemd would receive it. */
const receiver = `
import os, socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
print('bound', flush=True)
while True:
    data, ancillary, _, _ = s.recvmsg(4096, 4096)
    for level, kind, fds in ancillary:
        for i in range(0, len(fds), 4): os.close(int.from_bytes(fds[i:i+4], sys.byteorder))
    print(data.decode(), flush=True)
`;

import { eventually } from '../harness/eventually.ts';
import { execute, memoryDirectory, spawnRollcall, startRollcall } from '../harness/rollcall.ts';
import { testUnless, withTools } from '../harness/tools.ts';

withTools('python3').serial('systemd is told when a role is ready and when it stops', async (t) => {
  const directory = memoryDirectory(t);
  const socket = join(directory, 'notify');
  const { spawn } = await import('node:child_process');
  const python = spawn('python3', ['-c', receiver, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.teardown(() => python.kill('SIGKILL'));
  let received = '';
  python.stdout.on('data', (chunk: Buffer) => {
    received += chunk.toString();
  });
  await eventually('the socket is there', async () => (await readdir(directory)).includes('notify') && received !== '');
  const { argv } = await serverArguments(t);
  const server = spawnRollcall(t, argv, { NOTIFY_SOCKET: socket });
  await eventually('READY=1', () => received.includes('READY=1'));
  t.true(server.stdout.startsWith('ready: '));
  server.kill('SIGTERM');
  t.is((await server.ended).code, 0);
  await eventually('STOPPING=1', () => received.includes('STOPPING=1'));
});

test.serial('without its socket, one warning says that systemd cannot be told', async (t) => {
  const { argv } = await serverArguments(t);
  const directory = memoryDirectory(t);
  const server = spawnRollcall(t, argv, { NOTIFY_SOCKET: join(directory, 'none') });
  await server.waitFor('ready: ');
  await eventually('the warning', () => server.stderr.includes('cannot report the state of this service to systemd'));
  server.kill('SIGTERM');
  t.is((await server.ended).code, 0);
  t.is(server.stderr.match(/cannot report the state of this service to systemd/g)?.length, 1);
});

test.serial('a role goes on when nobody reads its log any more', async (t) => {
  const flags = ['--endpoints', 'http://127.0.0.1:1', '--http-addr', '127.0.0.1:0', '--node', 'host-a'];
  const agent = spawnRollcall(t, ['agent', ...flags, '--config-dir', memoryDirectory(t)]);
  const url = await agent.readyUrl();
  agent.child.stdout!.destroy();
  agent.child.stderr!.destroy();
  for (let line = 0; line < 3; line++) {
    t.is((await fetch(`${url}/v1/agent/reload`, { method: 'PUT' })).status, 200, 'each reload writes a line');
  }
  t.is((await fetch(`${url}/v1/agent/self`)).status, 200);
  t.is((await agent.end('SIGTERM')).code, 0);
});

testUnless(process.platform === 'linux' ? undefined : 'only on Linux')(
  'the process is named rollcall, and keeps its command line',
  async (t) => {
    const { pid } = await startRollcall(t, ['dns', '--listen=127.0.0.1:0', '--endpoints=127.0.0.1:1']);
    t.is(await readFile(`/proc/${pid}/comm`, 'utf8'), 'rollcall\n');
    t.regex(await readFile(`/proc/${pid}/cmdline`, 'utf8'), /\0dns\0--listen=/);
  },
);
