// `acl bootstrap`: makes a management token. Consul allows that once, to anybody. Here it can be
// repeated, because it needs the right to write the ACLs in the cluster.

import { newUuid } from '../../common/runtime/uuid.ts';
import { digestOf, managementPolicy, noLinks, type Token } from '../../registry/acl/acl-records.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { changeAcls, checkUsage, printOutcome } from './cluster-acls.ts';

export const aclBootstrap = defineVerb({
  name: 'acl bootstrap',
  usage: '[--description TEXT] > FILE',
  summary: 'creates a token that may do everything, and prints its secret',
  details: 'Only the secret goes to stdout. The cluster stores its digest, so it cannot be shown again.',
  options: { description: textFlag('Bootstrap Token (Global Management)', 'TEXT', 'description of the token') },
  async run({ args, session, values: { description } }) {
    checkUsage(session, args);
    const secret = newUuid(session.random);
    const token: Token = {
      ...noLinks,
      id: newUuid(session.random),
      description,
      digest: digestOf(secret),
      policies: [managementPolicy.id],
      roles: [],
      isLocal: false,
      createdMs: session.clock.wallMs(),
    };
    await changeAcls(session, () => ({ batches: [[{ list: 'tokens', put: token }] as const] }));
    session.out.complain(`created the management token with the accessor ${token.id}; its secret is shown only now`);
    printOutcome(session, secret, { accessor: token.id, secret });
    return 0;
  },
});
