// The bridge between a real Consul and a core node, with 1,000 services in each: its start, how soon a
// change of health reaches the other side, and what it writes while idle.

import { setTimeout as sleep } from 'node:timers/promises';
import { runBounded } from '../../../common/runtime/tasks/run-bounded.ts';
import { missingTools } from '../../harness/installed.ts';
import { startBridgedSite } from '../../sync/consul/bridged-site.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { median, percentile } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';

const changeEveryMs = 100;
const changesMax = 300;
const servicesPerNode = 10;

export const bridge: Suite = {
  name: 'bridge',
  title: 'the bridge to Consul, with 1,000 services on each side',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  lastsMinutes: true,
  limitMs: 900_000,
  missing: () => missingTools('consul'),
  async run(run: Run): Promise<void> {
    const site = await startBridgedSite(run.cleanup);
    const host = await site.host('host-1');
    const count = run.quick ? 20 : 1_000;
    const inConsul = (index: number, status: string) =>
      site.register(`vm-${Math.floor(index / servicesPerNode)}-a`, `theirs-${index}`, status);
    const create = (index: number) => async (): Promise<void> => {
      await inConsul(index, 'passing');
      const Check = { TTL: '1h', Status: 'passing' };
      await host.put('agent/service/register', { Name: `ours-${index}`, Port: 80, Check });
    };
    await runBounded(
      Array.from({ length: count }, (_, index) => create(index)),
      8,
    );

    const beganMs = performance.now();
    const { metric, running } = await site.bridge('--export');
    // One more for the service `consul`.
    while ((await metric('writes_total')) <= 2 * count) await sleep(50);
    run.record('first start to all instances', units.seconds, (performance.now() - beganMs) / 1000);
    await sleep(run.quick ? 0 : 5_000);

    const directions = {
      'Consul to a host': {
        fail: (index: number) => inConsul(index, 'critical'),
        rows: (index: number) => host.rows(`theirs-${index}`),
      },
      'a host to Consul': {
        fail: (index: number) => host.put(`agent/check/fail/service:ours-${index}`),
        rows: (index: number) => site.inConsul(`ours-${index}`),
      },
    };
    for (const [name, { fail, rows }] of Object.entries(directions)) {
      const delays: number[] = [];
      for (let index = 0; index < Math.min(count, changesMax); index++) {
        const startMs = performance.now();
        await fail(index);
        while (!(await rows(index))[0]?.includes('critical')) await sleep(2);
        delays.push(performance.now() - startMs);
        await sleep(Math.max(0, startMs + changeEveryMs - performance.now()));
      }
      run.record(`change of health, ${name}, median`, units.tenthMs, median(delays));
      run.record(`change of health, ${name}, p99`, units.tenthMs, percentile(delays, 99));
    }

    await sleep(1_000);
    const [writes, used] = [await metric('writes_total'), processSeconds(running.pid)];
    const idleSeconds = run.quick ? 1 : run.minutes * 60;
    await sleep(idleSeconds * 1000);
    run.record('bridge: idle', units.cores, (processSeconds(running.pid) - used) / idleSeconds);
    run.record('instances written while idle', units.count, (await metric('writes_total')) - writes);
    run.record('bridge: largest resident size', units.megabytes, residentBytes(running.pid, 'VmHWM') / 1e6);
  },
};
