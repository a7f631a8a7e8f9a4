// Tests that need something this machine may lack: a program, a package, a privilege. Where it is
// missing, ava reports them as skipped, never as passed, and their titles say why.

import test, { type ExecutionContext } from 'ava';
import { missingTools } from './installed.ts';

export { isInstalled, isQuick, missingTools, pathOf } from './installed.ts';

type Declare = (title: string, body: (t: ExecutionContext) => void | Promise<void>) => void;

/** Permissions of files do not apply to root. */
export const isRoot = process.getuid?.() === 0;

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
