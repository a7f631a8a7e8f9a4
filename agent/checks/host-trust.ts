// Adapter: the certificate authorities that checks trust. These are the host's, as for curl and
// Consul, besides those that Node.js brings and NODE_EXTRA_CA_CERTS.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createSecureContext, rootCertificates, type SecureContext } from 'node:tls';
import { pemBlocks } from '../../common/x509/pem-blocks.ts';

/** Where Linux distributions, the BSDs and macOS keep their bundle. */
const usualFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/ca-bundle.pem',
  '/etc/ssl/cert.pem',
  '/usr/local/etc/ssl/cert.pem',
];
const usualDirectories = ['/etc/ssl/certs', '/etc/pki/tls/certs'];
const filesMax = 2_000;
const fileBytesMax = 16 * 1024 * 1024;

let known: { readonly version: string; readonly context: SecureContext } | undefined;

/** The same context until one of the files or directories changes, because it is slow to build. */
export function hostTrust(env: Readonly<Record<string, string | undefined>> = process.env): SecureContext {
  const files = [...(env.SSL_CERT_FILE ? [env.SSL_CERT_FILE] : usualFiles), env.NODE_EXTRA_CA_CERTS ?? ''];
  const directories = env.SSL_CERT_DIR ? env.SSL_CERT_DIR.split(delimiter) : usualDirectories;
  const version = [...files, ...directories].map((path) => `${path} ${versionOf(path)}`).join();
  if (known?.version === version) return known.context;
  let isComplete = true;
  const read = (step: () => readonly string[]): readonly string[] => {
    try {
      return step();
    } catch (error) {
      // Other errors, such as a missing file, would be the same the next time.
      isComplete &&= !/^E[MN]FILE$/.test((error as NodeJS.ErrnoException).code ?? '');
      return [];
    }
  };
  const listed = directories.flatMap((path) => read(() => readdirSync(path).map((name) => join(path, name))));
  const found = [...files, ...listed.slice(0, filesMax)].flatMap((path) => read(() => certificatesIn(path)));
  // As in curl and Go, a certificate in the store is trusted also if it is no root.
  const ca = [...new Set([...rootCertificates, ...found])];
  const context = createSecureContext({ ca, allowPartialTrustChain: true });
  if (isComplete) known = { version, context };
  return context;
}

function versionOf(path: string): string {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    return `${stats?.ctimeMs} ${stats?.size}`;
  } catch {
    return '';
  }
}

function certificatesIn(path: string): readonly string[] {
  const stats = statSync(path);
  return stats.isFile() && stats.size <= fileBytesMax ? pemBlocks(readFileSync(path, 'latin1'), 'CERTIFICATE') : [];
}
