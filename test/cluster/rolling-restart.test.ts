// Members restart one by one, as in an upgrade, while clients write over connections old and new.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';

const key = Buffer.from('a');
const writersMax = 8;
const call = () => outgoingCall({ timeoutMs: 30_000, peer: '' });

test('a restart of every member, one after the other, fails no write', async (t) => {
  const cluster = await TestCluster.start(t, 3);
  let isOver = false;
  t.teardown(() => {
    isOver = true;
  });
  let written = 0;
  const failures: string[] = [];
  const write = async (isShort: boolean): Promise<void> => {
    const kept = cluster.client();
    while (!isOver) {
      const client = isShort ? cluster.client() : kept;
      try {
        await client.put(PutRequest.create({ key, value: key }), call());
        written++;
      } catch (error) {
        failures.push((error as Error).message);
      }
      if (isShort) await client.close();
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  };
  const writers = Array.from({ length: writersMax }, (_, index) => write(index % 2 === 0));
  for (const member of cluster.members) {
    const before = written;
    await eventually('some writes', () => written > before + 20);
    t.deepEqual(await member.process!.end('SIGTERM'), { code: 0, signal: null });
    await cluster.startMember(member);
  }
  isOver = true;
  await Promise.all(writers);
  t.deepEqual(failures, []);
});
