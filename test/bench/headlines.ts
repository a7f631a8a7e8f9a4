// The rows of docs/reference/performance.md, in the order of their importance, and their goals.

import type { Goal } from './goals.ts';

export interface Headline {
  /** What the page calls it. */
  readonly work: string;
  readonly suite: string;
  /** The title under which the suite records it. */
  readonly line: string;
  /** For the ratio to the peer. `at least` also means that more is better. */
  readonly goal: Extract<Goal, { times: number }>;
}

const rows = [
  ['HTTP port: GETs', 'http-route', 'GETs', 'at least', 0.5],
  ['HTTP port: POSTs of 500 B', 'http-route', 'POSTs of 500 B', 'at least', 0.5],
  ['HTTP port: p99 of GETs', 'http-route', 'GETs, p99', 'at most', 2],
  ['virtual name: round trips, one client', 'virtual-path', 'round trips, one client', 'at least', 0.9],
  ['virtual name: round trips, 50 clients', 'virtual-path', 'round trips, 50 clients', 'at least', 0.75],
  ['virtual name: new connections', 'virtual-path', 'new connections', 'at least', 0.45],
  ['TCP route: large answers', 'tcp-route', 'answers of 1 MB, 10 connections', 'at least', 0.9],
  ['agent: health/service', 'health', 'health/service', 'at least', 5],
  ['DNS: A for 5,000 names', 'dns', 'queries for 5000 names', 'at least', 1.5],
  ['DNS: A for 1,000 split names', 'dns', 'queries for 1000 split names', 'at least', 1.5],
  ['DNS: A, AAAA, SRV, unknown names', 'dns', 'A, AAAA, SRV and unknown names', 'at least', 3],
  ['puts, one member', 'store-1', 'puts, 1000 in flight', 'at least', 3.5],
  ['puts, three members', 'store-3', 'puts, 1000 in flight', 'at least', 3],
  ['single put, three members: median', 'store-3', 'put, one at a time, median', 'at most', 0.9],
  ['single put, one member: p99', 'store-1', 'put, one at a time, p99', 'at most', 1],
  ['single range, three members: p99', 'store-3', 'range, one at a time, p99', 'at most', 1],
  ['JSON ranges', 'store-1', 'JSON ranges, 50 connections', 'at least', 3],
  ['memory with 100,000 keys', 'store-1', 'resident with all keys', 'at most', 1.5],
  ['memory of one of three, after the load', 'store-3', 'resident after the load, a member', 'at most', 2],
] as const;

export const headlines: readonly Headline[] = rows.map(([work, suite, line, kind, times]) => ({
  work,
  suite,
  line,
  goal: { kind, times },
}));
