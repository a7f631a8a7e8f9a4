// Commands for joining, at a core node that has not stored a CA yet.

import test from 'ava';
import { firstAuthority, newGeneration } from '../../access/trust/authority.ts';
import { runVerb } from '../../cli/main.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { authorityRecord } from '../../registry/records/access/join-records.ts';
import { startCoreNode } from './core-node.ts';
import { recordedEnvironment, runToEnd } from './verb-run.ts';

test('a command waits for the CA of a cluster that is being founded, and then gives up', async (t) => {
  const endpoints = `--endpoints=${await startCoreNode(t)}`;
  const list = async (duringPause: () => Promise<unknown>) => {
    const { complaints, environment } = recordedEnvironment();
    const after = (ms, action) => realClock.after(ms === 200 ? 0 : ms, () => pause(ms).then(action));
    const pause = async (ms) => ms === 200 && duringPause();
    const exitCode = await runVerb([endpoints, 'join-token', 'list'], {
      ...environment,
      clock: { ...realClock, after },
    });
    return `${exitCode} ${complaints()}`;
  };
  const authority = JSON.stringify(firstAuthority([newGeneration('first')], 0));

  t.regex(await list(async () => {}), /^1 .*has no CA of its own/);
  t.regex(await list(() => runToEnd([endpoints, 'put', authorityRecord.key(), authority])), /^0 /);
});
