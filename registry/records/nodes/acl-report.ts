// What a process says about the ACLs that it enforces. An agent has it in the record of its node, and a
// DNS responder in its reader record, so it costs no request of its own. Releases up to 0.3.0 say nothing.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';

export const aclModes = ['off', 'log-only', 'enforce'] as const;
export type AclMode = (typeof aclModes)[number];

/** The field `acls` of a record. */
export const aclReport = field.optional(
  v.object({
    mode: v.picklist(aclModes),
    /**
     * Why the process does not follow the cluster. `lost`: the cluster has lost its ACLs, so the process keeps the
     * last ones. `denied`: its user may not read them.
     */
    trouble: field.optional(v.picklist(['lost', 'denied'])),
  }),
);
export type AclReport = NonNullable<field.Value<typeof aclReport>>;
