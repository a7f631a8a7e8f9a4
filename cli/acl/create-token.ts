// `acl create-token`: makes a token with one policy, and that policy if it is new. It writes to the
// cluster, so it works before ACLs are on, when hosts still refuse Consul's requests for that.

import { isPolicyName, noLinks } from '../../access/acl/acl-records.ts';
import type { AclChange } from '../../access/acl/acl-writes.ts';
import { parseRules, rulesCharsMax } from '../../access/acl/rule-text.ts';
import { FileProblem } from '../../common/files/file-problem.ts';
import { newUuid } from '../../common/runtime/uuid.ts';
import type { Policy, Token } from '../../registry/records/access/acl-records.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import { badArgs } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { changeAcls, checkUsage, printOutcome } from './cluster-acls.ts';

const descriptionCharsMax = 2048;

export const aclCreateToken = defineVerb({
  name: 'acl create-token',
  usage: '--policy NAME [--rules TEXT] [--description TEXT] > FILE',
  summary: 'creates a token with a policy, and prints its secret',
  details: 'It also works while ACLs are off. Only the secret goes to stdout, and it cannot be shown again.',
  options: {
    policy: textFlag('', 'NAME', 'the policy of the token'),
    rules: textFlag('', 'TEXT', "creates that policy with these rules, in Consul's syntax"),
    description: textFlag('', 'TEXT', 'description of the token'),
  },
  async run({ args, session, values: { description, policy: name, rules: text } }) {
    checkUsage(session, args);
    if (!isPolicyName(name)) throw badArgs('--policy: expected a name of letters, digits, "-" and "_"');
    if (description.length > descriptionCharsMax)
      throw badArgs(`--description: longer than ${descriptionCharsMax} characters`);
    const fresh: Policy = {
      id: newUuid(session.random),
      name,
      description: '',
      text,
      rules: rulesIn(text),
      datacenters: [],
    };
    const { secret, token } = newToken(session, description);
    await changeAcls(session, (table) => {
      const known = table.named('policies', name);
      if (known === undefined && (text === '' || name.startsWith('builtin/'))) {
        throw badArgs(`there is no policy ${name}; to create one, give it a name of your own and --rules`);
      }
      if (known !== undefined && text !== '' && known.text !== text) {
        throw badArgs(`the policy ${name} has other rules; leave out --rules, or choose another name`);
      }
      const changes: AclChange[] = known === undefined ? [{ list: 'policies', put: fresh }] : [];
      changes.push({ list: 'tokens', put: { ...token, policies: [(known ?? fresh).id] } });
      return { batches: [changes] };
    });
    session.out.complain(`created the token with the accessor ${token.id}; its secret is shown only now`);
    printOutcome(session, secret, { accessor: token.id, secret });
    return 0;
  },
});

/** A token without rights. */
export function newToken({ clock, random }: Session, description: string): { secret: string; token: Token } {
  const secret = newUuid(random);
  const own = { id: newUuid(random), description, digest: digestOf(secret), createdMs: clock.wallMs() };
  return { secret, token: { ...noLinks, ...own, roles: [], isLocal: false } };
}

function rulesIn(text: string): Policy['rules'] {
  if (text.length > rulesCharsMax) throw badArgs(`--rules: longer than ${rulesCharsMax} characters`);
  try {
    return parseRules(text);
  } catch (error) {
    throw error instanceof FileProblem ? badArgs(`--rules: ${error.message}`) : error;
  }
}
