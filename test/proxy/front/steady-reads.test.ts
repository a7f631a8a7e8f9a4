// Read-only transactions and range streams on a member that lags: a client never sees an older
// state than before on its connection.

import test from 'ava';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { apiError } from '../../../common/wire/api/errors.ts';
import {
  Compare,
  CompareCompareResult,
  CompareCompareTarget,
  PutRequest,
  RangeRequest,
  RangeResponse,
  type RangeStreamResponse,
  RequestOp,
  TxnRequest,
} from '../../../common/wire/api/generated/messages.ts';
import { isSerializable } from '../../../server/service/request-checks.ts';
import { ClientStream } from './client-stream.ts';
import { proxiedEtcd } from './proxied.ts';

const key = Buffer.from('a');
const call = outgoingCall({ peer: '1.2.3.4:5' });
const readOp = RequestOp.create({ requestRange: RangeRequest.create({ key, serializable: true }) });

/** Serializable transactions and streams show the state before the last write. */
function lagging() {
  const requests: TxnRequest[] = [];
  const streams: RangeRequest[] = [];
  const proxied = proxiedEtcd((etcd) => {
    const { txn } = etcd.service;
    etcd.service.txn = async (request, its) => {
      requests.push(request);
      if (!isSerializable(request)) return txn(request, its);
      const revision = etcd.revision - 1;
      const asked = request.success[0]?.requestRange?.revision ?? 0;
      if (asked > revision) throw apiError('futureRevision');
      const range = etcd.model.range(RangeRequest.create({ key, revision }));
      const responseRange = { ...range, header: undefined };
      const responses = request.success.map(() => ({ responseRange }));
      return { header: { ...etcd.header(), revision }, succeeded: true, responses: responses as never };
    };
    etcd.service.rangeStream = (_call, out) => ({
      message: (request) => {
        streams.push(request);
        out.send({ rangeResponse: RangeResponse.create({ header: etcd.header() }) });
        out.end();
      },
      end: () => {},
      cancel: () => {},
    });
  });
  const put = (value: string) => proxied.service.put(PutRequest.create({ key, value: Buffer.from(value) }), call);
  return { ...proxied, requests, streams, put };
}

test('a transaction of serializable reads does not show an older state than the client has seen', async (t) => {
  const { etcd, requests, service, put } = lagging();
  await put('1');
  const { header, responses } = await service.txn(TxnRequest.create({ success: [readOp] }), call);
  t.is(header!.revision, etcd.revision);
  t.is(`${responses[0]!.responseRange!.kvs[0]!.value}`, '1');
  t.is(requests.length, 2);
  // A client that has seen nothing takes the first answer.
  const other = await service.txn(TxnRequest.create({ success: [readOp] }), outgoingCall({ peer: 'other:1' }));
  t.is(other.header!.revision, etcd.revision - 1);
  t.is(requests.length, 3);
});

test('a revision that the client knows and the member does not is read from another one', async (t) => {
  const { etcd, service, put } = lagging();
  await put('1');
  const requestRange = RangeRequest.create({ key, serializable: true, revision: etcd.revision });
  const request = TxnRequest.create({ success: [RequestOp.create({ requestRange })] });
  const { responses } = await service.txn(request, call);
  t.is(`${responses[0]!.responseRange!.kvs[0]!.value}`, '1');
});

test('a transaction that only compares is decided on the state that the client has seen', async (t) => {
  const { service, put } = lagging();
  await put('1');
  const compare = Compare.create({
    key,
    target: CompareCompareTarget.VALUE,
    result: CompareCompareResult.EQUAL,
    value: Buffer.from('0'),
  });
  const { succeeded, responses } = await service.txn(TxnRequest.create({ compare: [compare] }), call);
  t.false(succeeded);
  t.deepEqual(responses, []);
});

test('a range stream is linearizable once its client has seen a revision', async (t) => {
  const { service, streams } = lagging();
  for (let turn = 0; turn < 2; turn++) {
    const stream = new ClientStream<RangeRequest, RangeStreamResponse>((its, out) => service.rangeStream(its, out));
    stream.send(RangeRequest.create({ key, serializable: true }));
    t.is(stream.outcome, 'ended');
  }
  t.deepEqual(
    streams.map(({ serializable }) => serializable),
    [true, false],
  );
});
