// Where Rollcall spends its processor time during a suite: Node's own profiles of all its threads,
// summed up by part of the source and by function. Native threads (RocksDB's, libuv's) are not
// included.

import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeFlag, serverFlags } from '../../deploy/package/node-flag.ts';
import { type Product, rollcall } from './products.ts';
import { columns } from './report.ts';

const root = join(import.meta.dirname, '..', '..');
const functionsMax = 25;

/**
 * A profile as written by V8: samples are node ids, each with the microseconds since the previous
 * one.
 */
export interface CpuProfile {
  readonly nodes: readonly { readonly id: number; readonly callFrame: CallFrame }[];
  readonly samples: readonly number[];
  readonly timeDeltas: readonly number[];
}

interface CallFrame {
  readonly functionName: string;
  readonly url: string;
  readonly lineNumber: number;
}

/**
 * Rollcall with a profile of each thread in `directory`, which is only written if it ends by
 * itself. Its modules are not bundled, so that a function's file shows the part of the source that
 * it belongs to.
 */
export function profiledRollcall(directory: string): Product {
  const profiling = ['--cpu-prof', `--cpu-prof-dir=${directory}`];
  const prefix = [nodeFlag, ...serverFlags, ...profiling, join(root, 'bin', 'main.ts'), 'server'];
  return { ...rollcall, prefix, closedBy: 'SIGTERM' };
}

/** Two tables: by part, and the functions with the most time of their own. */
export function describeProfiles(directory: string): string {
  const files = readdirSync(directory).filter((file) => file.endsWith('.cpuprofile'));
  return describe(files.map((file) => JSON.parse(readFileSync(join(directory, file), 'utf8')) as CpuProfile));
}

export function describe(profiles: readonly CpuProfile[]): string {
  const [parts, functions] = [new Map<string, number>(), new Map<string, number>()];
  let total = 0;
  for (const { nodes, samples, timeDeltas } of profiles) {
    const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]));
    samples.forEach((id, i) => {
      const frame = frames.get(id)!;
      if (frame.functionName === '(idle)') return;
      const ms = timeDeltas[i]! / 1000;
      total += ms;
      add(parts, partOf(frame), ms);
      add(functions, `${frame.functionName || '(anonymous)'} ${placeOf(frame)}`.trimEnd(), ms);
    });
  }
  return [table('part', parts, total), table('function', functions, total)].join('\n\n');
}

function partOf({ functionName, url }: CallFrame): string {
  if (functionName === '(garbage collector)') return 'garbage collection';
  if (functionName === '(program)' || url === '') return 'native code, system calls among it';
  if (!url.startsWith('file:')) return 'node';
  const path = relative(root, fileURLToPath(url));
  return path.startsWith('..') ? 'dependencies' : dirname(path).split(sep).slice(0, 3).join('/');
}

function placeOf({ url, lineNumber }: CallFrame): string {
  if (!url.startsWith('file:')) return url;
  const path = relative(root, fileURLToPath(url)).replace(/^.*node_modules\//, '');
  return `${path}:${lineNumber + 1}`;
}

function add(times: Map<string, number>, name: string, ms: number): void {
  times.set(name, (times.get(name) ?? 0) + ms);
}

function table(heading: string, times: ReadonlyMap<string, number>, total: number): string {
  const rows = [...times].sort(([, a], [, b]) => b - a).slice(0, functionsMax);
  const cells = rows.map(([name, ms]) => [name, `${ms.toFixed(0)} ms`, `${((ms / total) * 100).toFixed(1)} %`, '']);
  return columns([[heading, 'own time', 'share', ''], ...cells]);
}
