// Adapter: the files of the page, which the build puts next to the program (bin/bundle.ts). They
// are read when the first browser asks, and then kept, compressed as well.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';

const types = {
  'index.html': 'text/html; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
  'chunk.js': 'text/javascript; charset=utf-8',
  'keys.js': 'text/javascript; charset=utf-8',
  'map-layout.js': 'text/javascript; charset=utf-8',
  'key-editor.js': 'text/javascript; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'icon.svg': 'image/svg+xml',
} as const;
export type PageFileName = keyof typeof types;

export interface PageFile {
  readonly type: string;
  readonly plain: Buffer;
  readonly compressed: Buffer;
  /** Quoted, for the header. */
  readonly etag: string;
}

/** Where the bundled program has them, and where the sources find those of the bundle. */
const directories = [join(import.meta.dirname, 'ui'), join(import.meta.dirname, '../dist/program/ui')];

export class PageFiles {
  readonly #files = new Map<PageFileName, Promise<PageFile>>();

  static has(name: string): name is PageFileName {
    return Object.hasOwn(types, name);
  }

  /** Rejects if the project has not been built. */
  get(name: PageFileName): Promise<PageFile> {
    let file = this.#files.get(name);
    if (file === undefined) {
      file = read(name);
      this.#files.set(name, file);
      file.catch(() => this.#files.delete(name));
    }
    return file;
  }
}

async function read(name: PageFileName): Promise<PageFile> {
  const directory = directories.find((each) => existsSync(each));
  if (directory === undefined) throw new Error('the dashboard is not built: run "npm run build"');
  const plain = await readFile(join(directory, name));
  const etag = `"${createHash('sha256').update(plain).digest('base64url').slice(0, 16)}"`;
  return { type: types[name], plain, compressed: await promisify(gzip)(plain), etag };
}
