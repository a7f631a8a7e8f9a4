// `acl bootstrap`: makes a management token. Consul allows that once, to anybody. Here it can be
// repeated, because it needs the right to write the ACLs in the cluster.

import { managementPolicy } from '../../access/acl/acl-records.ts';
import type { Token } from '../../registry/records/access/acl-records.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { changeAcls, checkUsage, printOutcome } from './cluster-acls.ts';
import { newToken } from './create-token.ts';

export const aclBootstrap = defineVerb({
  name: 'acl bootstrap',
  usage: '[--description TEXT] > FILE',
  summary: 'creates a token that may do everything, and prints its secret',
  details: 'Only the secret goes to stdout. The cluster stores its digest, so it cannot be shown again.',
  options: { description: textFlag('Bootstrap Token (Global Management)', 'TEXT', 'description of the token') },
  async run({ args, session, values: { description } }) {
    checkUsage(session, args);
    const { secret, token: bare } = newToken(session, description);
    const token: Token = { ...bare, policies: [managementPolicy.id] };
    await changeAcls(session, () => ({ batches: [[{ list: 'tokens', put: token }] as const] }));
    session.out.complain(`created the management token with the accessor ${token.id}; its secret is shown only now`);
    printOutcome(session, secret, { accessor: token.id, secret });
    return 0;
  },
});
