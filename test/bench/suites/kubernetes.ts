// A sync between the real API server and a secured core node: its start with a large cluster, how soon
// DNS shows a change, what a restart and idle time write, and a rolling update.

import { setTimeout as sleep } from 'node:timers/promises';
import { runBounded } from '../../../common/runtime/tasks/run-bounded.ts';
import { missingKubernetes } from '../../harness/kubernetes.ts';
import { hasOwnNetwork } from '../../harness/own-network.ts';
import { endpoint, service, slice, synced } from '../../sync/objects.ts';
import { RealSite, shop } from '../../sync/real-site.ts';
import { processSeconds, residentBytes } from '../processor-time.ts';
import { median, percentile } from '../statistics.ts';
import { type Run, type Suite, units } from '../suite.ts';

const slices = '/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices';
const endpointsEach = 20;
const changeEveryMs = 100;
const rolledPods = 50;

const addressesOf = (index: number): string[] =>
  Array.from({ length: endpointsEach }, (_, pod) => `10.${index >> 8}.${index & 255}.${pod + 1}`);

export const kubernetes: Suite = {
  name: 'kubernetes',
  title: 'a sync of 1,000 Services with 20 endpoints each',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  lastsMinutes: true,
  limitMs: 900_000,
  missing: () => missingKubernetes ?? (hasOwnNetwork ? undefined : 'needs a network namespace'),
  async run(run: Run): Promise<void> {
    const site = await RealSite.start(run.cleanup);
    const count = run.quick ? 50 : 1_000;
    const create = (index: number) => async (): Promise<void> => {
      await site.kubernetes.create(`${shop}/services`, service(`s${index}`, synced, { selector: undefined }));
      await site.kubernetes.create(slices, slice(`s${index}`, addressesOf(index)));
    };
    await runBounded(
      Array.from({ length: count }, (_, index) => create(index)),
      8,
    );
    const token = await site.core.token('--sync=prod');
    const inSync = new RegExp(`in sync instances=${count * endpointsEach} problems=0`);

    let beganMs = performance.now();
    const first = await site.sync(token);
    await first.logs(inSync);
    run.record('first start to all instances', units.seconds, (performance.now() - beganMs) / 1000);
    const keys = await site.core.run('get', '--prefix', '--keys-only', '/rollcall/services/');
    if (keys.match(/^\//gm)?.length !== count * endpointsEach) throw new Error('instances are missing');

    const delays = await changeDelays(site, count);
    run.record('changed EndpointSlice to DNS answer, median', units.tenthMs, median(delays));
    run.record('changed EndpointSlice to DNS answer, p99', units.tenthMs, percentile(delays, 99));
    const firstBytes = residentBytes(first.pid, 'VmHWM');
    await first.end('SIGTERM');

    beganMs = performance.now();
    const second = await site.sync(token);
    await second.logs(inSync);
    run.record('restart to in sync', units.seconds, (performance.now() - beganMs) / 1000);
    const [idleSeconds, usedBefore] = [run.quick ? 1 : run.minutes * 60, processSeconds(second.pid)];
    await sleep(idleSeconds * 1000);
    run.record('sync: idle', units.cores, (processSeconds(second.pid) - usedBefore) / idleSeconds);
    run.record('instances written by a restart and while idle', units.count, await second.metric('writes_total'));

    run.record('empty answers in a rolling update', units.count, await rollingUpdate(site));
    const largest = Math.max(firstBytes, residentBytes(second.pid, 'VmHWM'));
    run.record('sync: largest resident size', units.megabytes, largest / 1e6);
  },
};

/** In each Service, one pod stops being ready. The time counts from before the request to the API server. */
async function changeDelays(site: RealSite, count: number): Promise<number[]> {
  const delays: number[] = [];
  for (let index = 0; index < count; index++) {
    const [gone, ...others] = addressesOf(index);
    const has = async (expected: number) => (await site.resolve(`s${index}-shop`)).length === expected;
    if (!(await has(endpointsEach))) throw new Error(`s${index} is incomplete`);
    const beganMs = performance.now();
    const endpoints = [`${gone} unready`, ...others].map(endpoint);
    await site.kubernetes.send('PATCH', `${slices}/s${index}-a`, { endpoints });
    while (!(await has(others.length))) await sleep(1);
    delays.push(performance.now() - beganMs);
    await sleep(Math.max(0, beganMs + changeEveryMs - performance.now()));
  }
  return delays;
}

/** Replaces a quarter of the pods at a time, as a Deployment does, while a client asks without a pause. */
async function rollingUpdate(site: RealSite): Promise<number> {
  const pods = Array.from({ length: rolledPods }, (_, index) => index + 1);
  const add = (version: number, index: number) =>
    site.addPod('web', `web-${version}-${index}`, `10.20${version}.0.${index}`);
  await site.kubernetes.create(`${shop}/services`, service('web'));
  await Promise.all(pods.map((index) => add(1, index)));
  await site.answers('web-shop', ...pods.map((index) => `10.201.0.${index}`));
  let [empty, isOver] = [0, false];
  const asking = (async () => {
    while (!isOver) if ((await site.resolve('web-shop')).length === 0) empty++;
  })();
  for (let start = 0; start < rolledPods; start += Math.floor(rolledPods / 4)) {
    const part = pods.slice(start, start + Math.floor(rolledPods / 4));
    await Promise.all(part.map((index) => site.deletePod(`web-1-${index}`)));
    await Promise.all(part.map((index) => add(2, index)));
    await Promise.all(part.map((index) => site.deletePod(`web-1-${index}`, 0)));
  }
  await site.answers('web-shop', ...pods.map((index) => `10.202.0.${index}`)).finally(() => (isOver = true));
  await asking;
  return empty;
}
