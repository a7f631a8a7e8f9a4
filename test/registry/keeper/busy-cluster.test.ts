// What the keeper decides while the cluster refuses its calls, or does not answer them.

import test, { type ExecutionContext } from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import type { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { progressRecord } from '../../../registry/records/keeper/keeper-keys.ts';
import { SilentWorld } from './silent-world.ts';

const refuse = (): Promise<never> => Promise.reject(apiError('tooManyRequests'));
const hang = (): Promise<never> => new Promise(() => {});

async function fleet(t: ExecutionContext, ...hosts: readonly number[]): Promise<SilentWorld> {
  const world = new SilentWorld();
  t.teardown(() => world.close());
  world.candidate();
  await world.clock.runFor(1_000);
  for (const host of hosts) world.agent(host);
  await world.clock.runFor(1_000);
  return world;
}

test('an instance is held if the reads about its service are refused, or never answered', async (t) => {
  for (const fault of [refuse, hang]) {
    const world = await fleet(t, 1, 2, 3);
    world.etcd.service.range = fault;
    world.silence(1);
    await world.clock.runFor(21_000);
    t.is(world.heldKeys.length, 1);
  }
});

test('an instance is held if the leases of the others are unknown', async (t) => {
  const world = await fleet(t, 1, 2, 3);
  world.etcd.service.leaseTimeToLive = refuse;
  world.silence(1);
  await world.clock.runFor(21_000);
  t.is(world.heldKeys.length, 1);
});

test('few reads run at once, and only the one that was refused is sent again', async (t) => {
  const world = await fleet(t, 1, 2, 3);
  for (let index = 0; index < 150; index++) world.write(1, {}, `s${index}`);
  const { service } = world.etcd;
  const { range } = service;
  const reads: string[] = [];
  let running = 0;
  let runningMax = 0;
  service.range = async (request, call) => {
    const key = request.key.toString();
    const isFirst = !reads.includes(key);
    reads.push(key);
    runningMax = Math.max(runningMax, ++running);
    await new Promise<void>((resolve) => world.clock.after(5, resolve));
    running--;
    return isFirst && key.endsWith('/web/') ? refuse() : range(request, call);
  };
  world.silence(1);
  await world.clock.runFor(17_000);
  t.true(runningMax <= 32, `${runningMax} reads at once`);
  t.is(reads.filter((key) => /\/services\/./.test(key)).length, 152);
  t.is(world.heldKeys.length, 150, 'web has other instances');
});

test('an instance that expires while the reads are refused counts among those that went silent', async (t) => {
  const world = await fleet(t, 1, 3);
  world.agent(2);
  const { service } = world.etcd;
  const { range } = service;
  const isPresent = (host: number) => world.etcd.rows.has(world.keyOf(host));
  service.range = (request, call) => (!isPresent(1) && isPresent(2) ? refuse() : range(request, call));
  world.silence(1, 2);
  world.answers.length = 0;
  await world.clock.runFor(21_000);
  t.deepEqual(world.web(), [1, 2, 3]);
  t.deepEqual(world.answers, [3]);
});

test('progress does not pass an expiry before its hold is written', async (t) => {
  const world = await fleet(t, 1);
  const { service } = world.etcd;
  const { txn } = service;
  const writesHold = ({ success }: TxnRequest) => success.some(({ requestTxn }) => requestTxn !== undefined);
  service.txn = (request, call) => (writesHold(request) ? refuse() : txn(request, call));
  const before = world.etcd.values[progressRecord.key()];
  world.silence(1);
  await world.clock.runFor(60_000);
  t.is(world.etcd.values[progressRecord.key()], before);
  service.txn = txn;
  await world.clock.runFor(2_000);
  t.is(world.heldKeys.length, 1);
  t.not(world.etcd.values[progressRecord.key()], before);
});
