// What `rollcall run` or the SDK, and the agent of its host, say to each other. Consul's requests would not do:
// they have no priority, and do not tell whether a registration has reached the cluster.

import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';
import { checkStatuses } from '../../registry/records/instances/instance.ts';
import type { ChangeNote } from '../../registry/records/journal/change-note.ts';
import { holderText } from '../../registry/records/leases/lease-record.ts';
import type { Standing } from '../publish/standing.ts';

/** GET gives an `AgentFacts`, and PUT announces a port. Below it, each wrapper has a random name of its own. */
export const runPath = '/run';

export interface AgentFacts {
  readonly node: string;
  /** That of the host, or of a client on another machine. Empty while the agent does not know it. */
  readonly address: string;
  /** The agent has a user or a certificate for the cluster. */
  readonly usesCredentials: boolean;
  /** The wrapper runs on another machine, which has `address`. That then begins its default id, in place of `node`. */
  readonly isElsewhere?: boolean;
}

/** The body of a PUT. It is always complete, so a repeat restores what an agent has lost. */
export const runReportSchema = v.object({
  /** As in a definition file. The agent runs its checks, of which `rollcall run` sends none. */
  service: field.dictionary(v.unknown()),
  /** Without another report in this time, the instance leaves the answers. */
  ttl: v.string(),
  /** The state of the check that the wrapper runs, if it has one. */
  check: v.optional(
    v.object({
      name: field.string,

      /** `tcp:port`: its type and its id. */
      kind: field.optionalText,
      status: v.picklist(checkStatuses),
      output: v.string(),
    }),
  ),
  /** As in the record of an instance. */
  httpPorts: v.optional(v.array(v.number())),
  isDraining: v.boolean(),
  /** Its process has not shown yet that it serves, so a wrapper whose process does keeps the id. */
  defers: v.optional(v.boolean()),
  /** No agent has accepted a report of this wrapper yet. Only then may it take the id of another. */
  isFirst: v.boolean(),
});
export type RunReport = field.Value<typeof runReportSchema>;

export interface RunAnswer extends AgentFacts {
  readonly standing: Standing;
  /** That of the instance, once the agent has it. */
  readonly id?: string | undefined;
}

export interface Ending {
  /** The process has exited with an error that no request to stop has caused. */
  readonly hasFailed: boolean;
}

/** A supervisor starts a process again that has failed, and nobody has decided that it should get clients then. */
export function endingNote(node: string, { hasFailed }: Ending): ChangeNote {
  const by = holderText({ node, holder: 'run' });
  return hasFailed ? { by, why: 'its process has failed', keepsDrain: true } : { by, why: 'its process has ended' };
}
