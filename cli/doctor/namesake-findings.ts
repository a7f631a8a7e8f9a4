// Machines that use one node name: clones, or hosts whose names differ only after the first dot.
// Each agent has a record of its lease, also if another one owns the record of the node. Pure.

import type { LeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { type Finding, problem, shortened } from './finding.ts';

/** For the clocks of hosts, and for an election, which extends all leases. */
const toleranceMs = 5_000;
const placesShownMax = 5;
const advice =
  'on each copy of a machine, run "rollcall node reset", and start it with a host name or --node of its own and a valid join token; ' +
  'run the same command on a machine before you make an image of it';

export function namesakeFindings(leases: readonly LeaseRecord[], nowMs: number): Finding[] {
  const ofAgents = leases.filter(({ holder }) => holder === 'agent');
  const byName = Map.groupBy(ofAgents, ({ node }) => node.toLowerCase());
  const findings = [...byName.values()].flatMap((all) => {
    const agents = runningAgents(all, nowMs);
    if (agents.length < 2) return [];
    const places = agents.slice(0, placesShownMax).map(placeText).sort().join(', ');
    const text = `${agents.length} agents use the node name ${agents[0]!.node}: ${places}`;
    return problem('nodes', text, advice);
  });
  return shortened(findings);
}

/**
 * A restarted agent may leave its last lease to expire. So an older lease counts only if it is of
 * another machine, or has lived for so long since the restart that somebody must have renewed it.
 */
function runningAgents(leases: readonly LeaseRecord[], nowMs: number): readonly LeaseRecord[] {
  const isReplacedBy = (older: LeaseRecord, newer: LeaseRecord): boolean =>
    !isElsewhere(older, newer) && nowMs - newer.since <= older.ttlSeconds * 1000 + toleranceMs;
  const inOrder = leases.toSorted((a, b) => a.since - b.since);
  return inOrder.filter((lease, index) => !inOrder.slice(index + 1).some((newer) => isReplacedBy(lease, newer)));
}

function isElsewhere(one: LeaseRecord, other: LeaseRecord): boolean {
  return (['address', 'hostName'] as const).some(
    (field) => one[field] !== undefined && other[field] !== undefined && one[field] !== other[field],
  );
}

function placeText({ address, hostName }: LeaseRecord): string {
  return [hostName, address].filter((text) => text !== undefined).join(' at ') || 'another agent';
}
