// What a process says about the ACLs that it enforces. An agent has it in the record of its node, and a
// DNS responder in its reader record, so it costs no request of its own. Releases up to 0.3.0 say nothing.

import { fieldsOf } from '../stored-json.ts';

export const aclModes = ['off', 'log-only', 'enforce'] as const;
export type AclMode = (typeof aclModes)[number];

/** `lost`: the cluster has lost its ACLs, so it keeps the last ones. `denied`: its user may not read them. */
const troubles = ['lost', 'denied'] as const;

export interface AclReport {
  readonly mode: AclMode;
  /** Why it does not follow the cluster. */
  readonly trouble?: (typeof troubles)[number];
}

/** The field `acls` of a record. A value that cannot be read counts as absent. */
export function aclReportField(value: unknown): { readonly acls?: AclReport } {
  const fields = fieldsOf(value);
  const [mode, trouble] = [aclModes.find((it) => it === fields.mode), troubles.find((it) => it === fields.trouble)];
  return mode === undefined ? {} : { acls: { mode, ...(trouble && { trouble }) } };
}
