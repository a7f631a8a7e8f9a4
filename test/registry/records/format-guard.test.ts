import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { RangeRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { withFormatGuard } from '../../../registry/records/format-guard.ts';
import { ModelEtcd } from '../../harness/model-etcd.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

test("the read of the format gets a command's whole time limit", async (t) => {
  const clock = new SimulatedClock();
  const { service } = new ModelEtcd(clock);
  const limitsMs: unknown[] = [];
  const range: Service['range'] = (request, call) => {
    limitsMs.push(call.timeoutMs);
    return service.range(request, call);
  };
  const client = withFormatGuard({ ...service, range }, { clock, log: silentLogger, readTimeoutMs: 30_000 });

  const read = client.range(RangeRequest.create({ key: Buffer.from('a') }), outgoingCall({ timeoutMs: 30_000 }));
  await clock.outcome(Promise.resolve(read));

  t.deepEqual(limitsMs, [30_000, 30_000]);
});
