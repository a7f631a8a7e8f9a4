// Authentication is switched on and off while clients with a user work, directly and through a
// proxy. One member is stopped during each change, so it learns of it later than the others.

import test, { type ExecutionContext } from 'ava';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { consumeStream } from '../../common/client/service-stream.ts';
import { createMirror } from '../../common/client/watch/mirror.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { TestCluster } from '../harness/cluster.ts';
import { eventually } from '../harness/eventually.ts';
import { startRollcall } from '../harness/rollcall.ts';

const credentials = { user: 'root', password: 'root' };
const call = () => outgoingCall({ timeoutMs: 30_000 });
/** Leaves time for the members, which share the processors with the test. */
const pauseMs = 10;

/** Writes, follows its writes and renews a lease, all the time. */
function startClient(t: ExecutionContext, endpoint: string) {
  const shared = { clock: realClock, random: systemRandom, log: silentLogger };
  const client = networkClient({ endpoints: endpoint, credentials, ...shared });
  const counts = { written: 0, followed: 0, renewed: 0 };
  const problems: string[] = [];
  let isOver = false;

  const write = async (): Promise<void> => {
    while (!isOver) {
      const value = Buffer.from(`${counts.written + 1}`);
      await client.put(m.PutRequest.create({ key: Buffer.from(endpoint), value }), call());
      counts.written++;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  };
  const writing = write().catch((error: Error) => problems.push(`put: ${error.message}`));
  const mirror = createMirror(client, {
    prefix: endpoint,
    onSnapshot: () => {},
    onChange: (events) => {
      counts.followed = Number(events.at(-1)?.kv?.value);
    },
    onConnection: (state, error) => {
      if (state === 'lost') problems.push(`watch: ${error?.message}`);
    },
    ...shared,
  });
  const renewal = consumeStream<m.LeaseKeepAliveRequest, m.LeaseKeepAliveResponse>(
    (stream, out) => client.leaseKeepAlive(stream, out),
    {},
    {
      message: () => {
        counts.renewed++;
        setTimeout(() => renewal.send({ id: 7n }), pauseMs);
      },
      end: (error) => problems.push(`keepalive: ${error?.message}`),
    },
  );
  renewal.send({ id: 7n });
  t.teardown(async () => {
    isOver = true;
    renewal.cancel();
    mirror.close();
    await writing;
    await client.close();
  });
  return {
    problems,
    /** Each of its calls has worked again, or one has failed. */
    async goesOn(): Promise<void> {
      const before = { ...counts };
      const names = ['written', 'followed', 'renewed'] as const;
      await eventually(
        () => `${endpoint} goes on: ${JSON.stringify([before, counts])}`,
        () => problems.length > 0 || names.every((name) => counts[name] > before[name] + 1),
      );
    },
  };
}

test('no call with a user fails while authentication is switched on and off', async (t) => {
  const cluster = await TestCluster.start(t, 3, ['--bcrypt-cost=4']);
  const proxy = await startRollcall(t, ['proxy', '--listen-addr=127.0.0.1:0', `--endpoints=${cluster.endpoints}`]);
  const admin = cluster.client();
  await admin.leaseGrant(m.LeaseGrantRequest.create({ id: 7n, ttl: 600 }), call());
  await admin.userAdd(m.AuthUserAddRequest.create({ name: 'root', password: 'root' }), call());
  await admin.roleAdd(m.AuthRoleAddRequest.create({ name: 'root' }), call());
  await admin.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }), call());
  const clients = [...cluster.endpoints, await proxy.readyUrl()].map((endpoint) => startClient(t, endpoint));
  const goOn = () => Promise.all(clients.map((client) => client.goesOn()));
  await goOn();
  const root = networkClient({
    ...{ endpoints: cluster.endpoints, credentials, clock: realClock, random: systemRandom, log: silentLogger },
  });
  t.teardown(() => root.close());
  for (const [index, isOn] of [true, false, true].entries()) {
    const late = cluster.members[index]!.process!;
    late.kill('SIGSTOP');
    const changed = isOn
      ? root.authEnable(m.AuthEnableRequest.create(), call())
      : root.authDisable(m.AuthDisableRequest.create(), call());
    // Without the stopped member, if it is not the one that was asked.
    await Promise.race([changed, new Promise((resolve) => setTimeout(resolve, 200))]);
    late.kill('SIGCONT');
    await changed;
    await goOn();
  }
  t.deepEqual(
    clients.flatMap(({ problems }) => problems),
    [],
  );
});

test('authentication is set up while a member is away, which then knows it, too', async (t) => {
  const cluster = await TestCluster.start(t, 3, ['--bcrypt-cost=4']);
  const away = cluster.members[2]!;
  await away.process!.end('SIGKILL');
  const admin = cluster.client(cluster.members.slice(0, 2).map(({ endpoint }) => endpoint));
  const root = m.AuthUserAddRequest.create({ name: 'root', password: 'root' });
  await eventually('the others to notice, and take a password', async () => {
    try {
      return await admin.userAdd(root, call());
    } catch {
      return false;
    }
  });
  await admin.roleAdd(m.AuthRoleAddRequest.create({ name: 'root' }), call());
  await admin.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }), call());
  await admin.authEnable(m.AuthEnableRequest.create(), call());
  await cluster.startMember(away, ['--bcrypt-cost=4']);
  const range = m.RangeRequest.create({ key: Buffer.from('a') });
  await t.throwsAsync(async () => cluster.client([away.endpoint]).range(range, call()), {
    message: /user name is empty/,
  });
});
