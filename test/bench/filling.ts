// Writes many distinct keys with our own client, with a limited number in flight: the same work for
// every target. This is not a measurement itself; the caller verifies the result by counting the
// keys.

import { connect } from 'node:net';
import { prefixRange } from '../../common/client/prefix-range.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { PutRequest, RangeRequest } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { createGrpcClient, type GrpcClient } from '../../common/wire/grpc/client.ts';
import type { Cleanup } from './cleanup.ts';
import { numberedKey } from './numbered.ts';

const inFlightMax = 500;
export const callTimeoutMs = 60_000;

/** Opens one connection, which is closed with the run. `address` is `host:port`. */
export function openClient(address: string, cleanup: Cleanup): GrpcClient {
  const [host, port] = address.split(':');
  const client = createGrpcClient({
    connect: () => connect(Number(port), host),
    authority: address,
    clock: realClock,
    waitingCallsMax: 100_000,
  });
  cleanup.teardown(() => client.close());
  return client;
}

/** Puts the keys numbered from `from` up to, but not including, `to`. */
export function fill(
  client: GrpcClient,
  { prefix, from = 0, to, value }: { prefix: string; from?: number; to: number; value: (number: number) => Buffer },
): Promise<void> {
  return each(from, to, inFlightMax, async (number) => {
    const request = PutRequest.create({ key: numberedKey(prefix, number), value: value(number) });
    await client.unary(methods.put, request, { timeoutMs: callTimeoutMs });
  });
}

/** Throws unless there are exactly this many keys with the prefix. */
export async function expectCount(
  client: GrpcClient,
  prefix: string,
  expected: number | { readonly least: number; readonly most: number },
): Promise<void> {
  const { least, most } = typeof expected === 'number' ? { least: expected, most: expected } : expected;
  const request = RangeRequest.create({ ...prefixRange(prefix), countOnly: true });
  const { count } = await client.unary(methods.range, request, { timeoutMs: callTimeoutMs });
  if (count < least || count > most) throw new Error(`${count} keys under ${prefix} instead of ${least} to ${most}`);
}

/**
 * Does the work for each number, with a limited number in progress; rejects with the first failure.
 */
export async function each(
  from: number,
  to: number,
  atATime: number,
  work: (number: number) => Promise<void>,
): Promise<void> {
  let next = from;
  const worker = async (): Promise<void> => {
    while (next < to) await work(next++);
  };
  await Promise.all(Array.from({ length: Math.min(atATime, to - from) }, worker));
}
