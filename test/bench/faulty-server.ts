// A server for puts and ranges, to test the checks of the load generators. It rejects every n-th
// call, which looks like a success over HTTP, and returns the configured answer to ranges.

import { type AddressInfo, createServer } from 'node:net';
import type { ExecutionContext } from 'ava';
import { realClock } from '../../common/runtime/real-clock.ts';
import {
  KeyValue,
  PutResponse,
  type RangeRequest,
  RangeResponse,
  ResponseHeader,
} from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import type { UnaryHandler } from '../../common/wire/grpc/route.ts';
import { createGrpcServer } from '../../common/wire/grpc/server.ts';
import { eventually } from '../harness/eventually.ts';
import { Cleanup } from './cleanup.ts';

const refusal = new ApiError(Status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests');

export interface Faults {
  /** Rejects one put out of this many; 0 means none. */
  readonly refusedPut: number;
  readonly refusedRange: number;
  readonly valueFor: (key: Buffer) => Buffer;
}

export async function faultyServer(
  t: ExecutionContext,
  { refusedPut, refusedRange, valueFor }: Faults,
): Promise<{ endpoint: string; cleanup: Cleanup }> {
  let [revision, puts, ranges] = [1, 0, 0];
  const header = () => ResponseHeader.create({ clusterId: 1n, memberId: 1n, raftTerm: 2, revision });
  const put: UnaryHandler = () => {
    if (++puts % refusedPut === 0) throw refusal;
    revision++;
    return PutResponse.create({ header: header() });
  };
  const range: UnaryHandler = (request) => {
    if (++ranges % refusedRange === 0) throw refusal;
    const { key } = request as RangeRequest;
    return RangeResponse.create({ header: header(), kvs: [KeyValue.create({ key, value: valueFor(key) })] });
  };
  const served = [methods.put, methods.range] as Method[];
  const implement = ({ name }: Method): UnaryHandler => (name === 'put' ? put : range);
  const grpc = createGrpcServer({ methods: served, implement, clock: realClock });
  const listener = createServer((socket) => grpc.accept(socket)).listen(0, '127.0.0.1');
  await eventually('the server listens', () => listener.listening);
  const cleanup = new Cleanup();
  t.teardown(async () => {
    await cleanup.run();
    listener.close();
    await grpc.close();
  });
  return { endpoint: `http://127.0.0.1:${(listener.address() as AddressInfo).port}`, cleanup };
}
