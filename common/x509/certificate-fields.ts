// Reads those fields of a certificate (RFC 5280 section 4.1) that Node does not show.

import type { X509Certificate } from 'node:crypto';
import type * as schema from '@peculiar/asn1-schema';
import type * as x509 from '@peculiar/asn1-x509';
import { requireBeside } from '../runtime/module-beside.ts';

export const asn1 = (): typeof schema & typeof x509 => requireBeside(import.meta.url, 'asn1-library.cts');

export const oid = {
  commonName: '2.5.4.3',
  organization: '2.5.4.10',
  ecdsaWithSha256: '1.2.840.10045.4.3.2',
  rsaWithSha256: '1.2.840.113549.1.1.11',
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  certificatePolicies: '2.5.29.32',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  server: '1.3.6.1.5.5.7.3.1',
  client: '1.3.6.1.5.5.7.3.2',
} as const;

export function fieldsOf({ raw }: X509Certificate): x509.TBSCertificate {
  return asn1().AsnConvert.parse(raw, asn1().Certificate).tbsCertificate;
}

export function extensionOf({ extensions }: x509.TBSCertificate, type: string): x509.Extension | undefined {
  return extensions?.find(({ extnID }) => extnID === type);
}

/** How many other CAs may be below a CA; undefined if there is no limit. */
export function pathLengthOf(certificate: X509Certificate): number | undefined {
  const found = extensionOf(fieldsOf(certificate), oid.basicConstraints);
  return found && asn1().AsnConvert.parse(found.extnValue, asn1().BasicConstraints).pathLenConstraint;
}

/** Whether a CA lacks what RFC 5280 section 4.2.1 demands. `openssl -x509_strict` and Python 3.13 refuse such a CA. */
export function lacksExtensions(certificate: X509Certificate): boolean {
  const find = extensionOf.bind(undefined, fieldsOf(certificate));
  return !(find(oid.basicConstraints)?.critical && find(oid.keyUsage) && find(oid.subjectKeyIdentifier));
}

/** Whether an EC key spells out its curve instead of naming it, which RFC 5480 section 2.1.1 forbids. */
export function hasExplicitCurve(certificate: X509Certificate): boolean {
  const { parameters } = fieldsOf(certificate).subjectPublicKeyInfo.algorithm;
  const sequenceTag = 0x30;
  return certificate.publicKey.asymmetricKeyType === 'ec' && new Uint8Array(parameters ?? [])[0] === sequenceTag;
}
