// The CAs of a cluster, and the certificates that they sign. Each CA is also signed by the one
// before it, and every certificate comes with those signatures. So a machine or token that knows
// only an older CA still recognizes the cluster. Pure, apart from making keys.

import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { type CertificateRequest, certify, type Issuer, issueCertificate } from '../x509/issue-certificate.ts';

export interface Generation {
  /** PEM, self-signed. */
  readonly certificate: string;
  /** The same name and key, signed by the CA before it; absent for the first. */
  readonly cross?: string;
}

/** Public: it has no key. */
export interface Authority {
  /** Names the cluster for good, whichever CA it has. */
  readonly cluster: string;
  /** Counts the changes. Of two copies, the one with the higher number is right. */
  readonly serial: number;
  /** The newest first. */
  readonly lineage: readonly Generation[];
  /** How many of them are accepted: more than one while a CA is being replaced. */
  readonly trusted: number;
  readonly certificateLifeMs: number;
  /** When the last change was made, and over which time hosts spread their requests after it. */
  readonly changedMs: number;
  readonly spreadMs: number;
}

export const certificateLifeDefaultMs = 90 * 86_400_000;
/** A host that has missed more replacements needs a new token. */
const generationsMax = 6;
const authorityLifeMs = 3650 * 86_400_000;
/** The clock of another machine may lag. */
const backdateMsMax = 3_600_000;

/** SHA-256 of a public key, in hex. It identifies a machine or a CA, whichever certificate it has. */
export function keyDigest(publicKey: KeyObject): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

export function digestOf({ certificate }: Generation): string {
  return keyDigest(new X509Certificate(certificate).publicKey);
}

export interface NewGeneration extends Generation {
  /** PEM. */
  readonly key: string;
}

/** `mark` makes its name unique: verifiers look an issuer up by its name. */
export function newGeneration(mark: string, nowMs: number, predecessor?: Issuer): NewGeneration {
  const request: CertificateRequest = {
    organization: 'rollcall',
    commonName: `rollcall CA ${mark}`,
    names: [],
    usages: [],
    fromMs: nowMs - backdateMsMax,
    toMs: nowMs + authorityLifeMs,
  };
  const made = issueCertificate(request);
  if (predecessor === undefined) return made;
  return { ...made, cross: certify(request, new X509Certificate(made.certificate).publicKey, predecessor) };
}

export function clusterOf(first: Generation): string {
  return digestOf(first).slice(0, 12);
}

export function firstAuthority(certificate: string, nowMs: number): Authority {
  return {
    cluster: clusterOf({ certificate }),
    serial: 0,
    lineage: [{ certificate }],
    trusted: 1,
    certificateLifeMs: certificateLifeDefaultMs,
    changedMs: nowMs,
    spreadMs: 0,
  };
}

/** The CA that signs, with the signatures that lead from it to the older ones. */
export interface Signer extends Issuer {
  readonly digest: string;
  /** Its place in the lineage: 0 unless the key of a newer CA is missing. */
  readonly index: number;
  readonly chain: string;
}

/** The newest accepted CA whose key is among `keys`, which are PEM by digest. */
export function signerOf({ lineage, trusted }: Authority, keys: Readonly<Record<string, string>>): Signer | undefined {
  const index = lineage.slice(0, trusted).findIndex((generation) => keys[digestOf(generation)] !== undefined);
  if (index < 0) return undefined;
  const digest = digestOf(lineage[index]!);
  const older = lineage.slice(index);
  return {
    digest,
    index,
    certificate: new X509Certificate(older[0]!.certificate),
    key: createPrivateKey(keys[digest]!),
    chain: older.map(({ cross = '' }) => cross).join(''),
  };
}

/** `signer` has signed `next`. A newer CA whose key was lost drops out. */
export function withSuccessor(authority: Authority, signer: Signer, { certificate, cross }: NewGeneration): Authority {
  const next = { certificate, ...(cross === undefined ? {} : { cross }) };
  return {
    ...authority,
    lineage: [next, ...authority.lineage.slice(signer.index)].slice(0, generationsMax),
    trusted: authority.trusted - signer.index + 1,
  };
}

/** The content of a `ca.pem`. */
export function trustedPem({ lineage, trusted }: Authority): string {
  return lineage
    .slice(0, trusted)
    .map(({ certificate }) => certificate)
    .join('');
}

export interface Subject extends Pick<CertificateRequest, 'commonName' | 'organization' | 'names' | 'usages'> {
  readonly publicKey: KeyObject;
}

/** The content of a `cert.pem`. */
export function signed(subject: Subject, signer: Signer, { lifeMs, nowMs }: { lifeMs: number; nowMs: number }): string {
  const period = { fromMs: nowMs - Math.min(backdateMsMax, lifeMs / 10), toMs: nowMs + lifeMs };
  return certify({ ...subject, ...period }, subject.publicKey, signer) + signer.chain;
}

/** About two thirds of the life. `chance` is from 0 to 1, and spreads machines that joined together. */
export function renewalAfterMs(lifeMs: number, chance: number): number {
  return Math.round(lifeMs * (0.6 + 0.1 * chance));
}
