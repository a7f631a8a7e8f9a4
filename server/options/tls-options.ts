// TLS options of a core node, for its clients and for other members, with etcd's names and meaning.

import { listenerTlsOptions } from '../../common/config/listener-tls-options.ts';
import { defineOptions } from '../../common/config/option.ts';

const section = 'Security';
const file = { kind: 'string', default: '', placeholder: 'FILE', section } as const;
const names = { kind: 'list', default: '', placeholder: 'NAME,…', section } as const;
const flag = { kind: 'boolean', default: false, section } as const;
const version = { kind: 'string', placeholder: 'VERSION', section } as const;
/** Flags of etcd 2; adapt-settings.ts gives them their meaning. */
const formerFile = { ...file, hidden: true } as const;

/** etcd's configuration file nests these: `client-transport-security: {cert-file: …}`. */
const client = (key: string): readonly [string] => [`client-transport-security.${key}`];
const peer = (key: string): readonly [string] => [`peer-transport-security.${key}`];

export const tlsOptions = defineOptions({
  ...listenerTlsOptions,
  'client-cert-auth': {
    ...listenerTlsOptions['client-cert-auth'],
    help: 'require clients to present a certificate, and use its common name as their user name',
  },
  'client-crl-file': { ...file, help: 'revoked client certificates (CRL)' },
  'client-cert-allowed-cn': {
    ...names,
    fileKeys: client('allowed-cn'),
    help: 'common names that client certificates may have',
  },
  'client-cert-allowed-hostname': {
    ...names,
    fileKeys: client('allowed-hostname'),
    help: 'host names that client certificates may be issued to',
  },
  'client-cert-file': {
    ...file,
    fileKeys: client('client-cert-file'),
    help: 'client certificate of a node that runs as a proxy (--proxy); default: --cert-file',
  },
  'client-key-file': { ...file, fileKeys: client('client-key-file'), help: 'private key of --client-cert-file' },
  'auto-tls': {
    ...flag,
    fileKeys: client('auto-tls'),
    help: 'serve clients with a self-signed certificate: encrypted, but clients cannot verify the server',
  },
  'ca-file': { ...formerFile, fileKeys: client('ca-file'), help: 'CA of clients' },
  'peer-cert-file': { ...file, fileKeys: peer('cert-file'), help: 'certificate for https peer URLs' },
  'peer-key-file': { ...file, fileKeys: peer('key-file'), help: 'private key of --peer-cert-file' },
  'peer-trusted-ca-file': {
    ...file,
    fileKeys: peer('trusted-ca-file'),
    help: 'CA for the certificates of other members; if set, members must present a certificate',
  },
  'peer-client-cert-auth': {
    ...flag,
    fileKeys: peer('client-cert-auth'),
    help: 'require other members to present a certificate',
  },
  'peer-client-cert-file': {
    ...file,
    fileKeys: peer('client-cert-file'),
    help: 'certificate for connecting to other members; default: --peer-cert-file',
  },
  'peer-client-key-file': {
    ...file,
    fileKeys: peer('client-key-file'),
    help: 'private key of --peer-client-cert-file',
  },
  'peer-crl-file': { ...file, help: 'revoked certificates of members (CRL)' },
  'peer-cert-allowed-cn': {
    ...names,
    fileKeys: peer('allowed-cn'),
    help: 'common names that certificates of members may have',
  },
  'peer-cert-allowed-hostname': {
    ...names,
    fileKeys: peer('allowed-hostname'),
    help: 'host names that certificates of members may be issued to',
  },
  'peer-skip-client-san-verification': {
    ...flag,
    aliases: ['experimental-peer-skip-client-san-verification'],
    fileKeys: peer('skip-client-san-verification'),
    help: 'accept members whose certificates do not include the address from which they connect',
  },
  'peer-auto-tls': {
    ...flag,
    fileKeys: peer('auto-tls'),
    help: 'encrypt connections between members with self-signed certificates, which nobody can verify',
  },
  'peer-ca-file': {
    ...formerFile,
    fileKeys: peer('ca-file'),
    help: 'CA of members',
  },
  'self-signed-cert-validity': {
    kind: 'integer',
    default: 1,
    min: 1,
    max: 100,
    section,
    help: 'how many years the certificates of --auto-tls and --peer-auto-tls are valid',
  },
  'cipher-suites': {
    kind: 'list',
    default: '',
    defaultText: 'all that HTTP/2 allows',
    placeholder: 'NAME,…',
    section,
    help: 'cipher suites that clients and members may use with TLS 1.2, by their names in Go',
  },
  'tls-min-version': {
    ...version,
    default: 'TLS1.2',
    help: 'oldest TLS version that clients and members may use: TLS1.2 or TLS1.3',
  },
  'tls-max-version': {
    ...version,
    default: '',
    defaultText: 'TLS1.3',
    help: 'newest TLS version that clients and members may use: TLS1.2 or TLS1.3',
  },
});
