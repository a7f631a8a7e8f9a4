// Keeps what a core node knows (access/identity/core-machine.ts) in its files, and signs its own
// certificates with that, so it can start after any time.

import { createPublicKey, type KeyObject, X509Certificate } from 'node:crypto';
import { coreUser, rootName } from '../../access/etcd-roles/wanted-access.ts';
import { type CoreState, learned } from '../../access/identity/core-machine.ts';
import {
  digestOf,
  keyDigest,
  keyPem,
  renewalAfterMs,
  type Signer,
  type Subject,
  signed,
  signerOf,
  trustedPem,
} from '../../access/trust/authority.ts';
import type { FileContents } from '../../access/trust/machine-disk.ts';
import type { MachineFiles } from '../../access/trust/machine-files.ts';
import { type RoleEnvironment, StartError } from '../../common/runtime/role.ts';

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
/** The organization in the certificates that a core node renews by itself. */
export const coreNodeMark = 'rollcall core node';
const loopbackNames = ['localhost', '127.0.0.1', '::1'];

export class CoreIdentity {
  readonly key: KeyObject;
  readonly keyDigest: string;
  readonly files: MachineFiles<CoreState>;
  readonly #rootKey: KeyObject;
  readonly #options: CoreIdentityOptions;
  #state: CoreState;
  #signer: Signer;
  /** Its certificates, and when and how they were signed; undefined before that. */
  #issued:
    | { readonly fromMs: number; readonly dueMs: number; readonly terms: string; readonly files: FileContents }
    | undefined;

  /** Tries to write all files. */
  static async open(options: CoreIdentityOptions): Promise<CoreIdentity> {
    const identity = new CoreIdentity(options, await options.files.key(), await options.files.key('root-'));
    await identity.keep(learned(options.state, {}));
    return identity;
  }

  private constructor(options: CoreIdentityOptions, key: KeyObject, rootKey: KeyObject) {
    const { files, state } = options;
    const signer = signerOf(state.authority, state.keys);
    if (signer === undefined) throw new StartError(`${files.directory} lacks the key of the CA`);
    this.#options = options;
    this.#state = state;
    this.#signer = signer;
    this.files = files;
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

  /** Uses the state at once. Resolves after one attempt to save it. */
  keep(state: CoreState): Promise<void> {
    const { clientAuthorities, clock, endpoint, files, random } = this.#options;
    const { authority, keys, others } = state;
    this.#state = state;
    this.#signer = signerOf(authority, keys)!;
    if (!this.#isIssued()) {
      const fromMs = clock.wallMs();
      const dueMs = fromMs + renewalAfterMs(authority.certificateLifeMs, random.next());
      this.#issued = { fromMs, dueMs, terms: this.#terms(), files: this.#certificates() };
    }
    const own = authority.lineage.map(digestOf);
    const foreign = clientAuthorities.filter((pem) => !own.includes(keyDigest(new X509Certificate(pem).publicKey)));
    return files.keep(state, {
      [files.paths().cacert]: trustedPem(authority),
      [files.pathOf('ca-key.pem')]: keyPem(authority, keys, this.#signer),
      [files.pathOf(clientsCaFile)]: trustedPem(authority) + foreign.join(''),
      ...this.#issued!.files,
      ...files.environmentFile('admin.env', [endpoint, ...others], files.paths('root-')),
    });
  }

  /** Also if the clock was set back, which may have made them invalid. */
  async renewIfDue(): Promise<void> {
    if (!this.#isIssued()) await this.keep(this.#state);
  }

  #isIssued(): boolean {
    const nowMs = this.#options.clock.wallMs();
    const issued = this.#issued;
    return issued?.terms === this.#terms() && nowMs >= issued.fromMs && nowMs < issued.dueMs;
  }

  #terms(): string {
    return `${this.#signer.digest} ${this.#state.authority.certificateLifeMs}`;
  }

  #certificates(): FileContents {
    const { files, hosts } = this.#options;
    const certificate = (commonName: string, key: KeyObject, rest: Pick<Subject, 'names' | 'usages'>): string =>
      this.sign({ organization: coreNodeMark, commonName, publicKey: createPublicKey(key), ...rest });
    const names = [...new Set([...hosts, ...loopbackNames])];
    return {
      [files.paths().cert]: certificate(coreUser, this.key, { names, usages: ['server', 'client'] }),
      [files.paths('root-').cert]: certificate(rootName, this.#rootKey, { names: [], usages: ['client'] }),
    };
  }
}
