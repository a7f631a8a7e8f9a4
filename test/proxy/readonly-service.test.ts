import test from 'ava';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { Call } from '../../common/wire/api/call.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import {
  AlarmRequest,
  AlarmRequestAlarmAction,
  DeleteRangeRequest,
  DowngradeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../common/wire/api/generated/messages.ts';
import { type MethodName, methods, type Service } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { readonlyService } from '../../proxy/readonly-service.ts';

/** Records which calls reach the cluster. */
function recorded() {
  const reached: string[] = [];
  const calls = Object.values<Method>(methods).map((method) => [
    method.name,
    () => {
      reached.push(method.name);
      return { message: () => {}, end: () => {}, cancel: () => {} };
    },
  ]);
  return { reached, service: readonlyService(Object.fromEntries(calls) as Service) };
}

type Unary = (request: unknown, call: Call) => Promise<unknown>;

async function isRefused(service: Service, name: MethodName, request: unknown): Promise<boolean> {
  try {
    await (service[name] as unknown as Unary)(request, outgoingCall());
    return false;
  } catch (error) {
    return isApiError(error, 'readonlyProxy');
  }
}

test('only calls that change nothing reach the cluster, and logging in', async (t) => {
  const { reached, service } = recorded();
  for (const method of Object.values<Method>(methods)) {
    const name = method.name as MethodName;
    const request = method.request.read(Buffer.alloc(0), 0, 0);
    if (method.requestStream || method.responseStream) {
      const out = { send: () => true, end: () => {}, fail: () => {}, onDrain: () => {} };
      (service[name] as unknown as (call: Call, out: unknown) => unknown)(outgoingCall(), out);
    } else {
      t.is(await isRefused(service, name, request), !reached.includes(name), name);
    }
  }
  t.deepEqual(reached.sort(), [
    ...['alarm', 'authStatus', 'authenticate', 'downgrade', 'hash', 'hashKv', 'leader', 'leaseLeases'],
    ...['leaseTimeToLive', 'memberList', 'observe', 'range', 'rangeStream', 'roleGet', 'roleList', 'snapshot'],
    ...['status', 'txn', 'userGet', 'userList', 'watch'],
  ]);
});

const read = RequestOp.create({ requestRange: RangeRequest.create() });
const put = RequestOp.create({ requestPut: PutRequest.create() });
const remove = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create() });
const nested = (op: RequestOp): RequestOp => RequestOp.create({ requestTxn: TxnRequest.create({ failure: [op] }) });

test('a transaction passes if none of its branches can write', async (t) => {
  const { service } = recorded();
  const refused = (txn: Partial<TxnRequest>): Promise<boolean> => isRefused(service, 'txn', TxnRequest.create(txn));
  t.false(await refused({ success: [read, nested(read)], failure: [read] }));
  t.true(await refused({ success: [read, put] }));
  t.true(await refused({ success: [read], failure: [remove] }));
  t.true(await refused({ success: [nested(nested(put))] }));
});

test('alarms can be listed but not changed, and a downgrade only checked', async (t) => {
  const { service } = recorded();
  for (const action of [AlarmRequestAlarmAction.ACTIVATE, AlarmRequestAlarmAction.DEACTIVATE]) {
    t.true(await isRefused(service, 'alarm', AlarmRequest.create({ action })));
  }
  for (const action of [1, 2, 3]) t.true(await isRefused(service, 'downgrade', DowngradeRequest.create({ action })));
});
