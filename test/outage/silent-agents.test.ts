// Short versions of run-silent-agents.ts.

import test, { type ExecutionContext } from 'ava';
import { isLost, type JournalEntry } from '../../registry/records/journal/journal-entry.ts';
import { runToEnd } from '../cli/verb-run.ts';
import { Etcd } from '../harness/etcd.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { silentAgents } from './silent-agents.ts';

/** Everybody was held and came back; then everybody died, and nobody deregistered anything. */
async function assertJournal(t: ExecutionContext, endpoint: string): Promise<void> {
  const instances = 20;
  const ends = new Map<string, JournalEntry>();
  await eventually('the journal has the end of every instance', async () => {
    const { stdout } = await runToEnd(['--endpoints', endpoint, '-w', 'json', 'service', 'history', '--since', '1h']);
    const entries = (JSON.parse(stdout) as JournalEntry[]).filter(({ kind }) => kind === 'instance');
    for (const entry of entries) ends.set(`${entry.service} ${entry.slot}`, entry);
    if ([...ends.values()].filter(({ after }) => after === undefined).length < instances) return false;
    const held = entries.filter(({ event }) => event === 'held');
    const back = entries.filter(({ event, after }) => event === 'released' && after !== undefined);
    const odd = [
      ...held.filter(({ cause }) => !/became unreachable, but it accepts/.test(cause)),
      ...back.filter(({ cause, actor }) => !/is back.*agent on host-/.test(cause + actor)),
    ];
    t.deepEqual(odd, []);
    t.true(held.length >= instances && back.length >= instances, stdout);
    t.deepEqual(
      entries.filter(({ event }) => event === 'deregistered'),
      [],
    );
    return true;
  });
  t.deepEqual(
    [...ends.values()].filter((entry) => !isLost(entry)),
    [],
  );
}

async function losesNothing(t: ExecutionContext, endpoint: string): Promise<void> {
  t.timeout(240_000);
  const { dns, incomplete, questions } = await silentAgents(t, { endpoint, leaseTtlSeconds: 3, silentMs: 6_000 });
  t.deepEqual(incomplete, [], dns.stderr);
  t.true(questions > 0);
  t.regex(dns.stderr, /many instances became unreachable together/, 'the leases have expired');
  await assertJournal(t, endpoint);
}

const title = 'if all agents go silent, no answer is lost, and dead instances leave the answers';

test.serial(title, async (t) => {
  const [client, peer] = await freePorts(2);
  await startRollcall(t, serverArgs(memoryDirectory(t), { client: client!, peer: peer! }));
  await losesNothing(t, `http://127.0.0.1:${client}`);
});

withEtcd.serial(`${title}, on etcd`, async (t) => losesNothing(t, (await Etcd.start(t)).endpoint));
