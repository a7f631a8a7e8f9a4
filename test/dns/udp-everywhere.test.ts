import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { closeSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { loadDatagramBatches } from '../../dns/listen/datagram-batches.ts';
import { listenerFor } from '../../dns/listen/udp-everywhere.ts';
import { UdpListener } from '../../dns/listen/udp-listener.ts';
import { createStats } from '../../dns/stats.ts';
import { eventually } from '../harness/eventually.ts';
import { freePort } from '../harness/free-ports.ts';
import { rollcallBin } from '../harness/rollcall.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';
import { withTools } from '../harness/tools.ts';
import { dig, startServer } from './harness/running-dns.ts';

const batches = await loadDatagramBatches();

for (const host of ['::', '0.0.0.0']) {
  (batches === undefined ? test.skip : test)(
    `of a listener on ${host}, a response comes from the address that was asked, also from a new one`,
    async (t) => {
      const clock = new SimulatedClock();
      const addresses = ['127.0.0.2', '192.0.2.1'];
      const respond = (packet: Buffer): Buffer => Buffer.from(packet);
      const listener = listenerFor(
        { host, responder: { respond }, stats: createStats(), batches },
        { clock, read: () => addresses },
      );
      const port = await freePort();
      await listener.open(port);
      t.teardown(() => listener.stop());
      const sources: string[] = [];
      const client = createSocket('udp4');
      t.teardown(() => client.close());
      client.on('message', (_, { address }) => sources.push(address));
      await new Promise<void>((resolve) => client.bind(0, '127.0.0.1', resolve));
      const ask = async (address: string) => {
        sources.length = 0;
        client.send('query', port, address);
        await eventually(`a response from ${address}`, () => sources.length > 0);
        return sources[0];
      };
      t.is(await ask('127.0.0.2'), '127.0.0.2');
      addresses.splice(0, 2, '127.0.0.3');
      await clock.runFor(2_000);
      await eventually('the new address has its socket', async () => (await ask('127.0.0.3')) === '127.0.0.3');
      // The common socket serves an address that is no longer listed.
      await eventually('the old socket is closed', async () => (await ask('127.0.0.2')) === '127.0.0.1');
    },
  );
}

(batches === undefined ? test.skip : test)(
  'before the socket of an address closes, the common one takes over',
  async (t) => {
    const respond = (packet: Buffer): Buffer => Buffer.from(packet);
    const options = { host: '0.0.0.0', responder: { respond }, stats: createStats(), batches, isShared: true };
    const common = new UdpListener(options);
    const port = await freePort();
    await common.open(port);
    t.teardown(() => common.stop());
    const fd = batches!.bind({ host: '127.0.0.2', port, isShared: true });
    t.teardown(() => closeSync(fd));
    batches!.divert(fd, '127.0.0.2');
    const client = createSocket('udp4');
    t.teardown(() => client.close());
    let received = 0;
    client.on('message', () => received++);
    client.send('query', port, '127.0.0.2');
    await eventually('a response', () => received === 1);
    t.pass();
  },
);

withTools('gcc', 'dig')('without IPv6, an empty host means all IPv4 addresses', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-ipv4-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const program = join(directory, 'without-ipv6');
  const source = join(import.meta.dirname, '..', '..', 'test', 'dns', 'harness', 'without-ipv6.c');
  await promisify(execFile)('gcc', ['-o', program, source]);
  const port = await freePort();
  const endpoint = `127.0.0.1:${await freePort()}`;
  await startServer(t, {
    port,
    files: {},
    command: () => [program, rollcallBin, 'dns', '--listen', `:${port}`, '--endpoints', endpoint],
  });
  t.regex(await dig(port, 'web.service.rollcall.internal'), /status: SERVFAIL/);
});
