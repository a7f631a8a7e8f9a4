import test from 'ava';
import { silentLogger } from '../../common/log.ts';
import { seededRandom } from '../../common/runtime/random.ts';
import { Member, MemberListResponse } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { memberFeed } from '../../dns/member-feed.ts';
import { BootstrapNames } from '../../dns/zone/bootstrap.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

test('clients find a cluster that has just come up as soon as its members have told their client URLs', async (t) => {
  const clock = new SimulatedClock();
  const member = Member.create({ id: 1n, name: 'n1', peerUrls: ['http://10.0.0.1:2380'] });
  let asked = 0;
  const memberList = (): MemberListResponse => {
    asked++;
    return MemberListResponse.create({ members: [member] });
  };
  const bootstrap = new BootstrapNames([]);
  const feed = memberFeed({
    service: { memberList } as unknown as Service,
    bootstrap,
    random: seededRandom(1),
    clock,
    log: silentLogger,
  });
  t.teardown(() => feed.close());
  feed.start();
  await clock.runFor(1_000);
  t.is(bootstrap.rows('_etcd-client'), undefined);
  member.clientUrls = ['http://10.0.0.1:2379'];
  await clock.runFor(2_000);
  t.is(bootstrap.rows('_etcd-client')?.length, 1);
  await clock.runFor(20_000);
  t.is(asked, 2);
});
