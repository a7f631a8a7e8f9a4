// TLS options for a client port of the core node or the proxy, with etcd's flag names.

import { defineOptions } from './option.ts';
import { rowsIn } from './option-rows.ts';

const file = { kind: 'string', default: '', placeholder: 'FILE', section: 'Security' } as const;
/** etcd's configuration file nests these: `client-transport-security: {cert-file: …}`. */
const inFile = (key: string): readonly [string] => [`client-transport-security.${key}`];

export const listenerTlsOptions = defineOptions({
  'cert-file': { ...file, fileKeys: inFile('cert-file'), help: 'server certificate with its chain (PEM)' },
  'key-file': { ...file, fileKeys: inFile('key-file'), help: 'private key of the server certificate (PEM)' },
  'trusted-ca-file': {
    ...file,
    fileKeys: inFile('trusted-ca-file'),
    help: 'CA for client certificates (PEM); if set, clients must present a certificate',
  },
  'client-cert-auth': {
    ...rowsIn('Security').flag('require clients to present a certificate'),
    fileKeys: inFile('client-cert-auth'),
  },
});
