// Changes acknowledged through one member apply to the others immediately, although they execute
// them slightly later.

import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  AlarmType,
  PutRequest,
  RangeRequest,
} from '../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../harness/cluster.ts';

const rounds = 30;
const call = () => outgoingCall({ timeoutMs: 10_000 });

test('once an alarm is disarmed through one member, no other refuses writes or reads because of it', async (t) => {
  t.timeout(240_000);
  const cluster = await TestCluster.start(t, 3);
  const clients = cluster.endpoints.map((endpoint) => cluster.client([endpoint]));
  const key = Buffer.from('a');
  const { ACTIVATE, DEACTIVATE } = AlarmRequestAlarmAction;
  await clients[0]!.put(PutRequest.create({ key }), call());
  for (let round = 0; round < rounds; round++) {
    const [through, next] = [clients[round % 3]!, clients[(round + 1) % 3]!];
    const alarm = round % 2 === 0 ? AlarmType.NOSPACE : AlarmType.CORRUPT;
    await through.alarm(AlarmRequest.create({ action: ACTIVATE, memberId: 123n, alarm }), call());
    // Each member has applied it once it has answered a linearized read, even if that read is
    // rejected.
    await Promise.all(
      clients.map((client) => Promise.resolve(client.range(RangeRequest.create({ key }), call())).catch(() => {})),
    );
    await through.alarm(AlarmRequest.create({ action: DEACTIVATE, memberId: 123n, alarm }), call());
    await next.range(RangeRequest.create({ key }), call());
    await through.alarm(AlarmRequest.create({ action: ACTIVATE, memberId: 123n, alarm }), call());
    await through.alarm(AlarmRequest.create({ action: DEACTIVATE, memberId: 123n, alarm }), call());
    await next.put(PutRequest.create({ key }), call());
  }
  t.pass();
});
