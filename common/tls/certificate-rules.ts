// Which verified certificates are accepted: not revoked, and, if the settings name any, with one of
// the allowed common names or host names. The rules are those of etcd (client/pkg/transport). Pure.

import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { UsageError } from '../runtime/role.ts';
import { normalSerial, type RevokedSerials } from '../x509/revocation-list.ts';

export interface AllowedNames {
  /** Empty: any. */
  readonly commonNames: readonly string[];
  readonly hostnames: readonly string[];
}

export const anyName: AllowedNames = { commonNames: [], hostnames: [] };

/** `flags`: those of the two lists, for the message. */
export function refuseBothKinds({ commonNames, hostnames }: AllowedNames, flags: string): void {
  if (commonNames.length === 0 || hostnames.length === 0) return;
  const [cns, names] = [commonNames, hostnames].map((list) => `[${list.map((name) => `"${name}"`).join(' ')}]`);
  throw new UsageError(
    `${flags}: AllowedCNs and AllowedHostnames are mutually exclusive (cns=${cns}, hostnames=${names})`,
  );
}

/** Why the certificate is refused, as the end of a sentence that begins with "it". */
export function nameProblem(certificate: X509Certificate, allowed: AllowedNames): string | undefined {
  const { commonNames, hostnames } = allowed;
  if (commonNames.length > 0 && !commonNames.includes(commonNameOf(certificate) ?? '')) {
    return `has the common name "${commonNameOf(certificate) ?? ''}", not ${commonNames.join(' or ')}`;
  }
  if (hostnames.length > 0 && !hostnames.some((name) => isIssuedTo(certificate, name))) {
    return `is not issued to ${hostnames.join(' or ')}`;
  }
  return undefined;
}

export function isRevoked(certificate: X509Certificate, revoked: RevokedSerials | undefined): boolean {
  return revoked?.has(normalSerial(certificate.serialNumber)) ?? false;
}

/** `name`: a host name or an address. Only subject alternative names count, as in Go. */
export function isIssuedTo(certificate: X509Certificate, name: string): boolean {
  if (isIP(name) !== 0) return certificate.checkIP(name) !== undefined;
  return certificate.checkHost(name, { subject: 'never', partialWildcards: false }) !== undefined;
}

/** As in Go, the last one counts if there are several. */
export function commonNameOf(certificate: X509Certificate): string | undefined {
  // The legacy object takes long to make. `subject` escapes some characters, so it serves only names without any.
  const plain = /(?:^|\n)CN=([\w.-]+)$/.exec(certificate.subject)?.[1];
  if (plain !== undefined) return plain;
  const names = certificate.toLegacyObject().subject.CN as string | readonly string[] | undefined;
  const last = typeof names === 'object' ? names.at(-1) : names;
  return last === '' ? undefined : last;
}
