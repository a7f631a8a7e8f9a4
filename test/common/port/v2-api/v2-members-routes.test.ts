// etcd's v2 members API over HTTP, on top of Cluster calls with a fixed member list. The expected
// responses are those of etcd 3.4.

import test, { type ExecutionContext } from 'ava';
import { silentLogger } from '../../../../common/log.ts';
import { addV2MembersRoutes, type V2MembersOptions } from '../../../../common/port/v2-api/v2-members-routes.ts';
import { realClock } from '../../../../common/runtime/real-clock.ts';
import { apiError } from '../../../../common/wire/api/errors.ts';
import {
  Member,
  MemberAddResponse,
  MemberListResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  ResponseHeader,
  StatusResponse,
} from '../../../../common/wire/api/generated/messages.ts';
import { startServer } from '../gateway/gateway-server.ts';

const url = (port: number): string => `http://127.0.0.1:${port}`;

function cluster() {
  let members = [
    Member.create({ id: 0x1an, name: 'one', peerUrls: [url(1)], clientUrls: [url(11)] }),
    // With the highest bit set, because ids are unsigned.
    Member.create({ id: 0x8e9e05c52164694dn, name: '', peerUrls: [url(2)], clientUrls: [] }),
  ];
  const header = ResponseHeader.create({ clusterId: 0xcdf818194e3a8c32n });
  const known = (id: bigint): void => {
    if (!members.some((member) => member.id === id)) throw apiError('memberNotFound');
  };
  const state = { leader: 0x1an };
  const service: V2MembersOptions['service'] = {
    authenticate: () => {
      throw apiError('authNotEnabled');
    },
    memberList: () => MemberListResponse.create({ header, members }),
    status: () => StatusResponse.create({ leader: state.leader }),
    memberAdd: ({ peerUrls }) => {
      if (!peerUrls.every((peerUrl) => peerUrl.startsWith('http'))) throw apiError('memberBadUrls');
      if (peerUrls[0] === url(1)) throw apiError('peerUrlsExist');
      if (peerUrls[0] === url(9)) throw apiError('unhealthy');
      const member = Member.create({ id: 0x3n, peerUrls });
      members = [...members, member];
      return MemberAddResponse.create({ header, member, members });
    },
    memberRemove: ({ id }) => {
      known(id);
      members = members.filter((member) => member.id !== id);
      return MemberRemoveResponse.create({ header, members });
    },
    memberUpdate: ({ id, peerUrls }) => {
      known(id);
      members = members.map((member) => (member.id === id ? { ...member, peerUrls } : member));
      return MemberUpdateResponse.create({ header, members });
    },
  };
  return { service, state };
}

async function serve(t: ExecutionContext) {
  const { service, state } = cluster();
  const server = await startServer(t, {
    routes: (router) =>
      addV2MembersRoutes(router, { service, isRemoved: (id) => id === 0xffn, clock: realClock, log: silentLogger }),
  });
  return {
    state,
    async ask(method: string, path: string, body?: string, type = 'application/json'): Promise<string> {
      const init = body === undefined ? { method } : { method, body, headers: { 'content-type': type } };
      const response = await fetch(`${server.url}/v2${path}`, init);
      return `${response.status} ${await response.text()}`;
    },
    url: server.url,
  };
}

test('members are listed with their ids in hexadecimal, whether they have started or not', async (t) => {
  const { ask, url: base } = await serve(t);
  const list =
    '200 {"members":[{"id":"1a","name":"one","peerURLs":["http://127.0.0.1:1"],"clientURLs":["http://127.0.0.1:11"]},' +
    '{"id":"8e9e05c52164694d","name":"","peerURLs":["http://127.0.0.1:2"],"clientURLs":[]}]}\n';
  t.is(await ask('GET', '/members'), list);
  t.is(await ask('GET', '/members/'), list);
  const { headers } = await fetch(`${base}/v2/members`);
  t.is(headers.get('x-etcd-cluster-id'), 'cdf818194e3a8c32');
  t.is(headers.get('content-type'), 'application/json');
  t.is(await ask('GET', '/machines'), '200 http://127.0.0.1:11');
});

test('the leader is reported, and so is its absence', async (t) => {
  const { ask, state } = await serve(t);
  t.regex(await ask('GET', '/members/leader'), /^200 \{"id":"1a","name":"one"/);
  state.leader = 0n;
  t.is(await ask('GET', '/members/leader'), '503 {"message":"During election"}');
  t.is(await ask('GET', '/members/other'), '404 {"message":"Not found"}');
});

test('a member is added, updated and removed', async (t) => {
  const { ask } = await serve(t);
  t.is(
    await ask('POST', '/members', '{"peerURLs":["http://127.0.0.1:3"]}', 'application/json; charset=utf-8'),
    '201 {"id":"3","name":"","peerURLs":["http://127.0.0.1:3"],"clientURLs":[]}\n',
  );
  t.is(await ask('PUT', '/members/3', '{"peerURLs":["http://127.0.0.1:4"]}'), '204 ');
  t.regex(await ask('GET', '/members'), /"id":"3","name":"","peerURLs":\["http:\/\/127\.0\.0\.1:4"\]/);
  t.is(await ask('DELETE', '/members/3'), '204 ');
  t.is(await ask('DELETE', '/members/3'), '404 {"message":"No such member: 3"}');
  t.is(await ask('DELETE', '/members/ff'), '410 {"message":"Member permanently removed: ff"}');
});

test('errors have the messages of v2', async (t) => {
  const { ask } = await serve(t);
  const add = (body: string, type?: string): Promise<string> => ask('POST', '/members', body, type);
  t.is(await add('{"peerURLs":["http://127.0.0.1:1"]}'), '409 {"message":"membership: peerURL exists"}');
  t.is(await add('{"peerURLs":["nonsense"]}'), '400 {"message":"etcdserver: given member URLs are invalid"}');
  t.is(await add('{"peerURLs":["http://127.0.0.1:9"]}'), '500 {"message":"etcdserver: unhealthy cluster"}');
  t.is(await add('peerURLs=x', 'text/plain'), '415 {"message":"Bad Content-Type text/plain, accept application/json"}');
  t.regex(await add('{"peerURLs":'), /^400 \{"message":".*JSON.*"\}$/);
  for (const body of ['null', '[]', '{"peerURLs":"x"}', '{"peerURLs":[1]}']) {
    t.is(await add(body), '400 {"message":"expected {\\"peerURLs\\":[\\"http://host:port\\"]}"}', body);
  }
  t.regex(
    await add(`{"peerURLs":["${'x'.repeat(70_000)}"]}`),
    /^400 \{"message":"the body is larger than 65536 bytes"\}$/,
  );
  t.is(await ask('PUT', '/members/77', '{"peerURLs":["http://x:1"]}'), '404 {"message":"No such member: 77"}');
  for (const id of ['xyz', '11112222333344445', '1/2']) {
    t.is(await ask('DELETE', `/members/${id}`), `404 {"message":"No such member: ${id}"}`);
  }
  t.is(await ask('DELETE', '/members'), '405 Method Not Allowed\n');
  t.is(await ask('PATCH', '/members'), '405 Method Not Allowed\n');
});
