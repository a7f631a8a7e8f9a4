// The load generator for single calls: h2load (nghttp2-client), with the same flags for every
// target. Requests and time are limited. Latencies come from its request log; the rate and the size
// of the responses come from its summary.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Method } from '../../common/wire/api/method.ts';
import { encode } from '../../common/wire/protobuf/codec.ts';
import type { Cleanup } from './cleanup.ts';
import { percentile } from './statistics.ts';
import { runTool } from './tool.ts';

const endsWithinMs = 180_000;

export interface Load {
  readonly path: string;
  /** Sent with POST; undefined means GET. */
  readonly body: Buffer | undefined;
  readonly headers: readonly string[];
  readonly requests: number;
  readonly connections: number;
  /** Requests in flight on each connection. */
  readonly streams: number;
  readonly http1: boolean;
}

type Timed = Omit<Load, 'requests'>;

export interface LoadResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Total size of all response bodies. */
  readonly dataBytes: number;
}

/**
 * Distributes the requests in flight: a single one needs one connection, more are spread over ten.
 */
export function spread(inFlight: number): Pick<Load, 'connections' | 'streams'> {
  return inFlight === 1 ? { connections: 1, streams: 1 } : { connections: 10, streams: inFlight / 10 };
}

export function grpcLoad<Q, A>(method: Method<Q, A>, request: Q, requests: number, inFlight: number): Load {
  const message = encode(method.request, request);
  const body = Buffer.concat([Buffer.alloc(5), message]);
  body.writeUInt32BE(message.length, 1);
  const headers = ['content-type: application/grpc', 'te: trailers'];
  return { path: method.path, body, headers, requests, ...spread(inFlight), http1: false };
}

/** Over HTTP/1.1, with one request at a time on each connection. */
export function jsonLoad(path: string, message: object, requests: number, connections: number): Load {
  const headers = ['content-type: application/json'];
  return { path, body: Buffer.from(JSON.stringify(message)), headers, requests, connections, streams: 1, http1: true };
}

export async function runLoad(endpoint: string, load: Load, cleanup: Cleanup): Promise<LoadResult> {
  return inDirectory(cleanup, async (directory) => {
    const log = join(directory, 'log');
    const flags = [`--requests=${load.requests}`, `--log-file=${log}`];
    const stdout = await h2load(endpoint, load, { cleanup, directory, flags });
    return { ...summary(stdout, load), ...latencies(readFileSync(log, 'utf8'), load) };
  });
}

/** How long a rate is measured, and how long the load runs before that. */
export interface LoadTime {
  readonly warmingMs: number;
  readonly measuredMs: number;
}

/**
 * Requests per second on connections that are already open. Every product gets the same time, not
 * the same number of requests: opening the connections would take a larger share of a fast
 * product's time. There is no log of latencies, so h2load does not become the limit so soon.
 */
export async function runForRate(endpoint: string, load: Timed, time: LoadTime, cleanup: Cleanup): Promise<number> {
  const flags = [`--duration=${time.measuredMs}ms`, `--warm-up-time=${time.warmingMs}ms`];
  return inDirectory(cleanup, async (directory) => {
    return rateOf(await h2load(endpoint, load, { cleanup, directory, flags }), load.path);
  });
}

async function inDirectory<T>(cleanup: Cleanup, work: (directory: string) => Promise<T>): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'rollcall-load-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  cleanup.teardown(remove);
  const result = await work(directory);
  remove();
  return result;
}

interface Invocation {
  readonly cleanup: Cleanup;
  readonly directory: string;
  readonly flags: readonly string[];
}

function h2load(endpoint: string, load: Timed, { cleanup, directory, flags }: Invocation): Promise<string> {
  const args = ['-c', load.connections, '-m', load.streams, '-t', 1].map(String);
  if (load.body !== undefined) {
    const file = join(directory, 'body');
    writeFileSync(file, load.body);
    args.push('-d', file);
  }
  if (load.http1) args.push('--h1');
  for (const header of load.headers) args.push('-H', header);
  return runTool('h2load', [...args, ...flags, endpoint + load.path], { timeoutMs: endsWithinMs, cleanup });
}

/**
 * Parses `finished in 1.07s, 18634.60 req/s, …`, `… 20000 succeeded, …` and
 * `traffic: 1.1MB (1200000) total, … (640000) data`.
 */
function summary(text: string, load: Load): Pick<LoadResult, 'perSecond' | 'dataBytes'> {
  const succeeded = Number(/(\d+) succeeded/.exec(text)?.[1]);
  if (succeeded !== load.requests)
    throw new Error(`${load.path}: ${succeeded} of ${load.requests} requests succeeded\n${text}`);
  const perSecond = Number(/([\d.]+) req\/s/.exec(text)?.[1]);
  const dataBytes = Number(/\((\d+)\) data/.exec(text)?.[1]);
  return { perSecond, dataBytes };
}

/** As for `summary`, but h2load itself decides on the number of requests. */
function rateOf(text: string, path: string): number {
  const [total, succeeded] = [/requests: (\d+) total/, /(\d+) succeeded/].map((count) => Number(count.exec(text)?.[1]));
  if (!(total! > 0) || succeeded !== total)
    throw new Error(`${path}: ${succeeded} of ${total} requests succeeded\n${text}`);
  return Number(/([\d.]+) req\/s/.exec(text)?.[1]);
}

/** One line per request: start, status, microseconds. */
function latencies(log: string, load: Load): Pick<LoadResult, 'p50Ms' | 'p99Ms'> {
  const ms = log
    .trimEnd()
    .split('\n')
    .map((line) => Number(line.split('\t')[2]) / 1000);
  if (ms.length !== load.requests) throw new Error(`${load.path}: ${ms.length} lines in the log of h2load`);
  return { p50Ms: percentile(ms, 50), p99Ms: percentile(ms, 99) };
}
