// Every call, made by clients with and without permission, at a core node and at Debian's etcd: who
// may do what is the same, except for what is listed here.

import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import type { Outbound } from '../../common/wire/api/call.ts';
import * as m from '../../common/wire/api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { ApiError } from '../../common/wire/api/status.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { harmlessRequest, key } from '../access/harmless-requests.ts';
import { etcdEndpoint, rollcallEndpoint } from '../harness/endpoints.ts';
import type { Scope } from '../harness/rollcall.ts';
import { withTools } from '../harness/tools.ts';

const compare = withTools('etcd');
const bytes = (text: string): Buffer => Buffer.from(text);

/** These change who may do what, or wait for something. */
const omitted = new Set<string>([
  'authDisable',
  'lock',
  'unlock',
  'campaign',
  'proclaim',
  'leader',
  'resign',
  'observe',
]);

type UnaryCall = (request: unknown, call: ReturnType<typeof outgoingCall>) => Promise<unknown>;

function clientOf(t: Scope, address: string): Service {
  const client = networkClient({
    endpoints: `http://${address}`,
    clock: realClock,
    random: systemRandom,
    log: silentLogger,
  });
  t.teardown(() => client.close());
  return client;
}

/** `ok`, or the refusal. */
async function outcome(client: Service, method: Method, token: string | undefined): Promise<string> {
  const request = (method.request as MessageType<unknown>).create(harmlessRequest(method));
  const metadata = new Map(token === undefined ? [] : [['token', token]]);
  const call = outgoingCall({ metadata, timeoutMs: 30_000 });
  try {
    const handler: unknown = client[method.name as MethodName];
    if (!method.requestStream && !method.responseStream) await (handler as UnaryCall)(request, call);
    else await firstResponse(handler as Service['watch'], request as m.WatchRequest, call);
    return 'ok';
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return error.message.replace(/^(rpc error: .* desc = )?(etcdserver|auth): /, '');
  }
}

function firstResponse(
  open: Service['watch'],
  request: m.WatchRequest,
  call: ReturnType<typeof outgoingCall>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const out: Outbound<m.WatchResponse> = {
      send: ({ canceled, cancelReason }) => {
        if (canceled) reject(new ApiError(2, cancelReason));
        resolve();
        call.cancel();
        return true;
      },
      writable: true,
      onDrain: () => {},
      end: resolve,
      fail: reject,
    };
    open(call, out).message(request);
  });
}

async function prepare(client: Service): Promise<Record<string, string | undefined>> {
  const call = outgoingCall();
  for (const name of ['root', 'alice', 'bob', 'carol']) {
    await client.userAdd(m.AuthUserAddRequest.create({ name, password: name }), call);
  }
  for (const name of ['root', 'app']) await client.roleAdd(m.AuthRoleAddRequest.create({ name }), call);
  const perm = m.Permission.create({ permType: 2, key: bytes('app/'), rangeEnd: bytes('app0') });
  await client.roleGrantPermission(m.AuthRoleGrantPermissionRequest.create({ name: 'app', perm }), call);
  await client.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'root', role: 'root' }), call);
  await client.userGrantRole(m.AuthUserGrantRoleRequest.create({ user: 'alice', role: 'app' }), call);
  await client.put(m.PutRequest.create({ key }), call);
  await client.leaseGrant(m.LeaseGrantRequest.create({ id: 7n, ttl: 1000 }), call);
  await client.put(m.PutRequest.create({ key, lease: 7n }), call);
  await client.leaseGrant(m.LeaseGrantRequest.create({ id: 8n, ttl: 1000 }), call);
  await client.put(m.PutRequest.create({ key: bytes('app/leased'), lease: 8n }), call);
  await client.authEnable(m.AuthEnableRequest.create(), call);
  const tokenOf = async (name: string): Promise<string> =>
    (await client.authenticate(m.AuthenticateRequest.create({ name, password: name }), call)).token;
  const [root, alice, bob, ended] = [
    await tokenOf('root'),
    await tokenOf('alice'),
    await tokenOf('bob'),
    await tokenOf('carol'),
  ];
  const asRoot = outgoingCall({ metadata: new Map([['token', root]]) });
  await client.userDelete(m.AuthUserDeleteRequest.create({ name: 'carol' }), asRoot);
  return { nobody: undefined, forged: 'AAAAAAAAAAAAAAAA.1', ended, 'no permission': bob, 'right user': alice, root };
}

async function table(t: Scope, address: string): Promise<Record<string, string>> {
  const client = clientOf(t, address);
  const tokens = await prepare(client);
  const found: Record<string, string> = {};
  for (const method of Object.values<Method>(methods)) {
    if (omitted.has(method.name)) continue;
    for (const [who, token] of Object.entries(tokens)) {
      found[`${method.name}, ${who}`] = await outcome(client, method, token);
    }
  }
  return found;
}

const refusals = ['user name is empty', 'invalid auth token', 'permission denied'];

compare('every call permits and refuses the same clients as etcd 3.4, or fewer', async (t) => {
  t.timeout(240_000);
  const [ours, theirs] = await Promise.all([
    rollcallEndpoint(t).then((address) => table(t, address)),
    etcdEndpoint(t).then((address) => table(t, address)),
  ]);
  /** Whom only a core node refuses, by call. */
  const refused: Record<string, string[]> = {};
  for (const [row, outcome] of Object.entries(ours)) {
    const [call, who] = row.split(', ') as [string, string];
    if (refusals.includes(outcome)) {
      if (!refusals.includes(theirs[row]!)) refused[call] = [...(refused[call] ?? []), who];
    } else {
      const isKnown = !theirs[row]!.startsWith('unknown method');
      // etcd 3.4 wants to know the token of a client that is about to get one.
      if (isKnown && call !== 'authenticate') t.false(refusals.includes(theirs[row]!), row);
    }
  }
  const strangers = ['nobody', 'forged', 'ended'];
  const allButRoot = [...strangers, 'no permission', 'right user'];
  t.deepEqual(refused, {
    // Calls that etcd 3.4 does not have.
    rangeStream: [...strangers, 'no permission'],
    downgrade: allButRoot,
    authStatus: ['forged', 'ended'],
    // Refused by etcd 3.6 too.
    leaseGrant: ['nobody'],
    leaseKeepAlive: strangers,
    leaseTimeToLive: strangers,
    leaseLeases: strangers,
    memberList: strangers,
    moveLeader: allButRoot,
    alarm: ['nobody', 'no permission', 'right user'],
    // Compaction destroys history.
    compact: ['nobody', 'no permission', 'right user'],
  });
});
