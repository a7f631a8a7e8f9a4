// `rollcall proxy` and `etcd grpc-proxy` in front of one etcd: reads from their caches, and what a
// call costs that they pass on.

import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import { freePort } from '../../harness/free-ports.ts';
import { rollcallBin } from '../../harness/rollcall.ts';
import { benchKey, measureRanges } from '../checked-load.ts';
import { Member } from '../member.ts';
import { etcd, missingOf, rollcall } from '../products.ts';
import { type Run, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';

const counts = { cached: 100_000, alone: 5_000 };
const quickCounts: typeof counts = { cached: 2_000, alone: 300 };

export const proxy: Suite = {
  name: 'proxy',
  title: 'a proxy (for etcd: grpc-proxy) in front of one etcd',
  ceiling: false,
  limitMs: 300_000,
  missing: () => missingOf('etcd'),
  async run(run: Run): Promise<void> {
    const { quick, cleanup } = run;
    const upstream = (await Target.start(etcd, 1, cleanup)).first.endpoint;
    const { endpoint } = await startProxy(run, upstream);
    const n = quick ? quickCounts : counts;
    const range = RangeRequest.create({ key: benchKey, serializable: true });
    for (const inFlight of [100, 1_000]) {
      const cached = await measureRanges(endpoint, { requests: n.cached, inFlight, range }, cleanup);
      run.record(`cached serializable range, ${inFlight} in flight`, units.perSecond, cached.perSecond);
    }
    const alone = { requests: n.alone, inFlight: 1 };
    const direct = await measureRanges(upstream, alone, cleanup);
    const passed = await measureRanges(endpoint, alone, cleanup);
    run.record('added to a linearizable range, one at a time, median', units.ms, passed.p50Ms - direct.p50Ms);
  },
};

async function startProxy({ product, cleanup }: Run, upstream: string): Promise<Member> {
  const address = `127.0.0.1:${await freePort()}`;
  const prefix = product.name === rollcall.name ? [rollcallBin, 'proxy'] : ['grpc-proxy', 'start'];
  const args = [`--endpoints=${upstream}`, `--listen-addr=${address}`];
  const member = new Member({ name: 'proxy', product: { ...product, prefix }, args, endpoint: `http://${address}` });
  cleanup.teardown(() => member.close());
  await member.start();
  return member;
}
