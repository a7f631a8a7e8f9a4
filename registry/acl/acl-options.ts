// The tokens that count for clients without one.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';

const file = { kind: 'string', default: '', placeholder: 'FILE', section: 'ACLs' } as const;

export const aclOptions = defineOptions({
  'acl-default-token-file': {
    ...file,
    help: 'file with the secret of the ACL token for DNS and for requests that have no token; default: the anonymous token',
  },
  'acl-dns-token-file': {
    ...file,
    help: 'file with the secret of the ACL token for DNS; default: --acl-default-token-file',
  },
});

export type AclValues = OptionValues<typeof aclOptions>;
