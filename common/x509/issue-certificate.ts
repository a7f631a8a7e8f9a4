// Writes X.509 certificates (RFC 5280), which Node can read but not create: for joining,
// `rollcall cert` and --auto-tls. Keys are on the curve P-256, which every TLS client supports.

import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { addressOctets } from '../host/address-octets.ts';
import { encoded, extensionsOf, oid, signedFields } from './certificate-fields.ts';
import { bitString, der, explicit, integer, objectIdentifier, sequence, tag, time } from './der.ts';

export interface CertificateRequest {
  readonly commonName?: string;
  readonly organization?: string;
  /** Host names and IP addresses. */
  readonly names: readonly string[];
  /** Empty: a certificate authority. */
  readonly usages: readonly Usage[];
  /** Since the Unix epoch. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Default: a new one. */
  readonly key?: KeyObject;
}

/** Whether the owner accepts TLS connections with the certificate, opens them, or both. */
export type Usage = 'server' | 'client';

export interface IssuedCertificate {
  /** PEM. */
  readonly certificate: string;
  /** PEM (PKCS #8). */
  readonly key: string;
}

/** The certificate authority that signs; its key may be on a curve or an RSA key. */
export interface Issuer {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

const yes = Buffer.from([0xff]);

/** Creates a key and its certificate. Without an issuer, the certificate signs itself. */
export function issueCertificate(request: CertificateRequest, issuer?: Issuer): IssuedCertificate {
  const privateKey = request.key ?? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
  return {
    certificate: certify(request, createPublicKey(privateKey), issuer ?? { key: privateKey }),
    key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
  };
}

/** The certificate for a key that stays with its owner, in PEM. An issuer without one signs itself. */
export function certify(
  request: CertificateRequest,
  publicKey: KeyObject,
  issuer: Issuer | Pick<Issuer, 'key'>,
): string {
  const signer = issuer.key;
  const issuerFields = 'certificate' in issuer ? fieldsOf(issuer.certificate) : undefined;
  const algorithm = signatureAlgorithm(signer);
  const subject = nameOf(request);
  const publicKeyInfo = publicKey.export({ type: 'spki', format: 'der' });
  const toBeSigned = sequence(
    // Version 3, counted from zero.
    explicit(0, integer(Buffer.from([2]))),
    integer(serialNumber()),
    algorithm,
    issuerFields?.subject ?? subject,
    sequence(time(request.fromMs), time(request.toMs)),
    subject,
    publicKeyInfo,
    explicit(3, extensions(request, publicKeyInfo, issuerFields?.keyId ?? keyIdentifier(publicKeyInfo))),
  );
  return signedBy(signer, toBeSigned);
}

function signedBy(key: KeyObject, toBeSigned: Buffer): string {
  const certificate = sequence(toBeSigned, signatureAlgorithm(key), bitString(sign('sha256', toBeSigned, key)));
  return new X509Certificate(certificate).toString();
}

/** The period of a certificate that no clock can make invalid (RFC 5280 section 4.1.2.5). */
export const always = { fromMs: 0, toMs: Date.UTC(9999, 11, 31, 23, 59, 59) } as const;

/** The certificate of a self-signed CA again, valid `always` and without a limit on the length of paths. */
export function withoutLimits(certificate: X509Certificate, key: KeyObject): string {
  return signedAgain({ certificate, key }, always, sequence(der(tag.boolean, yes)));
}

/**
 * The certificate of a self-signed CA again, with the extensions that strict verifiers demand. What it has signed
 * stays valid. `constraints` replaces the value of its basicConstraints.
 */
export function signedAgain(
  { certificate, key }: Issuer,
  { fromMs, toMs }: Pick<CertificateRequest, 'fromMs' | 'toMs'>,
  constraints?: Buffer,
): string {
  // The serial number stays, because certificates may name their issuer by it.
  const [version, serial, , issuer, , subject, publicKey] = signedFields(certificate).map(encoded);
  const given = extensionsOf(certificate);
  const has = (type: string): boolean => given.some(({ isOfType }) => isOfType(type));
  const list = given.flatMap(({ isOfType, value, whole }) => {
    if (isOfType(oid.basicConstraints)) return extension(oid.basicConstraints, constraints ?? encoded(value), true);
    // It would contradict the identifier that is added below.
    return isOfType(oid.authorityKeyIdentifier) && !has(oid.subjectKeyIdentifier) ? [] : whole;
  });
  // Without the extension, the key had every usage, and some operators use the CA as a server's certificate too.
  if (!has(oid.keyUsage)) list.push(usageExtension('both'));
  if (!has(oid.subjectKeyIdentifier)) {
    list.push(extension(oid.subjectKeyIdentifier, der(tag.octetString, fieldsOf(certificate).keyId)));
  }
  const validity = sequence(time(fromMs), time(toMs));
  const fields = [version!, serial!, signatureAlgorithm(key), issuer!, validity, subject!, publicKey!];
  return signedBy(key, sequence(...fields, explicit(3, sequence(...list))));
}

/** What an existing certificate may be used for; empty for an authority. */
export function usagesOf({ ca, keyUsage }: X509Certificate): readonly Usage[] {
  if (ca) return [];
  // Node's name for this property is misleading: it has the extended key usages.
  return (['server', 'client'] as const).filter((usage) => keyUsage?.includes(oid[usage]));
}

/** Random, positive and not longer than the 20 octets that RFC 5280 allows. */
function serialNumber(): Buffer {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes;
}

function signatureAlgorithm({ asymmetricKeyType }: KeyObject): Buffer {
  if (asymmetricKeyType === 'ec') return sequence(objectIdentifier(oid.ecdsaWithSha256));
  if (asymmetricKeyType === 'rsa') return sequence(objectIdentifier(oid.rsaWithSha256), der(tag.null));
  throw new Error(`keys of type ${asymmetricKeyType} cannot sign certificates here: use an EC or RSA key`);
}

function nameOf({ commonName, organization }: CertificateRequest): Buffer {
  const part = (type: string, text: string | undefined): Buffer[] =>
    text === undefined ? [] : [der(tag.set, sequence(objectIdentifier(type), der(tag.utf8String, Buffer.from(text))))];
  return sequence(...part(oid.organization, organization), ...part(oid.commonName, commonName));
}

/** Octet by octet as in the certificate: verifiers compare the encoded names and identifiers. */
function fieldsOf(certificate: X509Certificate): { readonly subject: Buffer; readonly keyId: Buffer } {
  const [subject, publicKey] = signedFields(certificate).slice(5).map(encoded);
  const found = extensionsOf(certificate).find(({ isOfType }) => isOfType(oid.subjectKeyIdentifier));
  return { subject: subject!, keyId: found?.value.content ?? keyIdentifier(publicKey!) };
}

function extensions(request: CertificateRequest, publicKey: Buffer, authorityKeyId: Buffer): Buffer {
  const isAuthority = request.usages.length === 0;
  const list = [
    extension(oid.basicConstraints, sequence(...(isAuthority ? [der(tag.boolean, yes)] : [])), true),
    usageExtension(isAuthority ? 'authority' : 'handshakes'),
    extension(oid.subjectKeyIdentifier, der(tag.octetString, keyIdentifier(publicKey))),
    extension(oid.authorityKeyIdentifier, sequence(der(0x80, authorityKeyId))),
  ];
  if (!isAuthority) {
    const usages = request.usages.map((usage) => objectIdentifier(oid[usage]));
    list.push(extension(oid.extendedKeyUsage, sequence(...usages)));
  }
  if (request.names.length > 0) list.push(extension(oid.subjectAltName, sequence(...request.names.map(generalName))));
  return sequence(...list);
}

function usageExtension(purpose: 'authority' | 'handshakes' | 'both'): Buffer {
  // Bits from the left: 0 is digitalSignature, 5 keyCertSign, 6 cRLSign.
  const bits = { authority: 0x06, handshakes: 0x80, both: 0x86 }[purpose];
  return extension(oid.keyUsage, bitString(Buffer.of(bits), purpose === 'handshakes' ? 7 : 1), true);
}

function extension(type: string, value: Buffer, isCritical = false): Buffer {
  const critical = isCritical ? [der(tag.boolean, yes)] : [];
  return sequence(objectIdentifier(type), ...critical, der(tag.octetString, value));
}

/** RFC 5280 section 4.2.1.2: any method that gives the same identifier for the same key. */
function keyIdentifier(publicKeyInfo: Buffer): Buffer {
  return createHash('sha256').update(publicKeyInfo).digest().subarray(0, 20);
}

/** `[2] dNSName` or `[7] iPAddress`. */
function generalName(name: string): Buffer {
  return isIP(name) === 0 ? der(0x82, Buffer.from(name, 'latin1')) : der(0x87, addressOctets(name)!);
}
