import test from 'ava';
import { HeldInstances } from '../../../agent/publish/previous-records.ts';
import { PutRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { heldKey, holdRecords } from '../../../registry/records/leases/held-record.ts';
import { agentHolder } from '../../../registry/records/leases/lease-record.ts';
import { TestNode, testCall } from '../../harness/test-node.ts';

test('an agent that looks for its holds gets the keys of other holds once, and never their values', async (t) => {
  const node = await TestNode.open();
  const hold = (host: string, id: string) => {
    const instance = JSON.stringify({ node: host, address: '10.0.0.1', port: 80 });
    const record = holdRecords.format({ sinceMs: 1, untilMs: 2, reason: '', holder: agentHolder, value: instance });
    const put = PutRequest.create({ key: Buffer.from(heldKey('web', `${host}~${id}~0`)), value: Buffer.from(record) });
    return node.clock.outcome(Promise.resolve(node.service.put(put, testCall)));
  };
  const received: string[] = [];
  const range: Service['range'] = async (request, call) => {
    const response = await node.service.range(request, call);
    received.push(...response.kvs.map(({ key, value }) => `${key}${value}`));
    return response;
  };
  const holds = new HeldInstances({ ...node.service, range }, 'host-a');
  const ids = async () => (await node.clock.outcome(holds.read())).map(({ slot }) => slot.split('~')[1]);
  await hold('host-ab', 'other');
  await hold('host-a', 'first');
  t.deepEqual(await ids(), ['first']);
  await hold('host-a', 'second');
  t.deepEqual(await ids(), ['first', 'second']);
  t.deepEqual(
    received.filter((text) => text.includes('other')),
    [heldKey('web', 'host-ab~other~0')],
  );
});
