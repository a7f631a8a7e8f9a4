// Jobs of etcd's API, at a core node and through a proxy.

import assert from 'node:assert/strict';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import * as messages from '../../../common/wire/api/generated/messages.ts';
import { methods } from '../../../common/wire/api/generated/service.ts';
import { base64, value } from './contents.ts';
import { clientOf, connect, openStream, rpc, type Stream } from './etcd-calls.ts';
import { ask, type Job, job, listOf, repeated, run, type Step, type Turn } from './job.ts';
import type { Role } from './programs.ts';

const { Compare, CompareCompareTarget, PutRequest, RequestOp, WatchCreateRequest } = messages;
const [bytes, watched] = [Buffer.from(value), Buffer.from('watched')];
const crowd = { count: 1_000, inFlight: 50 };
const ttl = 3_600;

function creation({ n }: Turn['values']): Partial<messages.TxnRequest> {
  const key = Buffer.from(`txn/${n}`);
  const requestPut = PutRequest.create({ key, value: bytes });
  const isAbsent = Compare.create({ key, target: CompareCompareTarget.CREATE, createRevision: 0 });
  return { compare: [isAbsent], success: [RequestOp.create({ requestPut })] };
}

/** Each client has ten streams with one watch. */
function fanOut(role: Role, name: string): Job {
  let watches: Stream<messages.WatchRequest, messages.WatchResponse>[];
  const open: Step = async (turn) => {
    const clients = listOf('watchClients', turn, () => connect(role, turn));
    watches = clients.flatMap((client) => listOf(10, turn, () => openStream(client, methods.watch)));
    for (const watch of watches) {
      watch.send({ createRequest: WatchCreateRequest.create({ key: watched }) });
      assert((await watch.next()).created);
    }
  };
  const arrived: Step = async () => {
    for (const watch of watches) while ((await watch.next()).events.length === 0);
  };
  const put = rpc(role, { method: methods.put, fields: () => ({ key: watched, value: bytes }) });
  return job(name, [put, arrived], { before: [open], count: 20, grows: true });
}

/** Renews each lease once, because etcd's proxy holds a second answer back until it renews the lease itself. */
function renewals(role: Role, name: string): Job {
  const ids: bigint[] = [];
  let stream: Stream<messages.LeaseKeepAliveRequest, messages.LeaseKeepAliveResponse>;
  const grant = rpc(role, { method: methods.leaseGrant, fields: () => ({ ttl }), isRight: ({ id }) => ids.push(id) });
  const open: Step = (turn) => {
    stream = openStream(clientOf(role, turn), methods.leaseKeepAlive);
  };
  const renew: Step = async () => {
    stream.send({ id: ids.pop()! });
    assert((await stream.next()).ttl > ttl / 2);
  };
  return job(name, renew, { count: 1_000, inFlight: 1_000, before: [repeated('count', grant, 50), open] });
}

function callsAt(role: Role): Job[] {
  const named = (what: string): string => `etcd: ${what}${role === 'edge' ? ', through the proxy' : ''}`;
  const range = (limit: number): Step =>
    rpc(role, {
      method: methods.range,
      fields: () => ({ ...prefixRange('app/'), limit }),
      isRight: ({ count, kvs }, { keys }) => count === keys && kvs.length === (limit || keys),
    });
  const create = rpc(role, { method: methods.txn, fields: creation, isRight: ({ succeeded }) => succeeded });
  const tidy = rpc(role, { method: methods.deleteRange, fields: () => prefixRange('txn/') });
  const grant = rpc(role, { method: methods.leaseGrant, fields: () => ({ ttl }), isRight: (it) => it.ttl === ttl });
  return [
    job(named('a range of all keys'), range(0), { count: 3, grows: true }),
    job(named('the first ten keys, and the count'), range(10), { count: 30 }),
    job(named('transactions, 50 in flight'), create, { ...crowd, after: [tidy] }),
    job(named('lease grants, 50 in flight'), grant, crowd),
    fanOut(role, named('a put for all watchers')),
    renewals(role, named('renewals on one stream')),
  ];
}

const post = (path: string, body: object, mark = 'header'): Step => ask(`POST /v3/${path}`, mark, { body, at: 'core' });
const login = ({ i }: Turn['values']) => ({ name: `user-${i}`, password: 'secret' });
const logIn = rpc('core', { method: methods.authenticate, fields: login, isRight: ({ token }) => token });
const users = [
  repeated('count', post('auth/user/add', { name: 'user-$i', password: 'secret' })),
  post('auth/user/add', { name: 'root', password: 'secret' }),
  post('auth/role/add', { name: 'root' }),
  post('auth/user/grant', { user: 'root', role: 'root' }),
  post('auth/enable', {}),
];
const noUsers = [
  run('--user root:secret auth disable'),
  repeated('count', post('auth/user/delete', { name: 'user-$i' })),
  post('auth/user/delete', { name: 'root' }),
  post('auth/role/delete', { role: 'root' }),
];
const logins = { count: 5, samples: 1, after: noUsers };
const jsonPut = post('kv/put', { key: base64('json'), value: base64(value) }, 'revision');

export const etcdJobs: readonly Job[] = [
  ...callsAt('core'),
  ...callsAt('edge'),
  job('etcd: JSON puts, 10 in flight', jsonPut, { count: 500, inFlight: 10 }),
  job('etcd: GET /metrics', ask('GET /metrics', '# TYPE', { at: 'core', least: 20 }), { count: 20 }),
  job('etcd: the first login with a password', logIn, { ...logins, before: users }),
  job('etcd: a further login with a password', logIn, { ...logins, before: [...users, repeated('count', logIn)] }),
];
