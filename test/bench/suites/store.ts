// The core as a store of 100,000 keys that are written and read in an order without a pattern: on
// one member, and on the leader of three. Short enough to run with every published comparison.

import { freePort } from '../../harness/free-ports.ts';
import { changeInBackground } from '../background-changes.ts';
import { expectCount, fill, openClient } from '../filling.ts';
import { type KeyedLoad, keyedValueBytes, runKeyed } from '../keyed-load.ts';
import type { Member } from '../member.ts';
import { numberedKey, numberedValue, scattered } from '../numbered.ts';
import { canned, limit, missingOf } from '../products.ts';
import { startRole } from '../roles.ts';
import { aftermath } from '../stopwatch.ts';
import { type Run, recordRate, type Suite, units } from '../suite.ts';
import { Target } from '../targets.ts';
import { libraryHeaders, runVaried } from '../varied-http.ts';

const counts = { keys: 100_000, puts: 200_000, alone: 5_000 };
const quickCounts: typeof counts = { keys: 5_000, puts: 5_000, alone: 200 };
const prefix = 'store/';
const inFlight = 1_000;
const jsonKeys = 5_000;
const jsonAnswerBytes = 560;
/** Writing continues for a while after the last acknowledgement, and so does garbage collection. */
const settleMs = 5_000;

export const storeOfOne: Suite = {
  name: 'store-1',
  title: `one member, values of ${keyedValueBytes} B`,
  ceiling: false,
  limit,
  limitMs: 600_000,
  missing: () => missingOf('wrk'),
  async run(run: Run): Promise<void> {
    const target = await Target.start(run.product === limit ? canned : run.product, 1, run.cleanup);
    await create(run, target.first);
    await recordResident(run, target, 'resident with all keys');
    await overwrite(run, target, target.first);
    await oneAtATime(run, target.first, 'put');
    await jsonRanges(run, target.first);
  },
};

export const storeOfThree: Suite = {
  name: 'store-3',
  title: `the leader of three members, values of ${keyedValueBytes} B`,
  ceiling: false,
  limitMs: 600_000,
  async run(run: Run): Promise<void> {
    const target = await Target.start(run.product, 3, run.cleanup);
    const leader = await target.leader();
    await create(run, leader);
    await overwrite(run, target, leader);
    await oneAtATime(run, leader, 'put');
    await oneAtATime(run, leader, 'range');
    await recordResident(run, target, 'resident after the load, a member');
    if ((await target.leader()) !== leader) throw new Error('another leader took over during the load');
  },
};

const countsOf = ({ quick }: Run): typeof counts => (quick ? quickCounts : counts);

function keyed(run: Run, kind: KeyedLoad['kind'], calls: number): KeyedLoad {
  return { kind, prefix, calls, inFlight, numberAt: (call) => scattered(call, countsOf(run).keys) };
}

/** This also warms the servers up. */
async function create(run: Run, { address }: Member): Promise<void> {
  const { keys } = countsOf(run);
  await runKeyed(address, keyed(run, 'put', keys), run.cleanup);
  if (run.product !== limit) await expectCount(openClient(address, run.cleanup), prefix, keys);
}

async function overwrite(run: Run, target: Target, { address }: Member): Promise<void> {
  const { puts } = countsOf(run);
  const before = target.cpuSeconds();
  const { perSecond } = await runKeyed(address, keyed(run, 'put', puts), run.cleanup);
  await aftermath();
  const microseconds = ((target.cpuSeconds() - before) / puts) * 1e6;
  recordRate(run, `puts, ${inFlight} in flight`, { perSecond, microseconds });
}

/** The first load warms up what only single calls use. */
async function oneAtATime(run: Run, { address }: Member, kind: KeyedLoad['kind']): Promise<void> {
  const { alone, keys } = countsOf(run);
  const load = { ...keyed(run, kind, alone), inFlight: 1 };
  await runKeyed(address, { ...load, numberAt: (call) => scattered(alone + call, keys) }, run.cleanup);
  const { p50Ms, p99Ms } = await runKeyed(address, load, run.cleanup);
  // The server with fixed answers writes nothing, so its times are no limit.
  if (run.product === limit) return;
  run.record(`${kind}, one at a time, median`, units.ms, p50Ms);
  run.record(`${kind}, one at a time, p99`, units.ms, p99Ms);
}

async function jsonRanges(run: Run, member: Member): Promise<void> {
  const { keys } = countsOf(run);
  let { endpoint: url, pid } = member;
  let checkChanges = (): void => {};
  if (run.product === limit) {
    const port = await freePort();
    [url, pid] = [`http://127.0.0.1:${port}`, await startRole(run, ['http', `${port}`, `${jsonAnswerBytes}`])];
  } else {
    const client = openClient(member.address, run.cleanup);
    const value = (number: number): Buffer => numberedValue(number, keyedValueBytes);
    checkChanges = changeInBackground(run.cleanup, (from) => fill(client, { prefix, from, to: from + 1, value }));
  }
  const requests = Array.from({ length: jsonKeys }, (_, index) => ({
    method: 'POST',
    path: '/v3/kv/range',
    headers: { Host: new URL(url).host, ...libraryHeaders(index), 'Content-Type': 'application/json' },
    body: JSON.stringify({ key: numberedKey(prefix, scattered(index, keys)).toString('base64') }),
  }));
  const load = { url, pid, requests, connections: 50, responseBytesMin: jsonAnswerBytes };
  recordRate(run, 'JSON ranges, 50 connections', await runVaried(run, load));
  checkChanges();
}

async function recordResident(run: Run, target: Target, title: string): Promise<void> {
  if (!run.quick && run.product !== limit) await new Promise((resolve) => setTimeout(resolve, settleMs));
  run.record(title, units.megabytes, target.residentBytes() / target.members.length / 1e6);
}
