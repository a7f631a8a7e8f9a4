// Reads those fields of a certificate (RFC 5280 section 4.1) that Node does not show. Pure.

import type { X509Certificate } from 'node:crypto';
import { type DerValue, der, objectIdentifier, readValue, readValues, tag } from './der.ts';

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

export interface Extension {
  readonly isOfType: (type: string) => boolean;
  readonly isCritical: boolean;
  readonly value: DerValue;
  readonly whole: Buffer;
}

const extensionsTag = 0xa3;

export function encoded({ content, tag }: DerValue): Buffer {
  return der(tag, content);
}

/** version, serialNumber, signature, issuer, validity, subject, subjectPublicKeyInfo, extensions */
export function signedFields({ raw }: X509Certificate): DerValue[] {
  return readValues(readValues(readValue(raw).value.content)[0]!.content);
}

export function extensionsOf(certificate: X509Certificate): Extension[] {
  const list = signedFields(certificate)
    .filter(({ tag }) => tag === extensionsTag)
    .flatMap(({ content }) => readValues(readValue(content).value.content));
  return list.map((extension) => {
    // extnID, critical unless it is false, extnValue
    const parts = readValues(extension.content);
    return {
      isOfType: (type) => objectIdentifier(type).equals(encoded(parts[0]!)),
      isCritical: parts.length === 3 && parts[1]!.content[0] !== 0,
      value: readValue(parts.at(-1)!.content).value,
      whole: encoded(extension),
    };
  });
}

/** Whether a CA limits how many other CAs may be below it. */
export function limitsPaths(certificate: X509Certificate): boolean {
  const constraints = extensionsOf(certificate).find(({ isOfType }) => isOfType(oid.basicConstraints));
  return constraints !== undefined && readValues(constraints.value.content).length > 1;
}

/** Whether a CA lacks what RFC 5280 section 4.2.1 demands. `openssl -x509_strict` and Python 3.13 refuse such a CA. */
export function lacksExtensions(certificate: X509Certificate): boolean {
  const all = extensionsOf(certificate);
  const find = (type: string): Extension | undefined => all.find(({ isOfType }) => isOfType(type));
  return !(find(oid.basicConstraints)?.isCritical && find(oid.keyUsage) && find(oid.subjectKeyIdentifier));
}

/** Whether an EC key spells out its curve instead of naming it, which RFC 5480 section 2.1.1 forbids. */
export function hasExplicitCurve(certificate: X509Certificate): boolean {
  const [algorithm] = readValues(signedFields(certificate)[6]!.content);
  return certificate.publicKey.asymmetricKeyType === 'ec' && readValues(algorithm!.content)[1]?.tag === tag.sequence;
}
