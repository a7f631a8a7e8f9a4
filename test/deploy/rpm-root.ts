// A temporary root directory with its own RPM database, and enough programs for a package's scripts.

import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execute, type Scope, temporaryDirectory } from '../harness/rollcall.ts';
import { missingTools, pathOf } from '../harness/tools.ts';

/** Why RPMs cannot be built and installed here, or undefined. rpm changes its root for that. */
export const missingRpm: string | undefined =
  missingTools('rpm', 'rpmbuild', 'useradd') ?? (process.getuid?.() === 0 ? undefined : 'needs root');

export class RpmRoot {
  readonly path: string;

  constructor(t: Scope) {
    this.path = temporaryDirectory(t);
  }

  /** Runs rpm, which must succeed without a failed script. The database lacks all dependencies. */
  async rpm(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await execute('rpm', [`--root=${this.path}`, '--dbpath=/rpmdb', ...args]);
    if (code !== 0 || stderr.includes('scriptlet'))
      throw new Error(`rpm ${args.join(' ')}: ${code}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Copies programs of this machine, with their libraries, to /bin. */
  async addPrograms(...names: readonly string[]): Promise<void> {
    const programs = names.map((name) => pathOf(name)!);
    const libraries = new Set((await execute('ldd', programs)).stdout.match(/\/\S+(?= \(0x)/g));
    for (const [index, program] of programs.entries()) cpSync(realpathSync(program), this.at(`bin/${names[index]}`));
    // Only the cache tells the loader of libraries outside the usual directories.
    for (const file of [...libraries, '/etc/ld.so.cache']) cpSync(realpathSync(file), this.at(file));
  }

  at(path: string): string {
    return join(this.path, path);
  }

  read(path: string): string {
    return readFileSync(this.at(path), 'utf8');
  }

  write(path: string, text: string, mode = 0o644): void {
    mkdirSync(dirname(this.at(path)), { recursive: true });
    writeFileSync(this.at(path), text, { mode });
  }
}
