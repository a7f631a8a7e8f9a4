// node test/dashboard/page/run-load.ts [--minutes N] [--instances N] [--services N] [--changes N]
//
// Measures the dashboard of an agent in Chromium while the registry changes all the time: how long
// the page takes to react to a user, whether its memory grows, and what it costs the agent. Times
// of processors hardly depend on other work on the machine; delays do.

import { setTimeout as pause } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { networkClient } from '../../../common/client/network-client.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import { processSeconds, residentBytes } from '../../bench/processor-time.ts';
import { closeBrowser, openPage } from '../../harness/browser.ts';
import { developerOptions, wholeNumber } from '../../harness/developer-options.ts';
import { freePorts } from '../../harness/free-ports.ts';
import { enterOwnNetwork } from '../../harness/own-network.ts';
import { memoryDirectory, type Running, serverArgs, startRollcall } from '../../harness/rollcall.ts';
import { BusyRegistry } from './busy-registry.ts';
import { growth, type HeapSummary } from './heap-summary.ts';
import { type InputTimes, type MainThreadTimes, PageMeter } from './page-meter.ts';

await enterOwnNetwork();

const values = developerOptions(
  'run-load [--minutes N] [--instances N] [--services N] [--changes PER-SECOND] [--profile]',
  {
    minutes: { type: 'string', default: '10' },
    instances: { type: 'string', default: '10000' },
    services: { type: 'string', default: '500' },
    changes: { type: 'string', default: '100' },
    profile: { type: 'boolean', default: false },
  },
);
const minutes = wholeNumber('minutes', values.minutes);

/** What a user does all the time: moves through the list, opens a service, filters. */
const keys = ['j', 'j', 'k', 'Enter', 'j', 'Escape', '/', '7', 'Backspace', 'Escape'];
const keyPauseMs = 300;
const settleMs = 15_000;
const quietMs = 20_000;
/** The last part of each minute, in which the same keys go to an empty page. */
const emptyMs = 10_000;

const goals = { delayMs: 100, agentPercent: 10, growth: 1.1 };

const ends: (() => void | Promise<void>)[] = [];
const scope = { teardown: (end: () => void | Promise<void>) => void ends.unshift(end) };

async function startBusyAgent(): Promise<{ readonly agent: Running; readonly url: string }> {
  const [client, peer, http] = (await freePorts(3)) as [number, number, number];
  const endpoint = `http://127.0.0.1:${client}`;
  await startRollcall(scope, serverArgs(memoryDirectory(scope), { client, peer }));
  const cluster = networkClient({ endpoints: [endpoint], clock: realClock, random: systemRandom, log: silentLogger });
  scope.teardown(() => cluster.close());
  const registry = new BusyRegistry({
    client: cluster,
    instances: wholeNumber('instances', values.instances),
    services: wholeNumber('services', values.services),
    changesPerSecond: wholeNumber('changes', values.changes),
  });
  await registry.fill();
  const address = ['--http-addr', `127.0.0.1:${http}`, '--advertise', '127.0.0.1', '--node', 'host-0'];
  const agent = await startRollcall(scope, ['agent', '--endpoints', endpoint, ...address]);
  registry.start();
  scope.teardown(() => {
    registry.stop();
    console.log(`${registry.changes} changes, ${registry.failures} of them refused`);
  });
  return { agent, url: `http://127.0.0.1:${http}` };
}

/** Whole rounds, so that the page always looks the same afterwards. */
async function press(page: Page, untilMs: number): Promise<void> {
  while (performance.now() < untilMs) {
    for (const key of keys) {
      await page.keyboard.press(key);
      await pause(keyPauseMs);
    }
  }
}

/** `3 / 8 / 21`: median, 95 % and the longest. */
function spread(times: readonly InputTimes[], field: keyof InputTimes): string {
  const sorted = times.map((each) => each[field]).sort((a, b) => a - b);
  const at = (part: number): string => (sorted[Math.ceil(part * sorted.length) - 1] ?? 0).toFixed(0);
  return `${at(0.5)} / ${at(0.95)} / ${at(1)}`;
}

async function perUpdate(meter: PageMeter): Promise<string> {
  const [updates, before] = [await meter.updates(), await meter.mainThread()];
  await pause(quietMs);
  const [count, after] = [(await meter.updates()) - updates, await meter.mainThread()];
  const partOf = (name: keyof MainThreadTimes): string => ((after[name] - before[name]) / count).toFixed(1);
  return `script ${partOf('script')}, layout ${partOf('layout')}, style ${partOf('style')}, all ${partOf('all')} ms`;
}

async function measure(): Promise<void> {
  const { agent, url } = await startBusyAgent();
  const { page, complaints } = await openPage(scope, `${url}/ui/`);
  const { page: empty } = await openPage(scope, 'about:blank');
  const [meter, control] = [await PageMeter.attach(page), await PageMeter.attach(empty)];
  await pause(settleMs);
  console.log(`processor time of the page for an update: ${await perUpdate(meter)}`);
  if (values.profile) console.log((await meter.profile(() => press(page, performance.now() + quietMs))).join('\n'));

  console.log(
    'delay: from a key until the page handles it; frame: until the result is drawn (50 % / 95 % / all), in ms',
  );
  const startMs = performance.now();
  const agentSeconds = processSeconds(agent.pid);
  const agentPercent = (): number =>
    ((processSeconds(agent.pid) - agentSeconds) / (performance.now() - startMs)) * 1000 * 100;
  const all: InputTimes[] = [];
  const heaps: number[] = [];
  let firstSummary: HeapSummary | undefined;
  for (let minute = 1; minute <= minutes; minute++) {
    const endMs = startMs + minute * 60_000;
    await press(page, endMs - emptyMs);
    const times = await meter.inputTimes();
    all.push(...times);
    await press(empty, endMs);
    const idle = await control.inputTimes();
    heaps.push((await meter.heapBytes()) / 1e6);
    firstSummary ??= await meter.heapSummary();
    console.log(
      `minute ${minute}: delay ${spread(times, 'delayMs')}, frame ${spread(times, 'paintMs')}` +
        ` (empty page: ${spread(idle, 'delayMs')}, ${spread(idle, 'paintMs')}); heap ${heaps.at(-1)!.toFixed(1)} MB;` +
        ` agent ${agentPercent().toFixed(1)} % of a core, ${(residentBytes(agent.pid) / 1e6).toFixed(0)} MB`,
    );
  }
  if (minutes === 0) return;
  const late = all.filter(({ delayMs }) => delayMs >= goals.delayMs).length;
  const isFlat = heaps.at(-1)! <= goals.growth * heaps[0]!;
  console.log(
    `${late} of ${all.length} keys waited for ${goals.delayMs} ms or longer: ${late === 0 ? 'met' : 'missed'}`,
  );
  console.log(
    `heap of the page ${heaps[0]!.toFixed(1)} -> ${heaps.at(-1)!.toFixed(1)} MB: ${isFlat ? 'met' : 'missed'}`,
  );
  console.log(`agent below ${goals.agentPercent} %: ${agentPercent() < goals.agentPercent ? 'met' : 'missed'}`);
  if (!isFlat) console.log(growth(firstSummary!, await meter.heapSummary(), 8).join('\n'));
  if (complaints.length > 0) console.log('the page complained:', complaints);
}

try {
  await measure();
} finally {
  await closeBrowser();
  for (const end of ends) await end();
}
