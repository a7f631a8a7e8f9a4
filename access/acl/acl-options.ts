// The tokens that count for clients without one.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { readAnyTokenFile } from '../../common/consul/consul-options.ts';
import type { DefaultSecrets } from './host-acls.ts';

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

/** Throws a UsageError if a file has no token. */
export function readDefaultSecrets(values: Partial<AclValues>): DefaultSecrets {
  return {
    default: readAnyTokenFile('--acl-default-token-file', values.aclDefaultTokenFile ?? ''),
    dns: readAnyTokenFile('--acl-dns-token-file', values.aclDnsTokenFile ?? ''),
  };
}
