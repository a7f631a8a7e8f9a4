// Drives the real gRPC libraries, each in a process with one channel. clients/README.md describes
// the programs and their commands, and programs.ts builds them.

import { createInterface } from 'node:readline';
import * as v from 'valibot';
import { jsonAs } from '../../../common/runtime/json-in.ts';
import { deadlineMs } from '../../harness/eventually.ts';
import { missingTools } from '../../harness/installed.ts';
import { inTime } from '../../harness/next-event.ts';
import { type Running, type Scope, spawnProgram } from '../../harness/rollcall.ts';
import { buildTools, commandOf, type GrpcLanguage } from './programs.ts';

const loadCallsMax = 1_000_000;

const reportLine = v.object({
  id: v.number(),
  instances: v.record(v.string(), v.number()),
  errors: v.array(v.object({ code: v.number(), message: v.string(), count: v.number() })),
  processorMs: v.optional(v.number()),
  elapsedMs: v.optional(v.number()),
});
type ReportLine = v.InferOutput<typeof reportLine>;

export interface CallReport {
  /** The successful calls, by the name of the instance. */
  readonly instances: Readonly<Record<string, number>>;
  /** The failed calls, by gRPC's status code and message. */
  readonly errors: readonly { readonly code: number; readonly message: string; readonly count: number }[];
}

export interface MeasuredReport extends CallReport {
  /** User and system time of the whole client process. */
  readonly processorMs: number;
  readonly elapsedMs: number;
}

export interface CallOptions {
  /** How long the instance waits before it responds. The default is 0. */
  readonly delayMs?: number;
  /** The name is in lower case. Neither part is empty or contains a space. */
  readonly header?: readonly [name: string, value: string];
}

export interface RunOptions extends CallOptions {
  readonly callers?: number;
  /** How long each caller waits between two calls. */
  readonly pauseMs?: number;
}

export interface GrpcClient {
  readonly running: Running;
  /** Makes the calls one after another. */
  call(count: number, options?: CallOptions): Promise<CallReport>;
  /** Keeps calling, by default with four callers and pauses of 5 ms. `stop` waits for the open calls. */
  load(options?: RunOptions): { stop(): Promise<CallReport> };
  /** Starts one call. The instance's `open` shows when the call has arrived. */
  slowCall(options: CallOptions & { readonly delayMs: number }): { report(): Promise<CallReport> };
  /** Makes the calls, by default with one caller and no pauses. Only the Go client measures. */
  measure(count: number, options?: RunOptions): Promise<MeasuredReport>;
}

export interface GrpcClientOptions {
  /** Such as `xds:///web` or `127.0.0.1:1234`. */
  readonly target: string;
  readonly bootstrapPath?: string;
  /** Further variables, such as those that turn on the library's log. */
  readonly env?: Readonly<Record<string, string>>;
  /** The words before the program, such as those that enter a network namespace. */
  readonly prefix?: readonly string[];
}

/** The reason for `testUnless`. The Node.js client is never missing. */
export function missingGrpcClient(language: GrpcLanguage): string | undefined {
  return language === 'node' ? undefined : missingTools(...buildTools[language]);
}

/** Resolves when the program takes commands. Its channel connects only at the first call. */
export async function startGrpcClient(
  t: Scope,
  language: GrpcLanguage,
  { target, bootstrapPath, env = {}, prefix = [] }: GrpcClientOptions,
): Promise<GrpcClient> {
  const variables = bootstrapPath === undefined ? env : { ...env, GRPC_XDS_BOOTSTRAP: bootstrapPath };
  const running = spawnProgram(t, [...prefix, ...(await commandOf(language)), target], variables, [], 'pipe');
  const start = runStarter(running, language);
  await running.waitFor('{"ready":true}\n');
  const counts = ({ instances, errors }: ReportLine): CallReport => ({ instances, errors });
  return {
    running,
    call: (count, options = {}) => start('run', count, options).report().then(counts),
    load(options) {
      const run = start('run', loadCallsMax, { callers: 4, pauseMs: 5, ...options });
      return { stop: () => run.stop().then(counts) };
    },
    slowCall(options) {
      const run = start('run', 1, options);
      return { report: () => run.report().then(counts) };
    },
    async measure(count, options = {}) {
      const line = await start('measure', count, options).report();
      return { ...counts(line), processorMs: line.processorMs!, elapsedMs: line.elapsedMs! };
    },
  };
}

interface Run {
  report(): Promise<ReportLine>;
  stop(): Promise<ReportLine>;
}

/** Returns the function that starts a run in this program. */
function runStarter(running: Running, language: GrpcLanguage) {
  const resolvers: ((line: ReportLine) => void)[] = [];
  createInterface({ input: running.child.stdout! }).on('line', (text) => {
    const line = jsonAs(reportLine, text);
    if (line !== undefined) resolvers[line.id]!(line);
  });
  // If the program has ended, the report fails with its output, which says more than EPIPE.
  const stdin = running.child.stdin!.on('error', () => {});
  const failure = async (): Promise<never> => {
    const { code, signal } = await running.ended;
    throw new Error(`the ${language} client ended with ${code ?? signal}:\n${running.output()}`);
  };
  return (command: 'run' | 'measure', count: number, options: RunOptions): Run => {
    const { callers = 1, delayMs = 0, pauseMs = 0, header = [] } = options;
    if (header.some((word) => !/^\S+$/.test(word))) throw new Error(`cannot send the header ${header.join(': ')}`);
    const id = resolvers.length;
    const reported = new Promise<ReportLine>((resolve) => resolvers.push(resolve));
    const afterCalls = (calls: number): Promise<ReportLine> => {
      const withinMs = deadlineMs + calls * (delayMs + pauseMs);
      return inTime(`the report of the ${language} client`, Promise.race([reported, failure()]), withinMs);
    };
    stdin.write(`${[command, id, count, callers, delayMs, pauseMs, ...header].join(' ')}\n`);
    return {
      report: () => afterCalls(count),
      stop() {
        stdin.write(`stop ${id}\n`);
        return afterCalls(1);
      },
    };
  };
}
