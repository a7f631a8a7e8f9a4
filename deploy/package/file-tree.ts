// A tree of files in memory: what every package format is made of. Paths are relative to the
// tree's root, without a leading slash. Owner, group and times are the same for all entries, so
// that equal contents give equal bytes.

import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { extract, type Header, pack } from 'tar-stream';

export interface TreeFile {
  readonly mode: number;
  readonly content: Buffer;
}

export interface TreeLink {
  readonly target: string;
}

export interface TreeDirectory {
  readonly mode: number;
  /** The owner, if it is not root. The group is always that of root. */
  readonly uid?: number;
}

export type TreeEntry = TreeFile | TreeLink | TreeDirectory;

export class FileTree {
  readonly #entries = new Map<string, TreeEntry>();

  /** The entries in the order of their paths, each directory before its contents. */
  get entries(): readonly (readonly [string, TreeEntry])[] {
    return [...this.#entries].sort(([a], [b]) => (a < b ? -1 : 1));
  }

  file(path: string, content: string | Buffer, mode = 0o644): this {
    return this.#set(path, { mode, content: typeof content === 'string' ? Buffer.from(content) : content });
  }

  link(path: string, target: string): this {
    return this.#set(path, { target });
  }

  directory(path: string, mode = 0o755, uid = 0): this {
    return this.#set(path, { mode, uid });
  }

  /** Adds the files, links and directories of another tree below `path`. */
  add(path: string, other: FileTree): this {
    for (const [name, entry] of other.entries) this.#set(path === '' ? name : `${path}/${name}`, entry);
    return this;
  }

  /** The part of the tree whose paths `rename` maps to a new path; it drops those without one. */
  select(rename: (path: string) => string | undefined): FileTree {
    const selected = new FileTree();
    for (const [path, entry] of this.entries) {
      const renamed = rename(path);
      if (renamed !== undefined) selected.#set(renamed, entry);
    }
    return selected;
  }

  /** Throws if there is no such file. */
  read(path: string): Buffer {
    const entry = this.#entries.get(path);
    if (entry === undefined || !('content' in entry)) throw new Error(`no file ${path} in this tree`);
    return entry.content;
  }

  #set(path: string, entry: TreeEntry): this {
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) {
      if (this.#entries.has(parent)) break;
      this.#entries.set(parent, { mode: 0o755 });
    }
    this.#entries.set(path, entry);
    return this;
  }
}

export interface TarOptions {
  /** Seconds since 1970 that every entry gets as its time. */
  readonly mtime: number;
  /** Put before every path: `./` in Debian's packages. */
  readonly prefix?: string;
}

export async function tarOf(tree: FileTree, { mtime, prefix = '' }: TarOptions): Promise<Buffer> {
  const archive = pack();
  const common = { mtime: new Date(mtime * 1000), uid: 0, gid: 0, uname: 'root', gname: 'root' };
  const written = collect(archive);
  if (prefix === './') archive.entry({ ...common, name: prefix, type: 'directory', mode: 0o755 });
  for (const [path, entry] of tree.entries) {
    const name = prefix + path;
    if ('target' in entry) {
      archive.entry({ ...common, name, type: 'symlink', linkname: entry.target, mode: 0o777 });
    } else if ('content' in entry) {
      archive.entry({ ...common, name, mode: entry.mode }, entry.content);
    } else {
      const owner = entry.uid ? { uid: entry.uid, uname: '' } : {};
      archive.entry({ ...common, ...owner, name: `${name}/`, type: 'directory', mode: entry.mode });
    }
  }
  archive.finalize();
  return written;
}

/** Reads an uncompressed tar archive. Owners, times and special files are dropped. */
export async function treeOf(tar: Buffer): Promise<FileTree> {
  const tree = new FileTree();
  const archive = extract();
  const end = new Promise<void>((resolve, reject) => archive.on('finish', resolve).on('error', reject));
  archive.on('entry', (header: Header, stream, next) => {
    const path = header.name.replace(/^\.?\//, '').replace(/\/$/, '');
    collect(stream).then((content) => {
      const mode = header.mode ?? 0o644;
      if (header.type === 'file') tree.file(path, content, mode);
      else if (header.type === 'symlink') tree.link(path, header.linkname!);
      else if (header.type === 'directory' && path !== '') tree.directory(path, mode);
      next();
    }, next);
  });
  archive.end(tar);
  await end;
  return tree;
}

async function collect(stream: AsyncIterable<unknown>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks);
}

export function sha256(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('hex');
}
