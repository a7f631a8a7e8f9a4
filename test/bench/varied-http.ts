// The load generator for HTTP/1.1 requests that differ from each other: wrk, with a script that
// cycles through prepared requests and gives each an id of its own. h2load cannot vary headers or
// bodies. A load counts only if every request got a status below 400.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../harness/rollcall.ts';
import { processSeconds } from './processor-time.ts';
import type { Run } from './suite.ts';
import { runTool } from './tool.ts';

export interface VariedRequest {
  readonly method: string;
  readonly path: string;
  /** With Host, but without Content-Length and X-Request-Id. ASCII, like the rest. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface VariedLoad {
  readonly url: string;
  /** The process whose processor time counts. */
  readonly pid: number;
  readonly requests: readonly VariedRequest[];
  readonly connections: number;
  /** The least average size of a response that shows that the work was done. */
  readonly responseBytesMin: number;
}

export interface VariedResult {
  readonly perSecond: number;
  readonly bytesPerSecond: number;
  readonly p99Ms: number;
  /** Processor time of each request. */
  readonly microseconds: number;
}

interface Summary {
  readonly requests: number;
  readonly bytes: number;
  readonly errors: number;
  readonly microseconds: number;
  readonly p99Microseconds: number;
}

const warmingSeconds = 3;
const measuredSeconds = 3;

const program = `
local sent = 0
function request()
  sent = sent + 1
  local parts = prepared[sent % #prepared + 1]
  return parts[1] .. string.format("%08x-%08x", sent * 40503 % 2147483647, sent) .. parts[2]
end
function done(summary, latency)
  local e = summary.errors
  print(string.format('{"requests":%d,"bytes":%.0f,"errors":%d,"microseconds":%d,"p99Microseconds":%d}',
    summary.requests, summary.bytes, e.connect + e.read + e.write + e.status + e.timeout,
    summary.duration, latency:percentile(99)))
end`;

/** Warms the server up with the same requests, then measures. */
export async function runVaried({ quick, cleanup }: Run, load: VariedLoad): Promise<VariedResult> {
  const script = join(temporaryDirectory(cleanup), 'requests.lua');
  writeFileSync(script, `local prepared = {\n${load.requests.map(luaParts).join(',\n')}\n}${program}`);
  const wrk = async (seconds: number): Promise<Summary> => {
    const args = ['-t1', `-c${load.connections}`, `-d${seconds}s`, '--timeout=10s', '-s', script, load.url];
    const output = await runTool('wrk', args, { timeoutMs: (seconds + 30) * 1_000, cleanup });
    const summary: Summary = JSON.parse(output.slice(output.lastIndexOf('{')));
    if (summary.errors > 0 || !(summary.bytes / summary.requests >= load.responseBytesMin))
      throw new Error(`${load.url}: requests failed, or their responses are too short\n${output}`);
    return summary;
  };
  if (!quick) await wrk(warmingSeconds);
  const before = processSeconds(load.pid);
  const { requests, bytes, microseconds, p99Microseconds } = await wrk(quick ? 1 : measuredSeconds);
  return {
    perSecond: (requests / microseconds) * 1e6,
    bytesPerSecond: (bytes / microseconds) * 1e6,
    p99Ms: p99Microseconds / 1000,
    microseconds: ((processSeconds(load.pid) - before) / requests) * 1e6,
  };
}

/** The text before and after the id. JSON's escapes of ASCII text are valid in Lua. */
function luaParts({ method, path, headers, body }: VariedRequest): string {
  const fields = body === undefined ? headers : { ...headers, 'Content-Length': body.length };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}\r\n`);
  const before = `${method} ${path} HTTP/1.1\r\n${lines.join('')}X-Request-Id: `;
  return `{${JSON.stringify(before)}, ${JSON.stringify(`\r\n\r\n${body ?? ''}`)}}`;
}

const clients: readonly Readonly<Record<string, string>>[] = [
  { 'User-Agent': 'Go-http-client/1.1', 'Accept-Encoding': 'gzip' },
  { 'User-Agent': 'curl/8.5.0', Accept: '*/*' },
  {
    'User-Agent': 'python-requests/2.32.3',
    'Accept-Encoding': 'gzip, deflate',
    Accept: '*/*',
    Connection: 'keep-alive',
  },
  { connection: 'keep-alive', accept: 'application/json', 'accept-language': '*', 'user-agent': 'node' },
];

/** The fields that one of four common HTTP libraries sends by default. */
export function libraryHeaders(index: number): Readonly<Record<string, string>> {
  return clients[index % clients.length]!;
}
