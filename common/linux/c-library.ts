// The C library, for calls that Node lacks. Callers write C structures as octets, with the sizes and constants of
// 64-bit Linux, so it is undefined on any other system.

import { getSystemErrorName } from 'node:util';

export interface CLibrary {
  /** A function by its prototype: `int close(int)`. */
  call<T>(prototype: string): T;
  addressOf(buffer: Buffer): bigint;
  /** Why the latest call has failed. */
  errno(): number;
  /** Returns the result of a call unless it is negative; then throws an error with Node's code. */
  check(call: string, result: number): number;
}

export async function loadCLibrary(): Promise<CLibrary | undefined> {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) {
    return undefined;
  }
  const { default: koffi } = await import('koffi');
  const library = koffi.load(null);
  return {
    call: <T>(prototype: string) => library.func(prototype) as T,
    addressOf: (buffer) => koffi.address(buffer),
    errno: () => koffi.errno(),
    check(call, result) {
      if (result >= 0) return result;
      const code = getSystemErrorName(-koffi.errno());
      throw Object.assign(new Error(`${call} ${code}`), { code });
    },
  };
}
