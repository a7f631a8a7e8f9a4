// The certificate, key, CAs and revocation list of one side of TLS connections, kept up to date
// with their files. New contents replace the old ones only if they are usable as a whole: while a
// certificate is already new and its key is not, the old pair stays in use.
//
// The files are read again every few seconds instead of being watched. That costs next to nothing,
// and it notices every way of replacing them: in place, by renaming, by swapping a symbolic link
// above them (Kubernetes), and on network file systems.

import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import type { Logger } from '../log.ts';
import type { Clock, Timer } from '../runtime/clock.ts';
import { StartError } from '../runtime/role.ts';
import type { RevokedSerials } from '../x509/revocation-list.ts';
import {
  certificatesOf,
  type FileSetting,
  heldFiles,
  keyOf,
  pairProblem,
  readAtStart,
  readLater,
  revokedIn,
} from './pem-file.ts';
import { type Validity, validities } from './validity.ts';

export interface CredentialFiles {
  /** A certificate and its key are given together or not at all. */
  readonly cert?: FileSetting | undefined;
  readonly key?: FileSetting | undefined;
  readonly ca?: FileSetting | undefined;
  readonly crl?: FileSetting | undefined;
}

/** What the files contain, in the form that node:tls takes. */
export interface Pems {
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly ca?: string | undefined;
}

export interface CredentialsEnvironment {
  readonly clock: Clock;
  readonly log: Logger;
}

type Contents = Partial<Record<keyof CredentialFiles, Buffer>>;

const pollMs = 2_000;
const dayMs = 86_400_000;
/** How often files that cannot be used are read at the start before that is an error. */
const startReadsMax = 10;
const startPauseMs = 50;

export interface CertificateInUse extends FileSetting {
  readonly validity: Validity;
}

/** Listeners and clients follow their credentials for as long as they use them. */
const followed = new Set<Credentials>();

/** The certificates and CAs of this whole process as they are loaded now, each setting once. */
export function certificatesInUse(): CertificateInUse[] {
  const all = [...followed].flatMap(({ certificates }) => certificates);
  return [...new Map(all.map((certificate) => [nameOf(certificate), certificate])).values()];
}

/** Makes this process use these contents, given by path, at once and whatever the files contain. */
export function holdFiles(contents: Readonly<Record<string, string>>, environment: CredentialsEnvironment): void {
  for (const [path, text] of Object.entries(contents)) heldFiles.set(path, Buffer.from(text));
  for (const credentials of followed) void credentials.look(environment);
}

export class Credentials {
  readonly #files: CredentialFiles;
  #contents: Contents;
  #pems: Pems;
  #revoked: RevokedSerials | undefined;
  #certificates: readonly CertificateInUse[] | undefined;
  /** The first certificate of the chain. Parsing it is too slow for each look. */
  #leaf: X509Certificate | undefined;
  readonly #followers = new Set<() => void>();
  #timer: Timer | undefined;
  #isReading = false;
  /** Why the files cannot be used at present. It is logged when it is still so at the next look. */
  #problem: { readonly reason: string; isLogged: boolean } | undefined;
  #expiryLoggedAtMs = Number.NEGATIVE_INFINITY;

  /** Reads the files. Throws a StartError that names the setting and the file. */
  constructor(files: CredentialFiles) {
    this.#files = files;
    const { contents, pems, revoked } = readUsable(files);
    this.#contents = contents;
    this.#pems = pems;
    this.#revoked = revoked;
  }

  get pems(): Pems {
    return this.#pems;
  }

  get certificates(): readonly CertificateInUse[] {
    this.#certificates ??= Object.entries(validities(this.#pems)).flatMap(([kind, validity]) =>
      validity === undefined ? [] : [{ ...this.#files[kind as 'cert' | 'ca']!, validity }],
    );
    return this.#certificates;
  }

  /** Undefined without a revocation list. */
  get revoked(): RevokedSerials | undefined {
    return this.#revoked;
  }

  /**
   * Keeps them up to date until the returned function is called. `changed` runs after each change.
   */
  follow(environment: CredentialsEnvironment, changed: () => void = () => {}): () => void {
    // A function of its own for each follower, because two may pass the same one.
    const follower = (): void => changed();
    this.#followers.add(follower);
    followed.add(this);
    this.#warnOfExpiry(environment);
    if (settingsOf(this.#files).length > 0) {
      this.#timer ??= environment.clock.every(pollMs, () => void this.look(environment));
    }
    return () => {
      this.#followers.delete(follower);
      if (this.#followers.size > 0) return;
      followed.delete(this);
      this.#timer?.cancel();
      this.#timer = undefined;
    };
  }

  /** Reads the files now, as it happens every few seconds while anybody follows. */
  async look(environment: CredentialsEnvironment): Promise<void> {
    // A file system that hangs must not collect reads.
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const contents: Contents = {};
      for (const [kind, setting] of settingsOf(this.#files)) contents[kind] = await readLater(setting);
      if (!isSame(contents, this.#contents)) this.#replace(contents, environment);
      this.#problem = undefined;
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      this.#unusable(error.message, environment.log);
    } finally {
      this.#isReading = false;
    }
    this.#warnOfExpiry(environment);
  }

  #replace(contents: Contents, { clock, log }: CredentialsEnvironment): void {
    const { pems, revoked } = check(this.#files, contents);
    const nowMs = clock.wallMs();
    const expired = pems.cert === undefined ? undefined : expiryProblem(new X509Certificate(pems.cert), nowMs);
    const wasExpired = this.#expiryProblem(nowMs)?.isOver === true;
    if (expired?.isOver && !wasExpired) throw new StartError(`${nameOf(this.#files.cert!)}: ${expired.text}`);
    this.#contents = contents;
    this.#pems = pems;
    this.#revoked = revoked;
    this.#certificates = undefined;
    this.#leaf = undefined;
    this.#expiryLoggedAtMs = Number.NEGATIVE_INFINITY;
    log.info('reloaded certificates', {
      options: settingsOf(this.#files)
        .map(([, { flag }]) => flag)
        .join(),
      ...(pems.cert === undefined ? {} : { validTo: new X509Certificate(pems.cert).validTo }),
    });
    for (const changed of [...this.#followers]) changed();
  }

  /** One look may fall between the replacement of a certificate and that of its key. */
  #unusable(reason: string, log: Logger): void {
    if (this.#problem?.reason !== reason) {
      this.#problem = { reason, isLogged: false };
    } else if (!this.#problem.isLogged) {
      this.#problem.isLogged = true;
      log.error('the changed certificates cannot be used; the old ones stay in use', { reason });
    }
  }

  #expiryProblem(nowMs: number): ExpiryProblem | undefined {
    if (this.#pems.cert === undefined) return undefined;
    this.#leaf ??= new X509Certificate(this.#pems.cert);
    return expiryProblem(this.#leaf, nowMs);
  }

  #warnOfExpiry({ clock, log }: CredentialsEnvironment): void {
    const nowMs = clock.wallMs();
    if (nowMs - this.#expiryLoggedAtMs < dayMs) return;
    const problem = this.#expiryProblem(nowMs);
    if (problem === undefined) return;
    this.#expiryLoggedAtMs = nowMs;
    log.warn(`the certificate ${problem.text}`, { file: this.#files.cert!.path });
  }
}

/**
 * Reads the files again if they cannot be used together, because somebody may be replacing them at
 * this moment. It blocks the process, which has nothing else to do at its start.
 */
function readUsable(files: CredentialFiles): Checked & { readonly contents: Contents } {
  for (let readsLeft = startReadsMax; ; readsLeft--) {
    const contents: Contents = {};
    for (const [kind, setting] of settingsOf(files)) contents[kind] = readAtStart(setting);
    try {
      return { contents, ...check(files, contents) };
    } catch (error) {
      if (readsLeft <= 1) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, startPauseMs);
    }
  }
}

function settingsOf(files: CredentialFiles): [keyof CredentialFiles, FileSetting][] {
  return (['cert', 'key', 'ca', 'crl'] as const).flatMap((kind) => {
    const setting = files[kind];
    return setting === undefined ? [] : [[kind, setting] as [keyof CredentialFiles, FileSetting]];
  });
}

function isSame(a: Contents, b: Contents): boolean {
  return (['cert', 'key', 'ca', 'crl'] as const).every((kind) => a[kind] === b[kind] || a[kind]!.equals(b[kind]!));
}

interface Checked {
  readonly pems: Pems;
  readonly revoked: RevokedSerials | undefined;
}

/** Throws a StartError if the contents cannot be used together. */
function check({ cert, key, ca, crl }: CredentialFiles, contents: Contents): Checked {
  const pems: Pems = {
    ...(cert === undefined ? {} : { cert: certificatesOf(contents.cert!, cert) }),
    ...(key === undefined ? {} : { key: keyOf(contents.key!, key) }),
    ...(ca === undefined ? {} : { ca: certificatesOf(contents.ca!, ca) }),
  };
  const revoked = crl === undefined ? undefined : revokedIn(contents.crl!, crl);
  if (cert !== undefined && key !== undefined) {
    try {
      createSecureContext(pems);
    } catch (error) {
      throw new StartError(`${nameOf(cert)}, ${nameOf(key)}: ${pairProblem(error)}`, { cause: error });
    }
  }
  return { pems, revoked };
}

function nameOf({ flag, path }: FileSetting): string {
  return `${flag} ${path}`;
}

interface ExpiryProblem {
  /** It has expired, instead of being about to. */
  readonly isOver: boolean;
  /** Follows "the certificate". */
  readonly text: string;
}

/** A certificate expires soon when a tenth of its life is left, but at most this. */
const noticeMsMax = 14 * dayMs;

/** Tells when a certificate has expired or soon will. */
function expiryProblem({ validFrom, validTo }: X509Certificate, nowMs: number): ExpiryProblem | undefined {
  const endMs = Date.parse(validTo);
  if (endMs < nowMs) return { isOver: true, text: `has expired (${validTo})` };
  const noticeMs = Math.min(noticeMsMax, (endMs - Date.parse(validFrom)) / 10);
  return endMs - nowMs < noticeMs ? { isOver: false, text: `expires soon (${validTo}): renew it` } : undefined;
}
