// Proxies that name each other as upstreams: no call goes round in circles, and the error says
// which proxies are involved.

import test, { type ExecutionContext } from 'ava';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { execute, type Running, rollcallBin, startRollcall } from '../harness/rollcall.ts';

/** Each proxy is the upstream of the next one, and the last one is the upstream of the first. */
async function circle(t: ExecutionContext, count: number): Promise<{ proxies: Running[]; addresses: string[] }> {
  const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const proxies = await Promise.all(
    addresses.map((address, i) =>
      startRollcall(t, ['proxy', `--listen-addr=${address}`, `--endpoints=${addresses[(i + 1) % count]}`]),
    ),
  );
  return { proxies, addresses };
}

const rollcall = (...args: readonly string[]) => execute(process.execPath, [rollcallBin, ...args]);

/** How many calls the proxy at this address has received. */
async function callsAt(address: string): Promise<number> {
  const metrics = await (await fetch(`http://${address}/metrics`)).text();
  const counts = [...metrics.matchAll(/^grpc_server_started_total\S* (\d+)$/gm)];
  return counts.reduce((sum, [, count]) => sum + Number(count), 0);
}

for (const count of [2, 3]) {
  test(`${count} proxies in a circle say so, in their logs and to clients`, async (t) => {
    t.timeout(240_000);
    const { proxies, addresses } = await circle(t, count);
    const way = [...addresses, addresses[0]].join(' -> ');
    for (const proxy of proxies) {
      await eventually(
        () => proxy.output(),
        () => /the calls go in a loop/.test(proxy.output()),
      );
    }
    t.true(proxies[0]!.output().includes(way), proxies[0]!.output());
    const { code, stderr } = await rollcall('--endpoints', addresses[0]!, 'get', 'any');
    t.is(code, 1);
    t.true(stderr.includes(way), stderr);
  });
}

test('a circle costs next to nothing, with or without clients in it', async (t) => {
  t.timeout(240_000);
  const { proxies, addresses } = await circle(t, 2);
  await eventually('every proxy reports the circle', () => proxies.every((proxy) => /in a loop/.test(proxy.output())));
  const before = await Promise.all(addresses.map(callsAt));
  await Promise.all([
    rollcall('--endpoints', addresses[0]!, 'lease', 'keep-alive', '1234'),
    rollcall('--endpoints', addresses[1]!, 'put', 'a', 'b'),
  ]);
  const calls = (await Promise.all(addresses.map(callsAt))).map((count, i) => count - before[i]!);
  // Retries make about 300. A call that goes round would arrive thousands of times a second.
  t.true(Math.min(...calls) > 0 && Math.max(...calls) < 1_000, `${calls} calls`);
});
