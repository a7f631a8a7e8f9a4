// Zstandard compression, which Node.js has since 22.15. `npm run package` runs on a newer version
// than the project's types describe.

import * as zlib from 'node:zlib';

interface ZlibWithZstd {
  readonly zstdCompressSync: (bytes: Buffer, options: { readonly params: Readonly<Record<number, number>> }) => Buffer;
  readonly zstdDecompressSync: (bytes: Buffer) => Buffer;
  readonly constants: { readonly ZSTD_c_compressionLevel: number; readonly ZSTD_c_windowLog: number };
}

/** Larger matches than the default window finds; dpkg accepts up to 27. */
const windowLog = 27;

export function unzstd(bytes: Buffer): Buffer {
  return (zlib as unknown as ZlibWithZstd).zstdDecompressSync(bytes);
}

/** `level`: 1 to 22. */
export function zstd(bytes: Buffer, level: number): Buffer {
  const { zstdCompressSync, constants } = zlib as unknown as ZlibWithZstd;
  return zstdCompressSync(bytes, {
    params: { [constants.ZSTD_c_compressionLevel]: level, [constants.ZSTD_c_windowLog]: windowLog },
  });
}
