// Processes of 0.6.0 beside this release: each is refused, and is told how to upgrade.

import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { foundCluster, hostNode } from '../harness/joined-cluster.ts';
import { missingRelease, refusedRelease, releaseBin } from '../harness/releases.ts';
import { memoryDirectory, rollcallBin, spawnProgram } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';

const test = testUnless(missingRelease(refusedRelease));
const refusal = /release 0\.6\.0 cannot run beside .*upgrade every machine to 0\.7\.0 first/;

test('a member of 0.6.0 is refused, and both logs say why', async (t) => {
  const urls = (await freePorts(4)).map((port) => `http://127.0.0.1:${port}`);
  const members = [rollcallBin, releaseBin(refusedRelease)].map((bin, at) =>
    spawnProgram(t, [
      process.execPath,
      bin,
      'server',
      `--name=m${at}`,
      `--data-dir=${memoryDirectory(t)}`,
      `--initial-cluster=m0=${urls[0]},m1=${urls[1]}`,
      ...['listen-peer', 'initial-advertise-peer'].map((flag) => `--${flag}-urls=${urls[at]}`),
      ...['listen-client', 'advertise-client'].map((flag) => `--${flag}-urls=${urls[2 + at]}`),
    ]),
  );
  for (const member of members) await eventually('the refusal', () => refusal.test(member.output()));
  t.notRegex(members[0].output(), /became leader|new leader/);
});

test('a host of 0.6.0 registers nothing, and doctor names it', async (t) => {
  const [core] = await foundCluster(t, 1);
  const host = await hostNode(t, 'aged');
  host.bin = releaseBin(refusedRelease);
  await host.start(await core.token('--services=web'));
  await host.logs(refusal);
  await host.register('web').catch(() => {}); // it may say that the cluster refuses
  const doctor = () => core.run('doctor').catch(({ message }) => message);
  await eventually('the finding', async () => /older than 0\.7\.0.*aged/.test(await doctor()));
  t.is(await core.run('get', '--prefix', '--keys-only', '/rollcall/services/'), '');
});
