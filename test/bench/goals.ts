// The goals: how much better Rollcall should be than its peer (etcd, or dnsmasq), and in which
// rows. The row names are those that the suites record; a full run reports goals without a row.

import { headlines } from './headlines.ts';
import { callerCounts, lines as xdsLines } from './xds/tables.ts';

export type Goal =
  /** Refers to the ratio to the peer. */
  | { readonly kind: 'at least' | 'at most'; readonly times: number }
  /** Refers to Rollcall's own figure, in the row's unit. */
  | { readonly kind: 'within'; readonly figure: number };

/** Goals by row title. */
export type Goals = Readonly<Record<string, Goal>>;

const atLeast = (times: number): Goal => ({ kind: 'at least', times });
const atMost = (times: number): Goal => ({ kind: 'at most', times });

const onLeaderAndFollower = (title: (where: string) => string, goal: Goal): Goals =>
  Object.fromEntries(['leader', 'follower'].map((where) => [title(where), goal]));

const published = (name: string): Goals =>
  Object.fromEntries(headlines.filter(({ suite }) => suite === name).map(({ line, goal }) => [line, goal]));

/** By the name of the suite. */
export const goals: Readonly<Record<string, Goals>> = {
  single: {
    'range, 1000 in flight': atLeast(6),
    'put 256 B, 1000 in flight': atLeast(2),
    'JSON put 256 B, HTTP/1.1, 50 connections': atLeast(2),
    'JSON range, HTTP/1.1, 50 connections': atLeast(2),
    'range of 1000 keys of 256 B, 10 in flight': atLeast(1.5),
    'range of 1000 keys of 256 B, 10 in flight, after a restart': atLeast(1.5),
  },
  cluster: {
    ...onLeaderAndFollower((where) => `range, ${where}, 1000 in flight`, atLeast(5)),
    ...onLeaderAndFollower((where) => `put 256 B, ${where}, 1000 in flight`, atLeast(2)),
    ...onLeaderAndFollower((where) => `range, ${where}, one at a time, median`, atMost(0.8)),
    ...onLeaderAndFollower((where) => `put 256 B, ${where}, one at a time, median`, atMost(0.8)),
    ...onLeaderAndFollower((where) => `processor time of 100,000 puts, ${where}, all members`, atMost(0.7)),
  },
  keys: {
    'one member: 1000000 puts of 256 B': atLeast(2),
    'one member: ranges of 1000000 keys': atLeast(6),
    ...onLeaderAndFollower((where) => `three members, ${where}: 200000 puts of 256 B`, atLeast(2)),
    ...onLeaderAndFollower((where) => `three members, ${where}: ranges of 200000 keys`, atLeast(5)),
    ...onLeaderAndFollower((where) => `three members, ${where}: puts one at a time, median`, atMost(0.8)),
    ...onLeaderAndFollower((where) => `three members, ${where}: ranges one at a time, median`, atMost(0.8)),
    ...onLeaderAndFollower((where) => `three members, ${where}: processor time of 100,000 puts`, atMost(0.7)),
  },
  watch: {
    '1,000 watchers, 4 streams: events delivered': atLeast(3),
    '1,000 watchers, 4 streams: put to event at 20 puts/s, p99': atMost(0.5),
    '1,000 watchers, 1,000 streams: events delivered': atLeast(3),
    '1,000 watchers, 1,000 streams: put to event at 20 puts/s, p99': atMost(0.5),
  },
  lease: { 'keepalives, 10 streams, 1000 in flight': atLeast(4) },
  proxy: {
    'cached serializable range, 100 in flight': atLeast(1.5),
    'added to a linearizable range, one at a time, median': { kind: 'within', figure: 0.24 },
  },
  'tcp-route': {
    ...published('tcp-route'),
    'added to a request, one at a time, p99': { kind: 'within', figure: 0.3 },
  },
  'http-route': published('http-route'),
  'virtual-path': published('virtual-path'),
  dns: published('dns'),
  health: published('health'),
  'store-1': published('store-1'),
  'store-3': published('store-3'),
  agent: {
    'registrations, one at a time': atLeast(3),
    'registrations, 20 clients': atLeast(3),
    // Also known without Consul: its processor time depends little on the machine.
    'registrations, 20 clients: processor time of each': atMost(1 / 3),
    'registration to the first DNS answer, median': atMost(1),
    'health/service, 50 connections': atLeast(10),
    'health/service, 50 connections: processor time of each': atMost(0.1),
    'health/service, 50 connections, while 1000 clients block': atLeast(10),
    'resident with 100 services': { kind: 'within', figure: 80 },
  },
  kubernetes: {
    'first start to all instances': { kind: 'within', figure: 15 },
    'sync: largest resident size': { kind: 'within', figure: 200 },
    'changed EndpointSlice to DNS answer, p99': { kind: 'within', figure: 100 },
    'instances written by a restart and while idle': { kind: 'within', figure: 0 },
    'empty answers in a rolling update': { kind: 'within', figure: 0 },
  },
  bridge: {
    'change of health, Consul to a host, p99': { kind: 'within', figure: 250 },
    'change of health, a host to Consul, p99': { kind: 'within', figure: 250 },
    'instances written while idle': { kind: 'within', figure: 0 },
  },
  virtual: {
    'a connection to a virtual address, as a multiple': { kind: 'within', figure: 1.1 },
    'restart: longest pause of a busy connection': { kind: 'within', figure: 1_000 },
    'restart: connections that ended': { kind: 'within', figure: 0 },
    'added by the addresses, when they are new': { kind: 'within', figure: 10 },
    'added by the addresses, after a restart': { kind: 'within', figure: 10 },
  },
  rules: {
    'time for the same GETs with a split, as a multiple': { kind: 'within', figure: 1.052 },
    'share of the slow instance, as a multiple': { kind: 'within', figure: 1.2 },
    'largest error of a share, in points': { kind: 'within', figure: 1 },
    'requests that fail while the split changes': { kind: 'within', figure: 0 },
  },
  xds: {
    ...Object.fromEntries(callerCounts.map((count) => [xdsLines.multiple(count), { kind: 'within', figure: 1.05 }])),
    [xdsLines.splitP99]: { kind: 'within', figure: 100 },
    [xdsLines.resident]: { kind: 'within', figure: 30 },
  },
  acls: { 'with ACLs, as a multiple': { kind: 'within', figure: 1.1 } },
  machine: {
    'all units of Rollcall: idle memory': { kind: 'within', figure: 70 },
    'all units of Rollcall: memory directly after the burst': { kind: 'within', figure: 110 },
    'all units of Rollcall: memory 30 s later': { kind: 'within', figure: 75 },
  },
  intentions: {
    'a guarded connection, as a multiple': { kind: 'within', figure: 1.15 },
    'small plan: guard, as a multiple of the host': { kind: 'within', figure: 0.6 },
    'large plan: guard, as a multiple of the host': { kind: 'within', figure: 0.6 },
    'revoke to a closed connection, longest': { kind: 'within', figure: 2_000 },
  },
  usage: {
    'new callers to service callers': { kind: 'within', figure: 30 },
    'failing instance to explain': { kind: 'within', figure: 15 },
    'failing instance to history': { kind: 'within', figure: 15 },
    'DNS: with reports, as a multiple': { kind: 'within', figure: 1.03 },
    'DNS with 25 % unknown names: with reports, as a multiple': { kind: 'within', figure: 1.03 },
    'HTTP port: with reports, as a multiple': { kind: 'within', figure: 1.03 },
  },
  turnover: {
    'host, growth of the live heap': { kind: 'within', figure: 5 },
    'host, growth of the processor time of a deploy': { kind: 'within', figure: 5 },
    'core node, growth of the live heap': { kind: 'within', figure: 5 },
    'core node, growth of the processor time of a deploy': { kind: 'within', figure: 5 },
  },
  memory: {
    '100000 keys: resident': atMost(1.2),
    '1000000 keys: resident': atMost(1.2),
    '1000000 keys: start to served': { kind: 'within', figure: 10 },
  },
};

/**
 * Describes the goal and whether it is met. Without etcd's median, only goals that do not need it
 * can be evaluated.
 */
export function judged(goal: Goal, unitName: string, ours: number | undefined, theirs: number | undefined): string {
  const words =
    goal.kind === 'within' ? `at most ${goal.figure} ${unitName}` : `${goal.kind} ${Number(goal.times.toFixed(2))} ×`;
  const met = isMet(goal, ours, theirs);
  return met === undefined ? words : `${words}: ${met ? 'met' : 'MISSED'}`;
}

export function isMet(goal: Goal, ours: number | undefined, theirs: number | undefined): boolean | undefined {
  if (ours === undefined) return undefined;
  if (goal.kind === 'within') return ours <= goal.figure;
  if (theirs === undefined || theirs === 0) return undefined;
  return goal.kind === 'at least' ? ours / theirs >= goal.times : ours / theirs <= goal.times;
}
