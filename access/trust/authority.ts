// The CAs of a cluster, and the certificates that they sign. Each CA is also signed by the one
// before it, and every certificate comes with those signatures. So a machine or token that knows
// only an older CA still recognizes the cluster. No clock decides whether a CA is valid: only its
// replacement ends the trust in it. Pure, apart from making keys.

import { createHash, createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { validityOf } from '../../common/tls/validity.ts';
import { lacksExtensions, pathLengthOf } from '../../common/x509/certificate-fields.ts';
import {
  always,
  type CertificateRequest,
  certify,
  type Issuer,
  issueCertificate,
  withoutLimits,
} from '../../common/x509/issue-certificate.ts';
import { pemBlocks } from '../../common/x509/pem-blocks.ts';
import type { Authority, Generation } from '../../registry/records/access/join-records.ts';

export const certificateLifeDefaultMs = 90 * 86_400_000;
/** A host that has missed more replacements needs a new token. */
const generationsMax = 32;
/** The signatures that come with a certificate. Java refuses chains of more than ten. */
const chainMax = 5;
/** The clock of another machine may lag. */
const backdateMsMax = 3_600_000;

/** SHA-256 of a public key, in hex. It identifies a machine or a CA, whichever certificate it has. */
export function keyDigest(publicKey: KeyObject): string {
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');
}

/** Parsing a certificate is slow, and core nodes ask several times a second. */
const digests = new WeakMap<Generation, string>();

export function digestOf(generation: Generation): string {
  if (!digests.has(generation))
    digests.set(generation, keyDigest(new X509Certificate(generation.certificate).publicKey));
  return digests.get(generation)!;
}

export interface NewGeneration extends Generation {
  /** PEM. */
  readonly key: string;
}

/** `mark` makes its name unique: verifiers look an issuer up by its name. */
export function newGeneration(mark: string, predecessor?: Issuer): NewGeneration {
  const request: CertificateRequest = {
    organization: 'rollcall',
    commonName: `rollcall CA ${mark}`,
    names: [],
    usages: [],
    ...always,
  };
  const made = issueCertificate(request);
  if (predecessor === undefined) return made;
  return { ...made, cross: certify(request, new X509Certificate(made.certificate).publicKey, predecessor) };
}

export function clusterOf(first: Generation): string {
  return digestOf(first).slice(0, 12);
}

/** `lineage`: the newest first. */
export function firstAuthority(lineage: readonly Generation[], nowMs: number): Authority {
  return {
    cluster: clusterOf(lineage.at(-1)!),
    serial: 0,
    lineage: lineage.map(({ certificate, cross }) => ({ certificate, ...(cross === undefined ? {} : { cross }) })),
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

/** The keys of CAs: PEM by digest. */
export type AuthorityKeys = Readonly<Record<string, string>>;

/** The place in the lineage of the newest accepted CA whose key is among `keys`; -1 if there is none. */
export function signerIndex({ lineage, trusted }: Authority, keys: AuthorityKeys): number {
  return lineage.slice(0, trusted).findIndex((generation) => keys[digestOf(generation)] !== undefined);
}

export function signerOf(authority: Authority, keys: AuthorityKeys): Signer | undefined {
  const { lineage } = authority;
  const index = signerIndex(authority, keys);
  if (index < 0) return undefined;
  const digest = digestOf(lineage[index]!);
  const older = lineage.slice(index, index + chainMax);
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

/** Whether a clock, a limit on the length of paths, or a strict verifier could make this CA useless. */
export function hasLimits({ certificate }: Generation): boolean {
  const parsed = new X509Certificate(certificate);
  const { startMs, endMs } = validityOf(parsed);
  return (
    startMs > always.fromMs || endMs < always.toMs || pathLengthOf(parsed) !== undefined || lacksExtensions(parsed)
  );
}

/** Signs each CA that has limits again with its own key, if that is known. What it has signed stays valid. */
export function unlimited(authority: Authority, keys: AuthorityKeys): Authority {
  const lineage = authority.lineage.map((generation) => {
    const key = keys[digestOf(generation)];
    if (key === undefined || !hasLimits(generation)) return generation;
    const certificate = withoutLimits(new X509Certificate(generation.certificate), createPrivateKey(key));
    return { ...generation, certificate };
  });
  return { ...authority, lineage };
}

/**
 * The CAs of a lineage from a stranger that a machine may trust: one whose key it knows, and those to which
 * the signatures lead from there. Dates do not count, so its own copy of that CA may be invalid.
 */
export function provedBy(known: readonly string[], claimed: readonly Generation[]): string[] {
  const lineage = claimed.slice(0, generationsMax);
  const start = lineage.findLastIndex((generation) => known.includes(digestOf(generation)));
  const proved: X509Certificate[] = [];
  for (const generation of lineage.slice(0, start + 1).reverse()) {
    const isProved = known.includes(digestOf(generation)) || isSignedBy(generation, proved.at(-1)!);
    if (!isProved) break;
    proved.push(new X509Certificate(generation.certificate));
  }
  // Written again, because a text may have further certificates after the first.
  return proved.map(String);
}

/** The certificate of a host is signed by the CA too, so the signature must be one for a CA. */
function isSignedBy(generation: Generation, predecessor: X509Certificate): boolean {
  if (generation.cross === undefined) return false;
  const cross = new X509Certificate(generation.cross);
  return cross.ca && cross.verify(predecessor.publicKey) && keyDigest(cross.publicKey) === digestOf(generation);
}

/** The digests of the CAs in the content of a `ca.pem`. */
export function digestsIn(pem: string): string[] {
  return pemBlocks(pem, 'CERTIFICATE').map((certificate) => digestOf({ certificate }));
}

/** The content of a `ca-key.pem`. Once the CA has been replaced, its lineage follows the key, for a restore. */
export function keyPem({ lineage }: Authority, keys: AuthorityKeys, { digest, index }: Signer): string {
  const own = lineage.slice(index);
  return keys[digest] + (own.length > 1 ? own.map(({ certificate, cross = '' }) => certificate + cross).join('') : '');
}

/** The lineage in the content of a `ca-key.pem`; empty if it has none. */
export function lineageIn(pem: string): Generation[] {
  const blocks = pemBlocks(pem, 'CERTIFICATE').map((block) => String(new X509Certificate(block)));
  return blocks.flatMap((certificate, at) => {
    const cross = blocks[at + 1];
    return at % 2 === 1 ? [] : [{ certificate, ...(cross === undefined ? {} : { cross }) }];
  });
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
