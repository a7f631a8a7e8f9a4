// What keeps a saturated proxy responsive: the budget of a turn, and accepting many clients in one.

import { execFileSync } from 'node:child_process';
import type { AddressInfo, Socket } from 'node:net';
import test from 'ava';
import { loadCLibrary } from '../../../common/linux/c-library.ts';
import { createBurstServer } from '../../../common/port/listener/burst-server.ts';
import { loadKernelTcp } from '../../../common/port/listener/kernel-tcp.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { BulkTurns } from '../../../proxy/sockets/bulk-turns.ts';
import { eventually } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import { testUnless } from '../../harness/tools.ts';

const withKernel = testUnless((await loadCLibrary()) === undefined ? 'needs Linux' : undefined);

test('a thousand bulk readers get equal shares of short turns, and a message never waits', (t) => {
  const atEnd: (() => void)[] = [];
  const turns = new BulkTurns({ ...realClock, atTurnEnd: (task) => void atEnd.push(task) });
  const chunks = Array.from({ length: 1_000 }, () => 0);
  const reading = new Set(chunks.keys());
  for (let turn = 0; turn < 500; turn++) {
    let bytes = 0;
    for (const reader of [...reading]) {
      do {
        chunks[reader]!++;
        bytes += 2 ** 18;
      } while (turns.spend(2 ** 18));
      reading.delete(reader);
      turns.wait(() => reading.add(reader));
    }
    if (turn > 0) t.true(bytes <= 2 ** 23);
    t.true(turns.spend(100));
    for (const task of atEnd.splice(0)) task();
  }
  t.true(Math.min(...chunks) >= 8);
});

withKernel('clients that connect during a long turn are accepted together, with their bytes', async (t) => {
  await loadKernelTcp();
  const clients: Socket[] = [];
  const inFirstTurn = new Promise((resolve) => {
    const server = createBurstServer({ pauseOnConnect: true }, (client) => {
      if (clients.push(client) === 1) setImmediate(() => resolve(clients.length));
    });
    t.teardown(() => void server.close());
    void nextEvent(server.listen(0, '127.0.0.1'), 'listening').then(() => {
      const { port } = server.address() as AddressInfo;
      const program = `for (let n = 0; n < 100; n++) { const s = net.connect(${port}, '127.0.0.1').end('x', () => s.destroy()) }`;
      execFileSync(process.execPath, ['-e', program]);
    });
  });
  t.is(await inFirstTurn, 100);
  let text = '';
  for (const client of clients)
    client
      .on('data', (chunk) => (text += chunk))
      .on('end', () => client.end())
      .resume();
  await eventually('all bytes', () => text === 'x'.repeat(100));
});
