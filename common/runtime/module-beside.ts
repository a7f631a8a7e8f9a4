// Threads, and modules that are loaded by their file's name, are files of their own in the bundle too.

import Module from 'node:module';
import { fileURLToPath } from 'node:url';

/** The module with this source file, in the directory of the module at `url`. In the bundle, it is JavaScript. */
export function moduleBeside(url: string, source: `${string}.${'ts' | 'cts'}`): URL {
  return new URL(url.endsWith('.ts') ? source : source.replace(/ts$/, 'js'), url);
}

/** Loads such a module at once. It is CommonJS. */
export function requireBeside<Exports>(url: string, source: `${string}.cts`): Exports {
  return Module.createRequire(url)(fileURLToPath(moduleBeside(url, source)));
}
