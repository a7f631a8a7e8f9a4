// Whether the cluster can lose a member, as each member's dashboard tells it, also while others are
// dead.

import test from 'ava';
import type { ClusterFacts } from '../../common/client/member-facts.ts';
import type { Update } from '../../dashboard/messages.ts';
import { readEvents } from '../../dashboard/page/browser/event-stream.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

test('the dashboard of a member knows who leads, who is silent, and how many more may fail', async (t) => {
  const cluster = await TestCluster.start(t, 3);
  const [first, second, third] = cluster.members;
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const response = await fetch(`${first!.endpoint}/ui/data/stream`, { signal: stop.signal });
  let facts: ClusterFacts | undefined;
  const reading = readEvents(response.body! as ReadableStream<Uint8Array>, ({ name, data }) => {
    if (name === 'update') facts = (JSON.parse(data) as Update).cluster ?? facts;
  });
  reading.catch(() => {});
  const shows = (spare: number, silent: number): Promise<ClusterFacts> =>
    eventually(
      () => `${silent} silent members and ${spare} to spare: ${JSON.stringify(facts)}`,
      () => {
        const isSo = facts?.members.filter(({ role }) => role === 'silent').length === silent && facts.spare === spare;
        return isSo ? facts : undefined;
      },
    );
  const { leader, members } = await shows(1, 0);
  t.deepEqual(
    members.map(({ name }) => name).sort(),
    cluster.members.map(({ name }) => name),
  );
  t.is(members.find(({ role }) => role === 'leader')?.name, leader);
  await third!.process!.end('SIGKILL');
  await shows(0, 1);
  await second!.process!.end('SIGKILL');
  t.is((await shows(-1, 2)).leader, '');
});
