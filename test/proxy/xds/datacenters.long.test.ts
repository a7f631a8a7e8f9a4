// Zones and failover for a real gRPC client, with two datacenters.

import test from 'ava';
import { eventually } from '../../harness/eventually.ts';
import { rawClient, slotsOf } from './raw-client.ts';
import { reaches, startXdsSite } from './xds-site.ts';

test('a gRPC client prefers its zone, falls back to another datacenter, and is waited for by a drain there', async (t) => {
  const [here, there] = await Promise.all([startXdsSite(t, ['--zone=a']), startXdsSite(t, ['--datacenter=dc2'])]);
  const [near, other] = [
    await here.serve('web', 'near', { zone: 'a', isGuarded: true }),
    await here.serve('web', 'other', { zone: 'b', isGuarded: true }),
  ];
  const far = await there.serve('web', 'far');
  await here.must(`datacenter add dc2 --urls ${there.endpoint}`);
  await there.must(`datacenter add dc1 --urls ${here.endpoint}`);
  await here.must('service policy set web --prefer-zone --failover dc2');
  const prioritiesAre = (expected: string) =>
    eventually(expected, async () => {
      const { fallbacks, instances } = await (await fetch(`${here.api}/v1/rollcall/resolve/web`)).json();
      return [...instances, ...fallbacks].map(({ id, priority }) => `${id}=${priority}`).join(' ') === expected;
    });
  const client = await here.dial('node', 'web');

  await prioritiesAre('near=0 other=1 far=2');
  await reaches(client, ['near']);
  await near.stop();
  await reaches(client, ['other']);
  await other.stop();
  await reaches(client, ['far']);

  const slow = client.slowCall({ delayMs: 4_000 });
  await eventually('the call is open', () => far.open === 1);
  t.regex((await there.must('service drain web far')).stderr, /at web\/far from .* through host on host-a in dc1/);
  await far.stop();
  t.deepEqual((await slow.report()).errors, []);

  await there.must('service drain web far --undo');
  await prioritiesAre('near=0 other=1 far=2');
  const stream = rawClient(t, here.xdsPort).subscribe(['web']);
  await stream.accept();
  await here.must('put /rollcall/routing/intentions/web {"mode":"enforce","callers":["billing"],"networks":[]}');
  await prioritiesAre('near=0 other=1');
  t.deepEqual(slotsOf(await stream.accept()), ['near', 'other']);
});
