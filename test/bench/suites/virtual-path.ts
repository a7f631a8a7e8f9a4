// The way from a client to a Redis on another machine: through a virtual name, and through HAProxy with one thread.
// The client's machine has the set-up in all runs, so its kernel tracks the connections of each way.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../harness/eventually.ts';
import { IsolatedMachine, missingIsolation } from '../../harness/isolated-machine.ts';
import { serverArgs, temporaryDirectory } from '../../harness/rollcall.ts';
import { processSeconds } from '../processor-time.ts';
import { haproxy, limit, missingOf, programOf, rollcall } from '../products.ts';
import { type Run, recordRate, type Suite } from '../suite.ts';
import { haproxyConfig } from './routes.ts';

const [server, port, range] = ['10.77.0.2', 6379, '198.18.0.0/16'];
const works = [
  { title: 'round trips, one client', count: 30_000, flags: ['-c', '1'] },
  { title: 'round trips, 50 clients', count: 100_000, flags: ['-c', '50'] },
  { title: 'new connections', count: 15_000, flags: ['-c', '10', '-k', '0'] },
];

export const virtualPath: Suite = {
  name: 'virtual-path',
  title: 'a virtual name that leads to a Redis',
  peer: haproxy,
  limit,
  ceiling: false,
  limitMs: 300_000,
  missing: () => missingOf('haproxy') ?? missingIsolation('redis-server', 'redis-benchmark', 'dig'),
  async run(run: Run): Promise<void> {
    const machine = await IsolatedMachine.create(run.cleanup);
    const far = await machine.attach('far0', '10.77.0');
    // Otherwise the rate of new connections would show the supply of ports.
    for (const each of [machine, far]) await each.shell('echo 0 > /proc/sys/net/ipv4/tcp_max_tw_buckets');
    await far.start(['redis-server', '--protected-mode', 'no', '--save', '']).waitFor('Ready');
    const { address, pid } = await startWay(run, machine);
    await eventually('the way', async () => (await machine.run(['redis-cli', '-h', address, 'ping'])).code === 0);
    for (const { count, flags, title } of works) {
      const requests = run.quick ? 200 : count;
      const gets = ['redis-benchmark', '-h', address, '-t', 'get', '-r', '100000', '--csv', '-n', requests, ...flags];
      await machine.shell(gets.join(' '));
      const before = processSeconds(pid);
      const perSecond = Number(/"GET","([\d.]+)"/.exec(await machine.shell(gets.join(' ')))![1]);
      recordRate(run, title, { perSecond, microseconds: ((processSeconds(pid) - before) * 1e6) / requests });
    }
  },
};

async function startWay(
  { cleanup, product }: Run,
  machine: IsolatedMachine,
): Promise<{ address: string; pid: number }> {
  const [directory, program] = [temporaryDirectory(cleanup), [rollcall.command, ...programOf(rollcall)]];
  await machine.run([...program, 'virtual', 'setup', `--range=${range}`]);
  if (product.name !== 'rollcall') {
    const config = join(directory, 'haproxy.conf');
    writeFileSync(config, haproxyConfig(port, [port], server));
    const args = product === haproxy ? [config] : ['relay', String(port), String(port), server];
    return { address: '127.0.0.1', pid: machine.start([product.command, ...product.prefix, ...args]).pid };
  }
  await machine.start([...program, ...serverArgs('/dev/shm/core', { client: 2379, peer: 2380 })]).waitFor('ready');
  await machine.run([...program, 'put', '/rollcall/services/cache/a', JSON.stringify({ address: server, port })]);
  const host = machine.start([...program, 'host', `--data-dir=${directory}`, `--virtual-range=${range}`]);
  cleanup.teardown(() => host.end(product.closedBy ?? 'SIGKILL'));
  await host.waitFor('ready');
  const lookUp = () => machine.shell('dig +short -p 8600 @127.0.0.1 cache.virtual.rollcall.internal');
  return { address: await eventually('the address', async () => (await lookUp()).trim()), pid: host.pid };
}
