// What Node.js 26.15 has, and its typings lack.

declare module 'node:zlib' {
  function crc32c(data: string | NodeJS.ArrayBufferView, value?: number): number;
}
