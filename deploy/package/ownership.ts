// Decides the new owners and modes of the files that path-uses.ts has found, and sets them. It only
// changes files that have the host's user or group, so a link that the host has made gains it nothing.
//
//   used by               becomes
//   the server            rollcall-server:rollcall-server
//   server and host       root:rollcall, readable for the group, which the server's units have too

import { closeSync, constants, fchmodSync, fchownSync, fstatSync, openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type HostPaths, isWithin, type PathUse, realPath } from './path-uses.ts';
import { namesIn, statusOf } from './unit-settings.ts';

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

interface Ownership extends Account {
  readonly mode: number;
}

export interface Change {
  readonly path: string;
  readonly inode: number;
  readonly from: Ownership;
  readonly to: Ownership;
}

export interface Accounts {
  readonly host: Account;
  readonly server: Account;
}

/** No unit of a host writes directly to these. */
const rootDirectories = /^\/(etc\/.*|var\/lib\/rollcall)$/;

export class OwnershipPlan {
  /** Directories above the server's files that the host keeps, because it has files there too. */
  readonly sharedDirectories = new Set<string>();
  readonly #changes = new Map<string, Change>();
  readonly #visited = new Set<string>();
  readonly #accounts: Accounts;
  readonly #host: HostPaths;

  constructor(uses: readonly PathUse[], host: HostPaths, accounts: Accounts) {
    this.#accounts = accounts;
    this.#host = host;
    // The first decision about a path holds, so the stricter ones come first.
    for (const use of uses) if (use.kind !== 'public') this.#addUse(use);
    for (const { kind, path } of uses) if (kind === 'public') this.#share(realPath(path));
    for (const { path } of uses) for (const each of [path, realPath(path)]) this.#addParents(each);
  }

  /** Directories come before their contents. */
  get changes(): Change[] {
    return [...this.#changes.keys()].sort().map((path) => this.#changes.get(path)!);
  }

  #addUse(use: PathUse): void {
    const path = realPath(use.path);
    if (use.kind !== 'output') {
      this.#addTree(path);
      return;
    }
    if (this.#isOfHost(path)) this.#leave(path, 0o070);
    else this.#take(path);
    for (const name of namesIn(path)) if (name.startsWith(use.prefix)) this.#addTree(join(path, name));
  }

  #addTree(path: string): void {
    if (this.#visited.has(path)) return;
    this.#visited.add(path);
    if (this.#isOfHost(path)) this.#share(path);
    else this.#take(path);
    for (const name of namesIn(path)) {
      const entry = join(path, name);
      const target = realPath(entry);
      if (target === entry || statusOf(target)?.uid === this.#accounts.host.uid) this.#addTree(target);
    }
  }

  /** The owner of a directory can rename what is in it. */
  #addParents(path: string): void {
    for (let at = dirname(path); at !== '/'; at = dirname(at)) {
      const parent = realPath(at);
      if (rootDirectories.test(parent) || !this.#isOfHost(parent)) this.#share(parent);
      else this.#leave(parent, 0o010);
    }
  }

  #isOfHost(directory: string): boolean {
    return this.#host.named.some((path) => isWithin({ path, directory }));
  }

  #take(path: string): void {
    const { host, server } = this.#accounts;
    this.#change(path, ({ uid, gid, mode }) => ({
      uid: uid === host.uid ? server.uid : uid,
      gid: gid === host.gid ? server.gid : gid,
      mode,
    }));
  }

  #share(path: string): void {
    const { host } = this.#accounts;
    this.#change(path, (old) =>
      old.uid === host.uid ? { uid: 0, gid: host.gid, mode: (old.mode & ~0o070) | ((old.mode & 0o500) >> 3) } : old,
    );
  }

  #leave(directory: string, groupBits: number): void {
    const { host } = this.#accounts;
    this.#change(directory, (old) => {
      if (old.uid !== host.uid) return old;
      this.sharedDirectories.add(directory);
      return { ...host, mode: old.mode | groupBits };
    });
  }

  #change(path: string, decide: (old: Ownership) => Ownership): void {
    const status = statusOf(path);
    if (status === undefined || !(status.isFile() || status.isDirectory()) || this.#changes.has(path)) return;
    if (this.#host.dataDirectories.some((directory) => isWithin({ path, directory }))) return;
    // A file must not become a program that runs as its new owner.
    const from = { uid: status.uid, gid: status.gid, mode: status.mode & (status.isFile() ? 0o777 : 0o7777) };
    const to = decide(from);
    if (to.uid === from.uid && to.gid === from.gid && to.mode === from.mode) return;
    this.#changes.set(path, { path, inode: status.ino, from, to });
  }
}

/** Throws the system's error, or if the path now leads to another file. */
export function setOwnership({ path, inode }: Change, { uid, gid, mode }: Ownership): void {
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    if (fstatSync(descriptor).ino !== inode) throw new Error('it has been replaced');
    fchownSync(descriptor, uid, gid);
    fchmodSync(descriptor, mode);
  } finally {
    closeSync(descriptor);
  }
}
