// Runs what `npm run package` runs. Only on the Node.js version that builds the packages, so that
// CI does this once.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../harness/rollcall.ts';

const root = join(import.meta.dirname, '../..');
const { node } = JSON.parse(readFileSync(join(root, 'deploy/package/parts.json'), 'utf8')) as {
  readonly node: { readonly version: string };
};
export const buildMs = 300_000;

/** Why packages cannot be built here, or undefined. */
export const missingBuilder: string | undefined =
  process.platform === 'linux' && process.versions.node === node.version
    ? undefined
    : `needs Linux and Node.js ${node.version}`;

/** Writes the packages for this machine's architecture to `out`. */
export async function buildPackages(out: string, ...flags: string[]): Promise<void> {
  const build = join(root, 'deploy/package/package.ts');
  const args = [build, `--out=${out}`, `--arch=${process.arch}`, '--fast', ...flags];
  const { code, stdout, stderr } = await execute(process.execPath, args, { timeoutMs: buildMs });
  if (code !== 0) throw new Error(`${args.join(' ')}: ${code}\n${stdout}${stderr}`);
}
