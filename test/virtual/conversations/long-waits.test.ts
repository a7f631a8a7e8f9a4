// Generated conversations with pauses of minutes and hours, directly and through the proxy, on the
// simulated clock. disturbed.integration.test.ts has lost packets and restarts.

import { loadCLibrary } from '../../../common/linux/c-library.ts';
import { testUnless } from '../../harness/tools.ts';
import { disagreements, report } from './comparison.ts';
import { generate, hours } from './generator.ts';
import { chosenSeeds, inBatches, replayHint } from './seeds.ts';
import { SimulatedStage } from './simulated-stage.ts';

/** Without the C library, the proxy cannot tell every reset from an orderly end. */
const test = testUnless((await loadCLibrary()) === undefined ? 'needs Linux' : undefined);

const batchSize = 50;
/** By default, fail2ban bans after 5 failures in ten minutes, and MariaDB after 100 in a row. */
const probesMax = { inTenMinutes: 4, inAll: 50 } as const;

async function playBothWays(seed: number) {
  const conversation = generate(seed, hours);
  const stage = new SimulatedStage();
  const [direct, virtual] = await Promise.all([
    new SimulatedStage().play(conversation, 'direct'),
    stage.play(conversation, 'virtual'),
  ]);
  return { conversation, direct, virtual, probesAtMs: stage.probesAtMs };
}

function excessOf(probesAtMs: readonly number[]): string | undefined {
  const isDense = probesAtMs.some((ms, index) => probesAtMs[index + probesMax.inTenMinutes]! - ms < 600_000);
  if (!isDense && probesAtMs.length <= probesMax.inAll) return undefined;
  const firstSeconds = probesAtMs.slice(0, 8).map((ms) => Math.round(ms / 1000));
  return `the server got ${probesAtMs.length} empty connections, the first at ${firstSeconds.join(', ')} s`;
}

for (const seeds of inBatches(chosenSeeds(100), batchSize)) {
  test.serial(`conversations ${seeds[0]} to ${seeds.at(-1)} with long waits agree, with few probes`, async (t) => {
    const played = await Promise.all(seeds.map(playBothWays));
    const overProbed = played.flatMap(({ conversation, probesAtMs }) => {
      const excess = conversation.isOneAtATime ? undefined : excessOf(probesAtMs);
      return excess === undefined ? [] : [report(conversation, [excess])];
    });
    const reports = [...disagreements(played), ...overProbed];
    for (const text of reports) t.log(text);
    t.is(reports.length, 0, replayHint);
  });
}
