// h2load counts every HTTP 200 as a success, but a rejected gRPC call has status 200 too. So a load
// only counts if a third-party client (grpc-js) can verify the work: puts must have increased the
// revision by exactly their number, and ranges, which change nothing, must each have returned as
// many bytes as that client received.

import type grpc from '@grpc/grpc-js';
import { PutRequest, RangeRequest, type RangeResponse } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import { type GrpcCalls, grpcCalls } from '../harness/grpc-calls.ts';
import { Cleanup } from './cleanup.ts';
import { grpcLoad, jsonLoad, type Load, type LoadResult, runLoad } from './load.ts';
import { aftermath } from './stopwatch.ts';

export const benchKey = Buffer.from('bench/key');
export const benchValue = Buffer.alloc(256, 'v');
const base64 = { key: benchKey.toString('base64'), value: benchValue.toString('base64') };
/**
 * Share of the load that runs before each measurement, so that caches, connections and just-in-time
 * compilers are in the state of a server that has been running for an hour.
 */
const warmUpShare = 0.1;
const callMs = 30_000;

const unmetered = (): number => 0;
const inTime = (): grpc.CallOptions => ({ deadline: Date.now() + callMs });

export interface PutLoad {
  readonly requests: number;
  readonly inFlight: number;
  /**
   * Read before the measured load and a while after it: the processor time of the servers.
   */
  readonly meter?: () => number;
  /** Where the load goes, if that is another port of the same member: the one with TLS. */
  readonly to?: string;
}

/** Puts of one key, 256 bytes. */
export async function measurePuts(
  endpoint: string,
  { requests, inFlight, meter = unmetered, to = endpoint }: PutLoad,
  cleanup: Cleanup,
): Promise<LoadResult & { metered: number }> {
  const request = PutRequest.create({ key: benchKey, value: benchValue });
  return checkPuts(endpoint, grpcLoad(methods.put, request, requests, inFlight), { meter, to }, cleanup);
}

export function measureJsonPuts(
  endpoint: string,
  requests: number,
  connections: number,
  cleanup: Cleanup,
): Promise<LoadResult> {
  return checkPuts(
    endpoint,
    jsonLoad('/v3/kv/put', base64, requests, connections),
    { meter: unmetered, to: endpoint },
    cleanup,
  );
}

/** Linearizable ranges that return `expected` keys. */
export function measureRanges(
  endpoint: string,
  { requests, inFlight, range = RangeRequest.create({ key: benchKey }), expected = 1, to = endpoint }: RangeLoad,
  cleanup: Cleanup,
): Promise<LoadResult> {
  const load = grpcLoad(methods.range, range, requests, inFlight);
  return withClient(endpoint, async (calls) => {
    if (expected === 1)
      await calls.unary(methods.put, PutRequest.create({ key: benchKey, value: benchValue }), inTime());
    const answer = await calls.raw(methods.range.path, encode(RangeRequest, range));
    const before = methods.range.response.read(answer, 0, answer.length) as RangeResponse;
    holds(before, expected);
    const result = await warmThenRun(to, load, cleanup);
    exactly(result.dataBytes, requests * (5 + answer.length), 'bytes of range answers');
    const after = await calls.unary(methods.range, range, inTime());
    holds(after, expected);
    exactly(after.header!.revision, before.header!.revision, 'revision after ranges');
    return result;
  });
}

export interface RangeLoad {
  readonly requests: number;
  readonly inFlight: number;
  readonly range?: RangeRequest;
  readonly expected?: number;
  /** As for puts. */
  readonly to?: string;
}

export async function measureJsonRanges(
  endpoint: string,
  requests: number,
  connections: number,
  cleanup: Cleanup,
): Promise<LoadResult> {
  const body = JSON.stringify({ key: base64.key });
  const answer = await fetch(`${endpoint}/v3/kv/range`, { method: 'POST', body, signal: AbortSignal.timeout(callMs) });
  const text = await answer.text();
  if (JSON.parse(text).kvs?.[0]?.value !== base64.value) throw new Error(`not the value: ${text}`);
  const load = jsonLoad('/v3/kv/range', { key: base64.key }, requests, connections);
  const result = await warmThenRun(endpoint, load, cleanup);
  exactly(result.dataBytes, requests * Buffer.byteLength(text), 'bytes of JSON range answers');
  return result;
}

function checkPuts(
  endpoint: string,
  load: Load,
  { meter, to }: Required<Pick<PutLoad, 'meter' | 'to'>>,
  cleanup: Cleanup,
): Promise<LoadResult & { metered: number }> {
  return withClient(endpoint, async (calls) => {
    await warmUp(to, load, cleanup);
    const range = RangeRequest.create({ key: benchKey });
    const before = await calls.unary(methods.range, range, inTime());
    const meterBefore = meter();
    const result = await runLoad(to, load, cleanup);
    if (meter !== unmetered) await aftermath();
    const metered = meter() - meterBefore;
    const after = await calls.unary(methods.range, range, inTime());
    holds(after, 1);
    exactly(after.header!.revision - before.header!.revision, load.requests, 'revisions made by puts');
    return { ...result, metered };
  });
}

async function warmThenRun(endpoint: string, load: Load, cleanup: Cleanup): Promise<LoadResult> {
  await warmUp(endpoint, load, cleanup);
  return runLoad(endpoint, load, cleanup);
}

function warmUp(endpoint: string, load: Load, cleanup: Cleanup): Promise<LoadResult> {
  const requests = Math.max(Math.ceil(load.requests * warmUpShare), load.connections);
  return runLoad(endpoint, { ...load, requests }, cleanup);
}

function holds({ kvs }: RangeResponse, expected: number): void {
  exactly(kvs.length, expected, 'keys in a range answer');
  for (const { key, value } of kvs)
    if (!value.equals(benchValue)) throw new Error(`${key} does not have the value that was put`);
}

function exactly(actual: number, expected: number, what: string): void {
  if (actual !== expected) throw new Error(`${what}: ${actual} instead of ${expected}; the figures would be false`);
}

async function withClient<T>(endpoint: string, work: (calls: GrpcCalls) => Promise<T>): Promise<T> {
  const scope = new Cleanup();
  try {
    return await work(grpcCalls(scope, new URL(endpoint).host));
  } finally {
    await scope.run();
  }
}
