// Adapter: the ports on which this host receives datagrams. Linux only; elsewhere, there are none.

import { readFileSync } from 'node:fs';
import { attempt } from '../../common/runtime/attempt.ts';

export function udpPorts(): ReadonlySet<number> {
  return new Set(['udp', 'udp6'].flatMap(portsIn));
}

function portsIn(table: string): readonly number[] {
  const [, ...lines] = (attempt(() => readFileSync(`/proc/net/${table}`, 'utf8')) ?? '').trim().split('\n');
  return lines.map((line) => Number.parseInt(/^\s*\d+: [0-9A-F]+:([0-9A-F]{4})/.exec(line)?.[1] ?? '0', 16));
}
