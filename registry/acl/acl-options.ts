// The tokens that count for clients without one.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';

const file = { kind: 'string', default: '', placeholder: 'FILE', section: 'ACLs' } as const;

export const aclOptions = defineOptions({
  'acl-default-token-file': {
    ...file,
    help: 'file with the secret of the token for requests without one, and for DNS; default: the anonymous token',
  },
  'acl-dns-token-file': { ...file, help: 'file with the secret of another token for DNS' },
});

export type AclValues = OptionValues<typeof aclOptions>;
