// Decides whether a CA that somebody else has made can sign for a cluster. Pure.

import type { X509Certificate } from 'node:crypto';
import { validityOf } from '../../common/tls/validity.ts';
import { extensionOf, fieldsOf, hasExplicitCurve, oid } from '../../common/x509/certificate-fields.ts';

const rsaBitsMin = 2048;
/** Those that every TLS 1.3 peer has (RFC 8446 section 4.2.3). */
const curves = ['prime256v1', 'secp384r1', 'secp521r1'];
const understood: readonly string[] = [
  oid.nameConstraints,
  oid.basicConstraints,
  oid.keyUsage,
  oid.extendedKeyUsage,
  oid.subjectAltName,
  oid.certificatePolicies,
];

/** Why no certificate of this CA could be signed or verified, in a sentence about it. */
export function whyUnusable(certificate: X509Certificate): string | undefined {
  const { asymmetricKeyType: type, asymmetricKeyDetails: details = {} } = certificate.publicKey;
  if (!certificate.ca) return 'must be a self-signed CA, but lacks CA:TRUE or the key usage keyCertSign';
  if (!certificate.verify(certificate.publicKey)) return 'must be a self-signed CA, but another CA has signed it';
  if (!certificate.checkIssued(certificate)) return 'names another key as its issuer (authorityKeyIdentifier)';
  if (type !== 'ec' && type !== 'rsa') return `has a key of the type ${type}, but needs an EC or RSA key`;
  if (type === 'ec' && !curves.includes(details.namedCurve ?? '')) {
    return `has a key on the curve ${details.namedCurve}, but TLS needs P-256, P-384 or P-521`;
  }
  // Node's `keyUsage` has the extended usages.
  const usages: readonly string[] = certificate.keyUsage ?? [oid.server, oid.client];
  if (!usages.includes(oid.server) || !usages.includes(oid.client)) {
    return 'is limited to some uses (extendedKeyUsage), but must sign for servers and for clients';
  }
  const isUnknown = fieldsOf(certificate).extensions?.some(
    ({ critical, extnID }) => critical && !understood.includes(extnID),
  );
  return isUnknown ? 'has a critical extension that clients may not know' : undefined;
}

/** Why a cluster should not begin with this CA, in a sentence about it. A cluster that has it already keeps it. */
export function whyUnfit(certificate: X509Certificate, nowMs: number): string | undefined {
  const { startMs, endMs } = validityOf(certificate);
  if (endMs < nowMs) return `has expired (${certificate.validTo}); use another CA, or correct the clock`;
  if (startMs > nowMs) return `is not valid yet (from ${certificate.validFrom}); is the clock of this machine right?`;
  const { modulusLength = rsaBitsMin } = certificate.publicKey.asymmetricKeyDetails ?? {};
  if (modulusLength < rsaBitsMin) return `has an RSA key of ${modulusLength} bits, but clients demand ${rsaBitsMin}`;
  if (hasExplicitCurve(certificate))
    return 'has a key with explicit curve parameters, but clients demand a named curve';
  if (!certificate.subject) return 'has an empty subject, but clients demand a name';
  if (extensionOf(fieldsOf(certificate), oid.nameConstraints) === undefined) return undefined;
  return 'has name constraints, but core nodes sign for localhost, and for every machine that joins';
}
