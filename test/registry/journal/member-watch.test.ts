import test from 'ava';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Member, MemberListResponse, StatusResponse } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { MemberWatch } from '../../../registry/journal/member-watch.ts';
import type { JournalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function cluster() {
  const clock = new SimulatedClock();
  const seen: string[] = [];
  const times: number[] = [];
  const dead = new Set<string>();
  const state = { names: ['a', 'b', 'c'], leader: 'a' };
  const idOf = (name: string): bigint => BigInt(name.charCodeAt(0));
  const service = {
    memberList: async () =>
      MemberListResponse.create({
        members: state.names.map((name) => Member.create({ id: idOf(name), name, clientUrls: [`http://${name}:1`] })),
      }),
    status: async () => StatusResponse.create({ leader: idOf(state.leader) }),
  } as unknown as Service;
  const watch = () =>
    new MemberWatch({
      service,
      clock,
      random: seededRandom(1),
      log: silentLogger,
      reach: async (host) => (dead.has(host) ? 'dead' : 'alive'),
      onEntries: (entries: readonly JournalEntry[]) => {
        for (const { event, name, cause } of entries) seen.push(`${event} ${name}: ${cause}`);
        times.push(...entries.map(({ atMs }) => atMs));
      },
    });
  return { clock, seen, times, dead, service, state, watch };
}

test('members that are added, removed, silent, back or elected are recorded once', async (t) => {
  const { clock, seen, times, dead, state, watch } = cluster();
  const first = watch();
  first.start(undefined);
  await clock.runFor(30_000);
  t.deepEqual(seen, [], 'the members at the beginning');
  dead.add('a');
  const deadMs = clock.wallMs();
  await clock.runFor(10_000);
  t.deepEqual(seen, [], 'one failed connection is no proof');
  state.leader = 'b';
  await clock.runFor(20_000);
  t.deepEqual(seen.splice(0), [
    'status a: accepts no connections on its client port',
    'status b: elected leader after a',
  ]);
  t.true(times[0]! <= deadMs + 10_000, 'the time of the first failure');
  const { known } = first;
  first.close();
  dead.delete('a');
  state.names = ['a', 'b', 'd'];
  const next = watch();
  next.start(known);
  next.start(undefined);
  await clock.runFor(30_000);
  t.deepEqual(seen, [
    'status a: accepts connections again',
    'registered d: added to the cluster',
    'deregistered c: removed from the cluster',
  ]);
  next.close();
  t.is(clock.pendingTimers, 0);
});

test('members are followed also by a user to whom they do not tell their leader', async (t) => {
  const { clock, seen, dead, service, watch } = cluster();
  service.status = () => Promise.reject(apiError('permissionDenied'));
  const first = watch();
  first.start(undefined);
  await clock.runFor(10_000);
  dead.add('a');
  await clock.runFor(30_000);
  t.deepEqual(seen, ['status a: accepts no connections on its client port']);
  first.close();
});
