import { LeaseRevokeResponse } from '../../common/wire/api/generated/messages.ts';
import { eventually } from '../harness/eventually.ts';
import { withTools } from '../harness/tools.ts';
import { digShort, startDns } from './harness/running-dns.ts';

withTools('dig')('queries are answered while a stopping responder says goodbye to the cluster', async (t) => {
  const { role, port, etcd } = await startDns(t, [], { '/rollcall/services/web/web-1': '10.0.0.1:80' });
  await eventually('the cluster knows the responder', () => etcd.leases.size > 0);
  const calls: (() => void)[] = [];
  etcd.service.leaseRevoke = () => new Promise((resolve) => calls.push(() => resolve(LeaseRevokeResponse.create())));
  const stopped = role.stop();
  await eventually('it says goodbye', () => calls.length > 0);
  t.deepEqual(await digShort(port, 'web.service.rollcall.internal'), ['10.0.0.1']);
  etcd.service.leaseRevoke = async () => LeaseRevokeResponse.create();
  for (const answer of calls) answer();
  await stopped;
});
