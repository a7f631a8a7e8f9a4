// What a core node knows about its cluster without asking it: the CAs with their keys, and the other
// core nodes. From that it signs its own certificates, so it can start after any time.

import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import {
  type Authority,
  digestOf,
  keyDigest,
  renewalAfterMs,
  type Signer,
  type Subject,
  signed,
  signerOf,
  trustedPem,
} from '../../common/join/authority.ts';
import type { CoreAnswer } from '../../common/join/join-routes.ts';
import type { MachineFiles } from '../../common/join/machine-files.ts';
import { type RoleEnvironment, StartError } from '../../common/runtime/role.ts';
import { coreUser, rootName } from '../../registry/etcd-roles/wanted-access.ts';

export interface CoreState {
  readonly kind: 'core';
  readonly name: string;
  readonly address: string;
  readonly authority: Authority;
  /** PEM by digest. One of them belongs to an accepted CA of `authority`. */
  readonly keys: Readonly<Record<string, string>>;
  /** `host:port` of the other core nodes. */
  readonly others: readonly string[];
  /** It has founded an empty cluster, so it may enable authentication without asking. */
  readonly isFounder: boolean;
  /** Where it was added. A first start that was cut short continues there. */
  readonly place?: CoreAnswer['place'] | undefined;
}

export interface CoreIdentityOptions extends Pick<RoleEnvironment, 'clock' | 'random'> {
  readonly files: MachineFiles<CoreState>;
  readonly state: CoreState;
  /** The addresses and names in its certificate. */
  readonly hosts: readonly string[];
  /** `host:port` of its own client port. */
  readonly endpoint: string;
  /** Further CAs whose clients it accepts, in PEM. */
  readonly clientAuthorities: readonly string[];
}

export const clientsCaFile = 'clients-ca.pem';
const loopbackNames = ['localhost', '127.0.0.1', '::1'];

export class CoreIdentity {
  readonly key: KeyObject;
  readonly keyDigest: string;
  readonly #rootKey: KeyObject;
  readonly #options: CoreIdentityOptions;
  #state: CoreState;
  #signer: Signer;
  /** When and how its certificates were signed; undefined before that. */
  #issued: { readonly fromMs: number; readonly dueMs: number; readonly terms: string } | undefined;
  /** One change of the files at a time. */
  #writing: Promise<unknown> = Promise.resolve();

  /** Writes all files. */
  static async open(options: CoreIdentityOptions): Promise<CoreIdentity> {
    const identity = new CoreIdentity(options, await options.files.key(), await options.files.key('root-'));
    await identity.#change((state) => state);
    return identity;
  }

  private constructor(options: CoreIdentityOptions, key: KeyObject, rootKey: KeyObject) {
    const { files, state } = options;
    const signer = signerOf(state.authority, state.keys);
    if (signer === undefined) throw new StartError(`${files.directory} lacks the key of the CA`);
    this.#options = options;
    this.#state = state;
    this.#signer = signer;
    this.key = key;
    this.keyDigest = keyDigest(createPublicKey(key));
    this.#rootKey = rootKey;
  }

  get state(): CoreState {
    return this.#state;
  }

  get signer(): Signer {
    return this.#signer;
  }

  /** A certificate with its chain, valid from now on. */
  sign(subject: Subject): string {
    const period = { lifeMs: this.#state.authority.certificateLifeMs, nowMs: this.#options.clock.wallMs() };
    return signed(subject, this.#signer, period);
  }

  /** Takes over a newer list of CAs, and further keys. A list for which it has no key is left aside. */
  learn({ authority, keys = {} }: Pick<CoreAnswer, 'authority'> & Partial<CoreAnswer>): Promise<void> {
    return this.#change((state) => {
      const all = { ...state.keys, ...keys };
      if (authority.serial < state.authority.serial || signerOf(authority, all) === undefined) {
        return { ...state, keys: all };
      }
      const retired = authority.lineage.slice(authority.trusted).map(digestOf);
      const kept = Object.entries(all).filter(([digest]) => !retired.includes(digest));
      return { ...state, authority, keys: Object.fromEntries(kept) };
    });
  }

  setOthers(others: readonly string[]): Promise<void> {
    return this.#change((state) => ({ ...state, others }));
  }

  /** The next start finds a node that has not joined. This process must end. */
  discard(): Promise<void> {
    return this.#writing.then(() => this.#options.files.discard());
  }

  /** Also if the clock was set back, which may have made them invalid. */
  async renewIfDue(): Promise<void> {
    if (!this.#isIssued()) await this.#change((state) => state);
  }

  #isIssued(): boolean {
    const nowMs = this.#options.clock.wallMs();
    const issued = this.#issued;
    return issued?.terms === this.#terms() && nowMs >= issued.fromMs && nowMs < issued.dueMs;
  }

  #terms(): string {
    return `${this.#signer.digest} ${this.#state.authority.certificateLifeMs}`;
  }

  #change(next: (state: CoreState) => CoreState): Promise<void> {
    const changing = this.#writing.then(async () => {
      const state = next(this.#state);
      await this.#options.files.save(state);
      this.#state = state;
      this.#signer = signerOf(state.authority, state.keys)!;
      await this.#writeFiles();
    });
    // The caller gets the error, and the next change still runs.
    this.#writing = changing.catch(() => {});
    return changing;
  }

  async #writeFiles(): Promise<void> {
    const { clientAuthorities, clock, endpoint, files, hosts, random } = this.#options;
    const { authority, keys, others } = this.#state;
    const own = authority.lineage.map(digestOf);
    const foreign = clientAuthorities.filter((pem) => !own.includes(keyDigest(new X509Certificate(pem).publicKey)));
    const issued = this.#isIssued() ? this.#issued : undefined;
    const nowMs = clock.wallMs();
    this.#issued = undefined;
    await files.write({
      'ca.pem': trustedPem(authority),
      'ca-key.pem': keys[this.#signer.digest]!,
      [clientsCaFile]: trustedPem(authority) + foreign.join(''),
    });
    if (issued === undefined) {
      const certificate = (commonName: string, key: KeyObject, rest: Pick<Subject, 'names' | 'usages'>): string =>
        this.sign({ organization: 'rollcall', commonName, publicKey: createPublicKey(key), ...rest });
      const names = [...new Set([...hosts, ...loopbackNames])];
      await files.write({
        'cert.pem': certificate(coreUser, this.key, { names, usages: ['server', 'client'] }),
        'root-cert.pem': certificate(rootName, this.#rootKey, { names: [], usages: ['client'] }),
      });
    }
    await files.writeEnvironment('admin.env', [endpoint, ...others], files.paths('root-'));
    const dueMs = nowMs + renewalAfterMs(authority.certificateLifeMs, random.next());
    this.#issued = issued ?? { fromMs: nowMs, dueMs, terms: this.#terms() };
  }
}
