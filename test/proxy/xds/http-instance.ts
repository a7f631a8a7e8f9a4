// The counterparts of echo-instance.ts and grpc-clients.ts for HTTP/1: an instance that answers `/DELAY_MS` with its
// name after that time, and a client that counts the answers.

import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { deadlineMs } from '../../harness/eventually.ts';
import { nextEvent } from '../../harness/next-event.ts';
import type { Scope } from '../../harness/rollcall.ts';
import type { EchoInstance } from './echo-instance.ts';
import type { CallReport, GrpcClient, RunOptions } from './grpc-clients.ts';

const loadRequestsMax = 100_000;

export type TestInstance = Pick<EchoInstance, 'name' | 'host' | 'port' | 'open' | 'finished' | 'stop'>;
export type TestClient = Pick<GrpcClient, 'call' | 'load' | 'slowCall'>;

export async function startHttpInstance(t: Scope, name: string, host = '127.0.0.1'): Promise<TestInstance> {
  let [open, finished] = [0, 0];
  const server = createServer((incoming, response) => {
    open++;
    const timer = setTimeout(() => response.end(name), Number(incoming.url!.slice(1)));
    response.once('finish', () => finished++);
    response.once('close', () => {
      open--;
      clearTimeout(timer);
    });
  });
  // Otherwise a request could meet an idle connection just as it is closed.
  server.keepAliveTimeout = 0;
  const stop = async (): Promise<void> => {
    if (!server.listening) return;
    const closed = nextEvent(server.close(), 'close');
    server.closeAllConnections();
    await closed;
  };
  t.teardown(stop);
  await nextEvent(server.listen(0, host), 'listening');
  return {
    name,
    host,
    port: (server.address() as AddressInfo).port,
    get open() {
      return open;
    },
    get finished() {
      return finished;
    },
    stop,
  };
}

interface Target {
  readonly host: string;
  readonly port: number;
}

/** Each request asks `locate`, and opens a connection. It is a POST, so that no balancer hides a loss by a retry. */
export function httpClient(
  t: Scope,
  locate: () => Target | Promise<Target>,
  hostHeader = 'www.example.com',
): TestClient {
  return countingClient(t, async (delayMs) => {
    const { host, port } = await locate();
    const options = { host, port, method: 'POST', path: `/${delayMs}`, headers: { host: hostHeader }, agent: false };
    const [response] = await nextEvent(request(options).end(), 'response', deadlineMs + delayMs);
    const body = await text(response);
    if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${body}`);
    return body;
  });
}

/** `post` resolves with the name of the instance that has answered. */
export function countingClient(t: Scope, post: (delayMs: number) => Promise<string>): TestClient {
  let hasEnded = false;
  t.teardown(() => {
    hasEnded = true;
  });
  const run = (count: number, { callers = 1, delayMs = 0, pauseMs = 0 }: RunOptions = {}) => {
    const instances: Record<string, number> = {};
    const failures = new Map<string, number>();
    let left = count;
    const keepCalling = async (): Promise<void> => {
      while (left-- > 0 && !hasEnded) {
        await post(delayMs).then(
          (name) => (instances[name] = (instances[name] ?? 0) + 1),
          ({ message }: Error) => failures.set(message, (failures.get(message) ?? 0) + 1),
        );
        if (pauseMs > 0) await sleep(pauseMs);
      }
    };
    const done = Promise.all(Array.from({ length: callers }, keepCalling));
    const report = async (): Promise<CallReport> => {
      await done;
      return { instances, errors: Array.from(failures, ([message, count]) => ({ code: 0, message, count })) };
    };
    const stop = (): Promise<CallReport> => {
      left = 0;
      return report();
    };
    return { report, stop };
  };
  return {
    call: (count, options) => run(count, options).report(),
    load: (options) => run(loadRequestsMax, { callers: 4, pauseMs: 5, ...options }),
    slowCall: (options) => run(1, options),
  };
}
