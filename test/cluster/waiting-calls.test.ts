// Blocking calls in a cluster whose members fail: a client that waits for a lock keeps waiting when
// the leader fails, and calls that require a leader end on a member that is left alone.

import grpc from '@grpc/grpc-js';
import test from 'ava';
import { RangeRequest, WatchCreateRequest, WatchRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { TestCluster } from '../harness/cluster.ts';
import { postJson } from '../harness/endpoints.ts';
import { eventually } from '../harness/eventually.ts';
import { grpcCalls, grpcOutcome } from '../harness/grpc-calls.ts';
import { nextEvent } from '../harness/next-event.ts';

test('a waiting lock survives the loss of the leader; calls that require a leader end if there is none', async (t) => {
  const cluster = await TestCluster.start(t, 3);
  const addresses = cluster.members.map(({ endpoint }) => endpoint.slice('http://'.length));
  const statuses = await Promise.all(
    addresses.map(async (address) => {
      await postJson(address, 'kv/range', { key: 'eA==' });
      return JSON.parse((await postJson(address, 'maintenance/status', {})).body);
    }),
  );
  const leads = statuses.findIndex(({ header, leader }) => header.member_id === leader);
  const [one, other] = [0, 1, 2].filter((index) => index !== leads);
  const here = grpcCalls(t, addresses[one!]!);
  const there = grpcCalls(t, addresses[other!]!);

  for (const id of [1n, 2n]) await there.unary(methods.leaseGrant, { id, ttl: 100 });
  const name = Buffer.from('m');
  const held = await there.unary(methods.lock, { name, lease: 1n });
  const waiting = here.unary(methods.lock, { name, lease: 2n });
  const line = RangeRequest.create({ key: Buffer.from('m/'), rangeEnd: Buffer.from('m0') });
  await eventually('both calls wait for the lock', async () => (await here.unary(methods.range, line)).count === 2);

  await cluster.members[leads]!.process!.end('SIGKILL');
  await eventually(
    'the lock is released',
    async () => (await grpcOutcome(there.unary(methods.unlock, { key: held.key }))) === 'ok',
  );
  t.is((await waiting).key.toString(), 'm/2');

  const required = new grpc.Metadata();
  required.set('hasleader', 'true');
  const watch = here.bidi(methods.watch, {}, required);
  const ended = nextEvent(watch, 'error') as Promise<[grpc.ServiceError]>;
  watch.on('data', () => {});
  watch.write(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key: name }) }));
  await cluster.members[other!]!.process!.end('SIGKILL');
  const [error] = await ended;
  t.is(error.details, 'etcdserver: no leader');
  t.is(error.code, grpc.status.UNAVAILABLE);
  const stale = { ...line, serializable: true };
  t.is(await grpcOutcome(here.unary(methods.range, stale, {}, required)), 'UNAVAILABLE etcdserver: no leader');
  t.is((await here.unary(methods.range, stale)).count, 1);
});
