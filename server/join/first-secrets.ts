// Adapter: reads what an operator gives a founder: the CA and tokens of --init-dir, and the CAs of
// the settings that a cluster had before.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readSecretLine } from '../../common/files/user-file.ts';
import type { NewGeneration } from '../../common/join/authority.ts';
import { tokenIn } from '../../common/join/join-options.ts';
import type { JoinToken } from '../../common/join/join-token.ts';
import { StartError } from '../../common/runtime/role.ts';
import { certificatesOf, keyOf, readAtStart } from '../../common/tls/pem-file.ts';

/** The PEM certificates in a file; none for an empty path. Throws a StartError. */
export function readCertificates(flag: string, path: string): string[] {
  const setting = { flag, path };
  const pem = path === '' ? '' : certificatesOf(readAtStart(setting), setting);
  return pem
    .split(/(?=-----BEGIN )/)
    .flatMap((part) => (part.startsWith('-----') ? new X509Certificate(part).toString() : []));
}

/** Throws a StartError. */
export function readAuthority(directory: string): NewGeneration {
  const flag = '--init-dir';
  const keyFile = { flag, path: join(directory, 'ca-key.pem') };
  const key = keyOf(readAtStart(keyFile), keyFile);
  const certificate = readCertificates(flag, join(directory, 'ca.pem'))
    .map((pem) => new X509Certificate(pem))
    .find((each) => each.checkPrivateKey(createPrivateKey(key)));
  if (certificate === undefined) throw new StartError(`${flag} ${directory}: ca-key.pem is not the key of ca.pem`);
  const isRoot = certificate.ca && certificate.verify(certificate.publicKey);
  if (!isRoot || !/^(ec|rsa)$/.test(certificate.publicKey.asymmetricKeyType ?? '')) {
    throw new StartError(`${flag} ${directory}: ca.pem must be a self-signed CA with an EC or RSA key`);
  }
  return { certificate: certificate.toString(), key };
}

export function readTokens(directory: string): JoinToken[] {
  const paths = directory === '' ? [] : ['core.token', 'host.token', 'sync.token'].map((name) => join(directory, name));
  return paths.filter(existsSync).map((path) => tokenIn(readSecretLine(path), path));
}
