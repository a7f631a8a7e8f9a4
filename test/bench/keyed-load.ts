// The load generator for many distinct keys. h2load cannot do this, because it sends only one body.
// It uses as many calls in flight and as many connections, and each call uses the next numbered
// key. Every response is checked: ranges for the value of the key, puts for their revisions.

import { PutRequest, RangeRequest, RangeResponse } from '../../common/wire/api/generated/messages.ts';
import { methods } from '../../common/wire/api/generated/service.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Cleanup } from './cleanup.ts';
import { callTimeoutMs, openClient } from './filling.ts';
import { type CallListener, FrameClient } from './frame-client.ts';
import { spread } from './load.ts';
import { numberedKey, numberedValue } from './numbered.ts';
import { percentile } from './statistics.ts';
import { timed } from './stopwatch.ts';

/** Time without any response. */
const silenceMsMax = 60_000;
export const keyedValueBytes = 256;

export interface KeyedLoad {
  readonly kind: 'put' | 'range';
  readonly prefix: string;
  readonly calls: number;
  /** The key number of each call. */
  readonly numberAt: (call: number) => number;
  readonly inFlight: number;
}

export interface KeyedResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly generatorBusyPercent: number;
}

export async function runKeyed(address: string, load: KeyedLoad, cleanup: Cleanup): Promise<KeyedResult> {
  const observer = openClient(address, cleanup);
  const revision = async (): Promise<number> => {
    const request = RangeRequest.create({ key: numberedKey(load.prefix, 0) });
    return (await observer.unary(methods.range, request, { timeoutMs: callTimeoutMs })).header!.revision;
  };
  const before = await revision();
  const callsMs: number[] = [];
  const { tookMs, generatorBusyPercent } = await timed(() => callAll(address, load, callsMs, cleanup));
  const moved = (await revision()) - before;
  const expected = load.kind === 'put' ? load.calls : 0;
  if (moved !== expected) throw new Error(`${load.calls} calls made ${moved} revisions instead of ${expected}`);
  observer.close();
  return {
    perSecond: (load.calls / tookMs) * 1000,
    p50Ms: percentile(callsMs, 50),
    p99Ms: percentile(callsMs, 99),
    generatorBusyPercent,
  };
}

/** Records the duration of each call; rejects with the first failure. */
function callAll(address: string, load: KeyedLoad, callsMs: number[], cleanup: Cleanup): Promise<void> {
  const { connections, streams } = spread(load.inFlight);
  let sent = 0;
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      clearInterval(watchdog);
      for (const client of clients) client.close();
    };
    const fail = (error: Error): void => {
      stop();
      reject(error);
    };
    let answered = 0;
    const watchdog = setInterval(() => {
      if (callsMs.length === answered) fail(new Error(`${load.kind}s are not answered`));
      answered = callsMs.length;
    }, silenceMsMax);
    const clients = Array.from({ length: connections }, () => new FrameClient(address, fail));
    cleanup.teardown(stop);
    const callNext = (client: FrameClient): void => {
      if (sent === load.calls) return;
      const number = load.numberAt(sent++);
      const sentMs = performance.now();
      const ended = (): void => {
        callsMs.push(performance.now() - sentMs);
        if (callsMs.length === load.calls) {
          stop();
          resolve();
        } else callNext(client);
      };
      callOne(client, load, number, { ended, fail });
    };
    for (const client of clients) for (let i = 0; i < streams; i++) callNext(client);
  });
}

function callOne(
  client: FrameClient,
  { kind, prefix }: KeyedLoad,
  number: number,
  { ended, fail }: { ended: () => void; fail: (error: Error) => void },
): void {
  const key = numberedKey(prefix, number);
  const value = numberedValue(number, keyedValueBytes);
  if (kind === 'put') {
    client.call(methods.put.path, encode(PutRequest, PutRequest.create({ key, value })), { answer: () => {}, ended });
    return;
  }
  const answer: CallListener['answer'] = (source, start, end) => {
    const { kvs } = RangeResponse.read(source, start, end);
    if (!kvs[0]?.value.equals(value)) fail(new Error(`${key} does not have its value`));
  };
  client.call(methods.range.path, encode(RangeRequest, RangeRequest.create({ key })), { answer, ended });
}
