// One client floods a member: the others are served, and metrics and `doctor` say who it is.

import test from 'ava';
import { loadFindings } from '../../../cli/doctor/load-findings.ts';
import { networkClient } from '../../../common/client/network-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { rollcallEndpoint } from '../../harness/endpoints.ts';
import { runToEnd } from '../verb-run.ts';

test('a client is named only if it causes much work, and with a warning only if writes wait', (t) => {
  const stateOf = (cost: number, waiting: number) => {
    const labels = '{client="user ci",peer="10.0.0.7:41234"}';
    const text = `rollcall_writes_waiting ${waiting}\nrollcall_busiest_client_share${labels} 0.97\nrollcall_busiest_client_cost_per_second${labels} ${cost}\n`;
    return loadFindings([{ member: 'm1', text }]).map(({ state, text }) => `${state}: ${text}`);
  };
  const busiest = 'user ci causes 97% of the work of member m1, most of it from 10.0.0.7:41234';
  t.deepEqual(stateOf(10, 0), []);
  t.deepEqual(stateOf(9_000, 0), [`ok: ${busiest}`]);
  t.deepEqual(stateOf(9_000, 30), [`warning: 30 writes wait for their turn: ${busiest}`]);
  t.deepEqual(loadFindings([{ member: 'm1', text: '' }]), []);
});

test('doctor names the client that floods a member, and none of its writes is refused', async (t) => {
  const url = `http://${await rollcallEndpoint(t)}`;
  const client = networkClient({ endpoints: [url], clock: realClock, random: systemRandom, log: silentLogger });
  t.teardown(() => client.close());
  const success = Array.from({ length: 100 }, (_, at) =>
    m.RequestOp.create({ requestPut: m.PutRequest.create({ key: Buffer.from(`/app/${at}`) }) }),
  );
  const write = async () => client.txn(m.TxnRequest.create({ success }), outgoingCall({ timeoutMs: 120_000 }));
  let isOver = false;
  const writers = Array.from({ length: 200 }, async () => {
    for (let calls = 0; calls < 50 && !isOver; calls++) await write();
  });
  await write();
  const { stdout } = await runToEnd(['doctor', '--endpoints', url]);
  isOver = true;
  await Promise.all(writers);
  t.regex(
    stdout,
    /load: .*address 127\.0\.0\.1 causes \d+% of the work of member .*, most of it from 127\.0\.0\.1:\d+/,
  );
});
