// The certificates of a cluster as files: one certificate authority, and for each member and client
// a directory with what its host needs. The file names are the same in all of them, so every host
// can have the same settings.
//
//   certs/ca.pem  certs/ca-key.pem                          the authority; its key stays here
//   certs/node-a/ca.pem  cert.pem  key.pem                  what node-a gets

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { decodePem, readUserBytesLater } from '../../common/files/user-file.ts';
import { makeDirectory, replaceFile, replaceFiles } from '../../common/runtime/disk/durable-files.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';
import { validityOf } from '../../common/tls/validity.ts';
import { lacksExtensions } from '../../common/x509/certificate-fields.ts';
import {
  type CertificateRequest,
  type Issuer,
  issueCertificate,
  signedAgain,
  usagesOf,
} from '../../common/x509/issue-certificate.ts';
import { badArgs, ExitError, exitCodes } from '../exit-error.ts';

export interface Lifetimes {
  readonly nowMs: number;
  readonly authorityMs: number;
  readonly certificateMs: number;
}

export interface StoredCertificate {
  readonly name: string;
  readonly certificate: X509Certificate;
}

/** The clock of a host may lag a little. */
const clockSkewMs = 3_600_000;
/** More than any cluster has hosts. */
const entriesMax = 10_000;

export class CertificateDirectory {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /** The authority, which is created if there is none. */
  async authority({ nowMs, authorityMs }: Lifetimes): Promise<Issuer> {
    const found = await this.#read('ca.pem');
    if (found !== undefined)
      return conforming({ certificate: new X509Certificate(found), key: await this.#authorityKey() });
    await makeDirectory(this.#path);
    const { certificate, key } = issueCertificate({
      organization: 'rollcall',
      commonName: 'rollcall CA',
      names: [],
      usages: [],
      fromMs: nowMs - clockSkewMs,
      toMs: nowMs + authorityMs,
    });
    await replaceFile(join(this.#path, 'ca-key.pem'), key);
    await replaceFile(join(this.#path, 'ca.pem'), certificate);
    return { certificate: new X509Certificate(certificate), key: createPrivateKey(key) };
  }

  /** Extends the life of a self-signed authority with the same key, so that its certificates stay valid. */
  async renewAuthority({ certificate, key }: Issuer, nowMs: number): Promise<Issuer> {
    const request = requestOf(certificate, nowMs);
    // An operator's CA keeps its name and its identifiers. Firefox refuses a serial number that is used twice.
    const isOwn = certificate.subject === 'O=rollcall\nCN=rollcall CA';
    const renewed = isOwn
      ? issueCertificate({ ...request, key }).certificate
      : signedAgain({ certificate, key }, request);
    await replaceFile(join(this.#path, 'ca.pem'), renewed);
    return { certificate: new X509Certificate(renewed), key };
  }

  async list(): Promise<StoredCertificate[]> {
    const entries = await readdir(this.#path, { withFileTypes: true }).catch(() => []);
    const names = entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
    if (names.length > entriesMax) throw badArgs(`${this.#path}: more than ${entriesMax} directories`);
    const list: StoredCertificate[] = [];
    for (const name of names.sort()) {
      const pem = await this.#read(join(name, 'cert.pem'));
      if (pem !== undefined) list.push({ name, certificate: new X509Certificate(pem) });
    }
    return list;
  }

  async add(name: string, request: CertificateRequest, issuer: Issuer): Promise<void> {
    const directory = join(this.#path, name);
    await makeDirectory(directory);
    const { certificate, key } = issueCertificate(withinLifeOf(issuer, request), issuer);
    await this.distribute(name, issuer);
    // A role that reads these files meanwhile waits until the two match.
    await replaceFiles(directory, { 'key.pem': key, 'cert.pem': certificate });
  }

  async distribute(name: string, { certificate }: Issuer): Promise<void> {
    await replaceFile(join(this.#path, name, 'ca.pem'), certificate.toString());
  }

  async #authorityKey(): Promise<Issuer['key']> {
    const pem = await this.#read('ca-key.pem');
    if (pem !== undefined) return createPrivateKey(pem);
    throw new ExitError(
      exitCodes.io,
      `${join(this.#path, 'ca-key.pem')} is missing: without it, nothing can be signed`,
    );
  }

  /** Undefined if there is no such file. */
  async #read(file: string): Promise<Buffer | undefined> {
    try {
      return decodePem(await readUserBytesLater(join(this.#path, file)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw new ExitError(exitCodes.io, (error as Error).message);
    }
  }
}

/** An operator's CA in the form that hosts get. The operator's own file stays as it is. */
function conforming(issuer: Issuer): Issuer {
  const { certificate, key } = issuer;
  if (!certificate.ca || !isSelfSigned(certificate) || !lacksExtensions(certificate)) return issuer;
  const { startMs: fromMs, endMs: toMs } = validityOf(certificate);
  return { certificate: new X509Certificate(signedAgain(issuer, { fromMs, toMs })), key };
}

export function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.verify(certificate.publicKey);
}

/** The same certificate again, for as long as before. */
export function requestOf(certificate: X509Certificate, nowMs: number): CertificateRequest {
  const names = [...(certificate.subjectAltName ?? '').matchAll(/(?:^|, )(?:DNS|IP Address):([^,]+)/g)];
  const commonName = commonNameOf(certificate);
  return {
    organization: 'rollcall',
    ...(commonName === undefined ? {} : { commonName }),
    names: names.map(([, name]) => name!),
    usages: usagesOf(certificate),
    fromMs: nowMs - clockSkewMs,
    toMs: nowMs + lifeMs(certificate) - clockSkewMs,
  };
}

/** The request for a new certificate. */
export function newRequest(
  wanted: Pick<CertificateRequest, 'names' | 'usages'> & { readonly commonName: string },
  { nowMs, certificateMs }: Lifetimes,
): CertificateRequest {
  return { ...wanted, organization: 'rollcall', fromMs: nowMs - clockSkewMs, toMs: nowMs + certificateMs };
}

/** A certificate is due for renewal when a third of its life is left. */
export function isDue(certificate: X509Certificate, nowMs: number): boolean {
  return Date.parse(certificate.validTo) - nowMs < lifeMs(certificate) / 3;
}

function lifeMs({ validFrom, validTo }: X509Certificate): number {
  return Date.parse(validTo) - Date.parse(validFrom);
}

/** A certificate that outlives its issuer would only seem to be valid. */
function withinLifeOf({ certificate }: Issuer, request: CertificateRequest): CertificateRequest {
  return { ...request, toMs: Math.min(request.toMs, Date.parse(certificate.validTo)) };
}
