// Names the client that gives the members the most work, from their metrics. Pure.

import { type Finding, ok, warning } from './finding.ts';

/** A few percent of what a member can do. Below it, no client is worth naming. */
const notableCostPerSecond = 1_000;
const busiestPattern = /^rollcall_busiest_client_share\{client="((?:[^"\\\n]|\\.)*)",peer="([^"\n]*)"\} (\S+)$/m;

export interface MemberMetrics {
  readonly member: string;
  /** In Prometheus's text format; anything else if they could not be read. */
  readonly text: string;
}

export function loadFindings(members: readonly MemberMetrics[]): Finding[] {
  return members.flatMap(({ member, text }) => {
    const [, client, peer, share] = busiestPattern.exec(text) ?? [];
    const figure = (name: string): number =>
      Number(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(text)?.[1] ?? 0);
    const waiting = figure('rollcall_writes_waiting');
    const isNotable = waiting > 0 || figure('rollcall_busiest_client_cost_per_second') >= notableCostPerSecond;
    if (client === undefined || !isNotable) return [];
    const busiest = `${client} causes ${Math.round(100 * Number(share))}% of the work of member ${member}, most of it from ${peer}`;
    if (waiting === 0) return [ok('load', busiest)];
    const advice = 'other clients still get their turn; if this is not wanted, stop that client or limit its calls';
    return [warning('load', `${waiting} writes wait for their turn: ${busiest}`, advice)];
  });
}
