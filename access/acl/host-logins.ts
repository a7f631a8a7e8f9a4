// The tokens that logins on this host have made, and the imported ones that have logged out here. Each change
// is on disk before it has any effect. ../login/DESIGN.md has the rules.

import { join } from 'node:path';
import type { Disk } from '../../common/runtime/disk/disk.ts';
import { DurableMap } from '../../common/runtime/disk/durable-map.ts';
import { codeOf, messageOf } from '../../common/runtime/error-text.ts';
import { FairShare, type Holder } from '../../common/runtime/limits/fair-share.ts';
import { hiddenName, shownName } from '../../common/runtime/limits/holder-names.ts';
import { type Limit, nearShare, usedShare } from '../../common/runtime/limits/limit-list.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { parseAclRecord, type Token } from '../../registry/records/access/acl-records.ts';
import type { Stored } from './acl-table.ts';

/** Of tokens, and separately of logouts. */
export const loginsMax = 10_000;
/** In the file, it stands in the place of a token. */
const loggedOut = 'logged out';

export interface HostLoginsOptions extends RoleEnvironment {
  /** Empty if nothing is saved. */
  readonly dataDir: string;
  readonly disk: Disk;
  /** Called when tokens have ended. */
  readonly onEnd: () => void;
}

/** Its changes reject with the error of the disk, and then have no effect. */
export class HostLogins {
  readonly #share = new FairShare({ name: 'logins', max: loginsMax });
  readonly #options: HostLoginsOptions;
  readonly #path: string;
  readonly #byId = new Map<string, Stored<Token>>();
  readonly #byDigest = new Map<string, Stored<Token>>();
  /** Accessors, the oldest first. */
  readonly #loggedOut = new Set<string>();
  #file: Promise<DurableMap> | undefined;

  constructor(options: HostLoginsOptions) {
    this.#options = options;
    this.#path = join(options.dataDir, 'logins.log');
  }

  /** Includes tokens that are over, and those that are being written. */
  get size(): number {
    return this.#share.used;
  }

  /** For the list of the process. Tokens that are over go at the next login, so they are no reason for a warning. */
  limit(isOver: (token: Stored<Token>) => boolean): Limit {
    const [share, tokens] = [this.#share, this.#byId];
    return {
      name: share.name,
      max: share.max,
      get used() {
        return usedShare(share) < nearShare ? share.used : [...tokens.values()].filter((it) => !isOver(it)).length;
      },
      largestHolder: () => share.largestHolder(),
    };
  }

  /** Reads the file if there is one. Never rejects: the next change tries again. */
  async start(): Promise<void> {
    const { dataDir, disk, log } = this.#options;
    if (dataDir === '') return;
    try {
      await disk.inode(this.#path);
      await this.#opened();
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes(codeOf(error) ?? '')) return;
      log.error('cannot read the tokens of logins, so they are refused', { path: this.#path, error: messageOf(error) });
    }
  }

  get(id: string): Stored<Token> | undefined {
    return this.#byId.get(id);
  }

  tokenWith(digest: string): Stored<Token> | undefined {
    return this.#byDigest.get(digest);
  }

  all(): readonly Stored<Token>[] {
    return [...this.#byId.values()];
  }

  hasLoggedOut(id: string): boolean {
    return this.#loggedOut.has(id);
  }

  /** Whether the workload of this token may have another one. */
  admits(token: Token): boolean {
    return this.#share.admits(loginHolder(token));
  }

  /** The caller asks `admits` first. */
  async add(token: Stored<Token>): Promise<void> {
    const holder = loginHolder(token);
    this.#share.add(holder);
    await this.#set(token.id, JSON.stringify(token)).finally(() => this.#share.remove(holder));
  }

  async remove(ids: readonly string[]): Promise<void> {
    await Promise.all(ids.map((id) => this.#set(id, undefined)));
    if (ids.length > 0) this.#options.onEnd();
  }

  /** For a token that the cluster has too. At the limit, `isNeeded` says which earlier logouts must stay. */
  async logOut(id: string, isNeeded: (id: string) => boolean): Promise<void> {
    const old = this.#loggedOut.size < loginsMax ? [] : [...this.#loggedOut].filter((each) => !isNeeded(each));
    await Promise.all(old.map((each) => this.#set(each, undefined)));
    if (this.#loggedOut.size >= loginsMax) throw new Error(`${loginsMax} imported tokens have already logged out here`);
    await this.#set(id, loggedOut);
    this.#options.onEnd();
  }

  async close(): Promise<void> {
    await this.#file?.then(
      (file) => file.close(),
      // The change that needed it has got the error.
      () => {},
    );
  }

  async #set(id: string, value: string | undefined): Promise<void> {
    if (this.#options.dataDir !== '') await (await this.#opened()).set(id, value);
    this.#apply(id, value);
  }

  #apply(id: string, value: string | undefined): void {
    const before = this.#byId.get(id);
    if (before !== undefined) this.#share.remove(loginHolder(before));
    this.#byDigest.delete(before?.digest ?? '');
    this.#byId.delete(id);
    this.#loggedOut.delete(id);
    if (value === loggedOut) this.#loggedOut.add(id);
    const token = parseAclRecord('tokens', id, value ?? '') as Stored<Token> | undefined;
    if (token === undefined) return;
    this.#share.add(loginHolder(token));
    this.#byId.set(id, token);
    this.#byDigest.set(token.digest, token);
  }

  #opened(): Promise<DurableMap> {
    this.#file ??= this.#open().catch((error: unknown) => {
      this.#file = undefined;
      throw error;
    });
    return this.#file;
  }

  async #open(): Promise<DurableMap> {
    const { dataDir, disk, log, random } = this.#options;
    await disk.makeDirectory(dataDir);
    const file = await DurableMap.open({ path: this.#path, disk, random });
    for (const [id, value] of file.entries) this.#apply(id, value);
    if (file.damagedLines.length > 0) {
      log.error('some logins or logouts are lost, because their file is damaged', {
        path: this.#path,
        lines: file.damagedLines.length,
      });
    }
    return file;
  }
}

/**
 * Whose share of a host's logins a token uses: that of its method, of what the binding rules have given it, and of the
 * subject of its JWT.
 */
function loginHolder({ login, nodeIdentities, policies, roles, serviceIdentities }: Token): Holder {
  return [
    shownName('method', login?.methodName),
    shownName('service', serviceIdentities[0]?.name) ||
      shownName('node', nodeIdentities[0]?.name) ||
      hiddenName('rights', [...roles, ...policies].join()),
    login?.subject ?? '',
  ];
}
