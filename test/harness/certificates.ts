// A certificate authority for one test. It makes certificates with the openssl on PATH, in a
// directory that is removed with the test. They are never committed.

import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ExecutionContext } from 'ava';

const run = promisify(execFile);

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateWishes {
  /** `DNS:localhost,IP:127.0.0.1`; default: all names of loopback. */
  readonly names?: string;
  /** Default `serverAuth,clientAuth`. */
  readonly usages?: string;
  /** Instead of a day from now: openssl's `-startdate` and `-enddate`, `YYYYMMDDHHMMSSZ`. */
  readonly from?: string;
  readonly to?: string;
}

const loopbackNames = 'DNS:localhost,IP:127.0.0.1,IP:::1';

/** Needs openssl: declare the test with `withOpenssl`. */
export async function certificates(t: ExecutionContext): Promise<CertificateAuthority> {
  const directory = await mkdtemp(join(tmpdir(), 'rollcall-certificates-'));
  t.teardown(() => rm(directory, { recursive: true }));
  return CertificateAuthority.create(directory, 'ca');
}

export class CertificateAuthority {
  readonly #directory: string;
  readonly #name: string;

  private constructor(directory: string, name: string) {
    this.#directory = directory;
    this.#name = name;
  }

  static async create(directory: string, name: string): Promise<CertificateAuthority> {
    const authority = new CertificateAuthority(directory, name);
    const { cert, key } = authority.#files(name);
    const request = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '1'];
    await run('openssl', [...request, '-subj', `/CN=test ${name}`, '-keyout', key, '-out', cert]);
    await writeFile(join(directory, `${name}.index`), '');
    return authority;
  }

  /** The authority's certificate file, for clients that trust it. */
  get cert(): string {
    return this.#files(this.#name).cert;
  }

  /** A second authority, which clients of this one do not trust. */
  another(name: string): Promise<CertificateAuthority> {
    return CertificateAuthority.create(this.#directory, name);
  }

  async issue(name: string, wishes: CertificateWishes = {}): Promise<CertificateFiles> {
    const { names = loopbackNames, usages = 'serverAuth,clientAuth', from, to } = wishes;
    const { cert, key } = this.#files(name);
    const own = this.#files(this.#name);
    const request = join(this.#directory, `${name}.csr`);
    const config = join(this.#directory, `${name}.cnf`);
    await writeFile(
      config,
      [
        '[ca]\ndefault_ca=it\n[it]',
        `database=${join(this.#directory, `${this.#name}.index`)}`,
        'rand_serial=yes\ndefault_md=sha256\npolicy=any\nunique_subject=no\nx509_extensions=extensions',
        '[any]\ncommonName=supplied\n[extensions]',
        `subjectAltName=${names}`,
        `extendedKeyUsage=${usages}\n`,
      ].join('\n'),
    );
    const subject = ['-subj', `/CN=${name}`, '-keyout', key, '-out', request];
    await run('openssl', ['req', '-new', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', ...subject]);
    const dates = from === undefined || to === undefined ? ['-days', '1'] : ['-startdate', from, '-enddate', to];
    const signer = ['-cert', own.cert, '-keyfile', own.key, '-outdir', this.#directory, '-notext', '-batch'];
    await run('openssl', ['ca', '-config', config, ...signer, ...dates, '-in', request, '-out', cert]);
    return { cert, key };
  }

  /** The path of a new list that revokes these certificates, and those of earlier lists. */
  async revocationList(...revoked: readonly CertificateFiles[]): Promise<string> {
    const own = this.#files(this.#name);
    const config = join(this.#directory, `${this.#name}.crl.cnf`);
    const database = `database=${join(this.#directory, `${this.#name}.index`)}`;
    await writeFile(config, `[ca]\ndefault_ca=it\n[it]\n${database}\ndefault_md=sha256\ndefault_crl_days=1\n`);
    const signer = ['ca', '-config', config, '-cert', own.cert, '-keyfile', own.key];
    for (const { cert } of revoked) await run('openssl', [...signer, '-revoke', cert]);
    const path = join(this.#directory, `${this.#name}.crl`);
    await run('openssl', [...signer, '-gencrl', '-out', path]);
    return path;
  }

  #files(name: string): CertificateFiles {
    return { cert: join(this.#directory, `${name}.pem`), key: join(this.#directory, `${name}-key.pem`) };
  }
}
