// What the packages contain but `npm ci` does not install: Node.js and native libraries for the
// target platform, from npm, the C library for images and libatomic, from Debian, and the C++ library for archives,
// from conda-forge. Versions and digests are fixed, in parts.json and package-lock.json, and every
// download is compared with its digest.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, mkdtempDisposable, readFile, rename, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { gunzipSync, ZipEntry, zstdDecompressSync } from 'node:zlib';
import { arMembers } from './ar.ts';
import { FileTree, sha256, treeOf } from './file-tree.ts';

export const architectures = ['x64', 'arm64'] as const;
/** Node's names. */
export type Architecture = (typeof architectures)[number];

interface PinnedParts {
  readonly node: { readonly version: string } & Readonly<Record<Architecture, string>>;
  readonly libstdcxx: { readonly version: string } & Readonly<
    Record<Architecture, { readonly path: string; readonly sha256: string }>
  >;
  readonly debian: Readonly<Record<Architecture, Readonly<Record<string, string>>>>;
}

/** A CommonJS module whose exports Node.js cannot name. */
const { XzReadableStream } = createRequire(import.meta.url)('xz-decompress') as typeof import('xz-decompress');

/** The pool has only the current version of each package, the archive all of them. */
const debianMirrors = [
  'https://deb.debian.org/debian/',
  'https://snapshot.debian.org/archive/debian/20261220T000000Z/',
];
const condaMirrors = ['https://conda.anaconda.org/conda-forge/'];
const downloadMs = 120_000;

export class Parts {
  readonly #root: string;
  readonly #cache: string;
  readonly #pinned: PinnedParts;

  private constructor(root: string, cache: string, pinned: PinnedParts) {
    this.#root = root;
    this.#cache = cache;
    this.#pinned = pinned;
  }

  /** `root`: the project's directory. `cache`: keeps downloads; it is created. */
  static async open(root: string, cache: string): Promise<Parts> {
    await mkdir(cache, { recursive: true });
    const pinned = JSON.parse(await readFile(join(root, 'deploy/package/parts.json'), 'utf8')) as PinnedParts;
    return new Parts(root, cache, pinned);
  }

  get nodeVersion(): string {
    return this.#pinned.node.version;
  }

  get libstdcxxVersion(): string {
    return this.#pinned.libstdcxx.version;
  }

  get libatomicVersion(): string {
    return this.debianIds('x64')
      .find((id) => id.startsWith('libatomic1@'))!
      .split('@')[1]!;
  }

  /** `NAME@VERSION` of the packages in `libraries`. */
  debianIds(architecture: Architecture): string[] {
    return Object.keys(this.#pinned.debian[architecture]).map((path) => basename(path).split('_', 2).join('@'));
  }

  /** A C++ library that is new enough for the store, and runs with an old C library. */
  async libstdcxx(architecture: Architecture): Promise<Buffer> {
    const { path, sha256: digest } = this.#pinned.libstdcxx[architecture];
    const archive = await this.#cached(basename(path), digest, sha256, () => fromMirrors(condaMirrors, path));
    const tree = await treeOf(zstdDecompressSync(storedMember(archive, 'pkg-')));
    const [file = 'lib/libstdc++.so.6.*'] = tree.entries.find(([name]) => name.startsWith('lib/libstdc++.so.6.')) ?? [];
    return tree.read(file);
  }

  /** Node.js needs this library, which many hosts lack. Debian's build runs with an old C library too. */
  async libatomic(architecture: Architecture): Promise<Buffer> {
    const tree = await this.libraries(architecture);
    const [file = 'libatomic.so.1.*'] = tree.entries.find(([name]) => name.includes('/libatomic.so.1.')) ?? [];
    return tree.read(file);
  }

  /** The package with the `node` program in `bin/`. */
  node(architecture: Architecture): Promise<FileTree> {
    const { version, [architecture]: integrity } = this.#pinned.node;
    return this.#fromNpm(`node-linux-${architecture}`, version, integrity);
  }

  /** A package of package-lock.json, also if it is for another platform than this one. */
  async locked(name: string): Promise<FileTree> {
    const lock = JSON.parse(await readFile(join(this.#root, 'package-lock.json'), 'utf8')) as {
      readonly packages: Readonly<Record<string, { readonly version: string; readonly integrity: string }>>;
    };
    const entry = lock.packages[`node_modules/${name}`];
    if (entry === undefined) throw new Error(`package-lock.json has no ${name}`);
    return this.#fromNpm(name, entry.version, entry.integrity);
  }

  /** Debian's libraries that Node.js and the store need, as installed. */
  async libraries(architecture: Architecture): Promise<FileTree> {
    const tree = new FileTree();
    for (const [path, digest] of Object.entries(this.#pinned.debian[architecture])) {
      const deb = await this.#cached(path.split('/').at(-1)!, digest, sha256, () => fromMirrors(debianMirrors, path));
      const data = arMembers(deb).find(({ name }) => name.startsWith('data.tar'));
      if (data?.name !== 'data.tar.xz') throw new Error(`${path}: expected a data.tar.xz`);
      tree.add('', await treeOf(await unxz(data.content)));
    }
    return tree;
  }

  async #fromNpm(name: string, version: string, integrity: string): Promise<FileTree> {
    const file = `${name.replace('@', '').replace('/', '-')}-${version}.tgz`;
    const digest = (bytes: Buffer): string => `sha512-${createHash('sha512').update(bytes).digest('base64')}`;
    const archive = await this.#cached(file, integrity, digest, async () => {
      const npm = process.platform === 'win32' ? 'npm.cmd' : 'npm';
      await using temporary = await mkdtempDisposable(join(this.#cache, 'npm-'));
      const place = temporary.path;
      const args = ['pack', `${name}@${version}`, '--pack-destination', place];
      await promisify(execFile)(npm, args, { shell: process.platform === 'win32' });
      return await readFile(join(place, file));
    });
    return (await treeOf(gunzipSync(archive))).select((path) => /^package\/(.+)/.exec(path)?.[1]);
  }

  /** A file of the cache if its digest is right; otherwise it is downloaded. */
  async #cached(
    file: string,
    expected: string,
    digest: (bytes: Buffer) => string,
    download: () => Promise<Buffer>,
  ): Promise<Buffer> {
    const path = join(this.#cache, file);
    const known = await readFile(path).catch(() => undefined);
    if (known !== undefined && digest(known) === expected) return known;
    const bytes = await download();
    if (digest(bytes) !== expected) throw new Error(`${file}: the digest is ${digest(bytes)}, expected ${expected}`);
    // Another build may be downloading the same file.
    const part = `${path}.${process.pid}`;
    await writeFile(part, bytes);
    await rename(part, path);
    return bytes;
  }
}

async function fromMirrors(mirrors: readonly string[], path: string): Promise<Buffer> {
  const problems: string[] = [];
  for (const mirror of mirrors) {
    const url = mirror + path.split('/').map(encodeURIComponent).join('/');
    try {
      const response = await fetch(url, { signal: AbortSignal.timeout(downloadMs) });
      if (response.ok) return Buffer.from(await response.arrayBuffer());
      problems.push(`${url}: ${response.status}`);
    } catch (error) {
      problems.push(`${url}: ${String((error as Error).cause ?? error)}`);
    }
  }
  throw new Error(`cannot download ${path}:\n${problems.join('\n')}`);
}

async function unxz(bytes: Buffer): Promise<Buffer> {
  const stream = new XzReadableStream(new Blob([new Uint8Array(bytes)]).stream());
  return Buffer.from(await new Response(stream).arrayBuffer());
}

export interface PackageOptions {
  readonly version: string;
  readonly architecture: Architecture;
  /** Seconds since 1970. */
  readonly mtime: number;
  /** The level: 1 to 22 for Debian's package, 1 to 19 for the RPM (Zstandard), 1 to 9 for the image (gzip). */
  readonly compression: number;
}

/** The first member of a ZIP archive whose name begins with `prefix`. */
function storedMember(archive: Buffer, prefix: string): Buffer {
  const member = ZipEntry.read(archive).find(({ name }) => name.startsWith(prefix));
  if (member === undefined) throw new Error(`the archive has no member ${prefix}…`);
  return member.contentSync();
}
