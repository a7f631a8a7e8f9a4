// Opens the certificates of a core node: those of its listeners, and those for its connections to
// other members. Creates the certificates of --auto-tls and --peer-auto-tls at the first start.

import { X509Certificate } from 'node:crypto';
import { access } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../common/log.ts';
import type { Clock } from '../common/runtime/clock.ts';
import { makeDirectory, replaceFile } from '../common/runtime/disk/durable-files.ts';
import { type ClientTls, readClientTls } from '../common/tls/client-tls.ts';
import { type CertificateObjection, readServerTls, type ServerTls } from '../common/tls/server-tls.ts';
import { issueCertificate } from '../common/x509/issue-certificate.ts';
import type { ListenerTlsConfig, PeerTlsConfig, SelfSigned } from './options/tls-config.ts';
import { whyNoMember } from './peer/member-certificate.ts';
import { type AddressLookup, addressProblem } from './peer/peer-address.ts';

export interface PeerTls {
  /** Undefined: this member listens without TLS. */
  readonly listener: ServerTls | undefined;
  /** For https URLs of other members. */
  readonly dialer: ClientTls;
  /** Why a certificate that the listener has accepted is not a member's; undefined if it is. */
  readonly whyNoMember: (certificate: X509Certificate) => string | undefined;
}

interface Environment {
  readonly clock: Clock;
  readonly log: Logger;
}

/** Clocks of other machines may lag. */
const clockSkewMs = 3_600_000;
const yearMs = 365 * 86_400_000;

/** Rejects with a StartError that names the setting and the file. */
export async function openListenerTls(
  config: ListenerTlsConfig | undefined,
  environment: Environment,
  objection?: CertificateObjection,
): Promise<ServerTls | undefined> {
  if (config === undefined) return undefined;
  if (config.selfSigned !== undefined) await makeCertificate(config.selfSigned, environment);
  return readServerTls({ ...config.values, ...(objection === undefined ? {} : { objection }) });
}

export async function openPeerTls(
  config: PeerTlsConfig,
  lookup: AddressLookup,
  environment: Environment,
): Promise<PeerTls> {
  const objection: CertificateObjection = (certificate, address) => addressProblem(certificate, address, lookup);
  const listener = await openListenerTls(config.listener, environment, config.checksAddress ? objection : undefined);
  const { caFile, certFile, keyFile, verify, allowed, serverName } = config;
  const dialer = readClientTls(
    { cacert: caFile, cert: certFile, key: keyFile, insecureSkipTlsVerify: !verify },
    {
      flags: { cacert: '--peer-trusted-ca-file', cert: '--peer-cert-file', key: '--peer-key-file' },
      ...(verify ? { allowed } : {}),
      ...(serverName === undefined ? {} : { serverName }),
    },
  );
  // The listener accepts no others than the members that the operator has named.
  const areNamed = allowed.commonNames.length + allowed.hostnames.length > 0;
  return {
    listener,
    dialer,
    whyNoMember(certificate) {
      const own = dialer.certificate();
      return areNamed || own === undefined ? undefined : whyNoMember(certificate, new X509Certificate(own));
    },
  };
}

/** Does nothing if there is one from an earlier start. */
async function makeCertificate({ directory, names, years }: SelfSigned, { clock, log }: Environment): Promise<void> {
  const files = { certificate: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const isThere = await Promise.all(Object.values(files).map((path) => access(path))).then(
    () => true,
    () => false,
  );
  if (isThere) return;
  const nowMs = clock.wallMs();
  const toMs = nowMs + years * yearMs;
  const { certificate, key } = issueCertificate({
    organization: 'rollcall',
    names,
    usages: ['server', 'client'],
    fromMs: nowMs - clockSkewMs,
    toMs,
  });
  await makeDirectory(directory);
  await replaceFile(files.key, key);
  await replaceFile(files.certificate, certificate);
  log.warn('made a certificate, which proves nothing about who uses it', {
    file: files.certificate,
    validTo: new Date(toMs).toISOString(),
  });
}
