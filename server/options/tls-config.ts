// Turns the TLS options of a core node into settings for its listeners and its connections to other
// members. Refuses contradictions with etcd's messages (server/embed, client/pkg/transport).

import { join } from 'node:path';
import { formatHostPort, type HostPort } from '../../common/config/host-port.ts';
import { UsageError } from '../../common/runtime/role.ts';
import { type AllowedNames, refuseBothKinds } from '../../common/tls/certificate-rules.ts';
import { chooseProtocols } from '../../common/tls/protocol-choice.ts';
import { type ListenerTlsValues, wantsTls } from '../../common/tls/server-tls.ts';
import type { ServerValues } from './server-options.ts';

/** A URL to listen on. */
export interface ListenUrl extends HostPort {
  readonly secure: boolean;
}

/** A certificate that the node makes at its first start (--auto-tls). */
export interface SelfSigned {
  /** Where it is kept, so that it stays the same. */
  readonly directory: string;
  /** For which hosts. */
  readonly names: readonly string[];
  readonly years: number;
}

export interface ListenerTlsConfig {
  readonly values: ListenerTlsValues;
  /** Absent: the operator supplies the files. */
  readonly selfSigned?: SelfSigned;
}

export interface PeerTlsConfig {
  /** Undefined: this member has no certificate, and listens without TLS. */
  readonly listener: ListenerTlsConfig | undefined;
  /** An empty path means none. */
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** False: any certificate of another member is accepted. */
  readonly verify: boolean;
  readonly allowed: AllowedNames;
  /** Whether a member must connect from an address that its certificate names. */
  readonly checksAddress: boolean;
  /** The name that certificates of other members must have instead of their host. */
  readonly serverName?: string;
}

type Placed = Pick<ServerValues, 'autoTls' | 'peerAutoTls' | 'selfSignedCertValidity'> & { readonly dataDir: string };

/**
 * For the https URLs. An http URL with certificates accepts both, so that clients can change over
 * one by one.
 */
export function clientTlsConfig(
  values: ServerValues,
  dataDir: string,
  urls: readonly ListenUrl[],
): ListenerTlsConfig | undefined {
  const allowed = { commonNames: values.clientCertAllowedCn, hostnames: values.clientCertAllowedHostname };
  refuseBothKinds(allowed, '--client-cert-allowed-cn, --client-cert-allowed-hostname');
  refuseHalf('client-', values.clientCertFile, values.clientKeyFile);
  const more = { protocols: chooseProtocols(values), crlFile: values.clientCrlFile, allowed };
  if (wantsTls(values)) return { values: { ...values, ...more } };
  if (values.autoTls) return selfSigned('client', { ...values, dataDir }, urls, { ...values, ...more });
  const secure = urls.find((url) => url.secure);
  if (secure !== undefined) throw certificateMissing(secure);
  return undefined;
}

function certificateMissing(secure: ListenUrl): UsageError {
  const url = secure.path === undefined ? `https://${formatHostPort(secure)}` : `unixs://${secure.path}`;
  return new UsageError(
    `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url} with HTTPS scheme`,
  );
}

export function peerTlsConfig(values: ServerValues, dataDir: string, urls: readonly ListenUrl[]): PeerTlsConfig {
  const allowed = { commonNames: values.peerCertAllowedCn, hostnames: values.peerCertAllowedHostname };
  refuseBothKinds(allowed, '--peer-cert-allowed-cn, --peer-cert-allowed-hostname');
  refuseHalf('peer-client-', values.peerClientCertFile, values.peerClientKeyFile);
  const listener = peerListener(values, dataDir, urls, allowed);
  const secure = urls.find((url) => url.secure);
  if (listener === undefined && secure !== undefined) {
    throw new UsageError(
      `--listen-peer-urls: cannot listen on TLS for ${formatHostPort(secure)}: KeyFile and CertFile are not ` +
        'presented (--peer-cert-file, --peer-key-file)',
    );
  }
  const { certFile = '', keyFile = '' } = listener?.values ?? {};
  const hasOwn = values.peerClientCertFile !== '';
  return {
    listener,
    caFile: values.peerTrustedCaFile,
    certFile: hasOwn ? values.peerClientCertFile : certFile,
    keyFile: hasOwn ? values.peerClientKeyFile : keyFile,
    verify: listener?.selfSigned === undefined,
    allowed,
    checksAddress: !values.peerSkipClientSanVerification,
    // As in etcd: with public CAs, all members share a certificate for the domain.
    ...(values.discoverySrv === '' || values.peerTrustedCaFile !== '' ? {} : { serverName: values.discoverySrv }),
  };
}

function peerListener(
  values: ServerValues,
  dataDir: string,
  urls: readonly ListenUrl[],
  allowed: AllowedNames,
): ListenerTlsConfig | undefined {
  const listener: ListenerTlsValues = {
    prefix: 'peer-',
    certFile: values.peerCertFile,
    keyFile: values.peerKeyFile,
    trustedCaFile: values.peerTrustedCaFile,
    clientCertAuth: values.peerClientCertAuth,
    crlFile: values.peerCrlFile,
    protocols: chooseProtocols(values),
    alpn: ['http/1.1'],
    allowed,
  };
  // With --peer-auto-tls, nothing could verify the certificates of others.
  if (values.peerAutoTls && values.peerCertFile === '' && values.peerKeyFile === '') {
    return selfSigned('peer', { ...values, dataDir }, urls, { ...listener, trustedCaFile: '', clientCertAuth: false });
  }
  return wantsTls(listener, 'peer-') ? { values: listener } : undefined;
}

function selfSigned(
  kind: 'client' | 'peer',
  { dataDir, selfSignedCertValidity }: Placed,
  urls: readonly ListenUrl[],
  values: ListenerTlsValues,
): ListenerTlsConfig {
  // etcd's directory.
  const directory = join(dataDir, 'fixtures', kind);
  return {
    values: { ...values, certFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') },
    selfSigned: {
      directory,
      names: [...new Set(urls.map(({ host, path }) => (path === undefined ? host : 'localhost')))],
      years: selfSignedCertValidity,
    },
  };
}

function refuseHalf(prefix: string, cert: string, key: string): void {
  if ((cert === '') === (key === '')) return;
  throw new UsageError(
    `--${prefix}cert-file, --${prefix}key-file: ClientKeyFile and ClientCertFile must both be present or both absent: ` +
      `key: ${key}, cert: ${cert}]`,
  );
}
