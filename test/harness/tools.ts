// Tests that need something this machine may lack: a program, a package, a privilege. Where it is
// missing, ava reports them as skipped, never as passed, and their titles say why.

import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';

type Declare = (title: string, body: (t: ExecutionContext) => void | Promise<void>) => void;

/** Set by a plain `npm test`, which uses no other products and shortens the longest loops. */
export const isQuick = process.env.ROLLCALL_TEST_QUICK !== undefined;

/** Permissions of files do not apply to root. */
export const isRoot = process.getuid?.() === 0;

export function isInstalled(program: string): boolean {
  return !isQuick && pathOf(program) !== undefined;
}

/** Where a shell would find the program. */
export function pathOf(program: string): string | undefined {
  const paths = (process.env.PATH ?? '').split(delimiter).map((directory) => join(directory, program));
  return paths.find((path) => {
    try {
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Why tests that need these programs are skipped, or undefined if they can run. */
export function missingTools(...programs: readonly string[]): string | undefined {
  if (isQuick) return 'only in the full run';
  const missing = programs.filter((program) => !isInstalled(program));
  return missing.length === 0 ? undefined : `not installed: ${missing.join(', ')}`;
}

/** Declares tests that run unless there is a reason to skip them. */
export function testUnless(reason: string | undefined): Declare & { readonly serial: Declare } {
  const skip: Declare = (title, body) => test.skip(`${title} (${reason})`, body);
  const declare: Declare = reason === undefined ? (title, body) => test(title, body) : skip;
  const serial: Declare = reason === undefined ? (title, body) => test.serial(title, body) : skip;
  return Object.assign(declare, { serial });
}

/** `withTools('dig')('dig gets an answer', async (t) => …)` */
export function withTools(...programs: readonly string[]): ReturnType<typeof testUnless> {
  return testUnless(missingTools(...programs));
}

export const withEtcd = withTools('etcd', 'etcdctl');
export const withOpenssl = withTools('openssl');
