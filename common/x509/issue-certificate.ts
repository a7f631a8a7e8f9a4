// Writes X.509 certificates (RFC 5280), which Node can read but not create: for joining,
// `rollcall cert` and --auto-tls. Keys are on the curve P-256, which every TLS client supports.

import {
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import type * as x509 from '@peculiar/asn1-x509';
import { addressOctets } from '../host/address-octets.ts';
import { asn1, extensionOf, fieldsOf, oid } from './certificate-fields.ts';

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

type Period = Pick<CertificateRequest, 'fromMs' | 'toMs'>;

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
  const { AsnConvert, SubjectPublicKeyInfo, TBSCertificate, Version } = asn1();
  const ofIssuer = 'certificate' in issuer ? fieldsOf(issuer.certificate) : undefined;
  const fields = new TBSCertificate({
    version: Version.v3,
    serialNumber: serialNumber(),
    issuer: ofIssuer?.subject ?? nameOf(request),
    subject: nameOf(request),
    subjectPublicKeyInfo: AsnConvert.parse(publicKey.export({ type: 'spki', format: 'der' }), SubjectPublicKeyInfo),
  });
  return signed(fields, request, extensionsFor(request, keyIdOf(fields), keyIdOf(ofIssuer ?? fields)), issuer.key);
}

function signed(fields: x509.TBSCertificate, period: Period, extensions: x509.Extension[], key: KeyObject): string {
  const { AsnConvert, Certificate, Extensions, TBSCertificate, Validity } = asn1();
  const signatureAlgorithm = algorithmOf(key);
  // RFC 5280 allows no fraction of a second.
  const dateOf = (ms: number): Date => new Date(Math.floor(ms / 1000) * 1000);
  const tbsCertificate = new TBSCertificate({
    ...fields,
    signature: signatureAlgorithm,
    validity: new Validity({ notBefore: dateOf(period.fromMs), notAfter: dateOf(period.toMs) }),
    extensions: new Extensions(extensions),
  });
  const signatureValue = new Uint8Array(sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), key)).buffer;
  const certificate = new Certificate({ tbsCertificate, signatureAlgorithm, signatureValue });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

/** The period of a certificate that no clock can make invalid (RFC 5280 section 4.1.2.5). */
export const always = { fromMs: 0, toMs: Date.UTC(9999, 11, 31, 23, 59, 59) } as const;

/** The certificate of a self-signed CA again, valid `always` and without a limit on the length of paths. */
export function withoutLimits(certificate: X509Certificate, key: KeyObject): string {
  return signedAgain({ certificate, key }, always, new (asn1().BasicConstraints)({ cA: true }));
}

/**
 * The certificate of a self-signed CA again, with the extensions that strict verifiers demand. What it has signed
 * stays valid. `constraints` replaces the value of its basicConstraints.
 */
export function signedAgain({ certificate, key }: Issuer, period: Period, constraints?: x509.BasicConstraints): string {
  // The serial number stays, because certificates may name their issuer by it.
  const fields = fieldsOf(certificate);
  const hasKeyId = extensionOf(fields, oid.subjectKeyIdentifier) !== undefined;
  const list = [...(fields.extensions ?? [])].flatMap((given) => {
    if (given.extnID === oid.basicConstraints) {
      return constraints ? extension(given.extnID, constraints, true) : Object.assign(given, { critical: true });
    }
    // It would contradict the identifier that is added below.
    return given.extnID === oid.authorityKeyIdentifier && !hasKeyId ? [] : given;
  });
  // Without the extension, the key had every usage, and some operators use the CA as a server's certificate too.
  if (extensionOf(fields, oid.keyUsage) === undefined) list.push(usageExtension('both'));
  if (!hasKeyId) list.push(extension(oid.subjectKeyIdentifier, keyIdOf(fields)));
  return signed(fields, period, list, key);
}

/** What an existing certificate may be used for; empty for an authority. */
export function usagesOf({ ca, keyUsage }: X509Certificate): readonly Usage[] {
  if (ca) return [];
  // Node's name for this property is misleading: it has the extended key usages.
  return (['server', 'client'] as const).filter((usage) => keyUsage?.includes(oid[usage]));
}

/** Random, positive and not longer than the 20 octets that RFC 5280 allows. */
function serialNumber(): ArrayBuffer {
  const bytes = new Uint8Array(randomBytes(16));
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes.buffer;
}

function algorithmOf({ asymmetricKeyType: type }: KeyObject): x509.AlgorithmIdentifier {
  const { AlgorithmIdentifier } = asn1();
  if (type === 'ec') return new AlgorithmIdentifier({ algorithm: oid.ecdsaWithSha256 });
  if (type === 'rsa') return new AlgorithmIdentifier({ algorithm: oid.rsaWithSha256, parameters: null });
  throw new Error(`keys of type ${type} cannot sign certificates here: use an EC or RSA key`);
}

function nameOf({ commonName, organization }: CertificateRequest): x509.Name {
  const { AttributeTypeAndValue, AttributeValue, Name, RelativeDistinguishedName } = asn1();
  const part = (type: string, utf8String: string | undefined): x509.RelativeDistinguishedName[] =>
    utf8String === undefined
      ? []
      : [
          new RelativeDistinguishedName([
            new AttributeTypeAndValue({ type, value: new AttributeValue({ utf8String }) }),
          ]),
        ];
  return new Name([...part(oid.organization, organization), ...part(oid.commonName, commonName)]);
}

/** RFC 5280 section 4.2.1.2 allows any method that gives the same identifier for the same key. */
function keyIdOf(fields: x509.TBSCertificate): x509.KeyIdentifier {
  const { AsnConvert, KeyIdentifier } = asn1();
  const given = extensionOf(fields, oid.subjectKeyIdentifier);
  if (given !== undefined) return AsnConvert.parse(given.extnValue, KeyIdentifier);
  const digest = hash('sha256', Buffer.from(AsnConvert.serialize(fields.subjectPublicKeyInfo)), 'buffer');
  return new KeyIdentifier(new Uint8Array(digest.subarray(0, 20)));
}

function extensionsFor(
  { names, usages }: CertificateRequest,
  keyId: x509.KeyIdentifier,
  issuerKeyId: x509.KeyIdentifier,
): x509.Extension[] {
  const { AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, GeneralName, SubjectAlternativeName } = asn1();
  const cA = usages.length === 0;
  const list = [
    extension(oid.basicConstraints, new BasicConstraints({ cA }), true),
    usageExtension(cA ? 'authority' : 'handshakes'),
    extension(oid.subjectKeyIdentifier, keyId),
    extension(oid.authorityKeyIdentifier, new AuthorityKeyIdentifier({ keyIdentifier: issuerKeyId })),
  ];
  if (!cA) list.push(extension(oid.extendedKeyUsage, new ExtendedKeyUsage(usages.map((usage) => oid[usage]))));
  const others = names.map(
    (name) => new GeneralName(isIP(name) === 0 ? { dNSName: name } : { iPAddress: addressText(name) }),
  );
  if (others.length > 0) list.push(extension(oid.subjectAltName, new SubjectAlternativeName(others)));
  return list;
}

/** The library does not know `::ffff:10.0.0.1`. */
function addressText(address: string): string {
  return isIP(address) === 4 ? address : addressOctets(address)!.toString('hex').match(/.{4}/g)!.join(':');
}

function usageExtension(purpose: 'authority' | 'handshakes' | 'both'): x509.Extension {
  const { KeyUsage, KeyUsageFlags: flags } = asn1();
  const [authority, handshakes] = [flags.keyCertSign | flags.cRLSign, flags.digitalSignature];
  return extension(oid.keyUsage, new KeyUsage({ authority, handshakes, both: authority | handshakes }[purpose]), true);
}

function extension(extnID: string, value: object, critical = false): x509.Extension {
  const { AsnConvert, Extension, OctetString } = asn1();
  return new Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}
