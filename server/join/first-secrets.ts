// Adapter: reads what an operator gives a founder: the CA and tokens of --init-dir, and the CAs of
// the settings that a cluster had before.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CoreState } from '../../access/identity/core-machine.ts';
import { whyUnfit, whyUnusable } from '../../access/trust/adopted-authority.ts';
import { digestOf, firstAuthority, lineageIn, unlimited } from '../../access/trust/authority.ts';
import { readTokenText, tokenIn } from '../../access/trust/join-options.ts';
import type { JoinToken } from '../../access/trust/join-token.ts';
import { pemOf } from '../../access/trust/machine-files.ts';
import { StartError } from '../../common/runtime/role.ts';
import { certificatesOf, keyOf, readAtStart } from '../../common/tls/pem-file.ts';
import type { Generation } from '../../registry/records/access/join-records.ts';

/** The PEM certificates in a file; none for an empty path. Throws a StartError. */
export function readCertificates(flag: string, path: string): string[] {
  const setting = { flag, path };
  const pem = path === '' ? '' : certificatesOf(readAtStart(setting), setting);
  return pem
    .split(/(?=-----BEGIN )/)
    .flatMap((part) => (part.startsWith('-----') ? new X509Certificate(part).toString() : []));
}

/** A CA with its key, and the lineage that leads to it. */
export type GivenAuthority = Pick<CoreState, 'authority' | 'keys'>;

export function givenAuthority(lineage: readonly Generation[], key: string, nowMs: number): GivenAuthority {
  const keys = { [digestOf(lineage[0]!)]: key };
  return { authority: unlimited(firstAuthority(lineage, nowMs), keys), keys };
}

/** `isNew`: no cluster depends on this CA yet. Throws a StartError. */
export function readAuthority(directory: string, { isNew, nowMs }: { isNew: boolean; nowMs: number }): GivenAuthority {
  const flag = '--init-dir';
  const keyFile = { flag, path: join(directory, 'ca-key.pem') };
  const key = keyOf(readAtStart(keyFile), keyFile);
  const certificate = readCertificates(flag, join(directory, 'ca.pem'))
    .map((pem) => new X509Certificate(pem))
    .find((each) => each.checkPrivateKey(createPrivateKey(key)));
  if (certificate === undefined) throw new StartError(`${flag} ${directory}: ca-key.pem is not the key of ca.pem`);
  // The dates of our own CAs mean nothing: nobody has a copy that does not come from the cluster.
  const isOwn = (certificate.subject ?? '').startsWith('O=rollcall\nCN=rollcall CA ');
  const problem = whyUnusable(certificate) ?? (isNew && !isOwn ? whyUnfit(certificate, nowMs) : undefined);
  if (problem !== undefined) throw new StartError(`${flag} ${directory}: ca.pem ${problem}`);
  const lineage = lineageIn(key);
  const own = { certificate: certificate.toString() };
  const isOfKey = lineage.length > 0 && digestOf(lineage[0]!) === digestOf(own);
  return givenAuthority(isOfKey ? lineage : [own], pemOf(createPrivateKey(key)), nowMs);
}

/** `path`: that of --joined-file. */
export function hasBelongedToCluster(path: string): boolean {
  return path !== '' && existsSync(path);
}

export function readTokens(directory: string): JoinToken[] {
  const paths = directory === '' ? [] : ['core.token', 'host.token', 'sync.token'].map((name) => join(directory, name));
  return paths.filter(existsSync).map((path) => tokenIn(readTokenText(path), path));
}
