// What `rollcall run` and the agent of its host say to each other. Consul's requests would not do:
// they have no priority, and do not tell whether a registration has reached the cluster.

import type { CheckStatus } from '../../registry/records/instances/instance.ts';
import type { DefinitionFields } from '../definitions/service-definition.ts';
import type { Standing } from '../publish/standing.ts';

/** GET gives an `AgentFacts`, and PUT announces a port. Below it, each wrapper has a random name of its own. */
export const runPath = '/run';

export interface AgentFacts {
  readonly node: string;
  /** Empty while the agent does not know the address of its host. */
  readonly address: string;
  /** The agent has a user or a certificate for the cluster. */
  readonly usesCredentials: boolean;
}

/** The body of a PUT. It is always complete, so a repeat restores what an agent has lost. */
export interface RunReport {
  /** As in a definition file, without checks. */
  readonly service: DefinitionFields;
  /** Without another report in this time, the instance leaves the answers. */
  readonly ttl: string;
  /** The state of the check that the wrapper runs, if it has one. */
  readonly check?: { readonly name: string; readonly status: CheckStatus; readonly output: string };
  readonly isDraining: boolean;
  /** No agent has accepted a report of this wrapper yet. Only then may it take the id of another. */
  readonly isFirst: boolean;
}

export interface RunAnswer extends AgentFacts {
  readonly standing: Standing;
}
