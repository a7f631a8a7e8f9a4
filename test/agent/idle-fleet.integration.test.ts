// etcd keeps every revision until it is compacted, so a fleet in which nothing changes must not
// write. CI runs this on the newest etcd too.

import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { leasesOf } from '../../dashboard/service-details.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { startRollcall } from '../harness/rollcall.ts';
import { withEtcd } from '../harness/tools.ts';
import { host, put, settled } from './agent-host.ts';

withEtcd('an audit of unchanged registrations writes nothing, and the dashboard knows their lease', async (t) => {
  // Audits are one TTL apart.
  const { etcd, start, holds } = await host(t, '10s');
  const [dns] = await freePorts(1);
  await startRollcall(t, ['dns', `--endpoints=${etcd.endpoint}`, `--listen=127.0.0.1:${dns}`]);
  const agent = await start();
  await put(`${agent.http}/v1/agent/service/register`, { Name: 'web', Port: 8080 });
  await holds(['web/web passing']);
  await settled(agent);
  const count = async (name: string): Promise<number> => {
    const metrics = await (await fetch(`${agent.http}/metrics`)).text();
    return Number(new RegExp(`^rollcall_agent_\\w*${name}_total (\\d+)`, 'm').exec(metrics)![1]);
  };
  const [audits, puts] = [await count('audits'), await count('puts')];
  await eventually('the next audit', async () => (await count('audits')) > audits);
  t.deepEqual([await count('repairs'), await count('puts')], [0, puts]);
  const [lease] = (await leasesOf(etcd.client, 'web', outgoingCall())).values();
  t.truthy(lease);
});
