// Decides whether `rollcall run` registers directly in the cluster or through the agent of its
// host. The choice is made once, before the process starts.

import type { AgentFacts } from '../sources/run-messages.ts';

/**
 * What the settings of the host show. `secured`: it has joined a cluster, or this user may not read
 * its certificates. `unsure`: they name a user, or cannot be read.
 */
export type HostSecurity = 'open' | 'unsure' | 'secured';

export interface WayEvidence {
  /** What the user has named: an agent, or endpoints, a user or a certificate. */
  readonly named: 'agent' | 'cluster' | 'nothing';
  /** Empty if the user has named none. */
  readonly node: string;
  readonly host: HostSecurity;
  /** Resolves with undefined if no agent answers. */
  readonly askAgent: () => Promise<AgentFacts | undefined>;
  /** Whether the cluster answers this user. */
  readonly isClusterOpen: () => Promise<boolean>;
}

export interface Way {
  readonly kind: 'agent' | 'direct';
  /** Undefined unless an agent has answered. */
  readonly facts?: AgentFacts | undefined;
}

export async function chooseWay({ askAgent, host, isClusterOpen, named, node }: WayEvidence): Promise<Way> {
  if (named === 'cluster') return { kind: 'direct' };
  const facts = await askAgent();
  // An agent registers only under its own name.
  const isOwnNode = node === '' || node === facts?.node;
  const usesAgent =
    named === 'agent' ||
    host === 'secured' ||
    (facts?.usesCredentials === true && isOwnNode) ||
    (host === 'unsure' && !(await isClusterOpen()));
  return { kind: usesAgent ? 'agent' : 'direct', facts };
}
