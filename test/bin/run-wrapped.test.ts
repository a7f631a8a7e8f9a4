// `rollcall run` without --endpoints on a host with the package.
// The tests are serial, because a supervisor takes all new children of its process for its job.

import { createServer } from 'node:net';
import test from 'ava';
import type { ProcessShell } from '../../bin/process-shell.ts';
import { runWrapped } from '../../bin/run-wrapped.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { startCoreNode } from '../cli/core-node.ts';
import { nextEvent } from '../harness/next-event.ts';

/** Returns the exit code of node with this program, on a host whose settings are `file`. */
function wrap(file: (path: string) => string, program: string): Promise<number> {
  const shell = { env: { CONSUL_HTTP_ADDR: '127.0.0.1:1' } } as unknown as ProcessShell;
  const flags = ['--service', 'web', '--port', '0', '--address', '127.0.0.1', '--log-level', 'fatal'];
  const argv = [...flags, '--', process.execPath, '-e', program];
  // A real supervisor ends with its job. Afterwards, it would reap the next job as an orphan of its own.
  let hasEnded = false;
  const clock = { ...realClock, after: (ms, action) => realClock.after(ms, () => hasEnded || action()) };
  return runWrapped(argv, { shell, clock, random: systemRandom }, file).finally(() => {
    hasEnded = true;
  });
}

test.serial('a wrapped process is registered in the cluster of the host', async (t) => {
  const endpoint = `http://${await startCoreNode(t)}`;
  const file = () => `ROLLCALL_LISTEN_CLIENT_URLS=http://127.0.0.1:1\nROLLCALL_ENDPOINTS=${endpoint}\n`;
  const program = `
    const body = JSON.stringify({ key: btoa('/rollcall/services/web/'), range_end: btoa('/rollcall/services/web0') });
    setTimeout(() => process.exit(1), 15000);
    setInterval(async () => {
      const { kvs } = await (await fetch('${endpoint}/v3/kv/range', { method: 'POST', body })).json();
      if (kvs?.length > 0) process.exit(42);
    }, 100);`;
  t.is(await wrap(file, program), 42);
});

test.serial(
  'on a host that has joined, a process waits for the agent, although the settings have no token',
  async (t) => {
    let requests = 0;
    const cluster = createServer((socket) => {
      requests++;
      socket.destroy();
    });
    await nextEvent(cluster.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => cluster.close());
    const file = (path) =>
      path.endsWith('/joined') ? '' : `ROLLCALL_ENDPOINTS=http://127.0.0.1:${cluster.address().port}\n`;
    t.is(await wrap(file, 'setTimeout(process.exit, 1000, 7)'), 7);
    t.is(requests, 0);
  },
);

test.serial('settings of the host that cannot be used do not keep the process from running', async (t) => {
  const denied = (): string => {
    throw Object.assign(new Error('permission denied'), { code: 'EACCES' });
  };
  const unreadableKey = (path: string): string =>
    path.endsWith('.env') ? 'ROLLCALL_ENDPOINTS=https://127.0.0.1:1\nROLLCALL_CERT=/c\nROLLCALL_KEY=/k\n' : denied();
  for (const file of [denied, unreadableKey, () => 'ROLLCALL_ENDPOINTS=ftp://x\n', () => '']) {
    t.is(await wrap(file, 'process.exit(7)'), 7);
  }
});
