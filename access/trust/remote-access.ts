// How this host gets into another datacenter: by the link in its record, or by the file `NAME.env` in
// --datacenter-dir, with the variables of a host there. The credentials for the own cluster are never
// used. The registry says where a datacenter is, so the file must say whom its password may be sent to:
// by a CA, or by URLs.

import { join } from 'node:path';
import { readCredentials } from '../../common/client/auth/read-credentials.ts';
import type { ClientOptions, ClusterClient } from '../../common/client/cluster-client.ts';
import { parseEndpoints } from '../../common/client/endpoints/endpoint-address.ts';
import { networkClient } from '../../common/client/network-client.ts';
import { clientOptions } from '../../common/config/client-options.ts';
import { loadOptions } from '../../common/config/load-options.ts';
import { readEnvironmentFile } from '../../common/files/environment-file.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { pemTls, readClientTls } from '../../common/tls/client-tls.ts';
import { protocolOptions } from '../../common/tls/protocol.ts';
import type { DatacenterRecord, LinkAccess } from '../../registry/records/routing/datacenter-record.ts';
import type { RemoteAccess } from '../../registry/sites/site-access.ts';
import { pemOf } from './machine-files.ts';
import { keyOfLink } from './shared-key.ts';

/** A link between sites can go silent, and failover should not choose a site behind it. */
const keepAlive = { keepAliveMs: 6_000, keepAliveTimeoutMs: 4_000 } as const;

const { endpoints, cacert, cert, key, user, password, 'password-file': passwordFile } = clientOptions;
const fileOptions = { endpoints, cacert, cert, key, user, password, 'password-file': passwordFile };

const tlsFlags = { cacert: 'ROLLCALL_CACERT', cert: 'ROLLCALL_CERT', key: 'ROLLCALL_KEY' };

export interface AccessFiles {
  readonly directory: string;
  /** Throws the system's error. */
  readonly readFile: (path: string) => string;
}

export function accessPath(directory: string, datacenter: string): string {
  return join(directory, `${datacenter}.env`);
}

/** Throws a UsageError that names the file. Without a file, the host connects without credentials. */
export function remoteAccess(record: DatacenterRecord, { directory, readFile }: AccessFiles): RemoteAccess {
  if (record.link !== undefined) return linkedAccess(record, record.link);
  const path = accessPath(directory, record.name);
  const { values, credentials } = inFile(path, () => {
    const text = directory === '' ? '' : readIfPresent(path, readFile);
    const { variables: env, warnings } = readEnvironmentFile(text);
    const [wrong] = warnings;
    if (wrong !== undefined) throw new Error(`line ${wrong.line}: ${wrong.message}`);
    const { values, origins } = loadOptions(fileOptions, { argv: [], env, prefixes: ['ROLLCALL_'] });
    const credentials = readCredentials(values);
    const named = origins.has('endpoints') ? parseEndpoints(values.endpoints).map(({ url }) => url) : [];
    const isVouchedFor = (url: string): boolean =>
      named.includes(url) || (url.startsWith('https:') && values.cacert !== '');
    const stranger = credentials === undefined ? undefined : record.urls.find((url) => !isVouchedFor(url));
    if (stranger === undefined) return { values, credentials };
    throw new Error(
      `the password is not sent to ${stranger}: it needs https with ROLLCALL_CACERT, or this URL in ROLLCALL_ENDPOINTS`,
    );
  });
  return {
    fingerprint: JSON.stringify([record, values, credentials]),
    open(options) {
      const tls = inFile(path, () => readClientTls({ ...values, insecureSkipTlsVerify: false }, { flags: tlsFlags }));
      return connect(record, { tls, credentials, ...options });
    },
  };
}

function linkedAccess(record: DatacenterRecord, { certificate, secret, trusted }: LinkAccess): RemoteAccess {
  return {
    fingerprint: JSON.stringify(record),
    open(options) {
      const pems = { ...protocolOptions(), ca: trusted, cert: certificate, key: pemOf(keyOfLink(secret)) };
      const flags = {
        cacert: 'the CA of the link',
        cert: 'the certificate of the link',
        key: 'whose token may be revoked',
      };
      return connect(record, { tls: pemTls(pems, { flags }), ...options });
    },
  };
}

function connect({ clusterId, urls }: DatacenterRecord, options: Omit<ClientOptions, 'endpoints'>): ClusterClient {
  const settings = { ...keepAlive, endpoints: urls, ...options };
  if (clusterId === '') return networkClient(settings);
  const onlyCluster = BigInt(`0x${clusterId}`);
  return withCheckedReads(networkClient({ ...settings, onlyCluster }), onlyCluster);
}

/** etcd tells only known users which cluster it is, so the client may have let another one pass. */
function withCheckedReads(client: ClusterClient, wanted: bigint): ClusterClient {
  const { range } = client;
  const checked: ClusterClient['range'] = async (request, call) => {
    const response = await range(request, call);
    const found = response.header?.clusterId || wanted;
    if (found === wanted) return response;
    throw new Error(`it belongs to cluster ${found.toString(16)}, not to cluster ${wanted.toString(16)}`);
  };
  return Object.assign(client, { range: checked });
}

function readIfPresent(path: string, readFile: AccessFiles['readFile']): string {
  try {
    return readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

function inFile<T>(path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new UsageError(`${path}: ${messageOf(error)}`, { cause: error });
  }
}
