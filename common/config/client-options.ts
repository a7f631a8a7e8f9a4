// Options with which agent, dns, proxy and the client commands name the cluster, using etcdctl's
// flag names. Each role spreads these rows into its own table, so that they mean the same
// everywhere.

import { defineOptions } from './option.ts';
import { rowsIn } from './option-rows.ts';
import { userOptions } from './user-options.ts';

const section = 'Cluster';
const { duration, flag, text } = rowsIn(section);
const tlsFile = { kind: 'string', default: '', placeholder: 'FILE', section } as const;

export const clientOptions = defineOptions({
  endpoints: {
    kind: 'endpoint-list',
    default: 'http://127.0.0.1:2379',
    placeholder: 'URL,…',
    env: ['ROLLCALL_ENDPOINTS'],
    section,
    help: 'client URLs (or host:port) of the cluster, comma-separated; unix:///path for a socket on this machine',
  },
  'dial-timeout': {
    ...duration('2s', 'timeout for connecting to an endpoint'),
    bare: 's',
    env: ['ROLLCALL_DIAL_TIMEOUT'],
  },
  'discovery-srv': {
    ...text('DOMAIN', 'domain whose SRV records name the endpoints, instead of --endpoints'),
    env: ['ROLLCALL_DISCOVERY_SRV'],
  },
  'discovery-srv-name': {
    ...text('NAME', 'with --discovery-srv: look up SRV names with this suffix, such as _etcd-client-NAME._tcp'),
    env: ['ROLLCALL_DISCOVERY_SRV_NAME'],
  },
  'insecure-discovery': {
    kind: 'boolean',
    default: true,
    env: ['ROLLCALL_INSECURE_DISCOVERY'],
    section,
    help: 'accept endpoints without TLS from SRV records',
  },
  cacert: {
    ...tlsFile,
    env: ['ROLLCALL_CACERT'],
    help: 'CA for the certificates of https endpoints (PEM); default: public CAs',
  },
  cert: { ...tlsFile, env: ['ROLLCALL_CERT'], help: 'client certificate for https endpoints (PEM)' },
  key: { ...tlsFile, env: ['ROLLCALL_KEY'], help: 'key of the client certificate (PEM)' },
  'insecure-skip-tls-verify': {
    ...flag('accept any certificate of https endpoints (for tests)'),
    env: ['ROLLCALL_INSECURE_SKIP_TLS_VERIFY'],
  },
  user: { ...userOptions.user, section, env: ['ROLLCALL_USER'] },
  password: { ...userOptions.password, section, env: ['ROLLCALL_PASSWORD'] },
  'password-file': { ...userOptions['password-file'], section, env: ['ROLLCALL_PASSWORD_FILE'] },
});
