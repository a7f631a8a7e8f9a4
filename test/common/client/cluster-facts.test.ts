import test from 'ava';
import { type AskedMember, clusterFacts } from '../../../common/client/cluster-facts.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Member, StatusResponse } from '../../../common/wire/api/generated/messages.ts';

const [a, b, c] = [1n, 2n, 3n].map((id) =>
  Member.create({ id, name: `core-${id}`, clientUrls: [`http://core-${id}`] }),
);

function facts(...asked: readonly (readonly [Member | undefined, AskedMember['status']])[]) {
  const { leader, members, spare } = clusterFacts({
    at: 1,
    asked: asked.map(([member, status]) => ({ member: member!, status })),
  });
  return { leader, spare, roles: members.map(({ role }) => role) };
}

test('silent members count against the majority', (t) => {
  const status = StatusResponse.create({ leader: 1n, raftTerm: 2 });
  const silent = new Error('connect ECONNREFUSED');
  t.deepEqual(facts([a, status], [b, status], [c, silent]), {
    leader: 'core-1',
    spare: 0,
    roles: ['leader', 'follower', 'silent'],
  });
  t.deepEqual(facts([a, silent], [b, silent], [c, silent]), {
    leader: '',
    spare: -2,
    roles: ['silent', 'silent', 'silent'],
  });
});

test('members that tell their status only to root are not silent', (t) => {
  const denied = apiError('permissionDenied');
  t.deepEqual(facts([a, denied], [b, denied], [c, new Error('connect ECONNREFUSED')]), {
    leader: 'known to root only',
    spare: 0,
    roles: ['member', 'member', 'silent'],
  });
});
