import test from 'ava';
import { apiError } from '../../../common/wire/api/errors.ts';
import { Member, MemberListResponse, StatusResponse } from '../../../common/wire/api/generated/messages.ts';
import { serving } from './serving-agent.ts';

test('the leader and the members are those of the cluster', async (t) => {
  const { ask, cluster } = await serving(t);
  const members = [
    Member.create({ id: 2n, peerUrls: ['https://10.0.0.2:2380'] }),
    Member.create({ id: 1n, peerUrls: ['http://10.0.0.1:2380', 'http://10.0.1.1:2380'] }),
  ];
  cluster.service.memberList = async () => MemberListResponse.create({ members });
  cluster.service.status = async () => StatusResponse.create({ leader: 2n });
  t.is((await ask('GET', '/v1/status/leader')).json, '10.0.0.2:2380');
  t.deepEqual((await ask('GET', '/v1/status/peers')).json, ['10.0.0.1:2380', '10.0.0.2:2380']);
  cluster.service.status = async () => StatusResponse.create({ leader: 0n });
  t.is((await ask('GET', '/v1/status/leader')).json, '');
  cluster.service.status = () => Promise.reject(apiError('noLeader'));
  t.like(await ask('GET', '/v1/status/leader'), { status: 500 });
  // etcd 3.6, for users who are not root.
  cluster.service.status = () => Promise.reject(apiError('permissionDenied'));
  t.is((await ask('GET', '/v1/status/leader')).json, '10.0.0.2:2380');
  cluster.service.memberList = () => Promise.reject(apiError('noLeader'));
  t.like(await ask('GET', '/v1/status/leader'), { status: 500 });
});
