// Whether memory reaches a plateau: a joined core node and a joined host go through 30,000 deploys
// (deploys.ts), and are measured after a third of them and at the end. The store must keep an hour of
// history, which takes memory, and its deleted keys slow down reads. So each measurement has the same
// amount: it is compacted every 5,000 deploys. With HEAP_SNAPSHOTS=DIR, snapshots are saved.

import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts } from '../../harness/free-ports.ts';
import { temporaryDirectory } from '../../harness/rollcall.ts';
import { Deploys, instanceAddress, liveInstances } from '../deploys.ts';
import type { Access } from '../fleet/access.ts';
import { foundCore, runAsRoot } from '../fleet/core.ts';
import { LiveHeap } from '../live-heap.ts';
import { processSeconds } from '../processor-time.ts';
import { startRole } from '../roles.ts';
import { type Run, type Suite, units } from '../suite.ts';

/** The processor time is that of the last `timed` deploys. The pause outlasts that of the journal between two batches. */
const full = { marks: [10_000, 30_000], timed: 5_000, settleMs: 70_000 };
const quick: typeof full = { marks: [100, 300], timed: 50, settleMs: 1_000 };
const megabytes = { ...units.megabytes, digits: 1 };
const percent = { ...units.times, name: '%', digits: 1 };

interface Measured {
  readonly name: 'host' | 'core node';
  readonly pid: number;
  readonly heap: LiveHeap;
  /** One for each mark. */
  readonly heapMegabytes: number[];
  readonly deployMs: number[];
}

export const turnover: Suite = {
  name: 'turnover',
  title: `a joined host with ${liveInstances} instances that are replaced; history is compacted before each measurement`,
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  roundsMax: 1,
  limitMs: 3_600_000,
  async run(run: Run): Promise<void> {
    const { marks, settleMs, timed } = run.quick ? quick : full;
    const { access, deploys, processes } = await start(run);
    const snapshots = process.env.HEAP_SNAPSHOTS;
    for (const mark of marks) {
      while (deploys.count < mark - timed) {
        await deploys.runUntil(deploys.count + timed);
        await compact(access);
      }
      const before = processes.map(({ pid }) => processSeconds(pid));
      await deploys.runUntil(mark);
      for (const [at, { deployMs, pid }] of processes.entries())
        deployMs.push(((processSeconds(pid) - before[at]!) * 1000) / timed);
      await pause(settleMs);
      await compact(access);
      for (const { deployMs, heap, heapMegabytes, name } of processes) {
        const bytes = await heap.bytes(snapshots && join(snapshots, `${name}-${mark}`));
        heapMegabytes.push(bytes.heap / 1e6);
        run.record(`${name}, live heap after ${mark} deploys`, megabytes, heapMegabytes.at(-1)!);
        run.record(`${name}, live buffers after ${mark} deploys`, megabytes, bytes.buffers / 1e6);
        run.record(
          `${name}, processor time of a deploy after ${mark}`,
          { ...units.tenthMs, digits: 2 },
          deployMs.at(-1)!,
        );
      }
    }
    for (const { deployMs, heapMegabytes, name } of processes) {
      run.record(`${name}, growth of the live heap`, percent, growthOf(heapMegabytes));
      run.record(`${name}, growth of the processor time of a deploy`, percent, growthOf(deployMs));
    }
  },
};

async function start(run: Run): Promise<{ access: Access; deploys: Deploys; processes: Measured[] }> {
  const { cleanup, product } = run;
  const [coreHeap, hostHeap] = [await LiveHeap.of(product), await LiveHeap.of(product)];
  const { access, members } = await foundCore({ product: coreHeap.product, size: 1 }, cleanup);
  const token = (await runAsRoot(access, 'join-token', 'create', '--kv')).trim();
  const [api, dns, proxy, http] = (await freePorts(4)) as [number, number, number, number];
  const pid = await startRole({ ...run, product: hostHeap.product }, [
    ...['host', `--join=${token}`, '--node=h1', `--advertise=${instanceAddress}`, '--log-level=error'],
    ...[`--data-dir=${temporaryDirectory(cleanup)}`, `--http-addr=127.0.0.1:${api}`, `--dns-listen=127.0.0.1:${dns}`],
    ...[`--proxy-listen-addr=127.0.0.1:${proxy}`, `--proxy-http-listen=127.0.0.1:${http}`],
  ]);
  const processes: Measured[] = [
    { name: 'host', pid, heap: hostHeap, heapMegabytes: [], deployMs: [] },
    { name: 'core node', pid: members[0]!.pid, heap: coreHeap, heapMegabytes: [], deployMs: [] },
  ];
  return { access, deploys: new Deploys({ api, dns, http }, cleanup), processes };
}

async function compact(access: Access): Promise<void> {
  const { revision } = JSON.parse(await runAsRoot(access, 'get', 'none', '-w', 'json')).header;
  await runAsRoot(access, 'compaction', '--physical', String(revision));
}

function growthOf([first, last]: readonly number[]): number {
  return (last! / first! - 1) * 100;
}
