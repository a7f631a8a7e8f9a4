import { join } from 'node:path';
import test from 'ava';
import { LongPolls } from '../../../../agent/requests/long-polls.ts';
import { withinDescriptors } from '../../../../common/port/listener/descriptor-limit.ts';
import { DescriptorPool } from '../../../../common/runtime/limits/descriptor-pool.ts';
import { heldRequestsLimit } from '../../../../common/runtime/limits/held-requests.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { SocketShares } from '../../../../proxy/attempts/socket-shares.ts';
import { execute } from '../../../harness/rollcall.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { holderFor } from '../../../limits/agent-limits.ts';

test('a port is full while the process still has file descriptors', async (t) => {
  const module = join(import.meta.dirname, '..', '..', '..', '..', 'common', 'port', 'listener', 'descriptor-limit.ts');
  const print = `import(${JSON.stringify(module)}).then((it) => console.log(it.withinDescriptors(10000)))`;
  const { stdout } = await execute('sh', ['-c', `ulimit -n 256; exec "$0" -e '${print}'`, process.execPath]);
  // Without /proc, the limit is unknown.
  t.is(stdout.trim(), process.platform === 'linux' ? '192' : '10000');
  t.is(withinDescriptors(1), 1);
});

/** How often `take` succeeds in a row. */
function countOf(take: () => boolean): number {
  let count = 0;
  while (take()) count++;
  return count;
}

test('the first client of a consumer gets the pool, and that of another one half of its reserve', (t) => {
  const pool = new DescriptorPool(1024);
  const accounts = [pool.account('first', { forClaims: 128 }), pool.account('second', { forClaims: 100 })];
  const counts = accounts.map((account) =>
    countOf(() => {
      if (!account.admits(['client'])) return false;
      account.claim(['client']);
      account.count(1);
      return true;
    }),
  );
  t.deepEqual(counts, [764, 50]);
  t.deepEqual([pool.used, pool.max, pool.largestHolder()], [700, 700, 'first']);
  accounts[0]!.count(-764);
  t.true(accounts[1]!.admits(['client']));
});

/** The consumers of a host. Each function lets a client take one more, and returns whether it could. */
function hostWith(descriptors: number) {
  const pool = new DescriptorPool(descriptors);
  const shares = new SocketShares(0.75 * descriptors, pool);
  const size = heldRequestsLimit({ wanted: 5_000, connectionsMax: Math.min(20_000, 0.75 * descriptors) });
  const [api, port] = [pool.port('api', size.reserve), pool.port('etcd')];
  const polls = new LongPolls(new SimulatedClock(), seededRandom(1), size, api);
  const connections = new Map<string, number>();
  const consumers = {
    route: (service: string) => typeof shares.take({ target: { service, tag: undefined } }) !== 'string',
    waits(key: string) {
      if (!api.admitsConnection(api.held)) return false;
      api.count(1);
      const before = polls.limit.used;
      const [holder, { signal }] = [() => holderFor(`/v1/kv/${key}`, {}), new AbortController()];
      polls.wait({ key, holder, waitMs: 1_000, isKnown: () => true, signal }).catch(() => {});
      if (polls.limit.used === before) api.count(-1);
      return polls.limit.used > before;
    },
    port(address: string) {
      const has = connections.get(address) ?? 0;
      if (!port.admitsConnection(has)) return false;
      connections.set(address, has + 1);
      port.count(1);
      return true;
    },
  };
  return { consumers, used: () => shares.sockets.used + api.held + port.held };
}

for (const order of ['route waits port', 'waits route port', 'port waits route']) {
  test(`large clients that come in the order ${order} leave room for small ones and the process`, (t) => {
    const { consumers, used } = hostWith(1024);
    const takes = order.split(' ').map((name) => consumers[name]);
    for (const take of takes) countOf(() => take('large'));
    for (const take of takes) t.true(take('small') && take('small'));
    for (let client = 0; client < 100; client++) for (const take of takes) countOf(() => take(`client-${client}`));
    t.true(used() <= 1024 - 96);
  });
}

test('with 65,536 descriptors, a route and the waits of a host both reach their own limits', (t) => {
  const { consumers } = hostWith(65_536);
  t.is(
    countOf(() => consumers.waits('large')),
    5_000,
  );
  t.is(
    countOf(() => consumers.route('large')),
    24_576,
  );
});
