// Reads the TLS settings of a listener: its certificate and key, and which client certificates it
// accepts. Their names and meaning are those of etcd.

import type { X509Certificate } from 'node:crypto';
import type { TLSSocket, TlsOptions } from 'node:tls';
import { UsageError } from '../runtime/role.ts';
import { type AllowedNames, anyName } from './certificate-rules.ts';
import { Credentials } from './credentials.ts';
import { alpnProtocols, protocolOptions } from './protocol.ts';
import type { ProtocolChoice } from './protocol-choice.ts';

/**
 * The values of `listenerTlsOptions` and, for some listeners, further ones. An empty path means
 * none.
 */
export interface ListenerTlsValues {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly clientCertAuth: boolean;
  /** The prefix of the option names: `peer-`. */
  readonly prefix?: string;
  /** Default: everything that protocol.ts offers. */
  readonly protocols?: ProtocolChoice | undefined;
  /** In order of preference; default: HTTP/2 and HTTP/1.1. */
  readonly alpn?: readonly string[];
  /** Revoked client certificates. */
  readonly crlFile?: string;
  /** Default: any. */
  readonly allowed?: AllowedNames;
  /** Another reason to refuse a client whose certificate is valid, for the log. */
  readonly objection?: CertificateObjection;
}

export type CertificateObjection = (
  certificate: X509Certificate,
  address: string,
  socket: TLSSocket,
) => string | undefined | Promise<string | undefined>;

/** The TLS part of a listener's options. */
export interface ServerTls {
  readonly credentials: Credentials;
  /** For `node:tls`, without the credentials. */
  readonly options: TlsOptions;
  readonly allowed: AllowedNames;
  readonly objection: CertificateObjection | undefined;
}

/** Whether the settings ask for TLS. Throws a UsageError if they contradict each other. */
export function wantsTls(values: ListenerTlsValues, prefix = ''): boolean {
  const { certFile, keyFile, trustedCaFile, clientCertAuth } = values;
  const files = `--${prefix}cert-file, --${prefix}key-file`;
  if ((certFile === '') !== (keyFile === '')) {
    // The second half is etcd's text (client/pkg/transport/listener.go).
    throw new UsageError(`${files}: KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  if (certFile !== '') return true;
  const missing = `needs ${files.replace(',', ' and')}`;
  if (trustedCaFile !== '') throw new UsageError(`--${prefix}trusted-ca-file: ${missing}`);
  if (clientCertAuth) throw new UsageError(`--${prefix}client-cert-auth: ${missing}`);
  return false;
}

/** Reads the files. Throws a StartError that names the setting and the file. */
export function readServerTls(values: ListenerTlsValues): ServerTls {
  const { certFile, keyFile, trustedCaFile, clientCertAuth, crlFile = '' } = values;
  const { prefix = '', protocols = {}, alpn = alpnProtocols, allowed = anyName, objection } = values;
  const credentials = new Credentials({
    cert: { flag: `--${prefix}cert-file`, path: certFile },
    key: { flag: `--${prefix}key-file`, path: keyFile },
    ca: trustedCaFile === '' ? undefined : { flag: `--${prefix}trusted-ca-file`, path: trustedCaFile },
    crl: crlFile === '' ? undefined : { flag: `--${prefix === '' ? 'client-' : prefix}crl-file`, path: crlFile },
  });
  // As in etcd, a CA alone also requires client certificates; without a CA, they must come from a
  // public one.
  const requestCert = clientCertAuth || trustedCaFile !== '';
  const options: TlsOptions = {
    ...protocolOptions(),
    ...protocols,
    honorCipherOrder: true,
    ALPNProtocols: [...alpn],
    requestCert,
    rejectUnauthorized: requestCert,
  };
  return { credentials, options, allowed, objection };
}
