import test from 'ava';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { FrozenProbes } from '../../../proxy/sockets/frozen-probes.ts';
import { eventually } from '../../harness/eventually.ts';
import { freePort } from '../../harness/free-ports.ts';
import { spawnProgram } from '../../harness/rollcall.ts';

test('a probe is answered by a running process and not by a frozen one', async (t) => {
  const port = await freePort();
  const server = spawnProgram(t, [
    process.execPath,
    '-e',
    `require('net').createServer((socket) => socket.resume()).listen(${port}, '127.0.0.1', () => console.log('listening'))`,
  ]);
  await server.waitFor('listening');
  const probes = new FrozenProbes(realClock);
  t.teardown(() => probes.close());
  const place = { host: '127.0.0.1', port };
  await probes.thawed(place);
  server.kill('SIGSTOP');
  let isThawed = false;
  const thawed = probes.thawed(place).then(() => {
    isThawed = true;
  });
  // A whole exchange with another server takes longer than an answer would.
  await eventually('another port is refused', async () => {
    await probes.thawed({ host: '127.0.0.1', port: await freePort() });
    return true;
  });
  t.false(isThawed);
  server.kill('SIGCONT');
  await thawed;
});
