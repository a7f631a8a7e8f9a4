// Generated conversations, directly and through a virtual name of a real host, while packets are lost
// and the host restarts. Both ways run at the same time, so they meet the same disturbance. The
// waits in this file only spread the disturbances over the conversations; no result depends on them.

import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { missingIsolation } from '../../harness/isolated-machine.ts';
import type { Running, Scope } from '../../harness/rollcall.ts';
import { testUnless } from '../../harness/tools.ts';
import type { Unit } from '../../harness/unit.ts';
import { VirtualWorld } from '../virtual-world.ts';
import { disagreements, type Played } from './comparison.ts';
import { type Link, losePackets } from './packet-loss.ts';
import type { Batch } from './run-batch.ts';
import { chosenSeeds, inBatches, replayHint } from './seeds.ts';

const isolated = testUnless(missingIsolation()).serial;

const batchSize = 100;
const restartsMax = 4;
const network = '10.9.0';
/** A seed gets the one at its remainder. */
const disturbances = [
  { title: 'without a disturbance', hasLoss: false, hasRestarts: false },
  { title: 'while packets are lost', hasLoss: true, hasRestarts: false },
  { title: 'while the host restarts', hasLoss: false, hasRestarts: true },
  { title: 'while packets are lost and the host restarts', hasLoss: true, hasRestarts: true },
] as const;
/** With small buffers, a slow reader soon blocks its writer. Without the rate limit, no reset is ignored. */
const tuning = `cd /proc/sys/net/ipv4
  echo 4096 65536 262144 > tcp_rmem; echo 4096 16384 262144 > tcp_wmem; echo 0 > tcp_invalid_ratelimit`;

/** All batches share one world, because its start costs as much as a batch. */
let sharedWorld: ReturnType<typeof startWorld> | undefined;
const teardowns: (() => void | Promise<void>)[] = [];
test.after.always(async () => {
  for (const end of teardowns.reverse()) await end();
});

async function startWorld(t: Scope): Promise<{ host: Unit; link: Link }> {
  const world = await VirtualWorld.create(t);
  const [near, far] = [world.machine, await world.machine.attach('lan', network)];
  await Promise.all([near.shell(tuning), far.shell(tuning), world.setUp()]);
  await world.host.start();
  return { host: world.host, link: { near, far, network: `${network}.0/24` } };
}

async function startBatch({ far, near }: Link, seeds: readonly number[]): Promise<Running> {
  const batch: Batch = { seeds, far: { host: `${network}.2`, prefix: far.prefix } };
  const running = near.start([process.execPath, join(import.meta.dirname, 'run-batch.ts'), JSON.stringify(batch)]);
  await running.waitFor('playing');
  return running;
}

/** Some packets, then all for three seconds, then some again. */
async function loseForSomeSeconds(link: Link): Promise<void> {
  const some = { arriving: 2, leaving: 2 };
  const phases = [
    { percent: some, ms: 1_500 },
    { percent: { arriving: 100, leaving: 0 }, ms: 2_800 },
    { percent: some, ms: 1_000 },
  ];
  for (const { ms, percent } of phases) {
    await losePackets(link, percent);
    await setTimeout(ms);
  }
  await losePackets(link, { arriving: 0, leaving: 0 });
}

async function restartDuring(batch: Running, host: Unit): Promise<void> {
  for (let count = 0; count < restartsMax && batch.child.exitCode === null; count++) {
    await setTimeout(700);
    await host.restart();
  }
}

for (const [remainder, { hasLoss, hasRestarts, title }] of disturbances.entries()) {
  const own = chosenSeeds(300).filter((seed) => seed % disturbances.length === remainder);
  for (const seeds of inBatches(own, batchSize)) {
    isolated(`conversations from seed ${seeds[0]} on agree ${title}`, async (t) => {
      sharedWorld ??= startWorld({ teardown: (end) => teardowns.push(end) });
      const { host, link } = await sharedWorld;
      const batch = await startBatch(link, seeds);
      const loss = hasLoss ? loseForSomeSeconds(link) : Promise.resolve();
      await Promise.all([loss.then(() => batch.kill('SIGUSR2')), hasRestarts && restartDuring(batch, host)]);
      if (!t.like(await batch.ended, { code: 0 }, batch.stderr)) return;

      const played = JSON.parse(batch.stdout.trimEnd().split('\n').at(-1)!) as Played[];
      t.is(played.length, seeds.length);
      const reports = disagreements(played);
      for (const text of reports) t.log(text);
      if (reports.length > 0) t.log(`the host's last output:\n${host.process.output().slice(-2_000)}`);
      t.is(reports.length, 0, replayHint);
    });
  }
}
