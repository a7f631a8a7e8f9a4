// A model of OpenSSL's verdict on a chain of certificates, for a verifier whose clock is simulated.
// handshake.test.ts compares it with real handshakes, so it cannot excuse anything.

import { X509Certificate } from 'node:crypto';
import { keyDigest } from '../../../access/trust/authority.ts';
import { isIssuedTo } from '../../../common/tls/certificate-rules.ts';
import { validityOf } from '../../../common/tls/validity.ts';
import { oid, pathLengthOf } from '../../../common/x509/certificate-fields.ts';
import { pemBlocks } from '../../../common/x509/pem-blocks.ts';

export interface Verification {
  /** PEM: the certificate with its chain, and the trusted CAs. */
  readonly shown: string;
  readonly trusted: string;
  readonly nowMs: number;
  /** The name by which a client has called a server. Absent: the certificate is that of a client. */
  readonly host?: string;
}

interface Parsed {
  readonly certificate: X509Certificate;
  readonly subject: string;
  readonly issuer: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly pathLengthMax: number;
  readonly isSignedBy: Map<Parsed, boolean>;
}

/** Parsing and verifying would take most of a run. */
const parsedTexts = new Map<string, Parsed[]>();
const parsedBlocks = new Map<string, Parsed>();

export function forgetCertificates(): void {
  parsedTexts.clear();
  parsedBlocks.clear();
}

function parseBlock(block: string): Parsed {
  const certificate = new X509Certificate(block);
  const pathLengthMax = pathLengthOf(certificate) ?? Number.POSITIVE_INFINITY;
  const { subject, issuer } = certificate;
  return { certificate, subject, issuer, ...validityOf(certificate), pathLengthMax, isSignedBy: new Map() };
}

function parse(pem: string): Parsed[] {
  const cached = (block: string) => parsedBlocks.get(block) ?? parsedBlocks.set(block, parseBlock(block)).get(block)!;
  return parsedTexts.get(pem) ?? parsedTexts.set(pem, pemBlocks(pem, 'CERTIFICATE').map(cached)).get(pem)!;
}

export const leafOf = (pem: string): X509Certificate => parse(pem)[0]!.certificate;

function isIssuer(issuer: Parsed, issued: Parsed): boolean {
  if (issued.issuer !== issuer.subject) return false;
  if (!issued.isSignedBy.has(issuer))
    issued.isSignedBy.set(issuer, issued.certificate.verify(issuer.certificate.publicKey));
  return issued.isSignedBy.get(issuer)!;
}

/** A code of the error that Node reports; undefined if the certificate is accepted. */
export function verdict({ host, nowMs, shown, trusted }: Verification): string | undefined {
  const [leaf, ...others] = parse(shown);
  const isInTime = ({ startMs, endMs }: Parsed): boolean => startMs <= nowMs && nowMs < endMs;
  const chain = [leaf!];
  for (let isAnchored = false; !isAnchored;) {
    // Trusted certificates go first, and among them one that is valid now.
    const anchors = parse(trusted).filter((each) => isIssuer(each, chain.at(-1)!));
    const next =
      anchors.find(isInTime) ??
      anchors[0] ??
      others.find((each) => !chain.includes(each) && isIssuer(each, chain.at(-1)!));
    if (next === undefined) return 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY';
    chain.push(next);
    isAnchored = anchors.length > 0;
  }
  if (chain.slice(1).some(({ certificate }) => !certificate.ca)) return 'INVALID_CA';
  if (!leaf!.certificate.keyUsage?.includes(host === undefined ? oid.client : oid.server)) return 'INVALID_PURPOSE';
  if (chain.some(({ pathLengthMax }, depth) => depth - 1 > pathLengthMax)) return 'PATH_LENGTH_EXCEEDED';
  const late = chain.find((each) => !isInTime(each));
  if (late !== undefined) return nowMs < late.startMs ? 'CERT_NOT_YET_VALID' : 'CERT_HAS_EXPIRED';
  return host === undefined || isIssuedTo(leaf!.certificate, host) ? undefined : 'ERR_TLS_CERT_ALTNAME_INVALID';
}

const keys = new WeakMap<object, string>();

/** The digest of the key of a certificate. */
export function keyOf(cert: string): string {
  const leaf = leafOf(cert);
  return keys.get(leaf) ?? keys.set(leaf, keyDigest(leaf.publicKey)).get(leaf)!;
}
