// A member that goes silent without closing its connections, as the whole client deals with it.

import test from 'ava';
import { createClient } from '../../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../../common/log.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import { PutRequest, RangeRequest } from '../../../../common/wire/api/generated/messages.ts';
import type { CallOptions } from '../../../../common/wire/grpc/client-call.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';
import { FakeNetwork } from '../fake-dial.ts';

async function connected() {
  const clock = new SimulatedClock();
  const network = new FakeNetwork();
  const endpoints = ['a:1', 'b:1', 'c:1'];
  for (const endpoint of endpoints) network.identities.set(endpoint, { leader: 1n });
  const parts = { clock, random: seededRandom(1), log: silentLogger };
  const client = createClient({ ...parts, endpoints, inOrder: true, dial: network.dial });
  const sent: string[] = [];
  /** How long a member takes for a call other than `status`. */
  const delaysMs = new Map<string, number>();
  const after = (delayMs: number, answer: unknown, { signal }: CallOptions = {}): Promise<never> =>
    new Promise((resolve, reject) => {
      if (Number.isFinite(delayMs)) clock.after(delayMs, () => resolve(answer as never));
      signal?.addEventListener('abort', () => reject(apiError('requestCancelled')));
    });
  network.answer = (endpoint, { name }, _, options) => {
    sent.push(`${name} ${endpoint}`);
    return after(delaysMs.get(endpoint) ?? 0, endpoint, options);
  };
  const range = (): Promise<unknown> => Promise.resolve(client.range(RangeRequest.create(), outgoingCall()));
  const put = (isRepeatable = false): Promise<unknown> =>
    Promise.resolve(client.put(PutRequest.create(), outgoingCall({ isRepeatable })));
  /** The member answers nothing for this long, and then what it has received. */
  const freeze = (endpoint: string, forMs = Number.POSITIVE_INFINITY): void => {
    network.fates.set(endpoint, 'ignore');
    network.connection(endpoint).unary = ({ name }, _, options) => {
      if (name !== 'status') sent.push(`${name} ${endpoint}`);
      return after(forMs, name === 'status' ? network.status(endpoint) : endpoint, options);
    };
  };
  await clock.outcome(range());
  sent.length = 0;
  return { clock, network, sent, delaysMs, range, put, freeze };
}

test('a read goes to another member within three seconds, and later calls start there', async (t) => {
  const { clock, sent, range, put, freeze } = await connected();
  freeze('a:1');
  const startMs = clock.monotonicMs();
  t.is(await clock.outcome(range()), 'b:1');
  t.true(clock.monotonicMs() - startMs < 3_000);
  await clock.outcome(put());
  t.deepEqual(sent, ['range a:1', 'range b:1', 'put b:1']);
});

test('a write stays with its member, unless its caller allows a repeat', async (t) => {
  const { clock, sent, put, freeze } = await connected();
  freeze('a:1', 4_000);
  t.deepEqual(await clock.outcome(Promise.all([put(), put(true)])), ['a:1', 'b:1']);
  t.deepEqual(sent, ['put a:1', 'put a:1', 'put b:1']);
});

test('writes after a quiet time avoid a member that has gone silent meanwhile', async (t) => {
  const { clock, sent, put, freeze } = await connected();
  freeze('a:1');
  await clock.runFor(7_000);
  const startMs = clock.monotonicMs();
  t.deepEqual(await clock.outcome(Promise.all([put(), put()])), ['b:1', 'b:1']);
  t.true(clock.monotonicMs() - startMs < 3_000);
  t.deepEqual(sent, ['put b:1', 'put b:1']);
});

test('a read passes two silent members', async (t) => {
  const { clock, network, range, freeze } = await connected();
  freeze('a:1');
  network.fates.set('b:1', 'ignore');
  t.is(await clock.outcome(range()), 'c:1');
});

test('a read passes a second silent member that is connected, also if both have paused before', async (t) => {
  const { clock, network, range, freeze } = await connected();
  for (const endpoint of ['a:1', 'b:1']) {
    const connection = network.connection(endpoint);
    const { unary } = connection;
    freeze(endpoint, 2_400);
    await clock.outcome(range());
    await clock.runFor(10_000);
    connection.unary = unary;
  }
  const inUse = (await clock.outcome(range())) as string;
  const left = inUse === 'c:1' ? 'b:1' : 'c:1';
  for (const endpoint of ['a:1', 'b:1', 'c:1']) if (endpoint !== left) freeze(endpoint);
  const startMs = clock.monotonicMs();
  t.is(await clock.outcome(range()), left);
  t.true(clock.monotonicMs() - startMs < 3_000);
});

test('a slow call at a member that works is left alone', async (t) => {
  const { clock, network, delaysMs, range } = await connected();
  delaysMs.set('a:1', 30_000);
  t.is(await clock.outcome(range()), 'a:1');
  t.deepEqual(network.attempts, ['a:1']);
});

test('a read waits for a silent member if no other can be reached', async (t) => {
  const { clock, network, sent, range, freeze } = await connected();
  freeze('a:1', 4_000);
  for (const other of ['b:1', 'c:1']) network.fates.set(other, 'refuse');
  t.is(await clock.outcome(range()), 'a:1');
  t.deepEqual(sent, ['range a:1']);
});

test('a read leaves a member that is cut off from its leader', async (t) => {
  const { clock, network, delaysMs, range } = await connected();
  delaysMs.set('a:1', Number.POSITIVE_INFINITY);
  network.identities.set('a:1', { leader: 0n });
  t.is(await clock.outcome(range()), 'b:1');
});

test('a read moves twice at most, however long all members keep it waiting', async (t) => {
  const { clock, network, sent, delaysMs, range } = await connected();
  for (const endpoint of ['a:1', 'b:1', 'c:1']) {
    delaysMs.set(endpoint, 30_000);
    network.identities.set(endpoint, { leader: 0n });
  }
  await clock.outcome(range());
  t.is(sent.length, 3);
});
