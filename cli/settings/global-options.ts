// The flags of all client verbs, with etcdctl's names and defaults. ROLLCALL_* and ETCDCTL_*
// variables also set them.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { userOptions } from '../../common/config/user-options.ts';
import { foreignOptions } from '../../registry/catalog/foreign-options.ts';
import { siteOptions } from '../../registry/sites/site-options.ts';

const section = 'Global';
const { duration, flag, text } = rowsIn(section);
const tlsFile = { kind: 'string', default: '', placeholder: 'FILE', section } as const;
export const globalOptions = defineOptions({
  endpoints: {
    kind: 'endpoint-list',
    default: '127.0.0.1:2379',
    repeatable: true,
    section,
    help: 'client URLs (or host:port) of the cluster',
  },
  'write-out': {
    kind: 'string',
    default: 'simple',
    short: 'w',
    placeholder: 'simple|json|table|fields|protobuf',
    section,
    help: 'format of the output',
  },
  hex: { kind: 'boolean', default: false, section, help: 'print byte strings (fields, json: ids) in hexadecimal' },
  'command-timeout': duration('5s', 'how long a short command may take'),
  'dial-timeout': duration('2s', 'how long connecting may take'),
  'keepalive-time': duration('2s', 'silence after which a connection is probed'),
  'keepalive-timeout': duration('6s', 'how long the answer to a probe may take'),
  'max-request-bytes': {
    kind: 'integer',
    default: 0,
    min: 0,
    section,
    help: 'largest request in bytes; 0 means that only the server limits it',
  },
  'max-recv-bytes': {
    kind: 'integer',
    default: 0,
    min: 0,
    section,
    help: 'largest response in bytes; 0 means 512 MiB',
  },
  debug: { kind: 'boolean', default: false, section, help: 'log what the client does to stderr' },
  user: { ...userOptions.user, section },
  password: { ...userOptions.password, section },
  'password-file': { ...userOptions['password-file'], section },
  cacert: { ...tlsFile, help: 'CA that must have issued the server certificates; default: the public ones' },
  cert: { ...tlsFile, help: 'client certificate (PEM)' },
  key: { ...tlsFile, help: 'key of the client certificate (PEM)' },
  'insecure-transport': {
    kind: 'boolean',
    default: true,
    section,
    help: 'connect to endpoints without a scheme in plaintext, unless one of the files above is given',
  },
  'insecure-skip-tls-verify': flag('accept any server certificate (only for tests)'),
  'discovery-srv': { ...text('DOMAIN', 'domain whose SRV records name the endpoints'), short: 'd' },
  'discovery-srv-name': text('NAME', 'suffix of the service name in the SRV record'),
  'insecure-discovery': {
    kind: 'boolean',
    default: true,
    section,
    help: 'accept endpoints without TLS from SRV records',
  },
  zone: {
    ...siteOptions.zone,
    section,
    help: 'zone of this host, for services with a policy and for service register',
  },
  'datacenter-dir': { ...siteOptions['datacenter-dir'], section },
  ...foreignOptions,
});

export type GlobalValues = OptionValues<typeof globalOptions>;
