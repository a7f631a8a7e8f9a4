// Serializable reads through the cache, compared with the model's state at the revision that each
// answer claims; and the guarantees that a connection has.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { type Random, seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { RangeRequest, type RangeResponse } from '../../../common/wire/api/generated/messages.ts';
import { proxiedEtcd } from './proxied.ts';

/**
 * A proxy in front of a member that may lag: `lag` is the age of its serializable answers in
 * revisions.
 */
function cached() {
  const member = { lag: 0, reads: 0, refuses: undefined as Error | undefined };
  const proxied = proxiedEtcd((etcd) => {
    const range = etcd.service.range;
    etcd.service.range = async (request, call) => {
      member.reads++;
      if (member.refuses !== undefined) throw member.refuses;
      const revision = etcd.revision - member.lag;
      const isCurrent = !request.serializable || member.lag === 0 || revision <= etcd.model.compactRevision;
      if (isCurrent) return range(request, call);
      if (request.revision > revision) throw apiError('futureRevision');
      const answer = etcd.model.range({ ...request, revision: request.revision || revision });
      return { ...answer, header: { ...etcd.header(), revision } };
    };
    etcd.service.roleRevokePermission = () => ({ header: etcd.header() });
  });
  const { service } = proxied;
  const read = async (request: Partial<RangeRequest> = {}, options: { peer?: string; token?: string } = {}) => {
    const { peer = '1.2.3.4:5', token } = options;
    const metadata = new Map(token === undefined ? [] : [['token', token]]);
    return service.range(
      RangeRequest.create({ key: Buffer.from('a'), rangeEnd: Buffer.from('b'), serializable: true, ...request }),
      outgoingCall({ peer, metadata }),
    );
  };
  return { ...proxied, member, read };
}

const values = ({ kvs }: RangeResponse) => kvs.map(({ key, value }) => `${key}=${value}`);

test('a range that is read repeatedly is answered from memory, and follows changes', async (t) => {
  const { etcd, member, metrics, read } = cached();
  etcd.put('a1', '1');
  for (let i = 0; i < 20; i++) t.deepEqual(values(await read()), ['a1=1']);
  t.is(member.reads, 2);
  t.is(metrics.cachedReads.value, 18);
  etcd.put('a2', '2');
  etcd.delete('a1');
  t.deepEqual(values(await read()), ['a2=2']);
  t.is(member.reads, 2);
});

test('filters whose bounds add up to zero do not change the answer to a plain read', async (t) => {
  const { etcd, read } = cached();
  etcd.put('a1', '1');
  for (let i = 0; i < 3; i++) await read();
  etcd.put('a2', '2');
  t.deepEqual(values(await read({ minModRevision: 100, minCreateRevision: -100 })), []);
  t.deepEqual(values(await read()), ['a1=1', 'a2=2']);
});

test('linearizable reads and reads of a past revision are not answered from memory', async (t) => {
  const { etcd, member, read } = cached();
  etcd.put('a1', '1');
  for (let i = 0; i < 3; i++) await read();
  const before = member.reads;
  await read({ serializable: false });
  await read({ revision: 1 });
  t.is(member.reads, before + 2);
});

test('clients with other credentials are not answered from it', async (t) => {
  const { etcd, member, read } = cached();
  etcd.put('a1', 'secret');
  for (let i = 0; i < 3; i++) await read({}, { token: 'root.1' });
  member.refuses = apiError('permissionDenied');
  t.deepEqual(values(await read({}, { token: 'root.1' })), ['a1=secret']);
  await t.throwsAsync(read({}, { token: 'guest.2' }), { message: /permission denied/ });
  await t.throwsAsync(read(), { message: /permission denied/ });
});

test('a revoked permission ends the answers within a second, and at once if it was revoked here', async (t) => {
  const { clock, etcd, member, service, read } = cached();
  const call = outgoingCall({ peer: '1.2.3.4:5' });
  etcd.put('a1', 'secret');
  for (let i = 0; i < 3; i++) await read();
  member.refuses = apiError('permissionDenied');
  await clock.runFor(999);
  t.deepEqual(values(await read()), ['a1=secret']);
  await clock.runFor(1);
  await t.throwsAsync(read(), { message: /permission denied/ });

  member.refuses = undefined;
  for (let i = 0; i < 3; i++) await read();
  member.refuses = apiError('permissionDenied');
  await service.roleRevokePermission({ role: 'guest', key: Buffer.from('a'), rangeEnd: Buffer.from('b') }, call);
  await t.throwsAsync(read(), { message: /permission denied/ });
});

test('a connection never sees an older revision than before, whichever member answers', async (t) => {
  const { clock, etcd, member, read } = cached();
  for (let i = 1; i <= 5; i++) etcd.put('a1', String(i));
  await read({ serializable: false });
  member.lag = 3;
  t.deepEqual(values(await read()), ['a1=5'], 'the lagging member is not believed');
  t.is((await read({}, { peer: 'another' })).header!.revision, 3, 'a new connection has seen nothing yet');
  await clock.runFor(20_000);
  await t.notThrowsAsync(read({ revision: etcd.revision }), 'a revision that the client knows is not in the future');
});

test('its own writes are visible to a connection, also in a range that they do not touch', async (t) => {
  const { etcd, read, service } = cached();
  for (let i = 0; i < 3; i++) await read();
  const call = outgoingCall({ peer: '1.2.3.4:5' });
  const put = { key: Buffer.from('elsewhere'), value: Buffer.from('1'), lease: 0n };
  const { header } = await service.put({ ...put, prevKv: false, ignoreValue: false, ignoreLease: false }, call);
  t.is(header!.revision, etcd.revision);
  t.is((await read()).header!.revision, header!.revision);
});

test('a wiped cluster is recognized, and its new state served', async (t) => {
  const { clock, etcd, read } = cached();
  for (let i = 1; i <= 5; i++) etcd.put('a1', String(i));
  for (let i = 0; i < 3; i++) await read();
  etcd.wipe();
  etcd.cut();
  etcd.put('a9', 'new');
  await clock.runFor(1_000);
  for (let i = 0; i < 3; i++) t.deepEqual(values(await read()), ['a9=new']);
});

test('ranges that nobody reads any longer are dropped', async (t) => {
  const { clock, etcd, metrics, read } = cached();
  for (let i = 0; i < 3; i++) await read();
  t.is(metrics.cachedRanges.value, 1);
  await clock.runFor(61_000);
  etcd.put('a1', '1');
  t.is(metrics.cachedRanges.value, 0);
  t.is(etcd.watchStreams.size, 0);
  t.is(clock.pendingTimers, 0);
});

function randomRead(random: Random): Partial<RangeRequest> {
  const ranges = [{}, { key: Buffer.from('a1'), rangeEnd: Buffer.alloc(0) }, { rangeEnd: Buffer.of(0) }];
  const request: Partial<RangeRequest> = { ...ranges[random.below(3)]!, serializable: random.below(5) > 0 };
  if (random.below(2) === 0) return request;
  return {
    ...request,
    limit: random.below(4),
    sortOrder: random.below(3) as 0,
    sortTarget: random.below(5) as 0,
    keysOnly: random.below(4) === 0,
    countOnly: random.below(6) === 0,
    minModRevision: random.below(4) === 0 ? random.below(30) : 0,
    maxCreateRevision: random.below(4) === 0 ? random.below(30) : 0,
  };
}

test('every answer is the state at its revision, and no connection goes back, under faults', async (t) => {
  t.timeout(240_000);
  let fromMemory = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const { clock, etcd, member, metrics, read } = cached();
    const random = seededRandom(seed);
    const peers = ['a:1', 'b:2', 'c:3'];
    const reached = new Map<string, number>();
    const keys = ['a1', 'a2', 'a3', 'b1'];
    for (let step = 0; step < 150; step++) {
      const roll = random.below(20);
      if (roll < 4) etcd.put(keys[random.below(4)]!, `v${random.below(9)}`);
      else if (roll === 4) etcd.delete(keys[random.below(4)]!);
      else if (roll === 5) etcd.cut();
      else if (roll === 6) member.lag = random.below(Math.min(4, etcd.revision));
      else if (roll === 7) await clock.runFor(random.below(1_500));
      else if (roll === 8) etcd.notifyProgress();
      else {
        const peer = peers[random.below(3)]!;
        const request = randomRead(random);
        const { header, kvs, more, count } = await read(request, { peer });
        const { revision } = header!;
        const full = RangeRequest.create({ key: Buffer.from('a'), rangeEnd: Buffer.from('b'), ...request, revision });
        const expected = etcd.model.range(full);
        const where = `seed ${seed}, step ${step}`;
        t.deepEqual({ kvs, more, count }, { kvs: expected.kvs, more: expected.more, count: expected.count }, where);
        t.true(revision >= (reached.get(peer) ?? 0), `${where}: back to ${revision} from ${reached.get(peer)}`);
        if (request.serializable === false) t.is(revision, etcd.revision, where);
        reached.set(peer, revision);
      }
    }
    fromMemory += metrics.cachedReads.value;
  }
  t.true(fromMemory > 500, `${fromMemory} answers came from memory`);
});
